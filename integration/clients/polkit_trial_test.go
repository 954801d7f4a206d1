//go:build integration && trials

package clients_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPolkitRuleForOneComponent runs the porters in C, Go, Python and shell as nobody, under a rule that names their components.
// The second node's rule also allows calls without a component, as the rules for version 0.3 had to.
func TestTrialPolkitRuleForOneComponent(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 2, lab.WithPolkitPython)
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
	n1.Run(t, "sh", "-c", harness.AsNobody+call+"AddInSync stast porter-go 1 1 n2 0")
	for _, node := range p.Members() {
		for _, line := range []string{
			"cssc run-callback --component postgresql --init 1 -- true",
			call + "RemoveInSync stast postgresql 1 1 n2 0", call + "ReportReplicas 'sa(sxss)t' postgresql 0 0",
			call + "ReportHealth sbs postgresql false broken", call + "Fence ssut n2 on 0 0", call + "MergeNode st n2 0",
		} {
			output, code, err := node.Exec("sh", "-c", "timeout 20 "+harness.AsNobody+line)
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
