package configuring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// formerWait is how long a silent former node delays the candidacy, like a listed one. Most are gone for good.
	formerWait = 2 * time.Second
	// formerTimeout ends the questions to such a node. It outlasts a switch port with spanning tree.
	formerTimeout = election.DoubtDelay
	// formerInterval separates two questions to one node.
	formerInterval = 500 * time.Millisecond
)

// formerPart asks the removed nodes whether one of them has taken over while this node was off. They still list it, so an operator can
// truly state there that it is off. The election asks only listed nodes.
type formerPart struct {
	*Feature

	// open are the nodes that have not answered, or have taken over.
	open []*formerNode
	// waitUntil is 0 once silence no longer delays the candidacy.
	waitUntil, askUntil levels.Instant
	// answeredAt is the time of the last answer of a node that has taken over, or that of the start. heardAt counts only authenticated ones.
	answeredAt, heardAt levels.Instant
	// term is that of the start. A witness that both sides list may pass on a later one.
	term election.Term
}

type formerNode struct {
	name    levels.NodeID
	address string
	// askAt is timers.Never during a question.
	askAt levels.Instant
}

// heir returns the former node that has taken over, or "". It is saved, since both may reboot.
func (p *formerPart) heir() levels.NodeID { return p.Disk.Durable().TakenOverBy }

func (p *formerPart) saveHeir(node levels.NodeID, term election.Term) {
	p.Disk.ChangeDurable(func(s *store.DurableState) { s.TakenOverBy, s.TakeoverTerm = node, levels.Term(term) })
	p.Publisher.NoteChange(true)
}

// start asks nobody after a restart under a master. This node has not been off, so a statement about it was false.
func (p *formerPart) start() {
	if p.Startup.IsRestored && p.View.Master != "" && p.heir() == "" {
		return
	}
	now, addresses := p.Clock(), p.Register.Stored().FormerAddresses
	for _, name := range slices.Sorted(maps.Keys(addresses)) {
		if p.Peers.CanCallAt() && !p.Lists(name) {
			p.open = append(p.open, &formerNode{name: name, address: addresses[name], askAt: now})
		}
	}
	p.answeredAt, p.waitUntil, p.askUntil = now, now.Add(formerWait), now.Add(formerTimeout)
	p.term, p.Facts.AwaitsFormerNode = p.Election.Machine.State().Record.Term, p.hold().Blocks != 0
}

func (p *formerPart) deadline() levels.Instant {
	at := timers.If(len(p.open) > 0 && p.waitUntil != 0, p.waitUntil)
	for _, node := range p.open {
		at = min(at, node.askAt)
	}

	return at
}

func (p *formerPart) follow(now levels.Instant) {
	if p.heir() != "" && p.isOverruled(now) {
		p.release()
	}
	if now >= p.waitUntil || p.Election.Master() != "" {
		p.waitUntil = 0
	}
	if now >= p.askUntil && p.heir() == "" {
		p.open = nil
	}
	p.Facts.AwaitsFormerNode = p.hold().Blocks != 0
	for _, node := range p.open {
		if now >= node.askAt {
			p.ask(node)
		}
	}
}

// isOverruled reports whether the takeover no longer concerns this part: the election knows of it, this side has a master all the same, as
// after a statement on that one, or the cluster has chosen to serve if nobody answers.
func (p *formerPart) isOverruled(now levels.Instant) bool {
	master := p.Election.Master()
	isKnown := p.Lists(p.heir()) && levels.Term(p.Election.Machine.State().Record.Term) >= p.Disk.Durable().TakeoverTerm
	hasOtherMaster := master != "" && master != p.Self() && now >= p.askUntil // before that, it may not have heard the answer yet
	isVacant := p.Config().IsAvailable() && now >= p.answeredAt.Add(formerTimeout)

	return isKnown || hasOtherMaster || isVacant
}

func (p *formerPart) release() {
	p.open = nil
	p.saveHeir("", 0)
}

// ask also takes the notice of a node that has missed a rotation of the keys. Nothing authenticates that, so it refutes no statement.
func (p *formerPart) ask(node *formerNode) {
	keyring := p.Config().Security.Keyring
	node.askAt = timers.Never
	p.Tasks.Run(formerWait, func(ctx context.Context) tasks.Result {
		answer, err := p.calls.voters.CallAt(ctx, keyring, node.address, struct{}{})
		otherKeys, isNotice := errors.AsType[*peer.OtherKeysError](err)
		if isNotice {
			err = json.Unmarshal(otherKeys.Notice, &answer.recordNotice)
		}

		return func() {
			if node.askAt = p.Clock().Add(formerInterval); err == nil && slices.Contains(p.open, node) {
				p.noteAnswer(node, answer.recordNotice, !isNotice)
			}
		}
	})
}

func (p *formerPart) noteAnswer(node *formerNode, told recordNotice, isAuthentic bool) {
	isOfCluster := told.IsVoter && election.ClusterID(told.Cluster) == p.Election.Machine.State().Cluster
	if hasTakenOver := isOfCluster && (told.Term > p.term || node.name == p.heir()); !hasTakenOver {
		p.open = slices.DeleteFunc(p.open, func(other *formerNode) bool { return other == node })
		if node.name == p.heir() {
			p.saveHeir("", 0)
		}

		return
	}
	if p.answeredAt = p.Clock(); isAuthentic {
		p.heardAt = p.answeredAt
	}
	if p.heir() == "" {
		p.saveHeir(node.name, told.Term)
	}
}

func (p *formerPart) hold() mastership.Hold {
	switch {
	case p.heir() != "":
		return mastership.Hold{
			Blocks:  mastership.Stand | mastership.Promote | mastership.Serve,
			Problem: levels.NewProblem(levels.ProblemOtherCluster, levels.TakesNoRole+"a removed node has taken over"),
		}
	case len(p.open) > 0 && p.waitUntil != 0:
		return mastership.Hold{Blocks: mastership.Stand, Keeps: mastership.KeepsMasterOrVice}
	default:
		return mastership.Hold{}
	}
}

func (p *formerPart) describe(report *host.Report) {
	if report.TakenOverBy = p.heir(); p.heir() != "" {
		report.Found.Put("former node", problems.Of(advice.FormerNodeLeads, p.heir()))
	}
}

// ConfirmFormerOff applies an operator's statement to a removed node that has taken over. isHandled means that nothing is left for
// the election.
func (f *Feature) ConfirmFormerOff(ctx context.Context, request levels.FailoverRequest) (isHandled bool, _ error) {
	err := f.Tasks.Try(ctx, func() error {
		p, named := &f.former, lists.Map(strings.Split(string(request.Fenced), ","), strings.TrimSpace)
		heir := p.heir()
		isHandled = heir != "" && !p.Lists(heir)
		switch {
		case heir == "":
			return nil
		case !slices.Contains(named, string(heir)), isHandled && len(named) > 1:
			return fmt.Errorf("%w: %s", levels.ErrRefused, problems.Of(advice.FormerNodeLeads, heir).Text)
		case p.heardAt != 0 && p.Clock().Sub(p.heardAt) < formerWait:
			return fmt.Errorf("%w: %s or a node that follows it still answers; switch it off first", levels.ErrRefused, heir)
		}
		p.release()
		p.Election.LogRequest(fmt.Sprintf("failover from the removed node %s (%s)", heir, request.Reason), request.By, nil)
		p.Role.SendReadiness()

		return nil
	})

	return err == nil && isHandled, err
}
