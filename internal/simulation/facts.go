package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/diagnose"
)

// facts describes the cluster by words, to which a known failure refers. WHO is "self" for the node of the violation, "master" for
// the last one with a lease, and "peer" for each other than self.
//
//	set:KEY, set:KEY=VALUE    the cssc.toml of self
//	voters:N                  on the newest record
//	WHO:FAULT                 a lasting fault; one of a unit ends in ":own" if the service needs that unit, else in ":other"
//	WHO:STATE                 off, leads, away, stopping; unit states such as failed:own
//	WHO:EVENT                 wiped, fenced, left; crashed and start-failed if they are recent
//	WHO:says:KIND             a problem in its status
//	harm:BY                   agent, guard or board has ended the service
//	did:COMMAND               accepted at some time; paused if a pause may be in effect
//	named:COMMAND, refused:COMMAND   the advice of the status
func (j *judge) facts(subject *machine, service string, given []string) []string {
	list := append(slices.Clone(given), fmt.Sprint("voters:", len(j.voters())))
	for key, value := range subject.settings() {
		list = append(list, "set:"+key, "set:"+key+"="+value)
	}
	for _, m := range j.world.resolve("all") {
		who := []string{"peer"}
		if m == subject {
			who[0] = "self"
		}
		if m == j.lastMaster {
			who = append(who, "master")
		}
		for _, fact := range j.machineFacts(m, service) {
			for _, word := range who {
				list = append(list, word+":"+fact)
			}
		}
	}
	for _, c := range j.clients {
		if c.service == service && c.harm != nil {
			list = append(list, "harm:"+string(c.harm.by))
		}
	}
	if j.lastMaster == subject {
		list = append(list, "self:master")
	}
	list = append(list, j.world.operator.facts()...)
	slices.Sort(list)

	return slices.Compact(list)
}

func (j *judge) machineFacts(m *machine, service string) []string {
	var list []string
	relation := func(unit string) string {
		if slices.Contains(needs(j.reference(), service), unit) {
			return ":own"
		}

		return ":other"
	}
	for f := range m.faults {
		if f.of == "" || f.kind == faultCut {
			list = append(list, f.kind)
		} else if m.settings().Role(f.of) != "" || f.of == "fs" && m.settings().Has("resource") {
			list = append(list, f.kind+relation(unitOf(f.of)))
		}
	}
	for event, at := range j.node(m).events {
		if event != "crashed" && event != "start-failed" || j.world.now()-at < j.statedTime()+10*time.Second {
			list = append(list, event)
		}
	}
	if m.system == nil {
		return append(list, "off")
	}
	for _, u := range m.system.systemd.units {
		switch {
		case u.state == unitFailed:
			list = append(list, "failed"+relation(u.name))
		case u.state == unitDeactivating:
			list = append(list, "stopping", "stopping"+relation(u.name))
		}
		if u.isHung && u.isRunning() {
			list = append(list, "hung"+relation(u.name))
		}
	}

	return append(list, m.agentFacts()...)
}

func (m *machine) agentFacts() []string {
	var list []string
	if m.hasLease() {
		list = append(list, "leads")
	}
	p := m.agent()
	if p == nil || p.agent.Status() == nil {
		return list
	}
	if p.hasLeft() {
		list = append(list, "away")
	}
	status := p.agent.Status()
	for _, problem := range diagnose.Attention(status) {
		list = append(list, "says:"+string(problem.Kind))
		m.world.log("    %s status: %s", m.name, problem.Text)
	}
	if status.Run != nil {
		list = append(list, fmt.Sprintf("says:%v-%v", status.Run.Sequence, status.Run.Phase))
	}
	if status.WhyKind != "" {
		list = append(list, "says:"+string(status.WhyKind))
	}

	return list
}
