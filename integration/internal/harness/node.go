package harness

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// UpLimit bounds the time from power on, or from a command, to the expected state.
const UpLimit = 2 * time.Minute

const (
	// AgentUnit runs the agent.
	AgentUnit = "cssc-agent.service"
	// GuardUnit runs the guard.
	GuardUnit = "cssc-guard.service"
	// AgentFile is the agent's program.
	AgentFile = "/usr/sbin/cssc-agent"
)

// ConfigPath is the configuration file of a node.
const ConfigPath = "/etc/cssc/cssc.toml"

const (
	// LeaseFile holds the lease record, which the agent writes and the guard reads.
	LeaseFile = "/run/cssc/lease"
	// MasterFile exists while the members may start. The agent creates it, and the guard removes it.
	MasterFile = "/run/cssc/role/master"
)

// Nobody is the user ID of an unprivileged user of the nodes.
const Nobody = 65534

// AsNobody is the prefix of a command line that runs as an ordinary user.
const AsNobody = "setpriv --reuid=65534 --regid=65534 --clear-groups "

// Node is a node with cssc and the recorder installed.
type Node struct {
	*lab.Node
	T *testing.T
}

// NodeOf returns a node of a lab with the methods of this package.
func NodeOf(t *testing.T, node *lab.Node) *Node {
	t.Helper()

	return &Node{node, t}
}

// RunOnEachSuite runs a test on systemd 252 and on 257, in parallel.
func RunOnEachSuite(t *testing.T, scenario func(t *testing.T, n *Node)) {
	t.Helper()
	OnEachSuiteWith(t, lab.NodeConfig{}, scenario)
}

// OnEachSuiteWith is RunOnEachSuite with a configuration of the nodes.
func OnEachSuiteWith(t *testing.T, config lab.NodeConfig, scenario func(t *testing.T, n *Node)) {
	t.Helper()
	RunWithoutCSSC(t, config, func(t *testing.T, n *Node) {
		t.Helper()
		n.Install(t)
		scenario(t, n)
	})
}

// RunWithoutCSSC is OnEachSuiteWith for nodes that have the recorder and not cssc.
func RunWithoutCSSC(t *testing.T, config lab.NodeConfig, scenario func(t *testing.T, n *Node)) {
	t.Helper()
	for _, suite := range lab.Suites() {
		config.Suite = suite
		RunOnSuite(t, config, scenario)
	}
}

// RunOnSuite is RunWithoutCSSC for the suite of the configuration.
func RunOnSuite(t *testing.T, config lab.NodeConfig, scenario func(t *testing.T, n *Node)) {
	t.Helper()
	t.Run(config.Suite, func(t *testing.T) {
		t.Parallel()
		n := NodeOf(t, lab.New(t).Node(t, config))
		n.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
		scenario(t, n)
	})
}

// WriteConfig writes the configuration file.
func (n *Node) WriteConfig(text string) { n.WriteFile(n.T, "/etc/cssc/cssc.toml", text) }

// InstallUnit writes a unit file to /etc and enables it, on a running node or one that is off.
func (n *Node) InstallUnit(name, text string) {
	n.T.Helper()
	n.WriteFile(n.T, "/etc/systemd/system/"+name, text)
	if n.Running() {
		n.Run(n.T, "systemctl", "enable", name)

		return
	}
	if err := lab.Enable(n.Node, name); err != nil {
		n.T.Fatalf("enable %s: %v", name, err)
	}
}

// InstallMember adds a oneshot service that records "NAME start" and "NAME stop". Each takes a moment, so
// that a missing wait shows.
func (n *Node) InstallMember(name, targets string) {
	n.T.Helper()
	n.InstallMemberWith(name, targets, "")
}

// InstallMemberWith is InstallMember with more lines in the [Service] section.
func (n *Node) InstallMemberWith(name, targets, lines string) {
	n.T.Helper()
	n.InstallUnit(name+".service", memberText(name)+lines+"\n[Install]\nWantedBy="+targets+"\n")
}

