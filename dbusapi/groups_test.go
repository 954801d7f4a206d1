package dbusapi

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/cplayer"
	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestPolkitSeesTheGroupOnlyOfItsOwnActions(t *testing.T) {
	bus, _ := start(t)
	bus.serveGroup(t, newFakeAgent(), "db").privileged = func(uint32) bool { return false }
	polkit := startPolkit(t, bus, func(string, uint32) (bool, bool) { return false, false })
	want := map[string]string{"register": "db", "switchover": "db", "qualify": "db", "sequence": "db", "pause": "db", "failover": "db"}
	object := bus.Connect(t).Object(names.BusOf("db"), RootPath)
	for _, row := range changing() {
		err := object.CallWithContext(testContext(t), ManagerInterface+"."+row.member, 0, row.arguments...).Err
		receive(t, "a request to polkit", polkit.requests)
		polkit.mu.Lock()
		if polkit.details["group"] != want[row.action] {
			t.Errorf("%s gave %v, with the details %v", row.member, err, polkit.details)
		}
		polkit.mu.Unlock()
	}
}

func TestLibcsscSelectsAGroup(t *testing.T) {
	t.Parallel()
	bus, _ := start(t)
	player, longest := cplayer.Build(t, cplayer.Sanitized), "d-_1"+strings.Repeat("b", 28)
	play := func(group string) *cplayer.Program {
		return playProgram(t, bus.address, "env", "CSSC_GROUP="+group, player)
	}
	for _, group := range []string{"DB", "_a", "1a", "a.b", "a'", longest + "b"} {
		play(group).Exchange("info", "info EINVAL.*")
	}
	for _, group := range []string{"", "default"} {
		play(group).Exchange("info", "info OK.*")
	}
	program := play(longest)
	program.Exchange("wait 0", "wait OK")
	program.Exchange("info", "info EAGAIN.*")
	program.Exchange("wait 30000", "wait OK")
	agent := bus.serveGroup(t, newFakeAgent(), longest).agent
	program.Exchange("register store init 1 answer", "register OK.*")
	agent.invoke("store")
	if done := receive(t, "the answer", agent.done); !done.OK {
		t.Errorf("got %+v, want success", done)
	}
}
