package hooks

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

var (
	errNotStarted   = errors.New("it cannot start")
	errStillRunning = errors.New("still running")
)

// result is the outcome of the last call of a hook.
type result struct {
	hook, state string
	err         error
	isDue       bool
}

// isRepeated reports whether a failed command runs again now. A hook keeps its state without a status, and while the master's units stop;
// a command for master could then take an address from the next one.
func (r *result) isRepeated(seen Observation) bool {
	if r == nil || !r.isDue || seen.Status == nil {
		return false
	}
	isDemoting := r.state == config.HookMaster && seen.Status.Role == levels.RoleMaster && (!seen.HasRole || !seen.Status.MasterReady)

	return !isDemoting
}

// next returns the result of a further call. A failure lasts until that call has ended.
func (r *result) next(hook, state string) *result {
	if r == nil {
		return &result{hook: hook, state: state}
	}

	return &result{hook: hook, state: state, err: r.err}
}

// IsRetry reports whether the command could not start last time, so that a line in the journal for each try would flood it.
func (c Call) IsRetry() bool { return errors.Is(c.result.err, errNotStarted) }

// Finish records a result of Run. That of a call which a later one has replaced has no effect.
func (c Call) Finish(err error) {
	// keepalived ignores the exit status, and many of its scripts exit with 1 for a state that they do not know. All know master.
	hasExited := !errors.Is(err, errNotStarted)
	if errors.Is(err, errStillRunning) || hasExited && c.Hook.Keepalived && c.State != config.HookMaster {
		err = nil
	}
	c.result.err = err
}

// RepeatUnstarted makes the commands due that could not start. One that has run may have done a part of its work, such as a restart or a
// mail, so only RepeatFailed repeats it.
func (t *Tracker) RepeatUnstarted() {
	for _, r := range t.results {
		r.isDue = r.isDue || errors.Is(r.err, errNotStarted)
	}
}

// RepeatFailed makes all failed commands due.
func (t *Tracker) RepeatFailed() {
	for _, r := range t.results {
		r.isDue = r.err != nil
	}
}

// Failures describes the hooks whose command for the present state has failed, or is empty.
func (t *Tracker) Failures() string {
	const maxNamed = 3
	var texts []string
	for _, r := range t.results {
		if r.err != nil {
			texts = append(texts, fmt.Sprintf("hook %s failed for %s: %v", r.hook, r.state, r.err))
		}
	}
	slices.Sort(texts)
	if len(texts) > maxNamed {
		texts = append(texts[:maxNamed], fmt.Sprintf("and %d more", len(texts)-maxNamed))
	}

	return strings.Join(texts, ", ")
}
