package checks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// OldestSystemd is the oldest supported version of systemd.
	OldestSystemd = 249
)

// agent checks that the agent answers and that nothing needs attention.
func agent(f Facts) []Result {
	if !f.Agent.ok() {
		result := fail("no answer from the agent: "+f.Agent.Why,
			append(slices.Clone(f.Reach), "details: systemctl status cssc-agent; journalctl -b -u cssc-agent")...)
		switch {
		case f.Host.StandaloneBoot:
			result.Text += "; " + diagnose.StandaloneBoot
			result.Do = []string{"to rejoin the cluster: reboot, or systemctl start cssc-agent"}
		case f.Host.Standalone:
			result.Text += "; this boot or the next one is stand-alone (cssc shutdown --standalone)"
			result.Do = []string{"to rejoin the cluster: reboot, or rm /var/lib/cssc/standalone and systemctl start cssc-agent"}
		}

		return []Result{result}
	}
	a := f.Agent.Value
	results := []Result{pass("cssc-agent %s answers: %s is %s, %s", a.Version, a.Node, a.Role, a.State)}
	for _, problem := range a.Attention {
		if !isOutdated(problem) {
			results = append(results, ofProblem(problem.Kind, problem.Text, "details: cssc explain"))
		}
	}

	return append(results, missedCallbacks(f)...)
}

// ofProblem repeats a problem of an agent. An address that refuses its clients is a failure, which no other check would find.
func ofProblem(kind levels.ProblemKind, text, do string) Result {
	if kind == levels.ProblemPortRefused {
		return fail(text, do).withKind(kind)
	}

	return warn(text, do).withKind(kind)
}

// boot checks that the agent starts at boot.
func boot(f Facts) []Result {
	var missing []string
	for _, unit := range []string{names.AgentUnit, names.LeaveUnit, names.StandaloneUnit} {
		state, asked := f.Host.Enabled[unit]
		switch {
		case !asked:
			return []Result{skip("what starts at boot", noSystemd)}
		case !state.ok():
			return []Result{skip("what starts at boot", state.Why)}
		case state.Value == "not-found":
			return []Result{fail(unit+" is not installed: the programs alone are not enough",
				"install the package cssc-agent, or run in the source tree: sudo make install")}
		case state.Value == "masked" || state.Value == "masked-runtime":
			return []Result{fail(unit+" is masked", "systemctl unmask "+shell.Quote(unit))}
		case state.Value != "enabled":
			missing = append(missing, fmt.Sprintf("%s (%s)", unit, state.Value))
		}
	}
	results := []Result{pass("the agent starts at boot")}
	if len(missing) > 0 {
		results[0] = warn("not enabled, so not started at the next boot: "+strings.Join(missing, ", "), "systemctl enable cssc-agent.service")
	}
	if f.Host.Standalone {
		results = append(results, warn("the next boot is stand-alone, as requested with cssc shutdown --standalone",
			"to boot into the cluster instead: rm /var/lib/cssc/standalone"))
	}

	return results
}

// versions compares the versions of systemd, cssc, and the agents and services of all nodes.
func versions(f Facts) []Result {
	var results []Result
	switch systemd := f.Host.Systemd; {
	case !systemd.ok():
		results = append(results, skip("the version of systemd", systemd.Why))
	case systemd.Value < OldestSystemd:
		results = append(results, fail(fmt.Sprintf("systemd %d is older than %d, the minimum for cssc", systemd.Value, OldestSystemd),
			"upgrade the operating system"))
	default:
		results = append(results, pass("systemd %d", systemd.Value))
	}
	if !f.Agent.ok() {
		return append(results, skip("the versions of the agents", NoAgent))
	}
	if f.CLI != f.Agent.Value.Version {
		results = append(results, warn(fmt.Sprintf("cssc is version %s, but the running agent is %s", f.CLI, f.Agent.Value.Version),
			"after an upgrade, run: systemctl restart cssc-agent; services keep running"))
	}
	outdated := outdatedPrograms(f)
	results = append(results, outdated...)
	nodes := map[string][]string{}
	for _, node := range f.Agent.Value.Nodes {
		if node.Version != "" {
			nodes[node.Version] = append(nodes[node.Version], string(node.Node))
		}
	}
	if len(nodes) > 1 {
		return append(results, warn("the agents have different versions: "+groupByVersion(nodes), "complete the upgrade, one node at a time"))
	}
	if f.CLI == f.Agent.Value.Version && len(outdated) == 0 {
		results = append(results, pass("cssc and all reachable agents are version %s", f.CLI))
	}

	return results
}

func isOutdated(problem levels.Problem) bool { return problem.Kind == levels.ProblemProgramOutdated }

// outdatedPrograms repeats what each agent has found. The texts name the commands.
func outdatedPrograms(f Facts) (results []Result) {
	for _, node := range append([]Other{{Node: f.Agent.Value.Node, Attention: f.Agent.Value.Attention}}, f.Others...) {
		for _, problem := range node.Attention {
			if isOutdated(problem) {
				text := fmt.Sprintf("on %s: %s", node.Node, problem.Text)
				results = append(results, warn(text, "do that on one node at a time, and on the master last").withKind(problem.Kind))
			}
		}
	}

	return results
}

