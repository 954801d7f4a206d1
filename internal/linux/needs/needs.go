// Package needs lists the names in a configuration that must exist on a node: programs, users, nodes, interfaces, tables, files and
// units. Package nodecheck looks for them.
package needs

import (
	"fmt"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/routing"
	"github.com/cssc-ha/cssc/levels"
)

// Kind says what a name stands for.
type Kind string

// The kinds. A User is in /etc/passwd, and a SystemUser is one that systemd resolves. A Network is the interface of an address.
// An IP is none of the cluster's addresses, so the node must have it. An OwnDisk need not exist, but must be no disk of another group.
const (
	Program    Kind = "program"
	User       Kind = "user"
	SystemUser Kind = "system-user"
	Node       Kind = "node"
	Interface  Kind = "interface"
	Network    Kind = "network"
	IP         Kind = "ip"
	Table      Kind = "table"
	File       Kind = "file"
	Unit       Kind = "unit"
	OwnDisk    Kind = "own-disk"
)

const routingKey = "routing"

// Name is something that must exist.
type Name struct {
	Kind Kind
	Text string
	// RunAs is the user who must be allowed to run a Program.
	RunAs string `json:",omitempty"`
	// Address is set for a Network.
	Address config.Address `json:",omitzero"`
}

// Need is a name, and the entry that uses it.
type Need struct {
	Name

	// Key is the table in the file, such as "hook", and Entry identifies the entry in it.
	Key, Entry string
}

// Subject names the entry without its file, such as "hook cloud".
func (n Need) Subject() string {
	if n.Key == routingKey { // the entry says whether it is a route or a rule
		return n.Entry
	}

	return n.Key + " " + n.Entry
}

// IsRequired reports whether a node refuses to install a file while it lacks the name. It can run without any other name.
func (n Need) IsRequired() bool { return n.Kind == Network }

// Missing is a need that a node does not meet.
type Missing struct {
	Need

	// Reason says what is wrong, and what to do.
	Reason string
}

// Problem describes it to a user of that node.
func (m Missing) Problem() config.Problem {
	if m.Kind == Network {
		return config.Problem{Key: m.Key, Text: fmt.Sprintf("this node cannot take %s: %s", m.Entry, m.Reason)}
	}

	return config.Problem{Key: m.Key, Text: fmt.Sprintf("%s cannot work on this node: %s", m.Entry, m.Reason)}
}

// Of returns what a node needs for a configuration. A voting-only node runs nothing but the alerts.
func Of(c *config.Config, node levels.NodeID) []Need {
	var l list
	for _, alert := range c.Alerts {
		l.begin("alert", alert.Name)
		l.command(alert.Command, SystemUser, alert.User)
		l.add(Unit, alert.Unit)
	}
	if !IsEligible(c, node) {
		return l.needs
	}
	l.addresses = c.Addresses
	for _, a := range c.Addresses {
		l.needs = append(l.needs, Need{Name{Kind: Network, Text: a.Interface, Address: a}, "address", a.IP.Addr().String()})
	}
	for _, r := range c.Resources {
		if slices.ContainsFunc(c.Resources, func(other config.Resource) bool { return other.Group != r.Group && other.Disk() != "" }) {
			l.begin("resource", r.Name)
			l.add(OwnDisk, r.Disk())
		}
	}
	l.checks(c.Checks)
	l.hooks(c.Hooks, node)
	l.routing(c.Routing)

	return l.needs
}

// Optional returns the needs that are not required.
func Optional(c *config.Config, node levels.NodeID) []Need {
	return slices.DeleteFunc(Of(c, node), Need.IsRequired)
}

// IsEligible reports whether a configuration lets a node hold a role.
func IsEligible(c *config.Config, node levels.NodeID) bool {
	if node == c.Levels.Node {
		return c.Levels.Eligible
	}

	return slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return n.Name == node && n.Eligible })
}

// Has reports whether any entry of a list uses the name.
func Has(all []Need, name Name) bool {
	return slices.ContainsFunc(all, func(need Need) bool { return need.Name == name })
}

// list collects the needs of one entry after the other.
type list struct {
	needs      []Need
	key, entry string
	addresses  []config.Address
}

func (l *list) begin(key, entry string) {
	l.key = key
	l.entry = entry
}

func (l *list) addName(name Name) {
	if name.Text != "" {
		l.needs = lists.AppendNew(l.needs, Need{name, l.key, l.entry})
	}
}

func (l *list) add(kind Kind, text string) { l.addName(Name{Kind: kind, Text: text}) }

// link leaves out the interface of a virtual MAC, which only the holder of its address has.
func (l *list) link(name string) {
	if !strings.HasPrefix(name, "cssc") || !slices.ContainsFunc(l.addresses, func(a config.Address) bool { return a.MAC != "" }) {
		l.add(Interface, name)
	}
}

func (l *list) ip(ip netip.Addr) {
	if ip.IsValid() && !slices.ContainsFunc(l.addresses, func(a config.Address) bool { return a.IP.Addr() == ip }) {
		l.add(IP, ip.String())
	}
}

// leadingPath matches a shell command that begins with the literal path of a program, and does not go on if that is missing.
var leadingPath = regexp.MustCompile(`^\s*(/[\w/.+@-]+)(?:[ \t][^|;\n]*)?\s*$`)

func (l *list) command(words []string, userKind Kind, user string) {
	if len(words) == 0 {
		return
	}
	l.add(userKind, user)
	l.addName(Name{Kind: Program, Text: words[0], RunAs: user})
	if len(words) > 1 && slices.Contains([]string{"sh", "bash", "python3", "perl"}, path.Base(words[0])) && path.IsAbs(words[1]) {
		l.add(File, words[1])
	}
	if len(words) == 3 && words[0] == "/bin/sh" && words[1] == "-c" {
		if match := leadingPath.FindStringSubmatch(words[2]); match != nil {
			l.addName(Name{Kind: Program, Text: match[1], RunAs: user})
		}
	}
}

func (l *list) checks(all []config.HealthCheck) {
	for _, check := range all {
		l.begin("check", check.Name)
		l.command(check.Command, User, check.User)
		l.add(File, check.CAFile)
		if check.Kind == config.CheckLink {
			l.link(check.Target)
		}
	}
}

func (l *list) hooks(all []config.Hook, node levels.NodeID) {
	for _, hook := range all {
		l.begin("hook", hook.Name)
		if hook.Node != "" && hook.Node != node {
			l.add(Node, string(hook.Node))

			continue
		}
		l.ip(hook.Address)
		for _, state := range slices.Sorted(maps.Keys(hook.Command)) {
			l.command(hook.Command[state], User, hook.User)
		}
	}
}

func (l *list) routing(table config.Routing) {
	for _, text := range table.Routes {
		route, _ := routing.ParseRoute(text) // package config has accepted it
		l.begin(routingKey, fmt.Sprintf("route %q", text))
		l.link(route.Device)
		l.ip(route.Source)
		l.add(Table, route.Table)
	}
	for _, text := range table.Rules {
		rule, _ := routing.ParseRule(text)
		l.begin(routingKey, fmt.Sprintf("rule %q", text))
		l.link(rule.Input)
		l.link(rule.Output)
		l.add(Table, rule.Table)
	}
}
