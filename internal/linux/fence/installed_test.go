//go:build integration

package fence

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

// TestInstalledAgentsAreUnderstood compares the adapter with the metadata of every installed agent. It runs no other action.
func TestInstalledAgentsAreUnderstood(t *testing.T) {
	paths, _ := filepath.Glob("/usr/sbin/fence_*")
	paths = slices.DeleteFunc(paths, func(path string) bool { return shortName(path) == "virtd" }) // a daemon
	if len(paths) < 80 {
		t.Fatalf("%d agents are installed; install the package fence-agents", len(paths))
	}
	t.Logf("%d agents", len(paths))
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			agent, err := describe(t.Context(), path)
			if err != nil && shortName(path) != "ack_manual" {
				t.Fatal(err)
			}
			leavesRunning := isAmong(path, `ack_manual brocade cisco_mds compute crosslink dummy evacuate heuristics_ping ifmib kdump mpath
				rcd_serial sanbox2 sbd scsi`)
			_, loadErr := config.Check(t.TempDir(), twoNodes+"[[fence]]\nnode = \"n2\"\nagent = \""+path+"\"\n")
			isRefused := loadErr != nil && strings.Contains(loadErr.Error(), "does not switch") || err == nil && !agent.switchesPower()
			if isNamed := isRefused || insteadOfPowerOff(path) != ""; isNamed != leavesRunning || isKnownToStop(path) == leavesRunning {
				t.Fatalf("it leaves the node running: %t; refused or warned of: %t; known to stop it: %t", leavesRunning, isNamed, isKnownToStop(path))
			}
			if !leavesRunning {
				checkFindings(t, path, agent)
				checkParameters(t, path, agent)
				checkSource(t, path, agent)
			}
		})
	}
}

const twoNodes = "[local]\nnode = \"n1\"\n[security]\ninsecure = true\n" +
	"[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n"

// checkFindings verifies an entry with the required options, and then with one mistake each.
func checkFindings(t *testing.T, path string, agent metadata) {
	t.Helper()
	valid := map[string]string{}
	for _, p := range agent.Parameters {
		if name := agent.currentName(p.Name); name != "action" && (p.Required == "1" && p.Content.Default == "" || name == "ip") {
			if valid[name] = "1"; len(p.Content.Choices) > 0 {
				valid[name] = p.Content.Choices[0].Value
			}
		}
	}
	findings := func(name, value string) (text string) {
		v := verifier{device: config.Fence{Node: "n2", Agent: path, Options: maps.Clone(valid), Timeout: time.Minute}}
		if name != "" {
			v.device.Options[name] = value
		}
		v.checkOptions(agent, nil, true)
		v.checkEffect(agent, nil)
		for _, finding := range slices.Concat(v.problems, v.warnings) {
			text += finding.Text + "\n"
		}

		return text
	}
	if got := findings("", ""); (got != "") != (shortName(path) == "zvmip") { // it always has missing_as_off
		t.Errorf("the options %v: %q", valid, got)
	}
	for _, c := range [][3]string{
		{"dleay", "1", "has no option dleay"},
		{"delay", "60", "would end every power-off"},
		{"power_wait", "60", "would end every power-off"},
		{"power_wait", "0.5", "want a whole number"},
		{"missing_as_off", "1", "a mistyped plug number"},
		{"network_fencing", "1", "could still serve"},
	} {
		if _, isKnown := agent.parameter(c[0]); (isKnown || c[0] == "dleay") && !strings.Contains(findings(c[0], c[1]), c[2]) {
			t.Errorf("%s = %s: got %q, want %q", c[0], c[1], findings(c[0], c[1]), c[2])
		}
	}
}

// checkParameters passes each parameter by itself, and looks for secrets that the configuration does not know as such.
func checkParameters(t *testing.T, path string, agent metadata) {
	t.Helper()
	looksSecret := regexp.MustCompile(`(?i)pass|secret|token|key|community|_kg|credential`)
	namesFile := regexp.MustCompile(`_script$|_file$|_file_profile$|^tlskey$`)
	for _, p := range agent.Parameters {
		passed := func(value string) map[string]string {
			return agent.options(config.Fence{Agent: path, Options: map[string]string{p.Name: value}}, nil)
		}
		isFlag := p.Content.Type == "boolean"
		if _, got := passed("0")[p.Name]; got != (!isFlag || slices.Contains([]string{"1", "True"}, p.Content.Default)) {
			t.Errorf("%s (%s, default %q) = 0 is passed: %t", p.Name, p.Content.Type, p.Content.Default, got)
		}
		if got := passed("1")[p.Name]; got != "1" && p.Name != "quiet" {
			t.Errorf("%s = 1 is passed as %q", p.Name, got)
		}
		if looksSecret.MatchString(p.Name) && !namesFile.MatchString(p.Name) && !(config.Resource{}).IsSecret(p.Name) {
			t.Errorf("%s is not known as a secret", p.Name)
		}
	}
}

// checkSource looks in the text of an agent for what its metadata do not say.
func checkSource(t *testing.T, path string, agent metadata) {
	t.Helper()
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if isPython := bytes.Contains(source, []byte("from fencing import")); isPython != agent.isStandard() {
		t.Errorf("it uses the library: %t; it counts as standard: %t", isPython, agent.isStandard())
	}
	if isAmong(path, hardwareAgents) && regexp.MustCompile(`(?i)suspend|paused|virtual machine`).Match(source) {
		t.Error("it counts as hardware, but knows suspended or virtual machines")
	}
	givesUpAtZero := regexp.MustCompile(`conn\.expect\(.*-timeout`).Match(source)
	if _, got := agent.options(config.Fence{Agent: path}, nil)["disable_timeout"]; got != (agent.isStandard() && !givesUpAtZero && !agent.retries(nil)) {
		t.Errorf("it gets disable_timeout: %t; it passes a timeout of 0 to pexpect: %t", got, givesUpAtZero)
	}
}
