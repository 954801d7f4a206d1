//go:build integration

package operations_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

func doctorLine(d harness.DoctorResult) string { return d.Check + " " + d.Verdict + " " + d.Text }

// runDoctor runs cssc doctor on the node as a user and compares its exit status with its results.
func runDoctor(c *harness.Cluster, uid int, node *lab.Node) []harness.DoctorResult {
	c.T.Helper()
	output, code, err := node.ExecAs(c.T.Context(), uid, "cssc", "doctor", "--json")
	if err != nil {
		c.T.Fatal(err)
	}
	var document struct {
		OK      bool                   `json:"ok"`
		Results []harness.DoctorResult `json:"results"`
	}
	if err := json.Unmarshal([]byte(output), &document); err != nil {
		c.T.Fatalf("%s: cssc doctor says what is no document: %v\n%s", node.Name, err, output)
	}
	if want := map[bool]int{true: 0, false: 6}[document.OK]; code != want {
		c.T.Errorf("%s: cssc doctor ends with status %d, want %d", node.Name, code, want)
	}

	return document.Results
}

// waitDoctorResults waits until cssc doctor on the node has a result with each of the prefixes.
func waitDoctorResults(c *harness.Cluster, node *lab.Node, what string, lines ...string) {
	c.T.Helper()
	waitDoctorResultsAs(c, 0, node, what, lines...)
}

// waitDoctorResultsAs is waitDoctorResults as another user.
func waitDoctorResultsAs(c *harness.Cluster, uid int, node *lab.Node, what string, lines ...string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, node.Name+" to find: "+what, func() error {
		results := runDoctor(c, uid, node)
		for _, line := range lines {
			if !slices.ContainsFunc(results, func(o harness.DoctorResult) bool { return strings.HasPrefix(doctorLine(o), line) }) {
				return fmt.Errorf("nothing begins with %q:\n%s", line, resultLines(results, "fail", "warn", "skip"))
			}
		}

		return nil
	})
}

// resultLines returns the lines of the results with one of the verdicts.
func resultLines(results []harness.DoctorResult, verdicts ...string) string {
	var lines []string
	for _, result := range results {
		if slices.Contains(verdicts, result.Verdict) {
			lines = append(lines, doctorLine(result))
		}
	}

	return strings.Join(lines, "\n")
}

// requireHealthy allows no failure on the node, and only the warnings that every node of a lab has.
func requireHealthy(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	usual := []string{"watchdog warn no hardware watchdog is set", "journal warn ", "clock warn the system clock is not synchronized"}
	lab.Eventually(c.T, harness.SettleLimit, node.Name+" to be well", func() error {
		var ill []harness.DoctorResult
		for _, o := range runDoctor(c, 0, node) {
			known := slices.ContainsFunc(usual, func(line string) bool { return strings.HasPrefix(doctorLine(o), line) })
			if o.Verdict != "pass" && !known {
				ill = append(ill, o)
			}
		}
		if len(ill) > 0 {
			return fmt.Errorf("it has:\n%s", resultLines(ill, "fail", "warn", "skip"))
		}

		return nil
	})
}

// faultCase is a fault: the commands that plant and remove it, and the expected result of cssc doctor.
type faultCase struct{ make, undo, want string }

