package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	stateDir = names.StateDir
	// rebootFile is the name of the saved reason in the state directory. In the runtime directory it marks that the reboot has
	// not happened yet.
	rebootFile = "forced-reboot"
)

// rebootReason says why the guard has forced a reboot.
type rebootReason struct {
	Time   time.Time `json:"time"`
	Term   uint64    `json:"term"`
	Unit   string    `json:"unit"`
	Reason string    `json:"reason"`
}

// rebootStore keeps the reason of a forced reboot for the next boot, because the journal loses its last messages. Its methods
// block as long as the disk does.
type rebootStore struct{ stateDir, runDir string }

func (s rebootStore) save(reason rebootReason) error {
	marked := os.WriteFile(filepath.Join(s.runDir, rebootFile), nil, 0o600)
	if err := os.MkdirAll(s.stateDir, 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(s.stateDir, rebootFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err = errors.Join(json.NewEncoder(file).Encode(reason), file.Sync(), file.Close()); err != nil {
		return err
	}

	return errors.Join(marked, atomicfile.Sync(s.stateDir))
}

// report sends the reason that an earlier boot has saved, and removes it.
func (s rebootStore) report(send func(e entry)) {
	if _, err := os.Stat(filepath.Join(s.runDir, rebootFile)); err == nil {
		return
	}
	path := filepath.Join(s.stateDir, rebootFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return
	}
	var r rebootReason
	if err = json.Unmarshal(text, &r); err != nil {
		send(entry{msgRebooted, []field{{"reason", fmt.Sprintf("unknown, because %s is incomplete: %v", path, err)}}})
	} else {
		send(entry{msgRebooted, []field{{"time", r.Time.Format(time.RFC3339)}, {"term", number(r.Term)}, {"unit", r.Unit}, {"reason", r.Reason}}})
	}
	_ = os.Remove(path) // otherwise the next guard repeats the message
}

// waitForReboot calls save and returns after the grace time, whether or not save has returned. It returns earlier if save is done
// and ctx has ended: a stop of the guard must not cancel the reboot.
func waitForReboot(ctx context.Context, grace time.Duration, save func()) {
	wait, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	go func() {
		save()
		context.AfterFunc(ctx, cancel)
	}()
	<-wait.Done()
}
