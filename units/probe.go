package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

// minProbePoll and maxProbePoll bound the interval at which the end of a probe is checked.
const (
	minProbePoll = 20 * time.Millisecond
	maxProbePoll = time.Second
)

// Probe reports whether a resource may run outside its unit. With evict it first tries to stop it. doubt says why the
// state is unknown, or why the stop has failed. An error means that the resource's agent could not be asked.
//
// A resource whose cssc-probe@.service is masked is never found.
func (d *Driver) Probe(ctx context.Context, name string, evict bool) (mayRun bool, doubt string, err error) {
	connecting, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	s, err := d.link.session(connecting)
	if err != nil {
		return false, "", err
	}
	own := resourceUnit(name)
	unit := names.ProbePrefix + name + ".service"
	states, err := s.readSummaries(ctx, []string{own, unit})
	if err != nil || !states[own].inactive() || states[unit].loadState == "masked" {
		return false, "", err
	}
	if evict {
		unit = names.EvictPrefix + name + ".service"
	}
	path := filepath.Join(names.RunDir, "resources", name+".probe")
	if err := removeIfPresent(path); err != nil {
		return false, "", err
	}
	if err := s.runOnce(ctx, unit); err != nil {
		return false, "", err
	}
	text, _ := os.ReadFile(path)
	switch finding, reason, _ := strings.Cut(string(text), " "); finding {
	case "absent":
		return false, "", nil
	case "active", "unknown":
		return true, reason, nil
	default:
		return false, "", errors.New(cmp.Or(reason, "no result; see: journalctl -u "+shell.Quote(unit)))
	}
}

func resourceUnit(name string) string { return names.ResourcePrefix + name + ".service" }

// StartedResources returns those of the resources whose units are starting, active or stopping.
func (d *Driver) StartedResources(ctx context.Context, listed []string) ([]string, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, err
	}
	states, err := s.readSummaries(ctx, lists.Map(listed, resourceUnit))
	if err != nil {
		return nil, err
	}

	return lists.Filter(listed, func(name string) bool { return !states[resourceUnit(name)].inactive() }), nil
}

// runOnce starts a oneshot service and waits for its end. It polls, because the driver does not report the jobs of others
// while a task is open.
func (s *session) runOnce(ctx context.Context, unit string) error {
	if _, err := s.enqueue(ctx, unit, "start", "fail"); err != nil {
		return err
	}
	for interval := minProbePoll; ; interval = min(interval+interval/8, maxProbePoll) {
		if !async.Sleep(ctx, interval) {
			return fmt.Errorf("wait for %s: %w", unit, context.Cause(ctx))
		}
		if states, err := s.readSummaries(ctx, []string{unit}); err != nil || states[unit].down() {
			return err
		}
	}
}
