package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/simulation/history"
)

const (
	// advertInterval and electionTime are those of keepalived's defaults.
	advertInterval = time.Second
	electionTime   = 3 * time.Second
	// conflictTime is how long the unit of an address waits for another holder to let it go.
	conflictTime = 3 * time.Second
)

// oldTool is a running keepalived. It takes the master's address when it hears no other instance, even if cssc has it.
type oldTool struct {
	heardAt           time.Duration
	holds, isStopping bool
}

func (s *system) startOldTool() {
	if s.oldTool != nil && !s.oldTool.isStopping || s.isStopping {
		return
	}
	w := s.world
	tool := &oldTool{heardAt: w.now()}
	s.oldTool = tool
	w.log("%s: the old tool starts", s.name)
	var advertise func()
	advertise = func() {
		if s.oldTool != tool || tool.isStopping {
			return
		}
		rival := w.find(func(m *machine) bool {
			return m != s.machine && m.servesByOldTool() && (!tool.holds || m.index < s.index)
		})
		if rival != nil || s.has(faultNoCarrier) {
			tool.heardAt = w.now()
		}
		if holds := w.now()-tool.heardAt >= electionTime; holds != tool.holds {
			tool.holds = holds
			w.log("%s: the old tool has the address: %t", s.name, holds)
			w.judge.checkExclusion()
		}
		s.after(advertInterval, advertise)
	}
	advertise()
}

func (s *system) stopOldTool() {
	tool := s.oldTool
	if tool == nil {
		return
	}
	tool.isStopping = true
	s.after(jobTime, func() {
		if s.oldTool == tool {
			s.oldTool = nil
			s.world.log("%s: the old tool has stopped", s.name)
		}
	})
}

func (w *world) hasActingScript(m *machine) bool {
	return strings.Contains(w.judge.initial["script"], m.name)
}

// runScript runs a check of the old tool under cssc, and reports whether it passes.
func (s *system) runScript() bool {
	if s.oldTool == nil || !s.world.hasActingScript(s.machine) {
		return true
	}
	s.world.log("%s: a script stops the old tool", s.name)
	s.stopOldTool()

	return false
}

func (m *machine) holdsByOldTool() bool {
	return m.isRunning() && m.system.oldTool != nil && m.system.oldTool.holds
}

func (m *machine) servesByOldTool() bool { return m.holdsByOldTool() && !m.has(faultNoCarrier) }

// findsOldTool reports whether a probe of the machine finds the master's address with an old tool.
func (s *system) findsOldTool() bool {
	return s.holdsByOldTool() || !s.has(faultNoCarrier) && s.world.find((*machine).servesByOldTool) != nil
}

// isBlocked reports whether the unit cannot add its addresses, because an old tool or a stranger has one.
func (u *unit) isBlocked() bool {
	const address = history.MasterAddress

	return slices.Contains(u.addresses, address) && (u.system.findsOldTool() || u.system.findsStranger(address) && !u.system.holds(address))
}

// findsInUse is the probe for an address before it is added, or before the old tool is started.
func (s *system) findsInUse(address string) bool {
	return address == history.MasterAddress && s.findsOldTool() || s.world.find(func(m *machine) bool {
		return m.isRunning() && m.system.holds(address) && !m.has(faultNoCarrier)
	}) != nil
}

// oldToolsPort stands for units.Foreign and for the file of the record.
type oldToolsPort struct{ p *process }

func (oldToolsPort) HasResourceUnit(context.Context) (bool, error) { return false, nil }
func (oldToolsPort) Reload(context.Context) error                  { return nil }
func (oldToolsPort) RepeatHooks(context.Context) error             { return nil }
func (oldToolsPort) Listeners() []netip.AddrPort                   { return nil }

func (o oldToolsPort) Read(_ context.Context, names []string) ([]migration.Unit, error) {
	return read(o.p, func() (units []migration.Unit) {
		for _, name := range names {
			if name != oldToolName+".service" {
				units = append(units, migration.Unit{Name: name, IsMissing: true})

				continue
			}
			tool := o.p.oldTool
			units = append(units,
				migration.Unit{Name: name, IsActive: tool != nil, IsStopping: tool != nil && tool.isStopping, IsEnabled: o.p.etc.startsOldTool})
		}

		return units
	})
}

