//go:build integration && trials

package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

const asNobody = "setpriv --reuid=65534 --regid=65534 --clear-groups "

// TestTrialPolkitRuleForOneComponent runs the porters in C, Go, Python and shell as nobody, under a rule that names their components.
// The second node's rule also allows calls without a component, as the rules for version 0.3 had to.
func TestTrialPolkitRuleForOneComponent(t *testing.T) {
	t.Parallel()
	p := newPorters(t, lab.WithPolkitPython)
	n1, n2 := p.Members()[0], p.Members()[1]
	for node, more := range map[*lab.Node]string{n1: "", n2: " || !component"} {
		node.WriteFile(t, "/etc/polkit-1/rules.d/50-porter.rules", `polkit.addRule(function(action, subject) {
    var component = action.lookup("component");
    if (action.id == "org.cssc.agent1.register" && subject.user == "nobody" && (/^porter-/.test(component)`+more+`))
        return polkit.Result.YES;
});
`)
		for _, language := range porterLanguages() {
			node.WriteFile(t, "/etc/systemd/system/porter-"+language+".service.d/user.conf",
				"[Unit]\nWants=polkit.service\nAfter=polkit.service\n[Service]\nUser=nobody\n")
		}
	}
	p.Boot(t)
	p.waitLog(n1, 1, "init 0 master 1 done", "init last master 1 done")
	p.waitLog(n2, 0, "init 0 vice 1 done", "init last vice 1 done")
	p.waitSettled(n1, n2)

	const call = "busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager "
	n1.Run(t, "sh", "-c", call+"AddInSync stast postgresql 1 1 n2 0")
	n1.Run(t, "sh", "-c", asNobody+call+"AddInSync stast porter-go 1 1 n2 0")
	for _, node := range p.Members() {
		for _, line := range []string{
			"cssc run-callback --component postgresql --init 1 -- true",
			call + "RemoveInSync stast postgresql 1 1 n2 0", call + "ReportReplicas 'sa(sxss)t' postgresql 0 0",
			call + "ReportHealth sbs postgresql false broken", call + "Fence ssut n2 on 0 0", call + "MergeNode st n2 0",
		} {
			output, code, err := node.Exec("sh", "-c", "timeout 20 "+asNobody+line)
			if lower := strings.ToLower(output); err != nil || code == 0 || !strings.Contains(lower, "denied") && !strings.Contains(lower, "interactive") {
				t.Errorf("%s: %s: status %d, %v; want a denial:\n%s", node.Name, line, code, err, output)
			}
		}
	}
	if members := n1.Run(t, "sh", "-c", call+"GetInSync st postgresql 0"); !strings.Contains(members, `"n2"`) {
		t.Errorf("the in-sync set is %s", members)
	}

	// The next agent has no grants, and must still accept the answers.
	for _, node := range []*lab.Node{n2, n1} {
		node.Run(t, "systemctl", "restart", "cssc-agent")
		p.waitSettled(n1, n2)
	}
	n2.Run(t, "cssc", "shutdown", "--noboot", "--yes")
	n1.Run(t, "cssc", "shutdown", "--noboot", "--yes", "--force")
	for _, node := range p.Members() {
		for _, language := range porterLanguages() {
			if story := node.ReadFile(t, "/var/lib/porter-"+language+"/story"); !strings.Contains(story, "\nshut 0 ") {
				t.Errorf("%s: the porter in %s was not called at the shutdown:\n%s", node.Name, language, story)
			}
		}
		if failed := node.Journal(t, "MESSAGE_ID=5c9d7e1f0a2b4c3d8e6f7a8b9c0d1ef9", "--quiet"); strings.TrimSpace(failed) != "" {
			t.Errorf("%s: a participant has failed:\n%s", node.Name, failed)
		}
	}
}

// ownPaths is a shell expression for all directories and files of cssc that change at run time.
const ownPaths = "$(find /etc /run /var/lib -maxdepth 1 -name 'cssc*')"

// lockEverything makes nobody hold an exclusive lock on each of ownPaths that nobody can open, until the test ends.
func lockEverything(t *testing.T, node *lab.Node) {
	t.Helper()
	paths := node.Run(t, "sh", "-c", "find "+ownPaths+" -type f -o -type d")
	node.Run(t, "sh", "-c", `for path in `+strings.Join(strings.Fields(paths), " ")+`; do
		if `+asNobody+`flock -n "$path" true 2>/dev/null; then
			systemd-run --quiet --uid=nobody -p Type=notify -p NotifyAccess=all flock "$path" sh -c 'systemd-notify --ready; exec sleep infinity'
		fi
	done`)
}

