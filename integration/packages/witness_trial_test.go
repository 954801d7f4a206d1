//go:build integration && trials

package packages_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialWitnessOnARM runs the agent of a witness as a 32-bit ARM program under QEMU, beside two nodes of this machine's kind.
// It must agree on their configuration, keep its vote through a power cut, and decide a takeover.
func TestTrialWitnessOnARM(t *testing.T) {
	harness.RunOnHost(t, "make", "-s", "-C", harness.SourcePath(t), "build", "GOARCH=arm")
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, 8*time.Second)
	witness := f.Member(t, "n3")
	emulateAgent(t, witness, harness.SourcePath(t, "build/arm/bin/cssc-agent"))
	f.Boot(t)
	f.WaitStable()
	f.WaitSameState()
	f.RequireNoProblems()
	maps := witness.Run(t, "sh", "-ec", "cat /proc/$(systemctl show -P MainPID cssc-agent)/maps")
	if !strings.Contains(maps, "/opt/arm/cssc-agent") {
		t.Fatalf("the agent of the witness is not the one for ARM:\n%s", maps)
	}

	f.Fault("power cut of the witness")
	witness.PowerCut(t)
	f.Boot(t, witness)
	before := f.WaitStable()
	f.RequireNoProblems()

	f.Fault("power cut of the master")
	before.Master.PowerCut(t)
	f.WaitViceTakeover(before, f.Without(before.Master))
}

// emulateAgent makes a node that is off run the program as its agent, with this machine's qemu-arm and its libraries.
func emulateAgent(t *testing.T, node *lab.Node, program string) {
	t.Helper()
	qemu := strings.TrimSpace(harness.RunOnHost(t, "sh", "-ec", "command -v qemu-arm"))
	libraries := regexp.MustCompile(`/\S+`).FindAllString(harness.RunOnHost(t, "ldd", qemu), -1)
	var loader string
	for _, file := range append(libraries, qemu, program) {
		path := "/opt/arm/" + filepath.Base(file)
		harness.RunOnHost(t, "install", "-D", file, node.Root()+path)
		if strings.HasPrefix(filepath.Base(file), "ld-") {
			loader = path
		}
	}
	// QEMU writes the code that it runs, and makes system calls of its own.
	node.WriteFile(t, "/etc/systemd/system/cssc-agent.service.d/arm.conf", "[Service]\nMemoryDenyWriteExecute=no\nSystemCallFilter=\n"+
		"TimeoutStartSec=2min\nWatchdogSec=1min\n"+
		"ExecStart=\n"+"ExecStart="+loader+" --library-path /opt/arm /opt/arm/qemu-arm /opt/arm/cssc-agent\n")
}
