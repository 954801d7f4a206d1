package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// The files are read once for each group. Such a reading skips the entries of the other groups, so its result is the configuration of
// a cluster that has only that group.

// MaxGroups is the limit of [[group]] entries.
const MaxGroups = 16

// groupEntry is one [[group]] entry.
type groupEntry struct {
	name   string
	prefer levels.NodeID
	// failback is nil if that of [mastership] applies.
	failback *time.Duration
	place    Problem
}

// NodeEntries are the entries of the default group that count for every group: they run on all nodes, and name no group.
type NodeEntries struct {
	// Units are those of services and resources.
	Units  []string      `json:",omitempty"`
	Checks []HealthCheck `json:",omitempty"`
}

// groupUse is the key group of another entry.
type groupUse struct {
	name  string
	place Problem
}

func (r *reader) group(t *table) {
	entry := groupEntry{place: t.position("name")}
	t.require("name", `every [[group]] needs one, like name = "db"`)
	t.refuseDropIn("name")
	isNamed := t.text("name", &entry.name)
	r.name(t, "prefer", (*string)(&entry.prefer))
	if failback := new(time.Duration); t.duration("failback", 0, maxDuration, failback) {
		entry.failback = failback
	}
	switch first, isTwice := r.findGroup(entry.name); {
	case !isNamed:
	case entry.name == names.DefaultGroup:
		t.problem("name", "%q stands for the entries without a group; choose another name", entry.name)
	case !names.IsGroup(entry.name):
		t.problem("name", "%.80q is not the name of a group; want %s", entry.name, names.GroupRule)
	case isTwice:
		t.problem("name", "group %q is listed twice, first at %s:%d; remove one", entry.name, first.place.File, first.place.Line)
	case len(r.groups) == MaxGroups:
		t.tooMany("name", "more than %d groups; put the services that may fail over together into one", MaxGroups)
	default:
		r.groups = append(r.groups, entry)
	}
}

func (r *reader) findGroup(name string) (groupEntry, bool) {
	return lists.Find(r.groups, func(entry groupEntry) bool { return entry.name == name })
}

// ifOwn reads a table only if it belongs to the group of this reading.
func (r *reader) ifOwn(read func(*table)) func(*table) {
	return func(t *table) {
		text := ""
		t.text("group", &text)
		group, _ := names.ParseGroup(text)
		if group != "" {
			r.groupUses = append(r.groupUses, groupUse{group, t.position("group")})
		}
		if group != r.config.Group && !r.ignoresGroups {
			t.known = sortedKeys(t.values)

			return
		}
		c := &r.config
		services := len(c.Services)
		resources := len(c.Resources)
		checks := len(c.Checks)
		read(t)
		if text == "" {
			r.ofNode.add(c.Services[services:], c.Resources[resources:], c.Checks[checks:])
		}
	}
}

// add leaves out the checks that follow the rules of keepalived, where a script counts only for the instances that track it.
func (n *NodeEntries) add(services []Service, resources []Resource, checks []HealthCheck) {
	for _, service := range services {
		if service.Role() == RoleAll {
			n.Units = append(n.Units, service.Unit)
		}
	}
	for _, resource := range lists.Filter(resources, Resource.IsOfAllNodes) {
		n.Units = append(n.Units, resource.Unit(), resource.Monitor())
	}
	n.Checks = append(n.Checks, lists.Filter(checks, func(check HealthCheck) bool { return !check.Keepalived && !isStandIn(check) })...)
}

// nodeEntries returns Config.OfNode. The check of a service belongs where that service does.
func (r *reader) nodeEntries() NodeEntries {
	return NodeEntries{Units: r.ofNode.Units, Checks: lists.Filter(r.ofNode.Checks, func(check HealthCheck) bool {
		return check.Unit == "" || slices.Contains(r.ofNode.Units, check.Unit)
	})}
}

// shared is ifOwn for what must be in one place. Nodes that gave it different groups could both have it, and they agree only on cssc.toml.
func (r *reader) shared(read func(*table)) func(*table) {
	return func(t *table) {
		if group, _ := t.values["group"].(string); group != "" && group != names.DefaultGroup {
			t.refuseDropIn("group")
		}
		r.ifOwn(read)(t)
	}
}

func (t *table) refuseDropIn(key string) {
	if filepath.Base(filepath.Dir(t.position(key).File)) == names.DropInName && !t.reader.ignoresGroups {
		t.problem(key, "all nodes must agree on the groups, but conf.d belongs to one node; move this entry to cssc.toml")
	}
}

