package simulation

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
)

// boardTime is the time in which a healthy management board answers.
const boardTime = 700 * time.Millisecond

// fencePort reaches the management boards. They have their own network and their own power.
type fencePort struct{ p *process }

func (f fencePort) Run(ctx context.Context, request fence.Request) (result fence.Result) {
	err := f.p.do(func() error {
		w := f.p.world
		target := f.p.world.machine(string(request.Device.Node))
		if target.has(faultBoardFails) || w.plant == plantRefusedPowerOff && request.Action == levels.FenceActionOff {
			return cmp.Or(f.p.sleep(ctx, boardTime), errors.New("unable to obtain correct plug status"))
		}
		takes := cmp.Or(target.faults[fault{kind: faultBoardSlow}], boardTime)
		askedAt := w.now()
		w.after(takes, func() {
			if request.Action == levels.FenceActionOff && ctx.Err() != nil {
				w.judge.noteLateFence()
			}
			target.switchPower(request.Action, f.p.machine, askedAt)
		})
		wasOn := target.system != nil
		if err := f.p.sleep(ctx, min(takes, request.Device.Timeout)); err != nil || takes > request.Device.Timeout {
			return cmp.Or(err, errors.New("the agent has not ended in time"))
		}
		result = boardResult(request.Action, wasOn, target.system != nil)

		return nil
	})
	if err != nil {
		return fence.Failure(err)
	}

	return result
}

func boardResult(action levels.FenceAction, wasOn, isOn bool) fence.Result {
	switch {
	case action == levels.FenceActionOff && wasOn:
		return fence.Result{State: levels.FenceOff, Effect: levels.FenceSwitchedOff}
	case action == levels.FenceActionOff:
		return fence.Result{State: levels.FenceOff, Effect: levels.FenceWasOff}
	case isOn:
		return fence.Result{State: levels.FenceOn}
	default:
		return fence.Result{State: levels.FenceOff}
	}
}

// switchPower is what the board does, even if the node that has asked no longer waits.
func (m *machine) switchPower(action levels.FenceAction, by *machine, askedAt time.Duration) {
	switch {
	case action == levels.FenceActionOn:
		m.powerOn()
	case action == levels.FenceActionOff && m.world.plant != plantLyingBoard:
		m.world.log("%s: %s switches it off", m.name, by.name)
		m.world.judge.noteFence(m, by, askedAt)
		m.powerOff()
	}
}

// hasWorkingBoard reports whether another node could switch the machine off in time.
func (m *machine) hasWorkingBoard() bool {
	const longest = 5 * time.Second

	return !m.has(faultBoardFails) && m.faults[fault{kind: faultBoardSlow}] <= longest
}
