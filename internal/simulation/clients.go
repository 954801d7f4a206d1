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
	// couldBeServed reports that some node could serve at the last request.
	couldBeServed bool
	// owedSince is the time since which each machine has plainly owed the service, or 0.
	owedSince [history.MaxNodes]time.Duration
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
	// isInVain reports a power-off for a node that is known to be unable to serve. It counts under any number of faults.
	isInVain bool
}

// isWanted reports whether the configuration gives the service clients. One of the vice has none, nor has a stopped one.
func isWanted(settings history.Settings, service string) bool {
	role := settings.Role(service)

	return (role == "master" || role == "all") && settings["stopped"] != service
}

func (j *judge) isServed(service string) bool {
	return !isWanted(j.reference(), service) || j.world.find(func(m *machine) bool { return m.serves(service) }) != nil ||
		j.reference().Has("address") && j.world.find((*machine).servesByOldTool) != nil
}

func (j *judge) isAllServed() bool {
	return !slices.ContainsFunc(j.clients, func(c *client) bool { return !j.isServed(c.service) })
}

// countServices counts the services with clients that satisfy the condition.
func (j *judge) countServices(is func(service string) bool) int {
	return len(slices.DeleteFunc(history.Services(), func(service string) bool { return !isWanted(j.reference(), service) || !is(service) }))
}

// isOwed reports whether the stated time runs for the client.
func (c *client) isOwed() bool { return c.harm != nil || slices.Max(c.owedSince[:]) > 0 }

// isPlainChoice reports whether a machine that could serve should. Whether to move the role for a part of the services is a matter for
// the score. A major check counts as one of them, unless no client is served.
func (j *judge) isPlainChoice(m *machine) bool {
	lacksAsMuch := m.has(faultCheckFails) && m.settings()["node_check"] == "major" && j.countServices(j.isServed) > 0

	return m.hasLease() || j.world.find((*machine).isMaster) == nil && (j.hasMajority(m) || j.couldClaim(m)) ||
		!lacksAsMuch && j.countServices(func(service string) bool {
			return !j.isHealthy(m, service) || service == "web" && m.has(faultWebClosed)
		}) == 0
}

// ask is one request of a client.
func (j *judge) ask(c *client) {
	w := j.world
	now := j.world.now()
	if j.isServed(c.service) {
		if c.downSince != 0 {
			w.log("the client of %s is served", c.service)
		}
		*c = client{service: c.service}

		return
	}
	j.lastOutage = now
	if c.downSince == 0 {
		w.log("the client of %s is not served", c.service)
		c.downSince = now
	}
	c.couldBeServed = false
	for i, m := range w.machines {
		could := j.couldServe(m, c.service)
		c.couldBeServed = c.couldBeServed || could
		switch since := &c.owedSince[i]; {
		case !could, !j.judgesService(), !j.isPlainChoice(m), j.isBeyondPromise(), j.excusesOutage(m, c.service),
			j.awaitsOperator(m), j.awaitsRetry(m, c):
			*since = 0
		case *since == 0:
			*since = now
		case now-max(*since, j.lastStep) > j.statedTime():
			text := fmt.Sprintf("%s could serve %s, but no client was served for %v", m.name, c.service, j.statedTime())
			j.report(InvariantServed, m, text)
		}
	}
	switch h := c.harm; {
	case h == nil:
	case j.countServices(j.isServed) >= h.served || !j.judgesService() || w.operator.hasWithdrawnNode(h.at):
		c.harm = nil
	case j.awaitsOperator(h.machine), !h.isInVain && j.isBeyondPromise(): // so that the operator is asked
		c.harm = nil
	case j.excusesOutage(h.machine, c.service):
		h.at = max(h.at, now)
	case now-max(h.at, j.lastStep) > j.statedTime():
		text := fmt.Sprintf("the %s ended %s on %s, which worked, and it stayed down for %v", h.by, c.service, h.machine.name, j.statedTime())
		j.report(InvariantNoHarm, h.machine, text)
	}
}

// noteHarm precedes a step of cssc on a machine that ends the services which the function names.
func (j *judge) noteHarm(m *machine, by stopper, at time.Duration, isInVain bool, ends func(service string) bool) {
	served := j.countServices(func(service string) bool {
		return (j.isServed(service) || slices.ContainsFunc(j.clients, func(c *client) bool { return c.service == service && c.harm != nil })) &&
			(service != "web" || !m.has(faultWebClosed))
	})
	for _, c := range j.clients {
		if m.serves(c.service) && !j.world.operator.isDismissed(m) && ends(c.service) {
			c.harm = &harm{at, m, by, served, isInVain}
		}
	}
}
