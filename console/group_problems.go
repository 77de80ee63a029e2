package console

import (
	"fmt"

	"github.com/dohle-io/dohle/broker/share"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
)

const groupsNamed = 5

// groupProblems tells of the first groups that can't work as they are configured.
func (v *visit) groupProblems(img *metadata.Image) (list []problem) {
	broker := v.settings(img).View()
	for _, g := range v.listGroups(func(string) bool { return true }) {
		switch letters := img.Configs.Group(g.ID)[config.ErrorsDeadletterqueueTopicName.Name()]; {
		case len(list) == groupsNamed:
			return list
		case g.State == "NotReady":
			list = append(list, problem{What: fmt.Sprintf("Streams group %s gets no tasks: topics of its topology are missing or don't fit.", g.ID),
				Do: "If this lasts, look at the log of the application, which names them."})
		case g.Type == "share" && letters != "":
			if err := share.CheckLetterTopic(img, broker, letters); err != nil {
				list = append(list, problem{What: fmt.Sprintf("Share group %s archives failed records without dead letters.", g.ID),
					Do: fmt.Sprintf("To get them, %v.", err)})
			}
		}
	}
	return list
}
