//go:build integration

package services_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// resourceText has a file system, which all nodes have as a folder of the host, and after it the odd resource.
const resourceText = `[[resource]]
name = "data"
agent = "ocf:heartbeat:Filesystem"
parameters = { device = "/lab/disk", directory = "/srv/data", fstype = "none", options = "bind" }
[[resource]]
name = "odd"
agent = "ocf:cssc:Odd"
exclusive_disk = true
parameters = { place = "/run/odd" }
`

// resourceCluster is a cluster whose master has these resources.
type resourceCluster struct{ *harness.Cluster }

// awaitMount waits until the master has both resources, and the others none.
func (r resourceCluster) awaitMount(when string) harness.Roles {
	r.T.Helper()
	roles := r.WaitRoles()
	lab.Eventually(r.T, harness.SettleLimit, "the resources on the master alone "+when, func() (err error) {
		if roles, err = r.ReadRoles(r.Members()); err != nil {
			return err
		}
		for _, node := range r.Members() {
			want := map[bool]string{true: "0 0\n", false: "1 1\n"}[node == roles.Master]
			got, _, err := node.Exec("sh", "-c", "test -e /run/odd; odd=$?; findmnt /srv/data >/dev/null; echo $odd $?")
			if err != nil || got != want {
				return fmt.Errorf("%s is master, and on %s test and findmnt exit with %s, %w", roles.Master.Name, node.Name, got, err)
			}
		}

		return nil
	})

	return roles
}

// answer sets what the odd agent does first in an action. An empty text makes it behave.
func (r resourceCluster) answer(node *lab.Node, action, text string) {
	r.T.Helper()
	if text == "" {
		node.Run(r.T, "rm", "/etc/odd/"+action)

		return
	}
	node.WriteFile(r.T, "/etc/odd/"+action, text+"\n")
}

// TestResourcesOfTheField
//
// Goal: the resources of the configuration run on the master alone, whatever their agents answer, and each failure is named
// with its cause.
// Method: Filesystem of the package resource-agents and an agent that fails on demand, on both versions of systemd. The role
// is handed over, processes are killed, a monitor returns a wrong status or hangs, and a stop fails during a lost lease.
func TestResourcesOfTheField(t *testing.T) {
	t.Parallel()
	r := resourceCluster{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: resourceText, Extra: lab.WithAgents}, 2*time.Second)}
	for _, node := range r.Members() {
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", fixture.OddAgent)
	}
	if err := os.Mkdir(filepath.Join(r.Shared(), "disk"), 0o755); err != nil {
		t.Fatal(err)
	}
	r.Boot(t)
	roles := r.awaitMount("after the boot")
	roles.Master.Run(t, "touch", "/srv/data/content")
	if output := roles.Master.Run(t, "cssc", "verify"); !strings.HasPrefix(output, "ok") {
		t.Errorf("cssc verify says: %s", output)
	}
	for _, command := range []string{"systemctl kill --signal=KILL 'cssc-monitor@*.service'", "systemctl kill --signal=KILL cssc-agent.service"} {
		roles.Master.Run(t, "sh", "-c", command)
		if after := r.awaitMount("after " + command); after.Term != roles.Term {
			t.Errorf("%s has lost the role after %s", roles.Master.Name, command)
		}
	}
	roles.Master.Run(t, "cssc", "switchover", "--yes")
	roles = r.awaitMount("after the switchover")
	roles.Master.Run(t, "test", "-e", "/srv/data/content")

	for text, want := range map[string]string{
		"exit 42":   "Odd monitor returned 42, which is not an OCF exit status",
		"sleep 600": "Odd monitor timed out after 1s and was killed",
	} {
		failed := roles
		r.answer(failed.Master, "monitor", text)
		awaitJournal(harness.NodeOf(t, failed.Master), want)
		r.WaitView(failed.Master, "no longer master", func(v lab.View) bool { return v.Role != "master" })
		roles = r.awaitMount("after the monitor did: " + text)
		r.answer(failed.Master, "monitor", "")
		failed.Master.Run(t, "cssc", "sequence", "retry", "promote")
	}
	r.stopFailsInALostLease(r.awaitMount("at the end of the failed monitors"))
	r.changeConfiguration()
}

