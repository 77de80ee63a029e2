package kafkatools

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/dohle-io/dohle/cmd/dohle/client"
)

func consumerGroups(c *call) error {
	action, err := c.action("list", "describe", "delete")
	if err != nil {
		return err
	}
	if action != "list" && !c.has("group", "all-groups") {
		return usagef("--%s needs --group or --all-groups", action)
	}
	if err := c.connectAdmin(); err != nil {
		return err
	}
	admin, groups := kadm.NewClient(c.client), c.all("group")
	if action == "list" || c.has("all-groups") {
		listed, err := admin.ListGroups(c.Ctx)
		if err != nil {
			return err
		}
		groups = slices.DeleteFunc(listed.Groups(), func(g string) bool { return cmp.Or(listed[g].ProtocolType, "consumer") != "consumer" })
	}
	for _, group := range groups {
		switch action {
		case "list":
			c.printf("%s\n", group)
		case "describe":
			err = describeGroup(c, group)
		case "delete":
			if _, err = admin.DeleteGroup(c.Ctx, group); err == nil {
				c.printf("Deletion of requested consumer groups ('%s') was successful.\n", group)
			}
		}
		if err != nil {
			return fmt.Errorf("group %s: %w", client.Printable(group), err)
		}
	}
	return nil
}

func describeGroup(c *call, group string) error {
	lags, err := kadm.NewClient(c.client).Lag(c.Ctx, group)
	if err = cmp.Or(err, lags.Error()); err != nil {
		return err
	}
	if lags[group].State == "Empty" {
		fmt.Fprintf(c.Err, "\nConsumer group '%s' has no active members.\n", client.Printable(group))
	}
	rows := [][]string{strings.Fields("GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID")}
	for _, l := range lags[group].Lag.Sorted() {
		row := []string{group, l.Topic, fmt.Sprint(l.Partition), "-", fmt.Sprint(l.End.Offset), "-", "-", "-", "-"}
		if l.Commit.At >= 0 {
			row[3], row[5] = fmt.Sprint(l.Commit.At), fmt.Sprint(l.Lag)
		} else if l.Member == nil {
			continue
		}
		if m := l.Member; m != nil {
			copy(row[6:], []string{m.MemberID, m.ClientHost, m.ClientID})
		}
		for i, cell := range row {
			row[i] = client.Printable(cell)
		}
		rows = append(rows, row)
	}
	widths := []int{15, 15, 10, 15, 15, 15, 15, 15, 0}
	for _, row := range rows {
		for i := range 8 {
			widths[i] = max(widths[i], len(row[i]))
		}
	}
	c.printf("\n")
	for _, row := range rows {
		for i, cell := range row {
			row[i] = fmt.Sprintf("%-*s", widths[i], cell)
		}
		c.printf("%s\n", strings.Join(row, " "))
	}
	return nil
}
