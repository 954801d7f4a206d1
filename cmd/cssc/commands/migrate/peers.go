package migrate

import (
	"context"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// A request from the node that has the address never leaves that node. So the other nodes connect to the ports too.

// peerTry is the result of a node without the address.
type peerTry struct {
	node      levels.NodeID
	isReached bool
}

// blocksClients reports whether the usual server of a port locks out a client that keeps connecting without a login, as sshd and MySQL do.
func blocksClients(probe migration.Probe) bool {
	const sshPort, mysqlPort = 22, 3306
	target := targetOf(probe)

	return target.Port() == sshPort || target.Port() == mysqlPort
}

// askPeers returns the best try for each URL. It has none if the host is no address of the plan, or if no other node could try.
func askPeers(ctx context.Context, a *cli.App, plan *migration.Plan, reports migration.Reports) map[string]peerTry {
	targets := map[string]netip.AddrPort{}
	for _, probe := range countedProbes(plan, reports) {
		target := targetOf(probe)
		if moves(plan, target.Addr()) && !blocksClients(probe) && len(targets) < migration.MaxTargets {
			targets[probe.URL] = target
		}
	}
	tries := map[string]peerTry{}
	for _, found := range async.MapParallel(plan.Nodes, len(plan.Nodes), func(node levels.NodeID) map[string]peerTry {
		return askPeer(ctx, a, node, reports[node], targets)
	}) {
		for url, try := range found {
			if !tries[url].isReached {
				tries[url] = try
			}
		}
	}

	return tries
}

func askPeer(ctx context.Context, a *cli.App, node levels.NodeID, report *migration.Report, targets map[string]netip.AddrPort,
) map[string]peerTry {
	request := migration.Request{Action: migration.Connect, Tool: migration.Tools()[0].Name} // the agents connect for any tool
	for _, target := range targets {
		if report != nil && !slices.Contains(report.IPs, target.Addr()) {
			request.Targets = lists.AppendNew(request.Targets, target)
		}
	}
	if len(request.Targets) == 0 {
		return nil
	}
	answers, err := send(ctx, a, []levels.NodeID{node}, request)
	tries := map[string]peerTry{}
	for url, target := range targets {
		if err == nil && slices.Contains(request.Targets, target) {
			tries[url] = peerTry{node, slices.Contains(answers[node].Reached, target)}
		}
	}

	return tries
}

func markRemote(probes []migration.Probe, tries map[string]peerTry) {
	for i := range probes {
		probes[i].IsRemote = tries[probes[i].URL].isReached
	}
}

// checkPeers returns an error if the other nodes have reached a port before, and no longer do.
func checkPeers(ctx context.Context, a *cli.App, plan *migration.Plan, reports migration.Reports) error {
	remote := *plan
	remote.Probes = lists.Filter(plan.Probes, func(probe migration.Probe) bool { return probe.IsRemote })
	tries := askPeers(ctx, a, &remote, reports)
	for _, probe := range remote.Probes {
		if try, isKnown := tries[probe.URL]; isKnown && !try.isReached {
			target := targetOf(probe)
			holder := nodeList(holders(plan, reports, target.Addr()))

			return cli.Failedf("%s has the address, but %s cannot connect to %s", holder, try.node, target).
				WithHints("check the firewall and the switch port of " + holder)
		}
	}

	return nil
}
