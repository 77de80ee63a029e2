package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
)

// recoveryPointFile contains an offset up to which the log was fsynced. It has the format of Kafka's checkpoint of that
// name, but is in the directory of the log, where Kafka ignores it. Open refuses damage below the offset; damage above
// it is an incomplete append that was never acknowledged. The file is not written with every fsync, so the offset may
// be too low.
const recoveryPointFile = "recovery-point-offset-checkpoint"

// pointEvery is the number of appended bytes after which the recovery point is updated.
const pointEvery = 1 << 20

func (d *disk) recoveryPointName() string { return path.Join(d.dir, recoveryPointFile) }

// loadRecoveryPoint returns the offset, or 0 if the file is missing or incomplete.
func (d *disk) loadRecoveryPoint() (int64, error) {
	b, err := vfs.ReadFile(d.fs, d.recoveryPointName(), 4096)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var offset int64
	text := string(b)
	if _, err := fmt.Sscanf(text, "0\n1\n"+TopicName+" 0 %d\n", &offset); err != nil || !strings.HasSuffix(text, "\n") || offset < 0 {
		return 0, nil
	}
	return offset, nil
}

// raisePoint records how far the log is fsynced, if there is space for that.
func (d *disk) raisePoint() error {
	offset := d.log.RecoveryPoint()
	if offset <= d.point {
		return nil
	}
	d.sincePoint = 0
	if err := d.writePoint(offset, false); !vfs.NoSpace(err) {
		return err
	}
	return nil
}

// lowerPoint must be called before the log is truncated, because the recovery point must never be above the log end.
func (d *disk) lowerPoint(offset int64) error {
	if offset >= d.point {
		return nil
	}
	return d.writePoint(offset, true)
}

func (d *disk) writePoint(offset int64, sync bool) error {
	err := vfs.WriteFileAtomic(d.fs, d.recoveryPointName(), fmt.Appendf(nil, "0\n1\n%s %d %d\n", TopicName, Partition, offset), sync)
	if err == nil {
		d.point = offset
	}
	return err
}
