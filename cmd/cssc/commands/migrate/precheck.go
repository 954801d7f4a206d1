package migrate

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// facts are what the command finds before a move.
type facts struct {
	Tool    string
	Cluster *levels.Status
	Reports migration.Reports
	// Current and Next are the agreed configuration and the new one.
	Current, Next config.Config
	// OldAddresses are those in the old tool's configuration, if it can be read.
	OldAddresses []config.Address
	// IsForced is --force.
	IsForced bool
}

// listedNodes returns the nodes that have an agent.
func listedNodes(status *levels.Status) []levels.NodeID {
	return diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool { return !node.Witness && !node.Unlisted })
}

// nodeNames returns the sorted names in the node table of a configuration.
func nodeNames(c *config.Config) []levels.NodeID {
	return slices.Sorted(slices.Values(config.NamesOf(c.Nodes)))
}

func refuse(hint, format string, args ...any) error {
	return cli.Refusef(format, args...).WithHints(hint)
}

func planned(address config.Address) migration.Address {
	return migration.Address{
		IP: address.IP, Interface: address.Interface, OfVice: address.Target.Group == levels.RoleVice.String(), Group: address.Group,
	}
}

// newPlan returns the plan of a move without its probes, or why it cannot begin. All nodes must have a report.
func newPlan(f *facts) (*migration.Plan, error) {
	plan := &migration.Plan{Tool: f.Tool, Nodes: listedNodes(f.Cluster), Addresses: lists.Map(f.Next.Merged().Addresses, planned)}
	for _, service := range f.Next.Merged().Services {
		plan.Services = lists.AppendNew(plan.Services, service.Unit)
	}
	if err := f.checkFile(plan); err != nil {
		return nil, err
	}
	if err := f.checkOtherUnits(plan); err != nil {
		return nil, err
	}
	var err error
	plan.Holder, err = f.findHolder(plan)
	plan.Groups = f.planGroups(plan)

	return plan, err
}

func (f *facts) checkFile(plan *migration.Plan) error {
	switch {
	case f.Cluster.Master == "":
		return refuse("details: cssc explain", "the cluster has no master")
	case f.Cluster.Pause != nil:
		return refuse("end that first: cssc resume", "the cluster is paused, so no node would take over after the move")
	case len(f.Current.Merged().Addresses) > 0:
		return refuse("move further addresses by hand: stop "+f.Tool+" on all nodes, then run: cssc address add IP",
			"the cluster already has the address %s", f.Current.Merged().Addresses[0].IP.Addr())
	case !slices.Equal(nodeNames(&f.Current), nodeNames(&f.Next)):
		return refuse("change the nodes first, with cssc node add or remove; or import again on a node of this cluster",
			"the file lists the nodes %s, but the cluster has %s", nodeList(nodeNames(&f.Next)), nodeList(nodeNames(&f.Current)))
	case len(plan.Addresses) == 0:
		return refuse("translate the old configuration: cssc import "+f.Tool, "the file has no [[address]]")
	}
	for _, old := range f.OldAddresses {
		ip := old.IP.Addr()
		if !moves(plan, ip) && slices.ContainsFunc(plan.Nodes, func(node levels.NodeID) bool { return f.Reports[node].Has(planned(old)) }) {
			return refuse("add it to the file, or give it up with --accept-losses", "%s has the address %s, which the file lacks", f.Tool, ip)
		}
	}

	return nil
}

// otherUnit returns the unit in which a node runs the old tool, if that is not a usual one.
func (f *facts) otherUnit(node levels.NodeID) string {
	tool, _ := migration.FindTool(f.Tool)
	unit, _ := lists.Find(f.Reports[node].Units, func(u migration.Unit) bool { return !slices.Contains(tool.Units, u.Name) })

	return unit.Name
}

