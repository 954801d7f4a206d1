package configuring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/async"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// minAdmissionDelay and maxAdmissionDelay bound the delay before a round of questions. It doubles while the same nodes are silent.
	// The first round must end within the inquiry of the election.
	minAdmissionDelay = 500 * time.Millisecond
	maxAdmissionDelay = 16 * time.Second
	// maxAdmissionQuestions limits the nodes that are asked in a round.
	maxAdmissionQuestions = 8
	// rejecterTimeout bounds the question before an operator's statement, which a dead node thus delays.
	rejecterTimeout = 500 * time.Millisecond
)

// admissionPart finds out whether silent nodes reject this one, which may have been removed while it was away. They drop its messages
// without an answer. But every release answers the first request of "cssc join", which changes nothing.
type admissionPart struct {
	*Feature

	// silent are the targets of the next round, at the time at.
	silent   []config.Node
	at       levels.Instant
	delay    time.Duration
	isAsking bool
	// round changes with silent. Questions that still wait for dead nodes must not delay the next ones beyond the inquiry.
	round int
	// published is the notice for nodes with other keys, or nil.
	published *recordNotice
	// rejectedBy are those that do not list this node. It is empty if one of the others does.
	rejectedBy []levels.NodeID
}

func (p *admissionPart) deadline() levels.Instant {
	return timers.If(len(p.silent) > 0 && !p.isAsking, p.at)
}

func (p *admissionPart) follow(now levels.Instant) {
	p.publishNotice()
	silent := p.silentNodes()
	if !slices.Equal(silent, p.silent) {
		p.silent, p.delay, p.at = silent, minAdmissionDelay, now.Add(minAdmissionDelay)
		p.isAsking, p.Facts.IsRejected = false, p.Facts.IsRejected && len(silent) > 0
		p.round++
		p.setRejectedBy(nil)
	}
	if now < p.deadline() {
		return
	}
	p.delay = min(2*p.delay, maxAdmissionDelay)
	p.at, p.isAsking = now.Add(p.delay), true
	keyring, round := p.Config().Security.Keyring, p.round
	p.Tasks.Run(2*fileTimeout, func(ctx context.Context) tasks.Result {
		answers := async.MapParallel(silent, maxAdmissionQuestions, func(node config.Node) error { return p.ask(ctx, keyring, node) })

		return func() {
			if round == p.round {
				p.isAsking, p.Facts.IsRejected = false, p.Facts.IsRejected || slices.ContainsFunc(answers, isNotListed)
				p.setRejectedBy(rejecters(silent, answers))
			}
		}
	})
}

// ask tells the election at once of a node that runs and rejects this one, by its table or by its keys.
func (p *admissionPart) ask(ctx context.Context, keyring string, node config.Node) error {
	_, err := p.calls.file.CallAt(ctx, keyring, node.Address, peerwire.FileRequest{Joining: true})
	if !errors.Is(err, levels.ErrRefused) {
		return err
	}
	var told votersResponse
	var failure error
	otherKeys, hasOtherKeys := errors.AsType[*peer.OtherKeysError](err)
	if hasOtherKeys {
		failure = json.Unmarshal(otherKeys.Notice, &told.recordNotice)
	} else {
		told, failure = p.calls.voters.CallAt(ctx, keyring, node.Address, struct{}{})
	}
	event := election.Rejected{By: election.NodeID(node.Name)}
	if failure == nil {
		event = told.rejection(node.Name)
	}
	event.IsUnlisted, event.HasOtherKeys = isNotListed(err), hasOtherKeys
	p.Tasks.Send(ctx, func() { _ = p.Election.Step(event) })

	return err
}

// RequireNoRejecter refuses the statement that the silent nodes are off while one of them rejects this node. The election does not hear
// such a node, and the last round may have missed it.
func (f *Feature) RequireNoRejecter(ctx context.Context) error {
	p := &f.admission
	nodes, err := tasks.Get(ctx, f.Tasks, p.silentNodes)
	if len(nodes) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, rejecterTimeout)
	defer cancel()
	keyring := p.Config().Security.Keyring
	answers := async.MapParallel(nodes, maxAdmissionQuestions, func(node config.Node) error { return p.ask(ctx, keyring, node) })
	if at := slices.IndexFunc(answers, isNotListed); at >= 0 {
		return fmt.Errorf("%w: %s has power and may be serving: it answers that it does not list this node; switch it off first",
			levels.ErrRefused, nodes[at].Name)
	}

	return nil
}