// checkGroups checks the [[group]] entries, and applies that of this reading.
func (r *reader) checkGroups() {
	c := &r.config
	for _, use := range r.groupUses {
		switch _, isListed := r.findGroup(use.name); {
		case isListed:
		case use.place.File == names.PostgreSQLDropIn || strings.HasPrefix(use.place.File, names.DRBDDropInPrefix):
			r.relation(use.place, use.place.Key, "group %.80q holds replicated data, so its [[group]] must stay; to take them out, see "+
				"GROUPS in cssc-postgresql(8) or cssc-drbd(8)", use.name)
		default:
			r.relation(use.place, use.place.Key, "there is no group %.80q; correct the name, or add a [[group]] with it", use.name)
		}
	}
	own, isGroup := r.findGroup(c.Group)
	if !isGroup {
		return
	}
	if setting := c.powerSetting(); setting != "" {
		r.relation(r.groups[0].place, "group", "a cluster with %s cannot have groups, because a power-off or a reset for one group would "+
			"stop the others; remove one of the two, and let a witness or a third node decide instead", setting)
	}
	for i := range c.Addresses {
		c.Addresses[i].Group = c.Group
	}
	for i := range c.Resources {
		c.Resources[i].Group = c.Group
	}
	for i := range c.Checks {
		if c.Checks[i].Kind == CheckCommand {
			c.Checks[i].Group = c.Group
		}
	}
	if own.failback != nil {
		c.Levels.Recovery.Failback = *own.failback
	}
	switch at := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.Name == own.prefer && n.Eligible }); {
	case at >= 0:
		c.Nodes = slices.Concat(c.Nodes[at:at+1], c.Nodes[:at], c.Nodes[at+1:])
	case own.prefer != "":
		r.relation(own.place, "group.prefer", "group %q prefers %q, which is not an eligible [[node]]; name another node, or remove prefer",
			own.name, own.prefer)
	}
}

// powerSetting names a setting with which a mastership can end a whole machine, or returns "".
func (c Config) powerSetting() string {
	switch {
	case len(c.Fences) > 0:
		return "fence devices"
	case c.Mastership.Watchdog != "":
		return "mastership.watchdog"
	case c.Mastership.SelfFence != "off":
		return "mastership.self_fence"
	default:
		return ""
	}
}

// readGroups adds the configurations of the groups to that of the cluster.
func (r *reader) readGroups(paths, texts []string) {
	for _, entry := range r.groups {
		own := r.again()
		r.config.OfNode = r.nodeEntries()
		own.config.Group = entry.name
		own.config.OfNode.Checks = r.config.OfNode.Checks
		own.read(paths, texts)
		for _, problem := range own.problems {
			if problem.Key == "mastership.two_node" { // its position does not show the group
				problem.Text = "group " + entry.name + ": " + problem.Text
			}
			r.report(problem)
		}
		c := own.config
		r.config.Warnings = lists.AppendNew(r.config.Warnings, lists.Filter(c.Warnings, func(w Problem) bool { return w.Key != "node" })...)
		c.Main = ""
		c.Settings = nil
		c.CompatFiles = nil
		c.CompatSettings = nil
		c.Warnings = nil
		c.Levels.Node = c.Local.Node
		c.Hash, c.Fingerprint = agreementHash(&c)
		encoded, _ := json.Marshal(c) // the agent saves it in this form
		c.Digest = digest([]string{c.Group}, []string{string(encoded)})
		r.checkOverlap(entry.place, &c)
		r.config.Groups = append(r.config.Groups, c)
	}
	r.checkCheckedUnits()
	r.checkProbeRate()
}

// checkProbeRate warns if the groups of a pair would wait for each other's probes. Each probes four times per lease while the other node
// is silent, and a third of the rate is left to announcements and the check of the port.
func (r *reader) checkProbeRate() {
	c := &r.config
	probes := map[netip.Prefix]int{}
	if !c.IsAvailable() || len(c.Groups) == 0 || c.ARPRate() == 0 {
		return
	}
	needed := 0
	for _, own := range c.WithGroups() {
		for _, address := range own.ProbedAddresses() {
			probes[address.IP.Masked()] += 4
			needed = max(needed, int(1.5*float64(probes[address.IP.Masked()])/c.Mastership.Lease.Seconds()))
		}
	}
	if place := r.groups[0].place; needed > c.ARPRate() {
		place.Key = "address"
		r.warnAt(place, "the ARP probes of all groups exceed limits.arp_rate = %d, which delays a takeover by seconds; "+
			"set it to %d if the switch allows that, or use a witness", c.ARPRate(), needed)
	}
}

// checkCheckedUnits refuses the check of a service that another group may run on another node.
func (r *reader) checkCheckedUnits() {
	owners := r.config.Owners()
	services := r.config.Merged().Services
	for _, c := range r.config.WithGroups() {
		for _, check := range c.Checks {
			owner, isListed := owners["service "+check.Unit]
			if isListed && owner != c.Group && ServicesOf(services, check.Unit)[0].Role() != RoleAll {
				entry, _ := r.findGroup(cmp.Or(c.Group, owner))
				r.relation(entry.place, "check.group", "check %q is of %s, but its service %s is of %s; set group = %q for the check",
					check.Name, DescribeGroup(c.Group), check.Unit, DescribeGroup(owner), cmp.Or(owner, names.DefaultGroup))
			}
		}
	}
}

