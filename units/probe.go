package units

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/shell"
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
	own, unit := names.ResourcePrefix+name+".service", names.ProbePrefix+name+".service"
	states, err := s.readSummaries(ctx, []string{own, unit})
	if err != nil || !states[own].inactive() || states[unit].loadState == "masked" {
		return false, "", err
	}
	if evict {
		unit = names.EvictPrefix + name + ".service"
	}
	path := filepath.Join(names.RunDir, "resources", name+".probe")
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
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
		return false, "", errors.New(firstNonEmpty(reason, "no result; see: journalctl -u "+shell.Quote(unit)))
	}
}

// StartedResources returns those of the resources whose units are starting, active or stopping.
func (d *Driver) StartedResources(ctx context.Context, listed []string) ([]string, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, err
	}
	units := make([]string, len(listed))
	for i, name := range listed {
		units[i] = names.ResourcePrefix + name + ".service"
	}
	states, err := s.readSummaries(ctx, units)
	if err != nil {
		return nil, err
	}
	var started []string
	for i, unit := range units {
		if !states[unit].inactive() {
			started = append(started, listed[i])
		}
	}

	return started, nil
}

// runOnce starts a oneshot service and waits for its end. It polls, because the driver does not report the jobs of others
// while a task is open.
func (s *session) runOnce(ctx context.Context, unit string) error {
	if _, err := s.enqueue(ctx, unit, "start", "fail"); err != nil {
		return err
	}
	for interval := minProbePoll; ; interval = min(interval+interval/8, maxProbePoll) {
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", unit, context.Cause(ctx))
		}
		if states, err := s.readSummaries(ctx, []string{unit}); err != nil || states[unit].down() {
			return err
		}
	}
}
