//go:build integration && trials

package migration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// typicalFile is a keepalived.conf. {1|2} is the text of n1 or of n2.
type typicalFile struct {
	name, text string
	// steps are faults, each with the nodes that must have the addresses afterwards: first 192.0.2.100, then 192.0.2.101.
	steps string
	// evidence is a script whose output must be the same under both tools, on each node after each step.
	evidence string
}

func instance(name string, id int, lines string) string {
	if !strings.Contains(lines, "priority") {
		lines += "\npriority {150|100}"
	}
	if !strings.Contains(lines, "virtual_ipaddress") {
		lines += fmt.Sprintf("\nvirtual_ipaddress {\n192.0.2.%d/24\n}", id)
	}

	return fmt.Sprintf("vrrp_instance %s {\ninterface host0\nvirtual_router_id %d\n%s\n}\n", name, id, lines)
}

// typicalFiles lacks track_process, for which keepalived needs the kernel's process events. A container gets none.
func typicalFiles() []typicalFile {
	const (
		script  = "vrrp_script web {\nscript \"/usr/bin/curl -fs -o /dev/null http://localhost/\"\ninterval 1\nfall 2\nrise 2\n%s\n}\n"
		tracked = "track_script {\nweb\n}"
		failing = "start n1, stop-nginx n2, start-nginx n1"
		power   = "start n1, power-cut n2, boot n1"
	)

	return []typicalFile{
		{name: "script", text: fmt.Sprintf(script, "") + instance("web", 100, "state {MASTER|BACKUP}\n"+tracked), steps: failing},
		{name: "weight", text: fmt.Sprintf(script, "weight -60") + instance("web", 100, tracked), steps: failing},
		{name: "nopreempt", text: instance("web", 100, "state BACKUP\nnopreempt"), steps: "start n1, power-cut n2, boot n2"},
		{name: "delay and unicast", steps: "start n1, pull-cable n2, plug-cable n1", text: instance("web", 100,
			"state BACKUP\npreempt_delay 4\nunicast_src_ip 192.0.2.{1|2}\nunicast_peer {\n192.0.2.{2|1}\n}")},
		{name: "interface", text: instance("web", 100, "track_interface {\nuplink\n}"), steps: "start n1, link-down n2, link-up n1"},
		{name: "notify", text: instance("web", 100, "notify /usr/local/bin/note"), steps: power, evidence: "cut -d' ' -f1-3 /run/note"},
		//nolint:dupword // a step names a node, and then the one that must have the address
		{name: "sync group", steps: "start n1 n1, link-down n2 n2, link-up n1 n1", text: "vrrp_sync_group all {\ngroup {\nweb\nmail\n}\n}\n" +
			instance("web", 100, "track_interface {\nuplink\n}") + instance("mail", 101, "")},
		{name: "opposite nodes", steps: "start n1 n2, power-cut n2 n2, boot n1 n2", text: instance("web", 100, "state {MASTER|BACKUP}") +
			instance("mail", 101, "state {BACKUP|MASTER}\npriority {100|150}")},
		{
			name: "label and route", steps: power,
			text: instance("web", 100, "virtual_ipaddress {\n192.0.2.100/24 label host0:web\n}\n"+
				"virtual_routes {\n198.51.100.0/24 via 192.0.2.254 dev host0\n}"),
			evidence: "ip -o address | grep -o host0:web; ip route show 198.51.100.0/24 | cut -d' ' -f1-5",
		},
		{
			name: "virtual MAC", text: instance("web", 100, "use_vmac"), steps: power,
			evidence: "ip -o address show to 192.0.2.100 | while read -r _ name _; do ip -o link show $name | grep -o 'ether [^ ]*'; done",
		},
	}
}

