package simulation

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	database = "db"
	// writeInterval is the time between two writes of the database's client.
	writeInterval = time.Second
)

// primary is a replicated service on the master, which keeps the rules of docs/replication.md. A standby needs no unit: each
// running eligible machine follows the primary that it reaches.
type primary struct {
	unit *unit
	term levels.Term
	// awaited are the standbys that must have a write before it is acknowledged. Unless isConfirmed, the in-sync set may differ.
	awaited     []levels.NodeID
	isConfirmed bool
	hasSet      bool
}

func startPrimary(u *unit) {
	ctx, cancel := context.WithCancel(context.Background())
	u.endProgram = cancel
	p := &primary{unit: u, term: u.system.run.term}
	w := u.system.world
	w.spawn(func() {
		for delay := jobTime; w.sleep(ctx, delay+u.system.skew); delay = writeInterval {
			if u.works() && u.system.isRunning() {
				p.step(ctx)
			}
		}
	})
}

func (p *primary) step(ctx context.Context) {
	s := p.unit.system
	if !p.hasSet && !p.change(ctx, levels.InSyncAdd, nil) {
		return
	}
	if lost := slices.DeleteFunc(slices.Clone(p.awaited), p.follows); len(lost) > 0 {
		p.unit.isAcknowledging = false
		if s.world.plant == plantEarlyAck {
			p.awaited = slices.DeleteFunc(p.awaited, func(node levels.NodeID) bool { return !p.follows(node) })
		} else if !p.change(ctx, levels.InSyncRemove, lost) {
			return
		}
	}
	if slices.ContainsFunc(p.awaited, func(node levels.NodeID) bool { return !p.follows(node) }) || !s.isRunning() {
		return
	}
	p.unit.isAcknowledging = true
	s.world.judge.acknowledgeWrite(s.machine)
	for _, standby := range s.world.machines {
		if standby != s.machine && p.follows(standby.id()) {
			standby.writes = s.writes
			if !slices.Contains(p.awaited, standby.id()) {
				p.awaited = append(p.awaited, standby.id())
				p.isConfirmed = false
			}
		}
	}
	if !p.isConfirmed {
		p.isConfirmed = p.change(ctx, levels.InSyncAdd, p.awaited)
	}
}

// follows reports whether a standby receives the writes.
func (p *primary) follows(node levels.NodeID) bool {
	s := p.unit.system
	standby := s.world.machine(string(node))
	_, isStopped := standby.shutdown()

	return !isStopped && standby.isRunning() && standby.system.uptime() > bootTime && s.isLinked(standby) && !standby.has(faultReplicaLags) &&
		s.settings().IsEligible(standby.name) && standby.settings().Has(database)
}

// change changes the in-sync set, and reports whether that has succeeded.
func (p *primary) change(ctx context.Context, verb levels.InSyncVerb, nodes []levels.NodeID) bool {
	s := p.unit.system
	process := s.agent()
	if process == nil {
		return false
	}
	var members []levels.NodeID
	var err error
	request := levels.InSyncChange{Verb: verb, Component: database, Term: p.term, Nodes: slices.Clone(nodes), By: database}
	if verb == levels.InSyncRemove {
		s.world.judge.noteSetChange(s.machine, nodes)
	} else {
		s.world.judge.noteSetChange(s.machine, nil)
	}
	s.world.unlocked(func() { members, err = process.agent.ChangeInSync(ctx, request) })
	if err != nil || process.isKilled() || ctx.Err() != nil {
		s.world.log("%s: the database cannot %s %v: %v", s.name, verb, nodes, err)

		return false
	}
	if verb == levels.InSyncRemove {
		s.world.judge.checkRemoval(p.unit, nodes)
		p.awaited = slices.DeleteFunc(p.awaited, func(node levels.NodeID) bool { return slices.Contains(nodes, node) })
	}
	for _, node := range members {
		if node != s.id() && !slices.Contains(p.awaited, node) {
			p.awaited = append(p.awaited, node)
		}
	}
	s.world.log("%s: the in-sync set is %v", s.name, members)
	s.world.judge.ledger.members = slices.Clone(members)
	p.hasSet = true

	return true
}

// knowsSet reports whether the machine's cluster state has the database's in-sync set.
func (m *machine) knowsSet() bool {
	return m.state.vote != nil && m.state.vote.Value.Serial != 0 && !m.knowsNoSet()
}

// knowsNoSet reports whether the machine has a cluster state from before the database's first in-sync set.
func (m *machine) knowsNoSet() bool {
	vote := m.state.vote

	return vote != nil && vote.Value.Serial != 0 && !m.savedState().Clauses().InSync.IsSet
}