// checkOverlap reports what a group has in common with those before it.
func (r *reader) checkOverlap(place Problem, c *Config) {
	claims := func(c *Config) []string {
		return append(c.owned(), lists.Map(c.Checks, func(check HealthCheck) string { return "check " + check.Name })...)
	}
	own := claims(c)
	for _, other := range r.config.WithGroups() {
		for _, claim := range claims(other) {
			if slices.Contains(own, claim) {
				r.relation(place, "group", "%s is in %s and in %s; keep it in one", claim, DescribeGroup(other.Group), DescribeGroup(c.Group))
			}
		}
	}
}

// DescribeGroup returns "group NAME" or "the default group".
func DescribeGroup(group string) string {
	if group == "" {
		return "the default group"
	}

	return "group " + group
}

// owned describes what only one group may have.
func (c Config) owned() (all []string) {
	for _, service := range c.Services {
		all = append(all, "service "+service.Unit)
	}
	for _, address := range c.Addresses {
		all = append(all, "address "+address.IP.Addr().String())
		if address.MAC != "" {
			all = append(all, "the MAC address that ends with "+address.MAC[vendorPart:])
		}
	}
	for _, resource := range c.Resources {
		all = append(all, "resource "+resource.Name)
		if disk := resource.Disk(); disk != "" {
			all = append(all, fmt.Sprintf("disk %q", disk))
		}
		ip, err := netip.ParseAddr(cmp.Or(resource.Parameters["ip"], resource.Parameters["ipv6addr"]))
		if err == nil && (strings.Contains(resource.Agent, ":IPaddr") || strings.HasSuffix(resource.Agent, ":IPv6addr")) {
			all = append(all, "address "+ip.String())
		}
	}

	return all
}

// Disk returns the device or the volume group that the parameters of the usual agents name, or "".
func (r Resource) Disk() string {
	p := r.Parameters
	disk := cmp.Or(p["device"], p["raiddev"], p["vgname"], p["volgrpname"])
	for prefix, kind := range map[string]string{"UUID=": "uuid", "-U": "uuid", "LABEL=": "label", "-L": "label"} {
		if name, hasPrefix := strings.CutPrefix(disk, prefix); hasPrefix {
			return "/dev/disk/by-" + kind + "/" + strings.Trim(name, ` "`)
		}
	}
	if !r.MayHoldData() || disk == "tmpfs" || disk == "none" {
		return ""
	}

	return disk
}

// Owners returns the group of each service, address, resource and disk, by descriptions such as "service nginx.service".
func (c Config) Owners() map[string]string {
	owners := map[string]string{}
	for _, own := range c.WithGroups() {
		for _, thing := range own.owned() {
			owners[thing] = own.Group
		}
	}

	return owners
}

// WithGroups returns the configuration, followed by those of its groups. The caller must not change them.
func (c Config) WithGroups() []*Config {
	all := []*Config{&c}
	for i := range c.Groups {
		all = append(all, &c.Groups[i])
	}

	return all
}

// GroupNames returns the names of the [[group]] entries.
func (c Config) GroupNames() []string {
	return lists.Map(c.Groups, func(own Config) string { return own.Group })
}

// OfGroup returns the configuration of a group. For one that is not listed, the result has nothing to run.
func (c Config) OfGroup(group string) (own *Config, isListed bool) {
	if own, isListed = lists.Find(c.WithGroups(), func(own *Config) bool { return own.Group == group }); !isListed {
		own = &Config{Group: group, Levels: c.Levels, Nodes: c.Nodes}
	}

	return own, isListed
}

// Merged returns the configuration with the entries of all groups, for what concerns the whole machine.
func (c Config) Merged() Config {
	for _, own := range c.Groups {
		c.Services = slices.Concat(c.Services, own.Services)
		c.Addresses = slices.Concat(c.Addresses, own.Addresses)
		c.Resources = slices.Concat(c.Resources, own.Resources)
		c.Checks = slices.Concat(c.Checks, own.Checks)
		c.Hooks = slices.Concat(c.Hooks, own.Hooks)
		if !own.Routing.IsEmpty() {
			c.Routing = own.Routing
		}
	}
	c.Groups = nil

	return c
}

// groupChanges returns the lines of [Changes] about the groups and their services.
func groupChanges(from, to Config) (lines []string) {
	for _, group := range lists.AppendNew(from.GroupNames(), to.GroupNames()...) {
		before, wasListed := from.OfGroup(group)
		after, isListed := to.OfGroup(group)
		if !wasListed {
			lines = append(lines, "group "+group+" is added")
		} else if !isListed {
			lines = append(lines, "group "+group+" is removed")
		}
		for _, line := range serviceChanges(before.Services, after.Services) {
			lines = append(lines, "group "+group+": "+line)
		}
	}

	return lines
}
