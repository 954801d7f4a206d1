package dbusapi

import (
	"context"
	"os"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestClientCatchesUp follows the option to the agent, and the flag back in the signal and in the list of open invocations.
func TestClientCatchesUp(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	calls := make(chan Invocation, 1)
	wanted := Registration{Component: "db", Sequence: levels.Promote, Level: 3, CatchUp: true}
	if err := bus.client(t).Register(testContext(t), wanted, func(_ context.Context, call Invocation) { calls <- call }); err != nil {
		t.Fatal(err)
	}
	r := server.agent.now().Registrations[0]
	if !r.CatchUp || int(r.PID) != os.Getpid() {
		t.Errorf("the agent has %+v, want catch-up for process %d", r, os.Getpid())
	}
	for tag, isCatchUp := range map[levels.Tag]bool{5: true, 6: false} {
		if err := server.Invoke(machine.Invoke{Tag: tag, Registration: r, Position: r.Position, CatchUp: isCatchUp}); err != nil {
			t.Fatal(err)
		}
		if got := receive(t, "a call", calls); got.CatchUp != isCatchUp {
			t.Errorf("got %+v, want CatchUp %t", got, isCatchUp)
		}
	}
	pending := []levels.InvocationView{{Tag: 7, Registration: r, Position: r.Position, CatchUp: true}}
	rows := pendingRows(newSnapshot(&Status{Pending: pending}), &call{sender: string(r.Client)})
	if row := rows.([]invocationRow)[0]; row.Flags != 8 {
		t.Errorf("the list has %+v", row)
	}
}

// TestLibcsscCatchesUp checks that only cssc_register_catch_up sends the option.
func TestLibcsscCatchesUp(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register web init 3 hold", "register OK")
	p.Exchange("catch-up db init 3 hold", "catch-up OK")
	web, db := server.agent.now().Registrations[0], server.agent.now().Registrations[1]
	if web.CatchUp || !db.CatchUp {
		t.Errorf("the agent has %+v and %+v", web, db)
	}
	if err := server.Invoke(machine.Invoke{Tag: 5, Registration: db, Position: db.Position, CatchUp: true}); err != nil {
		t.Fatal(err)
	}
	p.ReadLine("callback 0x1 init 3 flags=8 .*")
}