// groupByVersion returns a text such as "1.2.3 on n1, n2; 1.2.4 on n3".
func groupByVersion(nodes map[string][]string) string {
	var parts []string
	for what, where := range nodes {
		parts = append(parts, fmt.Sprintf("%s on %s", what, strings.Join(where, ", ")))
	}
	slices.Sort(parts)

	return strings.Join(parts, "; ")
}

// silentNodes reports the nodes that this node cannot reach, and which end of the connection to check first.
func silentNodes(f Facts) []Result {
	var results []Result
	var silent, present []levels.NodeID
	for _, node := range f.Agent.Value.Nodes {
		switch {
		case node.Witness && node.Problem.Kind != "":
			results = append(results, fail(node.Problem.Text, node.Problem.Commands...).withKind(node.Problem.Kind))
		case node.Self, node.Witness:
		case node.Alive:
			present = append(present, node.Node)
		case diagnose.HasNotJoined(node):
			results = append(results, warn(fmt.Sprintf("%s has not joined, or is off", node.Node),
				fmt.Sprintf("if it is new, run on %s the command that this prints: cssc token", node.Node)))
		case diagnose.HasLeft(node):
			results = append(results, warn(fmt.Sprintf("%s has left the cluster", node.Node),
				fmt.Sprintf("on %s: cssc start, or boot it", node.Node)))
		default:
			silent = append(silent, node.Node)
		}
	}
	if len(silent) > 1 && len(present) == 0 {
		text := "this node cannot reach any other node: " + joined(silent) + "; check this node first"
		own := ownNetworkProblem(f)
		if own.Kind != "" {
			text += ": " + own.Text
		}

		return append(results, failNetwork(f, text,
			"on this node, check the network, the addresses in the node table, that nothing else uses the cluster port (ss -tulpn), "+
				"and that no firewall blocks it",
			"compare the keys with those of another node: cksum /etc/cssc/keyring",
			"if the others are down, start them; on one of them: cssc doctor").withKind(own.Kind))
	}
	for _, node := range silent {
		if via := reachedBy(f, node); len(via) > 0 {
			results = append(results, failNetwork(f, fmt.Sprintf("%s cannot reach this node, but can reach %s", node, joined(via)),
				fmt.Sprintf("check the network between %s and this node, in both directions; its address is %s", node, nodeOf(f, node).Address)))

			continue
		}
		results = append(results, failNetwork(f, fmt.Sprintf("%s is down or unreachable", node),
			fmt.Sprintf("check that it is powered on; then on %s: systemctl status cssc-agent; journalctl -b -u cssc-agent", node),
			fmt.Sprintf("check that %s is reachable from this node, and that both have the same keys; on that node: cssc doctor",
				nodeOf(f, node).Address)))
	}

	return results
}

// failNetwork returns a failure that a closed port may cause.
func failNetwork(f Facts, text string, do ...string) Result {
	if f.Host.Firewalld.ok() && f.Host.Firewalld.Value {
		do = append(do, "firewalld is active on this node; to allow cluster traffic: "+
			"firewall-cmd --permanent --add-service=cssc && firewall-cmd --reload")
	}

	return fail(text, do...)
}

// ownNetworkProblem returns what the agent says about its connection to all other nodes, or the zero value.
func ownNetworkProblem(f Facts) levels.Problem {
	found, _ := lists.Find(f.Agent.Value.Attention, func(problem levels.Problem) bool {
		return problem.Kind == levels.ProblemNetworkFailed || problem.Kind == levels.ProblemKeysDiffer
	})

	return found
}

// reachedBy returns the other nodes that reach the node.
func reachedBy(f Facts, node levels.NodeID) []levels.NodeID {
	return lists.FilterMap(f.Others, func(o Other) (levels.NodeID, bool) { return o.Node, diagnose.FindNode(o.Nodes, node).Alive })
}

// nodeOf returns a node as this node sees it, or the zero value.
func nodeOf(f Facts, name levels.NodeID) levels.NodeView {
	return diagnose.FindNode(f.Agent.Value.Nodes, name)
}

