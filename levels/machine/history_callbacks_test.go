package machine

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// TestRandomHistoriesOfCallbackServices draws mostly the events of services that register, vanish and end. Beside the checks of each
// step, no deadline of theirs may lie in the past, and no catch-up may be open while the node gives up its role.
func TestRandomHistoriesOfCallbackServices(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		h := newRandomHistory(t)
		h.members = map[levels.Target][]string{{Group: "init"}: {"b.service"}, levels.RoleTarget(levels.RoleMaster, levels.Last): {"c.service"}}
		h.step(MembersObserved{Members: h.members})
		h.step(RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"})
		for range 50 {
			h.serviceEvent()
			h.step(Ticked{})
			if at := h.machine.tracker().wake(); at != 0 && at <= h.now {
				h.fatal("a deadline has passed without effect")
			}
			for _, call := range h.machine.View().Pending {
				if run := h.machine.state.Run; call.CatchUp && run != nil && run.Sequence == levels.Demote {
					h.fatal("%v catches up during a demote", call.Position)
				}
			}
		}
		h.restore()
		h.finishAll()
	})
}

func (r *randomHistory) serviceEvent() {
	name := rapid.SampledFrom([]string{"b", "c", "x"}).Draw(r.t, "service")
	switch rapid.IntRange(0, 9).Draw(r.t, "service event") {
	case 0, 1:
		for _, sequence := range []levels.Sequence{levels.Demote, levels.Promote, levels.Init} {
			r.step(Registered{levels.Registration{
				Component: name, Client: levels.ClientID(name), Unit: name + ".service", CatchUp: name != "x",
				IsPrimary: sequence == levels.Promote && rapid.Bool().Draw(r.t, "primary"), EndsWithUnit: name != "b",
				Position: levels.Position{Sequence: sequence, Level: levels.Level(rapid.IntRange(-1, 0).Draw(r.t, "level"))},
			}})
		}
	case 2:
		r.step(rapid.SampledFrom([]Event{ClientVanished{Client: levels.ClientID(name)}, BusLost{}}).Draw(r.t, "loss"))
	case 3:
		outcome := rapid.SampledFrom([]levels.Outcome{levels.OutcomeWaiting, levels.OutcomeFailed, levels.OutcomeDone}).Draw(r.t, "end")
		r.step(ClientUnitsObserved{Units: r.machine.ClientUnits(), Ended: []levels.Member{{Unit: name + ".service", Outcome: outcome}}})
	case 4:
		r.finishAll()
	case 5:
		r.step(r.role())
	default:
		r.step(r.event())
	}
}
