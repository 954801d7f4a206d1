package fencing

import (
	"context"
	"maps"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
)

// findingsInterval is the time between two tries to send findings to a node.
const findingsInterval = 5 * time.Second

// findingsRequest tells another node which methods switch the wrong machine, and which have passed a test.
type findingsRequest struct {
	Findings map[string]fence.Finding `json:"findings"`
}

// findingSharing is the state with which fencePart sends its findings.
type findingSharing struct {
	// pending are the nodes that may lack a finding.
	pending   []levels.NodeID
	at        levels.Instant
	isSending bool
}

// planSharing makes the findings due for all nodes that may use a device.
func (p *fencePart) planSharing() {
	c := p.Config()
	p.sharing.pending = nil
	p.sharing.at = p.Clock()
	if len(p.log.Findings) > 0 && len(c.Fences) > 0 {
		p.sharing.pending = core.NodeNames(c.Nodes, func(node config.Node) bool { return node.Eligible && node.Name != c.Levels.Node })
	}
}

func (p *fencePart) sharingDeadline() levels.Instant {
	return timers.If(len(p.sharing.pending) > 0 && !p.sharing.isSending, p.sharing.at)
}

func (p *fencePart) share() {
	nodes := p.sharing.pending
	request := findingsRequest{Findings: maps.Clone(p.log.Findings)}
	p.sharing = findingSharing{isSending: true, at: p.Clock().Add(findingsInterval)}
	p.Tasks.Go(func(ctx context.Context) {
		results := p.findings.All(ctx, nodes, request)
		p.Tasks.Send(ctx, func() { p.noteShared(results) })
	})
}

func (p *fencePart) noteShared(results []peer.Result[struct{}]) {
	p.sharing.isSending = false
	for _, result := range results {
		if _, isListed := core.FindNode(p.Config(), result.Node); result.Err != nil && isListed {
			p.sharing.pending = lists.AppendNew(p.sharing.pending, result.Node)
		}
	}
}

func (f *Feature) handleFenceFindings(ctx context.Context, _ levels.NodeID, request findingsRequest) (struct{}, error) {
	if err := f.Tasks.Do(ctx, func() { f.fence.mergeFindings(request.Findings) }); err != nil {
		return struct{}{}, err
	}

	return struct{}{}, f.fence.flush()
}

// mergeFindings takes the findings about the configured methods.
func (p *fencePart) mergeFindings(findings map[string]fence.Finding) {
	c := p.Config()
	isChanged := false
	for _, node := range c.Nodes {
		for _, method := range p.log.Methods(c, node.Name) {
			finding := findings[method.Key()]
			finding.Evidence = peer.Clean(finding.Evidence)
			isChanged = p.log.Merge(method.Key(), finding) || isChanged
		}
	}
	if isChanged {
		p.save()
		p.report()
	}
}
