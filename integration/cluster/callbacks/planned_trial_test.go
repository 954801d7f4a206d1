//go:build integration && trials

package callbacks_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// askLedger returns the command line that sends a request to testdata/ledger, and requires that answer.
func askLedger(request, answer string) string {
	return `bash -c 'exec 3<>/dev/tcp/127.0.0.1/8002; echo ` + request + ` >&3; read -r got <&3; echo $got; test $got = ` + answer + `'`
}

// TestTrialPlannedEndDemotes
//
// Goal: what a primary saves only in its demote survives each command that ends it, and neither a hang nor a failed restart costs the service.
func TestTrialPlannedEndDemotes(t *testing.T) {
	t.Parallel()
	const (
		add  = "cssc service add ledger --role all --level 0 --yes"
		plan = "ledger.service is primary on .*, so its demote callbacks are called first"
		unit = "[Service]\nType=notify\nExecStart=/usr/local/bin/ledger\nRestart=on-failure\n[Unit]\nStartLimitIntervalSec=0\nPartOf=base.service\n"
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithPython}, harness.CalmLease)
	for _, node := range c.Members() {
		node.Copy(t, "testdata/ledger", "/usr/local/bin/ledger")
		node.WriteFile(t, "/etc/systemd/system/ledger.service", unit)
		node.WriteFile(t, "/etc/systemd/system/base.service", "[Service]\nExecStart=sleep infinity\n")
	}
	c.Boot(t)
	roles := c.WaitStable()
	master := roles.Master
	c.Expect(master, 0, "cssc service add base --role all --level 0 --yes && "+add)
	write := func(word string) {
		t.Helper()
		c.WaitCheck(0, "")
		c.Expect(master, 0, "rm -f /run/ledger-demotes; "+askLedger("set "+word, word))
	}
	requireWord := func(word string) {
		t.Helper()
		c.WaitCheck(0, "")
		c.Expect(master, 0, askLedger("get", word))
		c.RequireSameMaster(roles)
	}

	c.Expect(roles.Vice, 0, "cssc service restart ledger --dry-run", plan)
	c.Expect(roles.Vice, 0, "cssc service stop ledger --dry-run", plan)
	for _, step := range []struct{ word, command string }{
		{"restart", "cssc service restart ledger"},
		{"dependent", "cssc service restart base"},
		{"stop", "cssc service stop ledger --yes && cssc service start ledger --yes"},
		{"remove", "cssc service remove ledger --yes && " + add},
		{"role", "cssc service add ledger --role spare --yes && " + add},
	} {
		write(step.word)
		c.Expect(roles.Vice, 0, step.command)
		requireWord(step.word)
		c.Expect(roles.Vice, 1, "test -e /run/ledger-demotes")
	}

	write("killed-agent")
	before := harness.MainPIDs(t, master, "ledger")
	master.Run(t, "touch", "/run/ledger-hold")
	restart := master.Background(t, "cssc", "service", "restart", "ledger", "--node", master.Name)
	harness.AwaitSuccess(t, master, "test -e /run/ledger-demotes && ! cssc status --check")
	master.Run(t, "systemctl", "kill", "--signal=KILL", "cssc-agent")
	restart.Wait(t)
	harness.AwaitSuccess(t, master, "cssc checkpoint get ledger") // the next agent runs
	master.Run(t, "rm", "/run/ledger-hold")
	requireWord("killed-agent")
	if after := harness.MainPIDs(t, master, "ledger"); after != before {
		t.Errorf("the process is %s, want the one that was demoted, %s", after, before)
	}

	master.Run(t, "systemctl", "kill", "--signal=STOP", "ledger")
	begun := time.Now()
	c.Expect(master, 0, "cssc service restart ledger --node "+master.Name)
	if took := time.Since(begun); took > 15*time.Second {
		t.Errorf("the restart of a frozen primary has taken %v", took)
	}
	requireWord("killed-agent")

	write("refused")
	master.WriteFile(t, "/etc/systemd/system/ledger.service", unit+"RefuseManualStop=yes\n")
	master.Run(t, "systemctl", "daemon-reload")
	c.Expect(master, 1, "cssc service restart ledger --node "+master.Name)
	requireWord("refused")
}

// TestTrialPlannedEndOfANamedUnit
//
// Goal: a script demotes the server that it has named before that is ended, and promotes it once after each start.
func TestTrialPlannedEndOfANamedUnit(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/local/bin/switch", "#!/bin/sh\nprintf '%s ' $CSSC_ACTION $(systemctl is-active server) >>/run/actions\n")
		node.WriteFile(t, "/etc/systemd/system/server.service", "[Service]\nExecStart=sleep infinity\n")
		node.WriteFile(t, "/etc/systemd/system/switch.service",
			"[Service]\nType=notify\nExecStart=cssc run-callback --primary 2 --unit server.service -- /usr/local/bin/switch\n")
	}
	c.Boot(t)
	roles := c.WaitStable()
	c.Expect(roles.Master, 0, "for unit in server switch; do cssc service add $unit --role all --level 0 --yes || exit; done")
	for _, command := range []string{
		"cssc service restart server", "cssc service restart switch", "cssc service stop server --yes && cssc service start server --yes",
	} {
		c.WaitCheck(0, "")
		c.Expect(roles.Master, 0, "rm /run/actions; "+command)
		harness.AwaitSuccess(t, roles.Master, "grep promote /run/actions")
		c.WaitCheck(0, "")
		c.Expect(roles.Master, 0, "cat /run/actions", "^demote active promote active $")
		c.RequireSameMaster(roles)
	}
}