// checkOtherUnits refuses what a unit with another name makes unsafe. An agent finds such a unit only while it runs. A stopped one
// would stay enabled, and take the addresses beside cssc.
func (f *facts) checkOtherUnits(plan *migration.Plan) error {
	first, exists := lists.Find(plan.Nodes, func(node levels.NodeID) bool { return f.otherUnit(node) != "" })
	if !exists {
		return nil
	}
	unit := f.otherUnit(first)
	if hasIPVS(&f.Next) {
		return refuse("run keepalived as "+names.KeepalivedUnit+" first", "%s stands in only for %s, but %s runs %s",
			names.IPVSUnit, names.KeepalivedUnit, first, unit)
	}
	for _, node := range f.Next.Nodes {
		if report := f.Reports[node.Name]; node.Eligible && report != nil && !report.IsActive() && !f.IsForced {
			return cli.Refusef("%s runs %s, but the agent of %s finds no such unit to disable", first, unit, node.Name).WithHints(
				"start it there",
				"or stop and disable it there, and proceed with --force")
		}
	}

	return nil
}

// findHolder returns the node with the first address of the master, or else with any.
func (f *facts) findHolder(plan *migration.Plan) (levels.NodeID, error) {
	var ofMaster, ofVice []levels.NodeID
	for _, address := range plan.Addresses {
		switch ip, holders := address.IP.Addr(), holders(plan, f.Reports, address.IP.Addr()); {
		case len(holders) > 1:
			return "", refuse("let "+f.Tool+" settle on one node first", "%s is on several nodes: %s", ip, nodeList(holders))
		case len(holders) == 1 && !f.Reports[holders[0]].IsActive():
			return "", refuse("remove it there, or start "+f.Tool, "%s has %s, but %s does not run there", holders[0], ip, f.Tool)
		case address.OfVice:
			ofVice = append(ofVice, holders...)
		default:
			ofMaster = append(ofMaster, holders...)
		}
	}
	if holders := slices.Concat(ofMaster, ofVice); len(holders) > 0 {
		return holders[0], nil
	}

	return "", refuse("if "+f.Tool+" runs on another machine, add that first: cssc node add; if it has stopped for good: cssc apply FILE",
		"no node of the cluster has an address of the file, such as %s", plan.Addresses[0].IP.Addr())
}

// holders returns the nodes that report an address.
func holders(plan *migration.Plan, reports migration.Reports, ip netip.Addr) []levels.NodeID {
	address := addressIn(plan, ip)

	return lists.Filter(plan.Nodes, func(node levels.NodeID) bool { return reports[node] != nil && reports[node].Has(address) })
}

// moves reports whether the plan has the address.
func moves(plan *migration.Plan, ip netip.Addr) bool {
	return slices.ContainsFunc(plan.Addresses, func(a migration.Address) bool { return a.IP.Addr() == ip })
}

// addressIn adds the interface that the plan has for an IP address.
func addressIn(plan *migration.Plan, ip netip.Addr) migration.Address {
	address, _ := lists.Find(plan.Addresses, func(a migration.Address) bool { return a.IP.Addr() == ip })

	return migration.Address{IP: netip.PrefixFrom(ip, ip.BitLen()), Interface: address.Interface}
}

// hasCopy reports whether any node has a copy of the address on lo.
func hasCopy(reports migration.Reports, address migration.Address) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(reports)), func(r *migration.Report) bool { return r.HasCopy(address) })
}

func nodeList(nodes []levels.NodeID) string { return diagnose.JoinNodes(nodes, ", ") }