// nodes checks that all other nodes are reachable and need no attention.
func nodes(f Facts) []Result {
	if split, exists := diagnose.SplitOf(&f.Agent.Value.Status); exists {
		return []Result{fail(split.Text, split.Advice).withKind(levels.ProblemOtherCluster)}
	}
	if reason, applies := diagnose.NotListed(&f.Agent.Value.Status); applies {
		return []Result{fail(reason.Text, reason.Do...).withKind(reason.Kind)}
	}
	results := silentNodes(f)
	for _, problem := range diagnose.MissingWitnessLinks(&f.Agent.Value.Status) {
		results = append(results, fail(problem.Text).withKind(problem.Kind))
	}
	for _, node := range f.Agent.Value.Nodes {
		for _, defect := range diagnose.StandbyDefects(node) {
			results = append(results, fail(defect.Text, defect.Do...).withKind(defect.Kind))
		}
	}
	for _, other := range f.Others {
		node := nodeOf(f, other.Node)
		switch {
		case !node.Alive: // silentNodes has reported it
		case other.Why != "":
			results = append(results, warn(fmt.Sprintf("%s sends gossip but does not answer requests: %s", other.Node, other.Why),
				fmt.Sprintf("on %s: cssc doctor", other.Node),
				fmt.Sprintf("check that %s is its address, that its node table has the right address for this node, "+
					"and that the port is open for TCP in both directions", node.Address)))
		case f.Agent.Value.Master != "" && node.State == levels.StateUp && !diagnose.CannotVote(node) && (other.Master == "" || node.Suspect):
			results = append(results, checkUnheard(f, other))
		default:
			for _, problem := range lists.Without(other.Attention, isOutdated) {
				there := fmt.Sprintf("on %s: ", other.Node)
				results = append(results, ofProblem(problem.Kind, there+problem.Text, there+"cssc explain"))
			}
		}
	}
	if len(results) > 0 {
		return results
	}
	if len(f.Agent.Value.Nodes) < 2 {
		return []Result{pass("the cluster has one node")}
	}

	if witness := diagnose.Witness(&f.Agent.Value.Status); witness.Node != "" {
		return []Result{pass("all %d nodes and the witness %s are reachable and need no attention", len(f.Agent.Value.Nodes)-1, witness.Node)}
	}

	return []Result{pass("all %d nodes are reachable and need no attention", len(f.Agent.Value.Nodes))}
}

// checkUnheard reports a node that answers requests, but does not follow the master or is not heard by it. It names UDP only
// if the messages of the election are missing.
func checkUnheard(f Facts, other Other) Result {
	master := f.Agent.Value.Master
	node := nodeOf(f, other.Node)
	open := fmt.Sprintf("check that %s is open for UDP in both directions, starting with the firewall of %s", node.Address, node.Node)
	const evidence = "although it is reachable over TCP: the election uses UDP"
	switch {
	case other.Master != "":
		return fail(fmt.Sprintf("the master %s receives no packets from %s, %s", master, node.Node, evidence), open)
	case node.Suspect || diagnose.FindNode(other.Nodes, master).Suspect:
		return fail(fmt.Sprintf("%s receives no packets from the master %s, %s", node.Node, master, evidence), open)
	default:
		return fail(fmt.Sprintf("%s does not follow the master %s", node.Node, master), "cssc explain "+string(node.Node))
	}
}

// withAnsweringNodes counts a node as alive if it has answered a request. It stays suspect: the election does not hear it.
func withAnsweringNodes(f Facts) Facts {
	f.Agent.Value.Nodes = slices.Clone(f.Agent.Value.Nodes)
	for i := range f.Agent.Value.Nodes {
		node := &f.Agent.Value.Nodes[i]
		node.Alive = node.Alive || node.Suspect && slices.ContainsFunc(f.Others, func(o Other) bool { return o.Node == node.Node && o.Why == "" })
	}

	return f
}

// operations checks the outcome of a dry run. Reading the status proves less: it needs no credentials and no planner.
func operations(f Facts) Result {
	switch denied := f.DryRunDenied; {
	case !f.Agent.ok():
		return skip("operations", NoAgent)
	case !denied.ok():
		return fail("the agent reports its status, but cannot serve operations: "+denied.Why,
			"details: journalctl -b -u cssc-agent -u dbus -u dbus-broker", "after an upgrade: systemctl restart cssc-agent")
	case denied.Value:
		return skip("operations", "this user may not request them; run it as root")
	default:
		return pass("the agent identifies callers and serves operations")
	}
}

// fitness checks that the services of the master can be used, and names each unfit node with what it does about its faults.
func fitness(f Facts) []Result {
	a := f.Agent.Value
	var results []Result
	if a.Outage != "" {
		results = append(results, fail(diagnose.OutageText(&a.Status), "details: cssc status").withKind(levels.ProblemServiceDown))
	}
	recovery := map[levels.NodeID][]string{a.Node: a.Recovery}
	for _, other := range f.Others {
		recovery[other.Node] = other.Recovery
	}
	for _, node := range a.Nodes {
		node.Faults = takeover.Unexpected(node.Faults)
		if !node.Alive || node.IsFit() {
			continue
		}
		text := fmt.Sprintf("%s is unhealthy: %s", node.Node, levels.DescribeFaults(node.Faults))
		text = strings.Join(append([]string{text}, recovery[node.Node]...), "; ")
		results = append(results, warn(text, "details: cssc explain "+string(node.Node)).withKind(levels.ProblemNodeUnfit))
	}
	if len(results) == 0 {
		return []Result{pass("no reachable node has a fault")}
	}

	return results
}

// missedCallbacks returns a note for each missed call. It is no warning, because the program may have read its role by itself.
// An unreachable callback is already among the problems.
func missedCallbacks(f Facts) []Result {
	a := &f.Agent.Value

	return lists.FilterMap(a.MissedCallbacks, func(missed levels.MissedCallback) (Result, bool) {
		return note("%s", diagnose.MissedText(a.Node, missed)), !missed.IsUnreachable
	})
}