func memberText(name string) string {
	write := func(word string) string { return fmt.Sprintf("/usr/bin/probe record %s %s %s", StoryFile, name, word) }

	return "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\n" +
		"ExecStart=" + write("starting") + "\nExecStart=/bin/sleep 0.05\nExecStart=" + write("start") + "\n" +
		"ExecStop=" + write("stopping") + "\nExecStop=/bin/sleep 0.05\nExecStop=" + write("stop") + "\n"
}

// InstallGenerated adds such a service by a generator, as Podman's does for a .container file.
func (n *Node) InstallGenerated(name, target string) {
	n.T.Helper()
	n.WriteFile(n.T, "/etc/"+name, memberText(name))
	n.WriteScript(n.T, "/etc/systemd/system-generators/"+name, fmt.Sprintf("#!/bin/sh\nmkdir -p $1/%[2]s.wants\n"+
		"cp /etc/%[1]s $1/%[1]s.service\nln -s ../%[1]s.service $1/%[2]s.wants/\n", name, target))
}

// InstallOneshot adds a oneshot service that records its start and ends, as the targets of shut, promote,
// demote, qualify and disqualify need.
func (n *Node) InstallOneshot(name, targets string) {
	n.T.Helper()
	n.InstallUnit(name+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nExecStart=/usr/bin/probe record "+StoryFile+" "+name+
		" start\n[Install]\nWantedBy="+targets+"\n")
}

// InstallCallback adds a service of init level 0 that registers callbacks; see integration/cmd/probe
// for the positions.
func (n *Node) InstallCallback(name string, positions ...string) {
	n.T.Helper()
	n.InstallCallbackWith(name, "", positions...)
}

// InstallCallbackWith is InstallCallback with more lines in the [Service] section.
func (n *Node) InstallCallbackWith(name, lines string, positions ...string) {
	n.T.Helper()
	// The bus must outlast the service.
	n.InstallUnit(name+".service", "[Unit]\nAfter=dbus.service\nStartLimitIntervalSec=0\n"+
		"[Service]\nType=notify\nTimeoutStartSec=30s\nExecStart=/usr/bin/probe serve "+StoryFile+" "+name+" "+
		strings.Join(positions, " ")+"\n"+lines+"\n[Install]\nWantedBy=cssc-init-0.target\n")
}

// End runs a command that ends the node; its connection may break before it returns.
func (n *Node) End(argv ...string) {
	n.T.Helper()
	output, code, err := n.Exec(argv...)
	n.T.Logf("%s: %v: status %d (%v) %s", n.Suite, argv, code, err, output)
}

// Property reads a property of the agent's manager object, as busctl prints it.
func (n *Node) Property(name string) (string, error) {
	if !n.Running() {
		return "", errors.New("the node is off")
	}
	output, code, err := n.Exec("busctl", "--timeout=5", "get-property", "org.cssc.Agent1", "/org/cssc/Agent1",
		"org.cssc.Agent1.Manager", name)
	if err == nil && code != 0 {
		err = fmt.Errorf("busctl get-property %s: %s", name, strings.TrimSpace(output))
	}
	_, value, _ := strings.Cut(strings.TrimSpace(output), " ")

	return strings.Trim(value, `"`), err
}

// Await waits until a property has a value.
func (n *Node) Await(name, want string) {
	n.T.Helper()
	lab.Eventually(n.T, UpLimit, fmt.Sprintf("%s: property %s to be %q", n.Suite, name, want), func() error {
		got, err := n.Property(name)
		if err == nil && got != want {
			err = fmt.Errorf("got %q; story:\n%s", got, strings.Join(n.ServiceLog(), "\n"))
		}

		return err
	})
}

// Active reports whether the unit is active.
func (n *Node) Active(unit string) bool {
	n.T.Helper()
	output, _, err := n.Exec("systemctl", "is-active", unit)
	if err != nil {
		n.T.Fatal(err)
	}

	return strings.TrimSpace(output) == "active"
}

// MainPID returns the unit's main process in the node's PID namespace, or "0".
func (n *Node) MainPID(unit string) string {
	n.T.Helper()

	return MainPIDs(n.T, n.Node, unit)
}

// BootUp boots the node and waits until init is complete.
func (n *Node) BootUp() {
	n.T.Helper()
	n.Boot(n.T)
	n.Await("State", "up")
}
