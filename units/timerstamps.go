package units

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// stampPath returns the file whose modification time is the last run of a timer with Persistent=true. systemd reads it at each start
// of the timer.
func (r RoleFiles) stampPath(timer string) string {
	return filepath.Join(r.Root, "/var/lib/systemd/timers", "stamp-"+timer)
}

// LastRuns returns the last run of each of the timers that has a stamp.
func (r RoleFiles) LastRuns(timers []string) map[string]time.Time {
	runs := map[string]time.Time{}
	for _, timer := range timers {
		if info, err := os.Stat(r.stampPath(timer)); err == nil {
			runs[timer] = info.ModTime().UTC()
		}
	}

	return runs
}

// AdvanceRuns moves each stamp forward to the given run, but not beyond the present: systemd would ignore it.
func (r RoleFiles) AdvanceRuns(runs map[string]time.Time) error {
	var errs []error
	for timer, at := range runs {
		if now := time.Now(); at.After(now) {
			at = now
		}
		path := r.stampPath(timer)
		info, err := os.Stat(path)
		if err == nil && !info.ModTime().Before(at) {
			continue
		}
		if err != nil {
			err = cmp.Or(makePublicDir(filepath.Dir(path)), setEmptyFile(path, true))
		}
		if err = cmp.Or(err, os.Chtimes(path, at, at)); err != nil {
			errs = append(errs, fmt.Errorf("record the last run of %s, without which it may repeat its job: %w", timer, err))
		}
	}

	return errors.Join(errs...)
}
