package main

import (
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/levels"
)

// scriptMissed is "missed COMPONENT late|unreachable [GROUP]". The component, in COMPONENT.service, has missed promote 3.
func scriptMissed(ts *testscript.TestScript, _ bool, args []string) {
	s := scriptEnvOf(ts)
	if len(args) > 2 {
		s = s.groups[args[2]]
	}
	s.agent.change(func(status *levels.Status) {
		status.MissedCallbacks = append(status.MissedCallbacks, levels.MissedCallback{
			Component: args[0], Unit: args[0] + ".service", Position: levels.Position{Sequence: levels.Promote, Level: 3},
			Reason: args[1], IsUnreachable: args[1] == "unreachable",
		})
	})
}
