//go:build integration && trials

package configuration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialPortsChangeWhileANodeIsOff gives all nodes another port. The master must keep its service, and the node that was off
// must return by itself.
func TestTrialPortsChangeWhileANodeIsOff(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before, life := f.WaitStable(), f.LastMaster(f.Records()).Name
	spare := f.Spares(before)[0]
	f.Fault("%s loses its power", spare.Name)
	spare.PowerCut(t)
	waitSilent(f, before.Vice, spare)

	f.Fault("all ports change")
	text := f.Text()
	for _, node := range f.Members() {
		text = strings.Replace(text, node.Address+`"`, node.Address+`:7001"`, 1)
	}
	before.Vice.WriteFile(t, "/etc/cluster.toml", text)
	output, _, err := before.Vice.Exec("cssc", "apply", "/etc/cluster.toml", "--yes")
	if t.Log(output); err != nil || !strings.Contains(output, "warning: the cluster address of") {
		t.Fatalf("cssc apply: %v; want a warning about the addresses", err)
	}
	f.Boot(t, spare)
	f.WaitStable()
	keepsServing(f, before.Master, before.Term, life)
	if got := spare.ReadFile(t, "/etc/cssc/cssc.toml"); got != text {
		t.Errorf("the file of %s:\n%s\nwant:\n%s", spare.Name, got, text)
	}
}
