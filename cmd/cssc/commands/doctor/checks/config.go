package checks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// configuration checks that the files are valid.
func configuration(f Facts) []Result {
	if len(f.ConfigProblems) > 0 {
		return lists.Map(f.ConfigProblems, func(problem string) Result {
			return fail(problem, "correct it, then run: cssc verify && cssc reload").withKind(levels.ProblemConfigRejected)
		})
	}
	if !f.Config.ok() {
		return []Result{skip("the configuration", f.Config.Why)}
	}
	results := lists.Map(f.MissingNames, func(text string) Result { return warn(text, "correct it, then run: cssc verify") })
	for _, problem := range f.Config.Value.Warnings {
		if problem.Key != votersKey {
			results = append(results, warn(problem.String(), "details: cssc verify"))
		}
	}
	switch files := f.Config.Value.Files; {
	case len(results) > 0:
	case len(files) == 0:
		results = append(results, pass("no file: a cluster of one with the defaults"))
	default:
		results = append(results, pass("valid: %s", strings.Join(files, ", ")))
	}

	return results
}

// votersKey is the key of configuration warnings about the number of voters. The check "voters"
// reports them.
const votersKey = "node"

// driftEffect ends the text about a node that differs. It is empty for one that takes no role anyway.
func driftEffect(a Agent, node levels.NodeView) string {
	if !diagnose.IsLastResort(&a.Status, node) {
		return ""
	}

	return "; a node that differs takes a role only if no other node can"
}

// configDrift compares the loaded configurations of the nodes.
func configDrift(f Facts) []Result {
	a := f.Agent.Value
	equal, agreed := configGroups(f)
	results := lists.Map(diagnose.Uninstalled(&a.Status), func(p levels.Problem) Result { return fail(p.Text, "details: "+p.Commands[0]) })
	if len(results) > 0 { // the advice below would not help
		return results
	}
	self := diagnose.FindNode(a.Nodes, a.Node)
	known := 0
	for _, node := range a.Nodes {
		if node.Self || !node.Alive || node.ConfigHash == "" {
			continue
		}
		known++
		if node.InStep {
			continue
		}
		differs := diagnose.Differences(node)
		switch {
		case len(agreed) > len(equal) && slices.Contains(agreed, node.Node):
			return []Result{fail(fmt.Sprintf("this node's configuration differs from that of %s: %s", joined(agreed), differs)+driftEffect(a, self),
				"make this node's /etc/cssc match theirs, except [local]; then run here: cssc reload",
				"or, if this node has the newer file, apply it to all nodes: cssc apply FILE")}
		case len(equal) > 1:
			results = append(results, fail(
				fmt.Sprintf("%s has a different configuration from %s: %s", node.Node, joined(equal), differs)+driftEffect(a, node),
				fmt.Sprintf("on %s: make /etc/cssc match this node's, except [local]; then run there: cssc reload", node.Node)))
		default:
			results = append(results, fail(
				fmt.Sprintf("%s and this node have different configurations: %s", node.Node, differs)+driftEffect(a, node),
				"make /etc/cssc identical on both, except [local]; then run on both: cssc reload"))
		}
	}
	switch {
	case len(results) > 0:
		return results
	case len(a.Nodes) < 2:
		return []Result{pass("the cluster has one node")}
	case known == 0:
		return []Result{skip("the configurations of the other nodes", "none is known")}
	}

	return []Result{pass("all reachable nodes have the same configuration")}
}

// configGroups returns the nodes with the configuration of this node, itself included, and the largest group of others
// that agree. Hashes that this node does not know come from the other nodes' views.
func configGroups(f Facts) (equal, agreed []levels.NodeID) {
	hashes := map[levels.NodeID]string{}
	own := ""
	views := lists.Map(f.Others, func(other Other) []levels.NodeView { return other.Nodes })
	for _, node := range slices.Concat(f.Agent.Value.Nodes, slices.Concat(views...)) {
		hashes[node.Node] = cmp.Or(hashes[node.Node], node.ConfigHash)
	}
	groups := map[string][]levels.NodeID{}
	for _, node := range f.Agent.Value.Nodes {
		hash := hashes[node.Node]
		if node.Self {
			own = hash
		}
		if hash != "" {
			groups[hash] = append(groups[hash], node.Node)
		}
		if hash != own && len(groups[hash]) > len(agreed) {
			agreed = groups[hash]
		}
	}

	return groups[own], agreed
}

// voters warns about numbers of voters or eligible nodes that have unexpected effects.
func voters(f Facts) []Result {
	c := f.Config.Value
	if c.ClusterOfOne() {
		return []Result{pass("a cluster of one needs no majority")}
	}
	if problem, ok := lists.Find(c.Warnings, func(p config.Problem) bool { return p.Key == votersKey }); ok {
		return []Result{warn(problem.Text, "details: cssc-safety(7), cssc.toml(5)")}
	}
	eligible := len(c.EligibleNodes())
	if eligible == 1 {
		return []Result{warn("only one node is eligible: no node can take over from it", "set eligible = true for another node")}
	}

	return []Result{pass("%d voters, %d eligible nodes", len(c.Voters()), eligible)}
}

