package main

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// origin remembers for which voter DRBD's bitmap is valid. A restore brings the old file back, and the agent then becomes another voter.
type origin struct {
	path, boot string
	// saved is the text of the file, and present what it would be by the last status.
	saved, present string
}

func loadOrigin(path string) (origin, error) {
	saved, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return origin{}, err
	}
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")

	return origin{path: path, boot: string(boot), saved: string(saved)}, err
}

// isRestored trusts the first voter that it sees if none is saved. A restored master keeps its voter,
// so a second line names the boot in which it has learned of the restore.
func (o *origin) isRestored(view *levels.ReplicationView) bool {
	if view == nil || view.Voter == "" {
		return false
	}
	o.present = view.Voter + "\n"
	if view.RestoredMaster {
		o.present += o.boot
	} else if o.saved == "" {
		_ = o.save() // a full root disk must not stop the replication; the next step tries again

		return false
	}

	return !strings.HasPrefix(o.saved, o.present)
}

func (o *origin) save() error {
	err := writeFile(o.path, o.present, publicMode)
	if err == nil {
		o.saved = o.present
	}

	return err
}
