package configuring

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func (p *filePart) gossip(state *levels.GossipState) { state.FileDigest = p.loadedDigest() }

func (p *filePart) describe(report *host.Report) {
	report.Generation = p.generation()
	report.NeedReload = report.Found.Has(problems.Reload) || p.isOutstanding()
	p.report(report.Found)
	p.reportUnknownVoters(report.Found)
}

// failure says why the last attempt has failed.
func (p *filePart) failure() string {
	return fmt.Sprintf("generation %d of the configuration cannot be installed: %s",
		p.current.Generation, strings.ReplaceAll(p.err.Error(), "\n", " "))
}

// report sets the problem of a node whose active configuration is not the agreed one.
func (p *filePart) report(found *problems.Registry) {
	switch {
	case p.err != nil && p.isRemoved():
		found.Advise(topicInstall, advice.Removed, p.Register.Stored().Configuration.Generation)
	case p.err != nil:
		found.Advise(topicInstall, advice.InstallFailed, p.failure())
	case p.isRunning || p.isOutstanding() || p.Config().ClusterOfOne() || p.generation() == 0 || p.installed.Digest == "":
	case p.installed.Digest != p.loadedDigest() && p.loadedGeneration() != 0:
		found.Advise(topicInstall, advice.OldTextLoaded, p.loadedGeneration(), p.installed.Generation)
	case p.installed.Digest != p.loadedDigest():
		found.Advise(topicInstall, advice.EditLoaded, p.installed.Generation)
	}
}

// isRemoved reports whether the stored configuration lists other nodes, and not this one.
func (p *filePart) isRemoved() bool {
	listed := p.Register.Stored().Configuration.Addresses

	return len(listed) > 0 && len(listed[p.Self()]) == 0
}

// loadedGeneration returns the earlier generation whose text this node has loaded, as after a restore of /etc, or 0.
func (p *filePart) loadedGeneration() uint64 {
	loaded, _ := lists.Find(p.Register.Stored().History, func(c agreed.Configuration) bool { return c.Digest == p.loadedDigest() })

	return loaded.Generation
}

// reportUnknownVoters sets the problem of voters that the node table lacks. After a boot, it has only the nodes of the files.
func (p *filePart) reportUnknownVoters(found *problems.Registry) {
	c := p.Config()
	unknown := lists.FilterMap(p.Election.Machine.State().Record.Voters, func(voter election.Voter) (election.NodeID, bool) {
		isVoter := func(node config.Node) bool { return node.Name == levels.NodeID(voter.Node) }

		return voter.Node, voter.Node != "" && !c.ClusterOfOne() && !slices.ContainsFunc(c.NodesAndWitness(), isVoter)
	})
	if len(unknown) > 0 && !p.isOutstanding() {
		found.Advise("unknown voters", advice.UnknownVoters, problems.Names(unknown))
	}
}