func (o oldToolsPort) IPs() ([]netip.Addr, error) {
	return read(o.p, func() (ips []netip.Addr) {
		for _, address := range []string{history.MasterAddress, history.SecondAddress, history.ViceAddress} {
			if o.p.holds(address) || address == history.MasterAddress && o.p.holdsByOldTool() {
				ips = append(ips, netip.MustParseAddr(address))
			}
		}

		return ips
	})
}

func (o oldToolsPort) HasAddressUnit(context.Context) (bool, error) {
	return read(o.p, func() bool {
		return slices.ContainsFunc(o.p.systemd.units, func(u *unit) bool { return u.isRunning() && len(u.addresses) > 0 })
	})
}

func (o oldToolsPort) Enqueue(_ context.Context, _, verb string) error {
	return o.p.do(func() error {
		if verb == "start" {
			o.p.startOldTool()
		} else {
			o.p.stopOldTool()
		}

		return nil
	})
}

func (o oldToolsPort) SetEnabled(_ context.Context, _ string, isEnabled bool) error {
	return storePort(o).sync(func() { o.p.etc.startsOldTool = isEnabled })
}

// LoadMigration is called by agent.New, whose caller has the lock.
func (o oldToolsPort) LoadMigration(record any) bool {
	return json.Unmarshal(o.p.state.migration, record) == nil
}

func (o oldToolsPort) SaveMigration(data []byte) error {
	return storePort(o).sync(func() { o.p.state.migration = data })
}

// checkOldTool looks for the master's address with both tools, or with neither.
func (j *judge) checkOldTool() {
	w := j.world
	ours := w.find(func(m *machine) bool { return m.isRunning() && m.system.holds(history.MasterAddress) })
	isStillShared := w.now() < j.unseenUntil && ours != nil && w.find((*machine).holdsByOldTool) != nil // neither tool gives way
	if isStillShared || w.find(func(m *machine) bool { return m.system != nil && m.system.isFrozen || m.has(faultNoCarrier) }) != nil {
		j.unseenUntil = w.now() + j.calmTime()
	}
	old := w.find((*machine).holdsByOldTool)
	if old != nil && ours != nil && !j.except("hidden-old-tool", w.now() < j.unseenUntil) &&
		!j.limit("unnoticed-restore", j.awaitsRecall(old)) {
		text := fmt.Sprintf("cssc has the address on %s, and the old tool on %s", ours.name, old.name)
		j.report(InvariantOnePlace, old, text, "old-tool")
	}
	if (ours != nil) != (w.find((*machine).holdsByOldTool) != nil) || ours == nil && j.reference().Has("address") || !j.isRepaired() {
		j.unsettledSince = 0
	} else if j.unsettledSince == 0 {
		j.unsettledSince = w.now()
	} else if w.now()-max(j.unsettledSince, j.lastStep) > j.statusTime() {
		text := fmt.Sprintf("both tools, or neither, have had the address for %v without a fault", j.statusTime())
		j.report(InvariantServed, w.machines[0], text, "old-tool")
	}
}

// awaitsRecall reports whether a backup has brought the old tool back, and no node has yet been able to tell the agent of the move.
func (j *judge) awaitsRecall(m *machine) bool {
	canTell := func(other *machine) bool { return other != m && other.state.migration != nil && m.talksTo(other) }
	isHindered := m.agent() == nil || len(m.faults) > 0 || j.world.find(canTell) == nil

	return m.backup != nil && j.hasSeen(m, "wiped") && (isHindered || j.world.now() < j.lastStep+bootTime+j.calmTime())
}

// isRepaired reports whether the first nodes are in the cluster without a fault, and have kept their records.
func (j *judge) isRepaired() bool {
	return j.world.find(func(m *machine) bool {
		return len(m.faults) > 0 || j.initial.Lists(m.name) &&
			(j.hasSeen(m, "wiped") || m.agent() == nil || !j.reference().Lists(m.name) || j.world.operator.nodes[m.index].mayHaveLeft())
	}) == nil
}