// reviewApply returns the lines of a forced dry run without those that the old tool explains or outdates. It refuses an address that
// another machine has, and a check that fails on the holder, unless isForced is set.
func reviewApply(plan *migration.Plan, reports migration.Reports, steps []levels.ConfigStep, isForced bool) (lines []string, _ error) {
	for _, step := range steps {
		isHeld := false
		isInUse := false
		for _, address := range plan.Addresses {
			if ip := levels.ConfigStepKind(address.IP.Addr().String()); step.Kind == agreed.StepInUse+ip || step.Kind == agreed.StepNotProbed+ip {
				isHeld = len(holders(plan, reports, address.IP.Addr())) > 0
				isInUse = step.Kind == agreed.StepInUse+ip
			}
		}
		switch {
		case isHeld, step.Kind == agreed.StepKeepsRunning && plan.RunsServices():
		case !isForced && (isInUse || step.Kind == agreed.StepMissingName || step.Kind == agreed.StepOutsideWork || failsOnHolder(plan, step)):
			return nil, refuse("fix that, or proceed with --force", "%s", strings.TrimPrefix(step.Text, levels.PlanWarning))
		default:
			lines = append(lines, step.Text)
		}
	}

	return lines, nil
}

// describe returns the steps of a move, around the lines of its change of the configuration.
func describe(f *facts, plan *migration.Plan, change []string) (lines []string) {
	if f.Cluster.Master != plan.Holder {
		lines = append(lines, fmt.Sprintf("%s becomes the master, because it has the address", plan.Holder))
	}
	for _, node := range plan.Nodes {
		if unit := f.otherUnit(node); unit != "" {
			lines = append(lines, fmt.Sprintf("%s is the unit %s on %s", f.Tool, unit, node))
		}
	}
	for _, group := range plan.Groups {
		line := fmt.Sprintf("%s becomes the master of group %s", group.Holder, group.Name)
		if group.Holder != plan.Holder {
			line += fmt.Sprintf("; until then %s serves it from %s, so its clients wait twice", f.Tool, plan.Holder)
		}
		lines = append(lines, line)
	}
	backups := lists.Without(plan.Nodes, func(node levels.NodeID) bool {
		return node == plan.Holder || !f.Reports[node].IsActive() && !f.Reports[node].IsEnabled()
	})
	if len(backups) > 0 {
		lines = append(lines, fmt.Sprintf("%s is stopped and disabled on %s", f.Tool, nodeList(backups)))
	}
	if last := fmt.Sprintf("%s is stopped and disabled on %s", f.Tool, plan.Holder); plan.RunsServices() {
		lines = slices.Concat(lines, []string{last + "; clients wait until cssc has started the services"}, change)
	} else {
		lines = slices.Concat(lines, change, []string{last + ", and cssc takes over"})
	}
	if len(plan.Probes) == 0 {
		return append(lines, levels.PlanWarning+"no TCP port answers on the addresses, so only cssc's checks judge the move; see --check")
	}

	if inferred := inferredProbes(plan, f.Reports); len(inferred) > 0 {
		lines = append(lines, levels.PlanWarning+describeInferred(inferred))
	}

	return append(lines, fmt.Sprintf("%s returns unless this answers: %s", f.Tool, describeProbes(plan.Probes)))
}

// describeBack returns the steps of the way back.
func describeBack(plan *migration.Plan, reports migration.Reports, change levels.ConfigPlan) []string {
	// A service started at boot before the move, too.
	change.Steps = lists.Filter(change.Steps, func(step levels.ConfigStep) bool { return step.Kind != agreed.StepStartsAtBoot })
	lines := change.Lines()
	for _, node := range plan.Nodes {
		report := reports[node]
		if report == nil {
			lines = append(lines, fmt.Sprintf("%s%s does not answer; run this command again when it does", levels.PlanWarning, node))
		}
		if report == nil || report.Record == nil {
			continue
		}
		var steps []string
		for _, service := range report.Record.Running {
			steps = append(steps, "start "+service)
		}
		for _, unit := range slices.Backward(report.Record.Found) {
			if unit.IsEnabled {
				steps = append(steps, "enable "+unit.Name)
			}
			if unit.IsActive {
				steps = append(steps, "start "+unit.Name)
			}
		}
		if len(steps) > 0 {
			lines = append(lines, fmt.Sprintf("then on %s: %s", node, strings.Join(steps, ", ")))
		}
	}
	if len(plan.Groups) > 0 {
		lines = append(lines, "then the groups of the move are removed")
	}

	return lines
}
