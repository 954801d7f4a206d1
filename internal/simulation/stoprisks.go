package simulation

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// StopRisks applies the real rules on a system without block devices.
func (f filesPort) StopRisks(ctx context.Context, c *config.Config) []serviceunit.StopRisk {
	if f.p.world.plant == plantNoRisks {
		return nil
	}

	return resource.WorkOf(c, nil).Risks(ctx, configDir)
}

func (filesPort) KeepsProcess(context.Context, string) bool { return false }

// checkMounts looks for the shared disk on two machines. A frozen one counts, because it writes its cache when it continues.
func (j *judge) checkMounts() {
	hasMounted := func(m *machine) bool {
		return m.system != nil && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool { return u.isSharedDisk && u.isRunning() })
	}
	first := j.world.find(hasMounted)
	if second := j.world.find(func(m *machine) bool { return m != first && hasMounted(m) }); second != nil {
		j.fail(InvariantOnePlace, "mounted-twice", second, "and %s have both mounted the shared disk", first.name)
	}
}

// mustSwitchOver reports whether a switchover without options has met a calm cluster, in which another node could run everything.
func (j *judge) mustSwitchOver(step history.Step) bool {
	w := j.world
	isFaulty := func(m *machine) bool {
		hasFault := slices.ContainsFunc(m.views, func(own *machine) bool { return len(own.faults) > 0 })

		return j.reference().Lists(m.name) && (m.agent() == nil || hasFault)
	}
	isFit := func(m *machine) bool {
		return !m.hasLease() && m.system != nil && m.system.run.roles[levels.RoleVice] && !m.isMarked() &&
			j.countServices(func(service string) bool { return !j.couldServe(m, service) }) == 0
	}

	return (j.initial.Has("shared") || j.initial.Has("files")) && len(step.Words) == 0 && j.isHandingOver && len(w.faults) == 0 &&
		w.find(isFaulty) == nil && w.find(isFit) != nil && !j.ever["wrong_check"] && !j.ever[faultNoAdapter]
}
