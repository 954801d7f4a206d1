package simulation

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// The commands of history.Remedies.

// attach links a unit to a target on one node, and reloads systemd. The agent is not asked.
func (s shell) attach(ctx context.Context) error {
	role, err := levels.ParseRole(s.step.Option("role"))
	if err != nil {
		return err
	}
	target := levels.PlainTarget(role.String())
	if word := s.step.Option("level"); word != "" {
		level, err := levels.ParseLevel(word)
		if err != nil {
			return err
		}
		target = levels.RoleTarget(role, level)
	}
	attached := map[string]levels.Target{unitOf(s.step.Option("unit")): target}
	maps.Copy(attached, s.process.etc.attached)
	s.process.etc.attached = attached

	return s.call(func() error { return unitsPort{s.process}.Reload(ctx) })
}

func (s shell) detach(ctx context.Context) error {
	name := unitOf(s.step.Option("unit"))
	if _, isAttached := s.process.etc.attached[name]; !isAttached {
		return levels.ErrInvalid
	}
	delete(s.process.etc.attached, name)

	return s.call(func() error { return unitsPort{s.process}.Reload(ctx) })
}

func (s shell) addAddress(ctx context.Context) error { return s.applyChanges(ctx, "address=yes") }

// addService lists a unit for the master, or else gives the check of web a start period.
func (s shell) addService(ctx context.Context) error {
	if unit := s.step.Option("unit"); s.step.Has("group") {
		return s.applyChanges(ctx, unit+"=master", "with_app="+unit)
	} else if unit != "" {
		return s.applyChanges(ctx, unit+"=master")
	}
	if !s.process.settings().Has("web_check") {
		return levels.ErrInvalid
	}

	return s.applyChanges(ctx, "start_period="+s.step.Option("start-period"))
}

func (s shell) removeService(ctx context.Context) error {
	return s.applyChanges(ctx, s.step.Option("unit")+"=")
}

// putWitness lists the witness under an ID that it has not had. Only "witness add" needs a cluster without one.
func (s shell) putWitness(ctx context.Context) error {
	if s.process.settings().Has("cssc_witness") != (s.step.Kind == "witness-replace") {
		return levels.ErrInvalid
	}

	return s.applyChanges(ctx, fmt.Sprint("cssc_witness=", 100+s.edits))
}

func (s shell) removeWitness(ctx context.Context) error { return s.applyChanges(ctx, "cssc_witness=") }

// rollBack applies the generation before the agreed one.
func (s shell) rollBack(ctx context.Context) error {
	var found levels.ConfigHistory
	if err := s.call(func() (err error) {
		found, err = s.process.agent.ConfigHistory(ctx)

		return err
	}); err != nil {
		return err
	}
	if len(found.Entries) < 2 {
		return levels.ErrInvalid
	}
	previous := s.numbered(history.SettingsOf(found.Entries[1].Text))
	_, err := s.applySettings(ctx, previous, levels.ApplyRequest{Base: &found.Entries[0].Generation})

	return err
}

// discardEdit is "cssc config show | cssc apply -", if the status names that.
func (s shell) discardEdit(ctx context.Context) error {
	status := s.process.freshStatus(ctx)
	if status == nil || !strings.Contains(strings.Join(status.Problems, "\n"), "cssc config show | cssc apply -") {
		return levels.ErrInvalid
	}
	_, err := s.applySettings(ctx, history.SettingsOf(s.process.savedState().Configuration.Text), levels.ApplyRequest{})

	return err
}

func (s shell) deleteSet(ctx context.Context) error {
	if service := s.step.Option("unit"); service != "" {
		return s.deleteFileSet(ctx, service)
	}
	change := levels.InSyncChange{Verb: levels.InSyncDelete, Component: database, Term: s.process.run.term, By: requester}
	err := s.call(func() error {
		_, err := s.process.agent.ChangeInSync(ctx, change)

		return err
	})
	if l := &s.world.judge.ledger; err == nil {
		l.mayHaveSet = false
		l.members = nil
	}

	return err
}

func (s shell) deleteCheckpoint(ctx context.Context) error {
	term := s.process.run.term
	err := s.call(func() error {
		_, err := s.process.agent.SetCheckpoint(ctx, "web", term, nil)

		return err
	})
	if !hadNoEffect(err) {
		s.world.judge.ledger.savedCheckpoint = 0
	}

	return err
}
