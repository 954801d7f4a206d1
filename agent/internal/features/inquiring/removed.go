package inquiring

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/absence"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const callRemember = "list of the removed nodes"

// formerPart asks the removed nodes whether one of them has taken over while this node was off.
type formerPart struct {
	*Feature

	addresses map[levels.NodeID]string
	// askAt is timers.Never during a question.
	askAt map[string]levels.Instant
	// remembered is the copy beside cssc.toml. hasForgotten reports that an operator has made this process forget a cluster.
	remembered   removedNodes
	hasForgotten bool
}

// removedNodes is kept beside the file that no longer lists them. Members that all lose their state would otherwise found a second cluster.
type removedNodes struct {
	Addresses map[levels.NodeID]string `json:"addresses"`
	Cluster   store.HexID              `json:"cluster"`
	Term      election.Term            `json:"term"`
	// Table is that of the file. With another one, the machine has been set up for another cluster.
	Table absence.Addresses `json:"table"`
}

func (p *formerPart) heir() levels.NodeID { return levels.NodeID(p.machine().Marks().TakenOverBy) }

func (p *formerPart) hasFiles() bool { return p.ports.Files != nil && p.Group == "" }

// stored returns the removed nodes of the cluster state.
func (p *formerPart) stored() removedNodes {
	vote := p.Election.Machine.State()
	addresses := p.Register.Stored().FormerAddresses
	if len(addresses) == 0 {
		return removedNodes{}
	}

	return removedNodes{Addresses: addresses, Cluster: store.HexID(vote.Cluster), Term: vote.Record.Term, Table: p.table()}
}

// start asks nobody after a restart under a master. This node has not been off, so a statement about it was false.
func (p *formerPart) start() {
	if p.hasFiles() {
		_ = json.Unmarshal([]byte(p.ports.Files.RemovedNodes()), &p.remembered) // most clusters have none
	}
	saved := p.Disk.Durable()
	removed := p.stored()
	if p.Startup.IsRestored && p.View.Master != "" && saved.TakenOverBy == "" {
		return
	}
	if len(removed.Addresses) == 0 && p.remembered.Table == p.table() {
		removed = p.remembered
	}
	p.addresses = removed.Addresses
	nodes := lists.FilterMap(slices.Sorted(maps.Keys(p.addresses)), func(name levels.NodeID) (string, bool) {
		p.askAt[string(name)] = p.Clock()

		return string(name), p.Peers.CanCallAt() && !p.Lists(name)
	})
	since := absence.Record{Cluster: uint64(removed.Cluster), Term: uint64(removed.Term)}
	p.machine().AskRemoved(time.Duration(p.Clock()), nodes, since, string(saved.TakenOverBy), uint64(saved.TakeoverTerm))
}

func (p *formerPart) deadline() levels.Instant {
	end := p.machine().RemovedWaitEnd()
	at := timers.IfSet(levels.Instant(end))
	for _, node := range p.machine().Removed() {
		at = min(at, p.askAt[node])
	}

	return at
}

func (p *formerPart) follow(now levels.Instant) {
	master := p.Election.Master()
	p.machine().Advance(time.Duration(now), absence.Situation{
		Term: uint64(p.Election.Machine.State().Record.Term), KnowsMaster: master != "", HasOtherMaster: master != "" && master != p.Self(),
		ListsHeir: p.Lists(p.heir()), IsAvailable: p.Config().IsAvailable(),
	})
	p.saveHeir()
	p.remember()
	for _, node := range p.machine().Removed() {
		if now >= p.askAt[node] {
			p.ask(node, p.addresses[levels.NodeID(node)])
		}
	}
}

func (p *formerPart) saveHeir() {
	if heir, term := p.heir(), levels.Term(p.machine().Marks().TakeoverTerm); heir != p.Disk.Durable().TakenOverBy {
		p.Disk.ChangeDurable(func(s *store.DurableState) {
			s.TakenOverBy = heir
			s.TakeoverTerm = term
		})
		p.Publisher.NoteChange(true)
	}
}

// remember makes the copy follow the cluster state. It drops the copy only when no node of it is left to ask.
func (p *formerPart) remember() {
	next := p.stored()
	last := p.remembered
	isSame := next.Cluster == last.Cluster && next.Table == last.Table && maps.Equal(next.Addresses, last.Addresses)
	if isSame || !p.hasFiles() || p.Tasks.IsRunning(callRemember) {
		return
	}
	var text []byte
	if isLost := !p.Register.Exists() && !p.hasForgotten; len(next.Addresses) > 0 {
		text, _ = json.Marshal(next) // it has only numbers and strings
	} else if isLost || len(p.machine().Removed()) > 0 {
		return
	}
	p.remembered = next
	p.Tasks.Call(tasks.Call{Name: callRemember, Timeout: questionTimeout}, func(context.Context) error {
		_ = p.ports.Files.SetRemovedNodes(string(text)) // /etc may be read-only on purpose, and the next agent tries again

		return nil
	})
}

func (p *formerPart) ask(node, address string) {
	p.askAt[node] = timers.Never
	p.Tasks.Run(absence.ContactTimeout, func(ctx context.Context) tasks.Result {
		told, hasOtherKeys, err := p.askRecord(ctx, address)
		record := absence.Record{Cluster: uint64(told.Cluster), Term: uint64(told.Term), Version: told.Version}

		return func() {
			p.askAt[node] = p.Clock().Add(minAdmissionDelay)
			if err == nil {
				answer := absence.Answer{By: node, Record: record, IsVoter: told.IsVoter, HasOtherKeys: hasOtherKeys}
				p.machine().HearRemoved(time.Duration(p.Clock()), answer)
				p.saveHeir()
			}
		}
	})
}

func (p *formerPart) hold() mastership.Hold {
	switch {
	case p.heir() != "":
		return mastership.Hold{
			Blocks:  mastership.Stand | mastership.Promote | mastership.Serve,
			Problem: levels.NewProblem(levels.ProblemOtherCluster, levels.TakesNoRole+"a removed node has taken over"),
		}
	case p.machine().AwaitsRemoved():
		return mastership.Hold{Blocks: mastership.Stand, Keeps: mastership.KeepsMasterOrVice}
	default:
		return mastership.Hold{}
	}
}

func (p *formerPart) describe(report *host.Report) {
	report.TakenOverBy = p.heir()
	if p.heir() != "" {
		report.Found.Advise("former node", advice.FormerNodeLeads, p.heir())
	}
}

// ConfirmFormerOff applies an operator's statement to a removed node that has taken over. isHandled means that nothing is left for
// the election.
func (f *Feature) ConfirmFormerOff(ctx context.Context, request levels.FailoverRequest) (isHandled bool, _ error) {
	err := f.Tasks.Try(ctx, func() error {
		p := &f.former
		named := lists.Map(strings.Split(string(request.Fenced), ","), strings.TrimSpace)
		heir := p.heir()
		isHandled = heir != "" && !p.Lists(heir)
		switch {
		case heir == "":
			return nil
		case !slices.Contains(named, string(heir)), isHandled && len(named) > 1:
			return fmt.Errorf("%w: %s", levels.ErrRefused, problems.Of(advice.FormerNodeLeads, heir).Text)
		case !p.machine().DeclareHeirOff(time.Duration(p.Clock())):
			return fmt.Errorf("%w: %s or a node that follows it still answers; switch it off first", levels.ErrRefused, heir)
		}
		p.saveHeir()
		p.Election.LogRequest(fmt.Sprintf("failover from the removed node %s (%s)", heir, request.Reason), request.By, nil)
		p.Role.SendReadiness()

		return nil
	})

	return err == nil && isHandled, err
}
