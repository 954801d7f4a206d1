//go:build integration && trials

package integration_test

import (
	"strings"
	"testing"
	"time"
)

// TestTrialPortsChangeWhileANodeIsOff gives all nodes another port. The master must keep its service, and the node that was off
// must return by itself.
func TestTrialPortsChangeWhileANodeIsOff(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, 2*time.Second)
	before, lives := f.waitStable(), f.recorderProcesses()
	spare := f.spares(before)[0]
	f.fault("%s loses its power", spare.Name)
	spare.PowerCut(t)
	f.waitSilent(before.vice, spare)

	f.fault("all ports change")
	text := f.Text()
	for _, node := range f.Members() {
		text = strings.Replace(text, node.Address+`"`, node.Address+`:7001"`, 1)
	}
	before.vice.WriteFile(t, "/etc/cluster.toml", text)
	output, _, err := before.vice.Exec("cssc", "apply", "/etc/cluster.toml", "--yes")
	if t.Log(output); err != nil || !strings.Contains(output, "warning: the cluster address of") {
		t.Fatalf("cssc apply: %v; want a warning about the addresses", err)
	}
	f.Boot(t, spare)
	f.waitStable()
	f.keepsServing(before.master, before.term, lives[0])
	if got := spare.ReadFile(t, "/etc/cssc/cssc.toml"); got != text {
		t.Errorf("the file of %s:\n%s\nwant:\n%s", spare.Name, got, text)
	}
}
