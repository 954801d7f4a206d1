package machine_test

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// A single node starts: its only callback is invoked and responds, and init is complete.
func Example() {
	m := machine.New(machine.Options{Config: machine.DefaultConfig("n1"), FirstTag: 100, Qualified: true})
	now := levels.Instant(time.Second)
	step := func(event machine.Event) {
		for _, action := range m.Step(now, event).Actions {
			switch action := action.(type) {
			case machine.Invoke:
				fmt.Println("invoke", action.Registration.Component, "at", action.Position, "tag", action.Tag)
			case machine.ReportLevelReached:
				fmt.Println("reached", action.Position)
			default:
			}
		}
	}
	step(machine.Registered{Registration: levels.Registration{
		Component: "db", Client: ":1.7", Position: levels.Position{Sequence: levels.Init, Level: 3},
	}})
	step(machine.RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"})
	step(machine.CallbackDone{Tag: 100, Client: ":1.7", OK: true})
	fmt.Print(m.Describe())
	// Output:
	// invoke db at init:3 tag 100
	// reached init:3
	// n1: up, master, term 1, master n1, ready, master ready, init reached last
}