// textFor resolves {1|2} for the first or the second node.
func (f typicalFile) textFor(index int) string {
	lines := strings.Split("global_defs {\nscript_user root\nenable_script_security\n}\n"+f.text, "\n")
	for i, line := range lines {
		if before, choice, _ := strings.Cut(line, "{"); strings.Contains(choice, "|") {
			lines[i] = before + strings.Split(strings.TrimSuffix(choice, "}"), "|")[index]
		}
	}

	return strings.Join(lines, "\n")
}

// inject does something to n1.
func (s *site) inject(fault string) {
	switch fault {
	case "stop-nginx", "start-nginx":
		s.n1.Run(s.T, "systemctl", strings.TrimSuffix(fault, "-nginx"), "nginx")
	case "link-down", "link-up":
		s.n1.Run(s.T, "ip", "link", "set", "switch", strings.TrimPrefix(fault, "link-"))
	case "pull-cable":
		s.n1.PullCable(s.T, 0)
	case "plug-cable":
		s.n1.PlugCable(s.T, 0)
	case "power-cut":
		s.n1.PowerCut(s.T)
	case "boot":
		s.n1.Boot(s.T)
	}
}

// holdTime is how long the addresses must stay. It exceeds the time after which either tool preempts.
const holdTime = 8 * time.Second

// play injects the faults of a file, and returns the evidence after each. A client must get each page from its node.
func (s *site) play(tool string, file typicalFile) (evidence []string) {
	s.T.Helper()
	for step := range strings.SplitSeq(file.steps, ", ") {
		words := strings.Fields(step)
		s.inject(words[0])
		since := time.Now()
		lab.Eventually(s.T, harness.SettleLimit+holdTime, tool+" after "+words[0], func() error {
			for i, want := range words[1:] {
				if page, _ := s.Get(s.T.Context(), fmt.Sprintf("http://192.0.2.%d/", 100+i)); page != want {
					since = time.Now()

					return fmt.Errorf("192.0.2.%d is answered by %q, want %s", 100+i, page, want)
				}
			}
			if held := time.Since(since); held < holdTime {
				return fmt.Errorf("the addresses have stayed for only %v", held)
			}

			return nil
		})
		for _, node := range s.servers() {
			if node.Running() && file.evidence != "" {
				evidence = append(evidence, fmt.Sprintf("%s, %s: %s", words[0], node.Name, node.Run(s.T, "sh", "-c", file.evidence+"; :")))
			}
		}
	}

	return evidence
}

// TestTrialTranslationsActLikeKeepalived
//
// Goal: after the same faults, a translation has the addresses on the same nodes as keepalived has with the original.
// Method: keepalived runs each file through its faults. cssc import and cssc migrate then replace it, and the faults are repeated.
func TestTrialTranslationsActLikeKeepalived(t *testing.T) {
	t.Parallel()
	for _, file := range typicalFiles() {
		t.Run(file.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, 2)
			for i, node := range s.servers() {
				node.WriteFile(t, confPath, file.textFor(i))
				node.WriteScript(t, "/usr/local/bin/note", "#!/bin/sh\necho \"$@\" >/run/note\n")
				harness.Shell(t, node, "ip link add uplink up type veth peer name switch; ip link set switch up; systemctl restart keepalived")
			}
			want := s.play("keepalived", file)
			if file.name == "nopreempt" { // the second run must begin like the first
				harness.Shell(t, s.n2, "systemctl restart keepalived")
				s.play("keepalived", typicalFile{steps: "start n1"})
			}

			s.formCluster()
			s.Expect(s.n1, 0, "cssc import keepalived >/srv/cluster.toml")
			wait := s.longestWait(func() { s.Expect(s.n1, 0, migrateLine) })
			if t.Logf("clients have waited for %v", wait); t.Failed() {
				return
			}
			s.awaitKeepalived(false)
			harness.AwaitOutput(t, s.n2, "two masters only", "cssc", "status")
			if got := s.play("cssc", file); !slices.Equal(got, want) {
				t.Errorf("cssc has left\n%q\nand keepalived\n%q", got, want)
			}
			t.Logf("evidence: %q", want)
		})
	}
}