// limits checks that the time limits nest: those of the configuration, of cssc-leave.service, and
// of the members.
func limits(f Facts) []Result {
	c := f.Config.Value
	var results []Result
	for _, problem := range config.Verify(c, 0, f.Host.StopTimeout.Value) {
		results = append(results, fail(problem.String(), "correct it, then run: cssc verify"))
	}
	if !f.Host.StopTimeout.ok() {
		results = append(results, skip("TimeoutStopSec= of cssc-leave.service", f.Host.StopTimeout.Why))
	}
	if !f.Members.ok() {
		results = append(results, skip("the limits of the members", f.Members.Why))
	}
	for _, member := range f.Members.Value {
		results = append(results, memberLimits(c.Levels, member)...)
	}
	if f.MembersUnread > 0 {
		results = append(results, skip("the limits of "+Counted(f.MembersUnread, "more member"), "there are too many to read"))
	}
	if len(results) == 0 {
		return []Result{pass("the time limits nest: %s within their levels, levels within shutdown.timeout",
			Counted(len(f.Members.Value), "member"))}
	}

	return results
}

// memberLimits compares systemd's time limits of a unit with the agent's.
func memberLimits(c machine.Config, member Member) []Result {
	up, down := sequencesOf(member.Target)
	start := limitOf(c, up, member)
	stop := limitOf(c, down, member)
	edit := fmt.Sprintf("lower the first limit: systemctl edit %s; or raise the second in cssc.toml: [sequence.", shell.Quote(member.Name))
	var results []Result
	if member.Start > start {
		results = append(results, warn(fmt.Sprintf("%s may take %v to start (TimeoutStartSec=), but its %s fails after %v",
			member.Name, member.Start, startPlace(up, member.Target), start), edit+up.String()+"] timeout"))
	}
	if member.Job > start {
		results = append(results, warn(fmt.Sprintf("%s may wait %v to start (JobTimeoutSec=, JobRunningTimeoutSec=), "+
			"but its %s fails after %v",
			member.Name, member.Job, startPlace(up, member.Target), start), edit+up.String()+"] timeout"))
	}
	if member.Stop > stop {
		results = append(results, warn(fmt.Sprintf("%s may take %v to stop (TimeoutStopSec=), but %s kills it after %v",
			member.Name, member.Stop, down, stop), edit+down.String()+"] timeout"))
	}

	return results
}

// startPlace names the target or level that starts a member.
func startPlace(sequence levels.Sequence, target levels.Target) string {
	if target.Plain {
		return "target " + target.String()
	}

	return fmt.Sprintf("level %s of %s", target.Level, sequence)
}

// sequencesOf returns the sequences that start and stop the members of a target.
func sequencesOf(target levels.Target) (up, down levels.Sequence) {
	if sequence, err := levels.ParseSequence(target.Group); err == nil && sequence != levels.Init {
		return sequence, sequence
	}
	switch target.Group {
	case levels.RoleMaster.String(), levels.RoleVice.String():
		return levels.Promote, levels.Demote
	default:
		return levels.Init, levels.Shut
	}
}

// limitOf returns the effective time limit of a member: its own, or that of its level, or that
// of the sequence.
func limitOf(c machine.Config, sequence levels.Sequence, member Member) time.Duration {
	own := c.Components[member.Name].Timeout
	settings := c.Sequences[sequence]
	level := settings.Levels[member.Target.Level].Timeout
	switch {
	case own > 0:
		return own
	case level > 0 && !member.Target.Plain && sequence != levels.Shut && sequence != levels.Demote:
		return level
	case slices.Contains(c.Recovery.Untimed, sequence): // the unit has its own time
		return 1<<63 - 1
	default:
		return settings.Timeout
	}
}

// Counted returns a number with its noun, such as "2 members".
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}

	return fmt.Sprintf("%d %ss", n, noun)
}

// resources reports what keeps a resource from starting on this node, and disks that nothing protects.
func resources(f Facts) []Result {
	results := lists.Map(f.ResourceProblems, func(text string) Result { return fail(text, "correct it, then run: cssc verify") })
	for _, text := range f.ResourceWarnings {
		results = append(results, warn(text, "details: cssc verify"))
	}
	c := f.Config.Value
	if len(c.Resources) > 0 && c.Levels.Eligible && !f.Root {
		results = append(results, skip("secrets files and what the resource agents need", "run as root"))
	}
	if len(results) == 0 {
		return []Result{pass("no problem found with %s and the mount units of the roles", Counted(len(c.Resources), "resource"))}
	}

	return results
}

// ignoredKeys names the keys of [compat] that have no effect. It is no warning, so that --strict passes after an upgrade.
func ignoredKeys(f Facts) []Result {
	keys := f.Config.Value.IgnoredKeys
	if len(keys) == 0 {
		return nil
	}

	return []Result{note("these keys of [compat] have no effect: %s", strings.Join(keys, ", "))}
}