// plantOnHost plants independent faults at the same time, checks the results, removes the faults and checks
// again.
func plantOnHost(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	dropIn := func(unit, text string) string {
		return fmt.Sprintf("mkdir -p /etc/systemd/system/%[1]s.d; printf '%[2]s' >/etc/systemd/system/%[1]s.d/99-test.conf", unit, text)
	}
	window := "printf '[Login]\\nInhibitDelayMaxSec=5\\n' >/etc/systemd/logind.conf.d/zzz-test.conf; systemctl kill -s HUP systemd-logind"
	faults := []faultCase{
		{"systemctl disable cssc-agent.service 2>/dev/null", "systemctl enable cssc-agent.service 2>/dev/null", "boot warn not enabled"},
		{"mkdir -p /etc/systemd/logind.conf.d; " + window, "rm /etc/systemd/logind.conf.d/zzz-test.conf; systemctl kill -s HUP systemd-logind", "logind fail logind would cut a plain reboot short: logind waits 5s"},
		{dropIn("cssc-leave.service", "[Service]\\nTimeoutStopSec=1s\\n"), "rm -r /etc/systemd/system/cssc-leave.service.d", "limits fail TimeoutStopSec: cssc-leave.service is given 1s"},
		{dropIn("cssc-agent.service", "[Service]\\nWatchdogSec=0\\n"), "rm -r /etc/systemd/system/cssc-agent.service.d", "watchdog warn systemd does not detect a hung agent"},
		{dropIn("web.service", "[Service]\\nTimeoutStartSec=10min\\nTimeoutStopSec=11min\\n[Unit]\\nJobTimeoutSec=12min\\n"), "rm -r /etc/systemd/system/web.service.d", "limits warn web.service may take 10m0s to start"},
		{`printf '[[component]]\nname = "web.service"\ntimeout = "30s"\n' >/etc/cssc/conf.d/98-test.toml`, "rm /etc/cssc/conf.d/98-test.toml", "limits warn web.service may take 11m0s to stop"},
		{"mkdir -p /etc/systemd/system/multi-user.target.wants; ln -s ../web.service /etc/systemd/system/multi-user.target.wants/", "rm /etc/systemd/system/multi-user.target.wants/web.service", "units warn web.service: also enabled in multi-user.target"},
		{"touch /var/lib/cssc/vote.damaged-1", "rm /var/lib/cssc/vote.damaged-1", "state warn a damaged state file was set aside"},
		{"ip link set host0 mtu 1280", "ip link set host0 mtu 1500", "network warn MTU 1280"},
		{"mkdir -p /var/log/journal", "", "journal pass "},
	}
	var wants []string
	for _, p := range faults {
		harness.Shell(c.T, node, p.make)
		wants = append(wants, p.want)
	}
	reload := "systemctl daemon-reload; systemctl restart cssc-guard.service cssc-agent.service" // both read their limits at start
	harness.Shell(c.T, node, reload)
	harness.Shell(c.T, node, "chmod 0644 /etc/cssc/keyring; touch /var/lib/cssc/standalone") // these would prevent the agent's start
	waitDoctorResults(c, node, "what was planted", append(wants, "keys fail the agent cannot start again", "boot warn the next boot is stand-alone",
		"limits warn web.service may wait 12m0s")...)
	harness.Shell(c.T, node, "chmod 0600 /etc/cssc/keyring; rm /var/lib/cssc/standalone")
	for _, p := range faults {
		harness.Shell(c.T, node, p.undo)
	}
	harness.Shell(c.T, node, reload)
	harness.Shell(c.T, node, "mv /usr/share/dbus-1/system.d/org.cssc.Agent1.conf /var/tmp/; systemctl reload dbus.service")
	waitDoctorResults(c, node, "no bus policy", "bus fail the bus policy", "agent fail no answer from the agent: ")
	harness.Shell(c.T, node, "mv /var/tmp/org.cssc.Agent1.conf /usr/share/dbus-1/system.d/; systemctl reload dbus.service")
	harness.Shell(c.T, node, "printf 'x = 1\\n' >/etc/cssc/conf.d/99-test.toml")
	waitDoctorResults(c, node, "a broken configuration", "configuration fail /etc/cssc/conf.d/99-test.toml:1:1: x: unknown key")
	harness.Shell(c.T, node, "rm /etc/cssc/conf.d/99-test.toml; cssc reload")
}

// plantInCluster plants the faults that other nodes see, one after the other.
func plantInCluster(c *harness.Cluster, master, vice, spare *lab.Node) {
	c.T.Helper()
	harness.Shell(c.T, spare, "systemctl mask --now cssc-guard.service")
	waitDoctorResults(c, spare, "no guard", "guard fail cssc-guard.service is inactive")
	harness.Shell(c.T, spare, "systemctl unmask cssc-guard.service; systemctl start cssc-guard.service")

	c.Fault("another configuration on the spare")
	harness.Shell(c.T, spare, "printf '[sequence.init]\\nlevels = 9\\n' >/etc/cssc/conf.d/99-test.toml; cssc reload")
	waitDoctorResults(c, master, "drift", "drift fail "+spare.Name+" has a different configuration from ")
	waitDoctorResults(c, spare, "drift", "drift fail this node's configuration differs from that of ")
	harness.Shell(c.T, spare, "rm /etc/cssc/conf.d/99-test.toml; cssc reload")

	c.Fault("UDP of the spare closed")
	c.DropUDP(c.T, spare, 0)
	waitDoctorResults(c, master, "the node without UDP", "nodes fail "+spare.Name+" receives no packets from the master "+master.Name+", although it is reachable over TCP")
	waitDoctorResults(c, spare, "its closed UDP", "quorum fail this node receives no packets from the master "+master.Name)
	c.HealNetwork()

	c.Fault("port of the spare in use")
	harness.Shell(c.T, spare, "systemctl stop cssc-agent; systemd-run -q --unit=other --socket-property=ListenStream=7946 sleep infinity; systemctl start cssc-agent")
	waitDoctorResults(c, spare, "its port in use", "nodes fail this node cannot reach any other node: ")
	harness.Shell(c.T, spare, "systemctl stop other.socket; systemctl stop other.service || :; systemctl restart cssc-agent")
	c.WaitRoles()

	c.Fault("a second key on the spare")
	harness.Shell(c.T, spare, "cssc keys generate --file /tmp/second >/dev/null; grep -v '^#' /tmp/second >>/etc/cssc/keyring; systemctl restart cssc-agent.service")
	waitDoctorResults(c, vice, "a rotation half done", "keys warn a key rotation is not complete")
	vice.Run(c.T, "cssc", "keys", "rotate")
	c.WaitRoles()

	c.Fault("a member that fails on the spare")
	harness.Shell(c.T, spare, "printf '[Service]\\nType=oneshot\\nExecStart=/bin/false\\n[Install]\\nWantedBy=cssc-init-last.target\\n' >/etc/systemd/system/broken.service;"+
		"systemctl enable broken.service 2>/dev/null; systemctl daemon-reload; cssc sync || true; systemctl reboot")
	c.T.Log(spare.WaitExit(c.T))
	spare.Boot(c.T)
	waitDoctorResults(c, master, "a held run elsewhere", "nodes warn on "+spare.Name+": init is held at level last")
	waitDoctorResults(c, spare, "a held run", "agent warn init is held at level last")
	harness.Shell(c.T, spare, "systemctl disable broken.service 2>/dev/null; cssc sequence skip init")
	c.WaitRoles()
}
