//go:build integration && trials

package soak_test

import (
	"slices"
	"syscall"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// event begins in a sound cluster. It calls requireMasters with the groups that it gives a cause to fail over.
type event struct {
	name string
	play func(*soak)
}

func events() []event {
	return []event{
		{"switchover of the database", func(s *soak) { s.switchOver("default") }},
		{"switchover of the proxy", func(s *soak) { s.switchOver("proxy") }},
		{"power cut", func(s *soak) { s.lose(func(node *lab.Node) { node.PowerCut(s.t) }) }},
		{"reboot", func(s *soak) { s.lose(func(node *lab.Node) { node.Run(s.t, "systemctl", "reboot") }) }},
		{"crash of an agent", func(s *soak) { harness.KillUnit(s.victim(), harness.AgentUnit) }},
		{"crash of the database", func(s *soak) {
			if database.Signal(s.masters["default"].node, database.Postmaster, syscall.SIGKILL) == 0 {
				s.t.Fatal("the master has no postmaster")
			}
			s.Settle("after the crash")
			s.requireMasters("after the crash", "default")
		}},
		{"crash of the proxy", func(s *soak) {
			harness.KillUnit(s.masters["proxy"].node, "haproxy.service")
			s.Settle("after the crash")
			s.requireMasters("after the crash", "proxy")
		}},
		{"crash of the store", (*soak).crashStore},
		{"change of the addresses", func(s *soak) {
			s.command("address add 192.0.2.102/24 --group proxy")
			s.command("address remove 192.0.2.102 --group proxy")
		}},
		{"change of the services", func(s *soak) {
			s.command("service add idle.service")
			s.command("service remove idle.service")
		}},
	}
}

func (s *soak) switchOver(group string) {
	former := s.masters[group].node
	next := slices.DeleteFunc(slices.Clone(s.Servers), func(node *lab.Node) bool { return node == former })[s.random.IntN(2)]
	s.command("switchover --group %s --to %s", group, next.Name)
	if s.requireMasters("after the switchover", group); s.masters[group].node != next {
		s.t.Errorf("the master of %s is %v, want %s", group, s.masters[group], next.Name)
	}
}

// crashStore kills the primary, or a standby while n1 is the master.
func (s *soak) crashStore() {
	node := s.masters["default"].node
	if node == s.Servers[0] {
		node = s.victim()
	}
	crashed := harness.MainPIDs(s.t, node, storeUnit)
	harness.KillUnit(node, storeUnit)
	harness.AwaitSuccess(s.t, node, "systemctl is-active "+storeUnit+" && test $(systemctl show -P MainPID "+storeUnit+") != "+crashed)
	s.Settle("after the crash")
	if node == s.masters["default"].node {
		s.requireMasters("after the crash", "default")
	}
}

// victim returns n2 or n3, preferably a master.
func (s *soak) victim() *lab.Node {
	first := 1 + s.random.IntN(2)
	if len(s.groupsOf(s.Servers[first])) > 0 {
		return s.Servers[first]
	}

	return s.Servers[3-first]
}

// lose boots the node only when the others serve, so that a failover at its return has no cause.
func (s *soak) lose(end func(*lab.Node)) {
	node := s.victim()
	end(node)
	node.WaitExit(s.t)
	s.requireMasters("without "+node.Name, s.groupsOf(node)...)
	node.Boot(s.t)
}