// TestTrialOrdinaryUserHoldsUpNothing sets up a cluster with a private cssc.toml while nobody holds every lock that nobody can get. It then
// looks for files and sockets that nobody can write, and for the text of the configuration.
func TestTrialOrdinaryUserHoldsUpNothing(t *testing.T) {
	t.Parallel()
	const secret = "s3cret-word"
	f := newBareCluster(t, 3)
	n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
	n1.WriteFile(t, configPath, fmt.Sprintf("[[check]]\nname = \"own\"\ncommand = \"true %[1]s\"\n[[alert]]\nname = \"own\"\ncommand = \"true\"\n"+
		"[[address]]\nip = \"%[2]s/24\"\n", secret, sharedAddress))
	n1.Run(t, "chmod", "600", configPath)
	for _, node := range f.Members() {
		lockEverything(t, node)
	}
	token := f.found(n1, initLine("web", n1, n2, n3))
	for _, node := range []*lab.Node{n2, n3} {
		f.expect(node, 0, "cssc join "+n1.Address+" --token "+token)
	}
	f.waitRoles()

	f.expect(n3, 0, `cssc config show >/run/next; printf '[[check]]\nname = "who"\ncommand = "id -un"\nuser = "root"\n' >>/run/next
		cssc apply --yes /run/next && cssc config rollback --yes && cssc alert test own`)
	for _, node := range f.Members() {
		f.expect(node, 0, "journalctl -o cat CSSC_BY='uid 0 on n3'", `trial of check who.*user=root command=.*id -un`)
	}
	f.expect(n3, 0, "journalctl -o cat CSSC_BY='uid 0 on n3'", `^test of alert own`)

	for _, node := range f.Members() {
		f.expect(node, 0, "stat -c %a "+configPath, `^600$`)
		f.expect(node, 0, "find "+ownPaths+" ! -type l -perm /022 | wc -l", `^0$`)
		f.expect(node, 0, "ss -xlpH | grep cssc")
		f.expect(node, 1, "ss -xlpH | grep cssc | grep 'LISTEN.* @'") // the journal's client has an abstract name, but never reads
		f.expect(node, 0, "for path in $(find "+ownPaths+" -type s); do ! "+asNobody+"test -w $path || exit 1; done")
		f.expect(node, 1, asNobody+"sh -c 'grep -rs -D skip "+secret+" /etc /run /var/lib /tmp /var/tmp; cssc status --json; cssc history --json; "+
			"cssc checks --json; systemctl show \"cssc*\"' 2>&1 | grep "+secret)
	}

	spare := f.spares(f.waitRoles())[0]
	spare.Run(t, "systemctl", "stop", "cssc-agent")
	for _, node := range f.Members() {
		lockEverything(t, node)
	}
	f.expect(spare, 0, "timeout 30 systemctl start cssc-agent")
	before := f.waitRoles()
	f.expect(before.master, 0, "cssc switchover --yes")
	f.expect(f.waitRoles().master, 0, "ip -br address", sharedAddress)
}

// TestTrialRemoteOperationsBesideThirdRelease upgrades one node. Requests pass in both directions until that node allows none.
func TestTrialRemoteOperationsBesideThirdRelease(t *testing.T) {
	u := newUpgradeCluster(t, lab.ThirdRelease, 3)
	u.waitStable()
	roles := u.waitRoles()
	upgraded, old := roles.master, u.spares(roles)[0]
	u.change(upgraded, u.current)
	u.waitStable()
	const try = `(cssc config show; printf '[[check]]\nname = "who"\ncommand = "id -un"\n') | cssc apply --dry-run -`
	for _, node := range []*lab.Node{upgraded, old} {
		u.expect(node, 0, try, `check who passes on`)
		u.expect(node, 0, "cssc pause --for 1m && cssc resume && cssc keys rotate")
	}
	u.expect(upgraded, 0, "journalctl -o cat -u cssc-agent", `trial of check who" by="an unknown user on `+old.Name)

	upgraded.WriteFile(t, "/etc/cssc/conf.d/own.toml", "[security]\nremote_operations = []\n")
	upgraded.Run(t, "cssc", "reload")
	roles = u.waitRoles()
	key := u.currentKey(upgraded)
	for _, line := range []string{try, "cssc pause --for 1m", "cssc keys rotate"} {
		u.expect(old, 4, line, `remote_operations`)
	}
	if now := u.currentKey(upgraded); now != key {
		t.Errorf("the key has changed from %s to %s", key, now)
	}
	u.expect(upgraded, 0, "cssc switchover --yes")
	if after := u.waitRoles(); after.master != roles.vice {
		t.Errorf("%s is the master, want %s", after.master.Name, roles.vice.Name)
	}
}
