package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// client uses one service.
type client struct {
	service string
	// downSince is the start of the outage, or 0.
	downSince time.Duration
	// couldSince is the time since which each machine could serve, or 0.
	couldSince [history.MaxNodes]time.Duration
	// harm is the step of cssc that has begun the outage, or nil.
	harm *harm
}

// harm is a step of cssc that has ended a service which worked.
type harm struct {
	at      time.Duration
	machine *machine
	by      stopper
	// served is the number of services that worked. It is no harm to exchange one for another.
	served int
}

// isWanted reports whether the configuration gives the service clients. One of the vice has none, nor has a stopped one.
func isWanted(settings history.Settings, service string) bool {
	role := settings.Role(service)

	return (role == "master" || role == "all") && settings["stopped"] != service
}

// needs returns the units without which a client of the service is not served.
func needs(settings history.Settings, service string) []string {
	units := []string{unitOf(service)}
	units = append(units, map[string][]string{
		"yes": {addressUnit}, "list": {sharedUnit}, "two": {sharedUnit}, "split": {addressUnit, sharedUnit},
	}[settings["address"]]...)
	if settings.Has("resource") && settings.Role(service) == "master" {
		units = append(units, resourceUnit)
	}

	return units
}

// serves reports whether a client of the service gets an answer from the machine.
func (m *machine) serves(service string) bool {
	if !m.isRunning() || m.has(faultNoCarrier) || m.system.run.config == nil {
		return false
	}
	s := m.system
	for _, name := range needs(s.run.settings, service) {
		u := s.systemd.unit(name)
		if !u.works() && name != addressUnit && name != sharedUnit || name == unitOf(database) && !u.isAcknowledging {
			return false
		}
	}

	return !slices.ContainsFunc(s.run.settings.MasterAddresses(), func(address string) bool { return !s.holds(address) })
}

func (j *judge) isServed(service string) bool {
	return !isWanted(j.reference(), service) || j.world.find(func(m *machine) bool { return m.serves(service) }) != nil ||
		j.reference().Has("address") && j.world.find((*machine).servesByOldTool) != nil
}

func (j *judge) isAllServed() bool {
	return !slices.ContainsFunc(j.clients, func(c *client) bool { return !j.isServed(c.service) })
}

// expectsService reports whether the stated time runs for some client.
func (j *judge) expectsService() bool {
	return slices.ContainsFunc(j.clients, func(c *client) bool { return c.harm != nil || slices.Max(c.couldSince[:]) > 0 })
}

// ask is one request of a client.
func (j *judge) ask(c *client) {
	w, now := j.world, j.world.now()
	if j.isServed(c.service) {
		if c.downSince != 0 {
			w.log("the client of %s is served", c.service)
		}
		*c = client{service: c.service}

		return
	}
	if j.lastOutage = now; c.downSince == 0 {
		w.log("the client of %s is not served", c.service)
		c.downSince = now
	}
	if !j.judgesService() {
		return
	}
	if j.isGivingTime() && now < c.downSince+maxGivenTime {
		j.noteStep()
	}
	if c.harm != nil && (j.countServices(j.isServed) >= c.harm.served || c.harm.by == byAgent && j.isHidden(c.service)) {
		c.harm = nil
	}
	limit := j.statedTime()
	for i, m := range w.machines {
		switch since := &c.couldSince[i]; {
		case !j.couldServe(m, c):
			*since = 0
		case *since == 0:
			*since = now
		case now-max(*since, j.lastStep) > limit:
			text := fmt.Sprintf("%s could serve %s, but no client was served for %v", m.name, c.service, limit)
			j.report(Violation{Invariant: InvariantServed, Text: text}, m, c.service)
		}
	}
	if h := c.harm; h != nil && now-max(h.at, j.lastStep) > limit {
		text := fmt.Sprintf("the %s ended %s on %s, which worked, and no client was served for %v", h.by, c.service, h.machine.name, limit)
		j.report(Violation{Invariant: InvariantNoHarm, Text: text}, h.machine, c.service)
	}
}

// noteStop precedes the stop of a unit. It is no harm if the operator has asked for it, or the lease has required it.
func (j *judge) noteStop(u *unit, by stopper) {
	m, now := u.system.machine, j.world.now()
	for _, c := range j.clients {
		if m.serves(c.service) { // it may have returned since the last request
			c.harm = nil
		}
	}
	if by == bySystem || j.world.operator.isDismissed(m) || now-j.node(m).lostMajorityAt < j.calmTime() || !j.hasMajority(m) {
		return
	}
	for _, c := range j.clients {
		isUnavoidable := (m.hasHiddenFault(c.service) || j.isPassive()) && j.hasReasonToMove(m) || j.isBlindHandover(m, c.service)
		if m.serves(c.service) && slices.Contains(needs(u.system.run.settings, c.service), u.name) && !isUnavoidable {
			c.harm = &harm{now, m, by, j.countWorking(m)}
		}
	}
}

// noteFence precedes a power-off by a board. It is no harm if the other node has a fault that it cannot know of, or if a fault has
// followed the request, which cannot be recalled.
func (j *judge) noteFence(m, by *machine, askedAt time.Duration) {
	if j.noteEvent(m, "fenced"); j.lastFault >= askedAt {
		return
	}
	at := j.world.now()
	if !m.hasWorkingBoard() { // the other node awaits a confirmation while its right lasts, and only then switches the power on
		at += fenceWindow
	}
	for _, c := range j.clients {
		if m.serves(c.service) && !j.world.operator.isDismissed(m) && m.agent() != nil && !by.isUnawareOfFault(c.service) {
			c.harm = &harm{at, m, byBoard, j.countWorking(m)}
		}
	}
}

// noteLateFence precedes a power-off that was canceled. With power_on = false it is a fault: the node stays off, and the right may be gone.
func (j *judge) noteLateFence(m, by *machine) {
	if j.noteEvent(m, "fenced-late"); j.ever["power_on"] {
		j.noteFault()
		j.node(by).mayFence = false
	}
}
