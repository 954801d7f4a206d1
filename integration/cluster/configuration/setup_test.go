//go:build integration

package configuration_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestInitAndJoin sets up three bare nodes, with mistakes on the way. The history shows that no joining node ever acts as master.
func TestInitAndJoin(t *testing.T) {
	t.Parallel()
	f := fixture.NewBareCluster(t, 3)
	n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
	found := fixture.InitLine("web", n1, n2, n3)
	fixture.ExpectNoChange(f, n1, 0, found+" --dry-run --json", `"changed": true`)
	token := fixture.FoundCluster(f, n1, found)
	lives := f.RecorderProcesses()
	join := "cssc join " + n1.Address + " --token "

	fixture.ExpectNoChange(f, n2, 4, found, `n1 already listens`, `run on n1: cssc token`)
	fixture.ExpectNoChange(f, n2, 2, join+token[:50], `incomplete: it has 50 of 72 characters`)
	fixture.ExpectNoChange(f, n2, 4, "hostname web7; "+join+token,
		`is called web7`, `hostnamectl set-hostname n2$`)
	fixture.ExpectNoChange(f, n2, 0, "hostname n2; "+join+token+" --dry-run", `^enable cssc-agent.service$`)
	f.Expect(n3, 0, "echo '"+join+token+"' | "+join+"-", `^n3 has joined the cluster web`)
	f.Expect(n1, 0, "cssc status", `voters=2 voters_heard=2`)
	f.Expect(n3, 0, "stat -c %a "+harness.ConfigPath, `^600$`)
	f.Expect(n2, 0, "cssc join "+n3.Address+" --json --token "+token, `"changed": true`)
	f.Expect(n2, 0, "cssc status && systemctl is-enabled cssc-agent cssc-leave", `master=n1 `, `voters=3 voters_heard=3`)

	fixture.ExpectNoChange(f, n1, 0, found, `^nothing to change`, token)
	fixture.ExpectNoChange(f, n2, 0, join+token+" --json", `"changed": false`)
	fixture.ExpectNoChange(f, n3, 0, "cssc join "+n1.Address, `^nothing to change`)
	fixture.ExpectNoChange(f, n2, 4, fixture.InitLine("db", n2), `already a member of the cluster web`)
	f.Expect(n2, 0, "cssc token", `^cssc join `+n2.Address+` --token `+token+`$`)
	if last := f.LastMaster(f.Records()); f.CountMasterships() != 1 || last.Name != lives[0] {
		t.Errorf("%d processes have served as master, the last is %s; want only %s", f.CountMasterships(), last.Name, lives[0])
	}
	for _, node := range f.Members() {
		if strings.Contains(node.Journal(t, "-o", "export"), token[len(token)-30:]) {
			t.Errorf("the journal of %s contains the token", node.Name)
		}
	}

	before := f.WaitRoles()
	f.Fault("the founder loses power")
	n1.PowerCut(t)
	f.WaitViceTakeover(before, f.Without(n1))
}
