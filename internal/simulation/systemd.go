package simulation

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

// systemd is PID 1 with cssc-generator.
type systemd struct {
	system *system
	// units are all that were ever loaded in this boot.
	units []*unit
	// marker, members and stopped are the output of the generator.
	marker  string
	members map[levels.Target][]string
	stopped []string
	// addresses are the generator's lists for the units of addresses.
	addresses map[string][]string
	// changed is closed at the next change of a unit. It is nil while nothing waits.
	changed chan struct{}
	// isWatched reports that the agent hears of changes of units. A task suspends that, and tells the agent at its end.
	isWatched bool
}

func (d *systemd) init(s *system) { d.system = s }

// end ends the programs when the power is gone.
func (d *systemd) end() {
	for _, u := range d.units {
		if u.endProgram != nil {
			u.endProgram()
		}
	}
	d.noteChange()
}

// unit returns a unit that was loaded, or nil.
func (d *systemd) unit(name string) *unit {
	for _, u := range d.units {
		if u.name == name {
			return u
		}
	}

	return nil
}

func (d *systemd) load(name string) *unit {
	u := d.unit(name)
	if u == nil {
		u = newUnit(d.system, name)
		d.units = append(d.units, u)
	}

	return u
}

func (d *systemd) runsAny() bool { return slices.ContainsFunc(d.units, (*unit).isRunning) }

// generate is a run of the generator for all groups.
func (b *boot) generate() {
	for _, s := range b.systems {
		s.systemd.generate()
	}
}

// generate makes the units of the active configuration members of their targets.
func (d *systemd) generate() {
	c := cmp.Or(d.system.run.config, d.system.systems[0].run.config)
	if c == nil {
		loaded, _ := d.system.parse(d.system.etc.text) // an invalid file gives no units
		c = &loaded
	}
	c, _ = c.OfGroup(d.system.world.group)
	d.marker = activeconfig.Marker(c)
	d.members = map[levels.Target][]string{}
	d.stopped = nil
	d.addresses = map[string][]string{}
	if c.Levels.Eligible {
		d.addMembers(c)
	}
	for _, u := range d.units { // an apply may give a running unit another role
		u.isOfMaster = u.isOfMaster && !d.isOf("init", u.name) && !d.isOf("vice", u.name)
	}
	d.noteFiles()
}

func (d *systemd) addMembers(c *config.Config) {
	add := func(target levels.Target, name string) {
		d.members[target] = append(d.members[target], d.load(name).name)
	}
	for _, resource := range c.Resources {
		if resource.IsOfAllNodes() && !c.Levels.Eligible {
			continue
		}
		add(resource.Target, resource.Unit())
		add(resource.Target, resource.Monitor())
	}
	for _, service := range c.NodeServices() {
		if service.Stopped {
			d.stopped = append(d.stopped, d.load(service.Unit).name)
		} else {
			add(service.Target, service.Unit)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.system.etc.attached)) {
		add(d.system.etc.attached[name], name)
	}
	for _, address := range c.Addresses {
		unit := address.Unit()
		if d.addresses[unit] = append(d.addresses[unit], address.IP.Addr().String()); len(d.addresses[unit]) > 1 {
			continue
		}
		for _, target := range address.Targets() {
			add(target, unit)
		}
	}
}

// requests reports whether an active unit has the address.
func (d *systemd) requests(address string) bool {
	return slices.ContainsFunc(d.units, func(u *unit) bool { return u.isActive() && slices.Contains(u.addresses, address) })
}

// isOf reports whether a target of a group wants the unit.
func (d *systemd) isOf(group, name string) bool {
	for target, units := range d.members {
		if target.Group == group && slices.Contains(units, name) {
			return true
		}
	}

	return false
}

// mayStart evaluates the condition on the files of the roles.
func (d *systemd) mayStart(name string) bool {
	ofMaster := d.isOf("master", name)
	ofVice := d.isOf("vice", name)
	roles := d.system.run.roles

	return !ofMaster && !ofVice && !slices.Contains(d.stopped, name) ||
		ofMaster && roles[levels.RoleMaster] && (ofVice || !d.system.run.isDemoting) || ofVice && roles[levels.RoleVice]
}