// stopFailsInALostLease cuts off a master whose resource does not stop.
func (r resourceCluster) stopFailsInALostLease(before harness.Roles) {
	r.T.Helper()
	r.answer(before.Master, "stop", "echo ocf-exit-reason:no way >&2; exit 1")
	r.Fault("the master %s is cut off", before.Master.Name)
	r.Isolate(r.T, before.Master)
	r.WaitTakeover(before, r.Without(before.Master))
	r.HealNetwork()
	const want = "Odd stop returned 1 (OCF_ERR_GENERIC), it has failed: no way"
	unit := []string{"systemctl", "show", "-P", "ActiveState", "-P", "StatusText", "cssc-resource@odd.service"}
	if state := before.Master.Run(r.T, unit...); !strings.Contains(state, "deactivating") || !strings.Contains(state, want) {
		r.T.Errorf("the resource that does not stop is %s", state)
	}
	before.Master.Run(r.T, "findmnt", "/srv/data")
	r.answer(before.Master, "stop", "")
	r.awaitMount("after the last stop has succeeded")
}

// changeConfiguration applies files that the agents refuse, one with a resource that does not start, and one without
// resources.
func (r resourceCluster) changeConfiguration() {
	r.T.Helper()
	roles := r.awaitMount("before the configuration changes")
	apply := func(text string) (output string, code int) {
		roles.Master.WriteFile(r.T, "/etc/cluster.toml", strings.Replace(r.Text(), resourceText, text, 1))
		output, code, err := roles.Master.Exec("cssc", "apply", "/etc/cluster.toml", "--yes")
		if err != nil {
			r.T.Fatal(err)
		}

		return output, code
	}
	for _, c := range []struct{ from, to, want string }{
		{"place", "plase", `ocf:cssc:Odd has no parameter plase; did you mean "place"?`},
		{"Filesystem", "Filesytem", `did you mean "ocf:heartbeat:Filesystem"?`},
		{`fstype = "none", `, "", "fstype is missing; ocf:heartbeat:Filesystem needs it"},
	} {
		if output, code := apply(strings.Replace(resourceText, c.from, c.to, 1)); code == 0 || !strings.Contains(output, c.want) {
			r.T.Errorf("%s: exit %d, %s; want %s", c.to, code, output, c.want)
		}
	}
	r.answer(roles.Master, "start", "exit 5")
	third := resourceText + "[[resource]]\nname = \"late\"\nagent = \"ocf:cssc:Odd\"\nparameters = { place = \"/run/late\" }\n"
	if output, code := apply(third); code != 6 || !strings.Contains(output, "cssc-resource@late.service did not start") {
		r.T.Fatalf("cssc apply: exit %d, %s; want 6 and the resource", code, output)
	}
	r.WaitStatusText(roles.Master, "cssc-resource@late.service of master-0 did not start", "Odd start returned 5 (OCF_ERR_INSTALLED)")
	if output, code := apply(""); code != 0 {
		r.T.Fatalf("cssc apply: exit %d, %s", code, output)
	}
	lab.Eventually(r.T, harness.SettleLimit, "no mount without the resource", func() error {
		if _, code, err := roles.Master.Exec("findmnt", "/srv/data"); err != nil || code == 0 {
			return errors.New("/srv/data is mounted")
		}

		return nil
	})
}

// awaitJournal waits until the journal of the agent contains the text.
func awaitJournal(n *harness.Node, text string) {
	n.T.Helper()
	lab.Eventually(n.T, harness.SettleLimit, fmt.Sprintf("%q in the journal of %s", text, n.Name), func() error {
		if !strings.Contains(n.Journal(n.T, "-u", harness.AgentUnit), text) {
			return fmt.Errorf("no %q", text)
		}

		return nil
	})
}
