//go:build integration

package callbacks_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// scripts is a cluster whose programs are "cssc run-callback" with testdata/work.
type scripts struct{ *harness.Cluster }

// newScripts boots a cluster with more tables in its configuration, and returns its master.
func newScripts(t *testing.T, size int, tables string) (scripts, *lab.Node) {
	t.Helper()
	s := scripts{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: size, Extra: lab.WithPython, More: tables}, lease)}
	for _, node := range s.Members() {
		node.Copy(t, "testdata/work", "/usr/local/bin/work")
		node.WriteScript(t, "/usr/local/bin/answer", "#!/bin/sh\nexec work $CSSC_COMPONENT $CSSC_SEQUENCE $CSSC_ROLE $CSSC_TERM\n")
	}
	s.Boot(t)
	master := s.WaitStable().Master
	s.WaitCheck(0, "")

	return s, master
}

func runCallback(name, flags string) string {
	return "cssc run-callback --component " + name + " " + flags + " -- /usr/local/bin/answer"
}

// install writes a service on all nodes. It logs its start and its stop.
func (s scripts) install(name, command, moreLines string) {
	s.T.Helper()
	for _, node := range s.Members() {
		node.WriteFile(s.T, "/etc/systemd/system/"+name+".service",
			strings.Replace(partUnit, "/usr/local/bin/%N", command, 1)+"ExecStopPost=/usr/local/bin/work %N stop\n"+moreLines)
	}
}

// add adds a service as the manual advises.
func (s scripts) add(name, flags string) {
	s.T.Helper()
	s.install(name, runCallback(name, flags), "")
	s.RequireSuccess(s.Members()[0], "cssc", "service", "add", name, "--role", "all", "--level", "0")
}

// isolateUntilTakeover lets the master lose its lease, and repairs the network.
func (s scripts) isolateUntilTakeover(master *lab.Node) {
	s.T.Helper()
	s.WaitCheck(0, "")
	s.Isolate(s.T, master)
	s.WaitRoles(s.Without(master)...)
	s.HealNetwork()
}

// failDemote makes the calls of a component fail on a node that stops being master.
func (s scripts) failDemote(node *lab.Node, component string) {
	s.TouchShared("/lab/fail-" + node.Name + "-" + component + "-demote")
}

// repairDemote lets the demote succeed that the component then owes.
func (s scripts) repairDemote(node *lab.Node, component string) {
	s.RemoveShared("/lab/fail-" + node.Name + "-" + component + "-demote")
}