// noteChange wakes all that wait for a unit.
func (d *systemd) noteChange() {
	if d.changed != nil {
		close(d.changed)
		d.changed = nil
	}
	if p := d.system.process; p != nil {
		if d.isWatched {
			notify(p.changed)
		}
		p.followChecks()
	}
}

// noteFiles tells the agent that unit files have changed.
func (d *systemd) noteFiles() {
	if p := d.system.process; p != nil {
		notify(p.changed)
	}
}

// followFaults ends the stops that were stuck, and notices unit files that come and go.
func (d *systemd) followFaults() {
	for _, u := range d.units {
		if u.state == unitDeactivating && u.isOverdue {
			u.finishStop()
		}
		if u.hadFile != u.hasFile() {
			u.hadFile = u.hasFile()
			d.noteFiles()
		}
	}
	if p := d.system.process; p != nil {
		p.followChecks()
	}
}

// hurry ends each hang, and each delay of an answer or a stop. It reports whether there was one.
func (d *systemd) hurry() (hasFound bool) {
	for _, u := range d.units {
		switch now := d.system.world.now(); {
		case u.isActive() && (u.isHung || u.answersAt > d.system.uptime()):
			u.isHung = false
			u.answersAt = 0
			d.followFaults()
		case u.state == unitDeactivating && now > u.stoppedAt+busyTime:
			u.finishStop()
		case u.state == unitActivating && u.startsSlowly && now > u.startedAt+busyTime:
			u.finishStart()
		default:
			continue
		}
		hasFound = true
	}

	return hasFound
}

// wait returns after the next change of a unit.
func (d *systemd) wait(ctx context.Context, p *process) error {
	if d.changed == nil {
		d.changed = make(chan struct{})
	}
	changed := d.changed
	p.world.unlocked(func() {
		select {
		case <-changed:
		case <-ctx.Done():
		}
	})

	return p.continued(ctx)
}

// reloadTime is the duration of a daemon-reload.
const reloadTime = 80 * time.Millisecond

// roleFilesPort writes the files of the roles and the environment file.
type roleFilesPort struct{ p *process }

func (r roleFilesPort) SetDemoting(isDemoting bool) error {
	return r.p.do(func() error {
		r.p.run.isDemoting = isDemoting

		return nil
	})
}

func (r roleFilesPort) SetPrimaries(units []string) error {
	return r.p.do(func() error {
		r.p.run.primaries = slices.Clone(units)
		if len(units) > 0 {
			r.p.after(jobTime, r.p.guard.inspect)
		}

		return nil
	})
}

func (r roleFilesPort) EndedPrimaries() (term uint64, units []string) {
	_ = r.p.do(func() error { // fails only in an agent that has ended
		term = r.p.run.guardedTerm
		units = slices.Clone(r.p.run.endedByGuard)

		return nil
	})

	return term, units
}

// SetNonlocalBind does nothing, because no simulated service binds an address.
func (roleFilesPort) SetNonlocalBind(string, bool) error { return nil }

func (r roleFilesPort) Create() error {
	return r.p.do(func() error {
		if r.p.run.roles == nil {
			r.p.run.roles = map[levels.Role]bool{}
		}

		return nil
	})
}

func (r roleFilesPort) Set(role levels.Role, exists bool) error {
	return r.p.do(func() error {
		if r.p.run.roles != nil {
			r.p.run.roles[role] = exists
		} else if exists {
			return fs.ErrNotExist
		}

		return nil
	})
}

func (roleFilesPort) LastRuns([]string) map[string]time.Time { return nil }

func (roleFilesPort) AdvanceRuns(map[string]time.Time) error { return nil }

func (roleFilesPort) KeepConditions(string, bool, time.Time) (time.Time, error) {
	return time.Time{}, nil
}

func (roleFilesPort) RecordGenerated() (bool, error) { return false, nil }

func (r roleFilesPort) SetEnvironment(environment []string) error {
	return r.p.do(func() error {
		for _, variable := range environment {
			if text, found := strings.CutPrefix(variable, "CSSC_TERM="); found {
				term, err := strconv.ParseUint(text, 10, 64)
				r.p.run.term = levels.Term(term)

				return err
			}
		}

		return nil
	})
}

// copyMembers returns the members of all targets.
func (d *systemd) copyMembers() map[levels.Target][]string {
	members := maps.Clone(d.members)
	for target, units := range members {
		members[target] = slices.Clone(units)
	}

	return members
}
