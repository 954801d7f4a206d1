package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const componentText = "# Written by cssc-postgresql(8).\n[[component]]\nname = \"" + mainUnit + "\"\nrestart_on_demote = true\n"

// activate lets the agent start the unit with the saved configuration, and waits for its result.
func (s *setup) activate(ctx context.Context, i *installation) error {
	if err := replaceFile(componentPath, []byte(componentText+i.Group.Line()), publicMode, true); err != nil {
		return err
	}
	if err := errors.Join(i.requireMounts(), i.keepEnvironment(ctx), redirectUnits(i.Group)); err != nil {
		return err
	}
	if err := systemctl(ctx, "enable", mainUnit, spareUnit); err != nil {
		return err
	}
	if err := s.client.Reload(ctx); err != nil {
		return fmt.Errorf("reload the agent: %w", err)
	}
	if err := s.start(ctx); errors.Is(err, errHeld) {
		return err
	} else if err != nil {
		return fmt.Errorf("start %s: %w; the server is set up but may be stopped; to start it: cssc sync", mainUnit, err)
	}

	return s.await(ctx, func() bool { return true })
}

// start asks the agent to start the unit of this node's role. The agent does not do that during a sequence, which the join of another
// server can cause here. The sequence itself may start the unit, or else the request is repeated after it.
func (s *setup) start(ctx context.Context) error {
	note := sync.OnceFunc(func() {
		s.say("waiting for a sequence of this node; the server stays stopped until that ends, see: cssc status")
	})
	var status *levels.Status
	hasRun := func() bool {
		var err error
		status, err = s.client.Status(ctx)

		return err == nil && status.Run != nil
	}
	wasRunning := hasRun()
	err := s.client.Sync(ctx)
	for errors.Is(err, levels.ErrBusy) || err == nil && wasRunning { // a stalled run accepts the request, but starts only failed units
		if !async.Sleep(ctx, repairInterval) {
			return errors.New("interrupted")
		}
		switch wasRunning = hasRun(); {
		case systemctl(ctx, "is-active", mainUnit, spareUnit) == nil:
			return nil
		case !wasRunning:
			err = s.client.Sync(ctx)
		case isHeldByOwnUnit(status.Run):
			return fmt.Errorf("%w; see: journalctl -u 'cssc-postgresql*'; after the repair: cssc sequence retry %v", errHeld, status.Run.Sequence)
		case slices.ContainsFunc(status.Faults, isOwnFault): // the run may be waiting for this unit, and await reports why
			return nil
		default:
			note()
		}
	}

	return err
}

var errHeld = errors.New("the server is set up, but a sequence is held because the server has failed in it")

func isHeldByOwnUnit(run *levels.RunView) bool {
	return run.Phase == levels.PhaseHeld && slices.ContainsFunc(run.Participants, func(p levels.Participant) bool {
		return p.Outcome == levels.OutcomeFailed && isOwnName(p.Name)
	})
}

// requireMounts keeps the units from taking an empty mount point for lost data.
func (i *installation) requireMounts() error {
	r, err := loadRecord()
	if err != nil {
		return err
	}
	text := []byte("[Unit]\n")
	for _, path := range append(i.places(r.WALDirectory, nil), i.ConfigFile) {
		text = fmt.Appendf(text, "RequiresMountsFor=%q\n", path)
	}

	return writeDropIns("50-mounts.conf", string(text))
}

// await shows the state of this node until it runs the primary, or a standby that has caught up. Reports count only once isCurrent holds.
func (s *setup) await(ctx context.Context, isCurrent func() bool) error {
	for shown := ""; ; {
		if !async.Sleep(ctx, waitInterval) {
			return errors.New("interrupted; the set-up continues, see: cssc insync list")
		}
		status, err := s.client.Status(ctx)
		if err != nil || status.ReplicationOf(component) == nil {
			continue
		}
		own, isListed := lists.Find(status.ReplicationOf(component).Replicas, func(r levels.ReplicaView) bool { return r.Node == status.Node })
		if !isListed {
			return errors.New("this node is no longer eligible; see: cssc status")
		}
		hasCaughtUp := own.InSync != own.IsExcluded && own.Freshness != levels.FreshnessStale && strings.HasPrefix(own.State, "streaming")
		if (hasCaughtUp || own.InSync && strings.HasPrefix(own.State, "primary")) && isCurrent() {
			return nil
		}
		if fault := slices.IndexFunc(status.Faults, isOwnFault); fault >= 0 {
			return fmt.Errorf("%s; see: journalctl -u 'cssc-postgresql*'", status.Faults[fault])
		}
		if own.State != shown && own.State != "" {
			shown = own.State
			s.say("%s: %s", own.Node, own.State)
		}
	}
}

// isOwnFault omits a stop, which is that of the set-up itself: the status may still show it after the next start. It also omits a
// long recovery, as from a backup.
func isOwnFault(f levels.Fault) bool {
	return f.Kind != levels.FaultStopped && !strings.Contains(f.Text, replica.Recovering) && isOwnName(f.Name)
}

func isOwnName(name string) bool { return name == component || name == mainUnit || name == spareUnit }
