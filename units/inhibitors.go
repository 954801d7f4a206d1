package units

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
)

const inhibitorOwner = "cssc"

// inhibitor is one element of the reply to ListInhibitors, a(ssssuu).
type inhibitor struct {
	What, Who, Why, Mode string
	UID, PID             uint32
}

// isOfAgent also requires root, because the caller chooses Who, and logind sets UID.
func (i inhibitor) isOfAgent() bool { return i.Who == inhibitorOwner && i.UID == 0 }

// Inhibitors returns who forbids a shutdown now and why, such as a package manager at work. logind itself lets root
// ignore them.
func (s *System) Inhibitors(ctx context.Context) ([]string, error) { return s.inhibitors(ctx, "block") }

// Delayers returns the other programs for which logind waits before a shutdown, and why.
func (s *System) Delayers(ctx context.Context) ([]string, error) { return s.inhibitors(ctx, "delay") }

func (s *System) inhibitors(ctx context.Context, mode string) ([]string, error) {
	var list []inhibitor
	if err := s.link.call(ctx, loginObject(), loginManager+".ListInhibitors").Store(&list); err != nil {
		return nil, fmt.Errorf("ask logind who forbids a shutdown: %w", err)
	}
	var out []string
	for _, i := range list {
		if i.Mode == mode && !i.isOfAgent() && slices.Contains(strings.Split(i.What, ":"), "shutdown") {
			out = append(out, fmt.Sprintf("%s (process %d): %s", i.Who, i.PID, i.Why))
		}
	}

	return out, nil
}

// KeepInhibitor lets the inhibitor outlast a restart of the process during a shutdown, in which logind grants no new one. keep gets it
// at the announcement, and nil at its end. Before that it is not kept, so that a process that cannot start delays no shutdown.
// inherited is what an earlier process has kept, or nil.
func (s *System) KeepInhibitor(inherited *os.File, keep func(lock *os.File)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keep = &keep
	if inherited != nil {
		s.wanted = true
		s.lock = inherited
		s.isKept = true
	}
}

// setKept needs the mutex.
func (s *System) setKept(isKept bool) {
	switch {
	case s.keep == nil, isKept == s.isKept, isKept && s.lock == nil:
		return
	case isKept:
		(*s.keep)(s.lock)
	default:
		(*s.keep)(nil)
	}
	s.isKept = isKept
}