// elected keeps the notice current, because a change of the record causes no batch.
func (p *admissionPart) elected(election.Event, error) (needsBatch bool) {
	p.publishNotice()

	return false
}

// publishNotice lets a node with other keys find out whether this one has continued without it.
func (p *admissionPart) publishNotice() {
	state := p.Election.Machine.State()
	next := noticeOf(&state)
	if network := p.Network(); network != nil && (p.published == nil || *p.published != next) {
		notice, _ := json.Marshal(next) // it has only numbers and a flag
		network.PublishNotice(notice)
		p.published = &next
	}
}

// recordNotice identifies the record of the voters. It travels in clear.
type recordNotice struct {
	Cluster store.HexID   `json:"cluster"`
	Term    election.Term `json:"term"`
	Version uint32        `json:"version"`
	// IsVoter reports that the node is in that record, and knows of no removal. Version 0.4 does not set it.
	IsVoter bool `json:"voter,omitempty"`
}

func noticeOf(state *election.State) recordNotice {
	isListed := slices.ContainsFunc(state.Record.Voters, func(v election.Voter) bool { return v.ID == state.Voter })

	return recordNotice{
		Cluster: store.HexID(state.Cluster), Term: state.Record.Term, Version: state.Record.Version,
		IsVoter: isListed && state.ReplacedBy == "" && state.OutdatedBy == "",
	}
}

// votersResponse is the record of the voters, for a node that is no member.
type votersResponse struct {
	recordNotice

	Votes map[store.HexID]uint8 `json:"votes"`
}

func (f *Feature) handleVoters(ctx context.Context, _ levels.NodeID, _ struct{}) (votersResponse, error) {
	seen, err := tasks.Get(ctx, f.Tasks, func() election.State { return f.Election.Machine.State() })
	answer := votersResponse{recordNotice: noticeOf(&seen), Votes: map[store.HexID]uint8{}}
	for _, voter := range seen.Record.Voters {
		answer.Votes[store.HexID(voter.ID)] = uint8(voter.Votes)
	}

	return answer, err
}

func (r votersResponse) rejection(by levels.NodeID) election.Rejected {
	event := election.Rejected{
		By: election.NodeID(by), Cluster: election.ClusterID(r.Cluster), Record: election.RecordNumber{Term: r.Term, Version: r.Version},
		HasNoRecord: r.Term == 0 && r.Version == 0,
	}
	for _, id := range slices.Sorted(maps.Keys(r.Votes)) {
		event.Votes = append(event.Votes, election.VoteShare{ID: election.VoterID(id), Votes: r.Votes[id]})
	}

	return event
}

// silentNodes returns the nodes to ask. A node that follows a master is admitted, but a master may be one of the past.
func (p *admissionPart) silentNodes() []config.Node {
	c := p.Config()
	if c.ClusterOfOne() || !p.Peers.CanCallAt() || p.Facts.HasLeft || p.View.Master != "" && p.View.Master != p.Self() {
		return nil
	}
	unheard := p.Roster.Unheard()
	silent := lists.Filter(c.Nodes, func(node config.Node) bool {
		return (node.Vote || node.Eligible || p.View.Master == "") && slices.Contains(unheard, node.Name)
	})

	return silent[:min(len(silent), maxAdmissionQuestions)]
}

func rejecters(asked []config.Node, answers []error) (names []levels.NodeID) {
	for i, err := range answers {
		if err == nil {
			return nil
		}
		if isNotListed(err) {
			names = append(names, asked[i].Name)
		}
	}

	return names
}

// isNotListed tells a refusal by the node table from the others, which may only mean that no answer has come.
func isNotListed(refusal error) bool {
	obstacles := levels.ObstaclesOf(refusal)

	return len(obstacles) > 0 && obstacles[0].Kind == levels.ProblemNotListed
}

func (p *admissionPart) setRejectedBy(names []levels.NodeID) {
	if !slices.Equal(names, p.rejectedBy) {
		p.rejectedBy = names
		p.Publisher.NoteChange(true)
	}
}

// describe replaces the reasons that the election gives for the silence.
func (p *admissionPart) describe(report *host.Report) {
	if len(p.rejectedBy) > 0 && report.Master == "" {
		diagnose.MarkNotListed(report.Status, p.rejectedBy)
	}
}
