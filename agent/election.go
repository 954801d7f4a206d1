package agent

import (
	"strconv"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// stepElection steps the election and performs its actions, the lease record and the kill first. It does not wait for a batch. The vote is
// saved in the background; the machine keeps back the messages that depend on it.
func (l *loop) stepElection(event election.Event) error {
	if l.Election.Ignores(event) {
		return nil
	}
	result := l.Election.Advance(event)
	l.eventful = l.eventful || result.Err != nil || l.Register.IsWaiting()
	for _, action := range result.Actions {
		if kill, ok := action.(election.KillMembers); ok {
			l.Role.Revoke(kill.Term)
			l.Units.Kill(kill)
		}
	}
	if result.Persist != nil {
		l.Disk.SaveVote(result.Persist, func(err error) {
			if err != nil {
				_ = l.stepElection(election.PersistFailed{})
			} else {
				_ = l.stepElection(election.Persisted{})
			}
		})
	}
	for _, action := range result.Actions {
		l.performElection(action)
	}
	l.noteElection(event, result.Err)

	return result.Err
}

func (l *loop) performElection(action election.Action) {
	switch action := action.(type) {
	case election.Send:
		l.eventful = l.Roster.NoteSent(&action.Message) || l.eventful
		if l.features.witness.Is(action.Message.To) {
			l.features.witness.Send(action.Message)
		} else {
			l.gossip.peers.Send(action.Message)
		}

		return
	case election.RoleDecided:
		l.Role.ApplyDecision(action)
	case election.MasterProgressed:
		l.Push(l.Role.NoteProgress(action)...)
	case election.KillMembers: // stepElection has performed it
	case election.RestartGranted:
		l.Restart.Grant()
		if l.Election.HasLease() { // else there is no role to keep
			until := "no end"
			if action.Until != election.Forever {
				until = strconv.FormatInt(int64(action.Until), 10)
			}
			l.Journal.Log(journal.RestartGranted, "until", until)
		}
	case election.FetchValue:
		if l.features.witness.Is(action.From) {
			l.features.witness.Fetch()
		} else {
			l.Register.Fetch(levels.NodeID(action.From))
		}
	case election.ValueCommitted:
		l.Register.Commit()
	case election.Log:
		l.Journal.Log(journal.Election, "topic", action.Topic, "text", action.Text)
	}
	l.eventful = true
}

// noteElection passes an event on after the election has applied it.
func (l *loop) noteElection(event election.Event, err error) {
	switch event := event.(type) {
	case election.Received:
		l.eventful = l.Roster.NoteReceived(&event.Message, l.Role.Decision().Master) || l.eventful
	case election.ForgetRequested:
		if err == nil { // the terms of the next cluster may be lower
			l.Push(machine.RoleChanged{Forgotten: true})
			l.Role.ForgetTerms()
		}
	default:
	}
	for _, hooks := range l.Hooks {
		if hooks.Elected != nil && hooks.Elected(event, err) {
			l.eventful = true
		}
	}
}
