package units

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// inhibitor is one element of the reply to ListInhibitors, a(ssssuu).
type inhibitor struct {
	What, Who, Why, Mode string
	UID, PID             uint32
}

// Inhibitors returns who forbids a shutdown now and why, such as a package manager at work. logind itself lets root
// ignore them.
func (s *System) Inhibitors(ctx context.Context) ([]string, error) {
	var list []inhibitor
	if err := s.link.call(ctx, loginObject(), loginManager+".ListInhibitors").Store(&list); err != nil {
		return nil, fmt.Errorf("ask logind who forbids a shutdown: %w", err)
	}
	var out []string
	for _, i := range list {
		if i.Mode == "block" && slices.Contains(strings.Split(i.What, ":"), "shutdown") {
			out = append(out, fmt.Sprintf("%s (process %d): %s", i.Who, i.PID, i.Why))
		}
	}

	return out, nil
}
