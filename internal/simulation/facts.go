package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/lists"
)

// facts describes the cluster by words, to which a known failure refers. WHO is "self" for the node of the violation, "master" for
// the last one with a lease, and "peer" for each other than self, and "beside" for self in the other group.
//
//	set:KEY, set:KEY=VALUE    the cssc.toml of self
//	in-group                  the violation is one of the named group
//	voters:N                  on the newest record
//	changes:N                 of the master so far; 3 stands for more, too
//	network:FAULT             a lasting fault of the clients' network; network:had:silent-gateway also after its end
//	WHO:FAULT                 a lasting fault; one of a unit ends in ":own" if the service needs that unit, else in ":other"
//	WHO:STATE                 off, unreachable, leads, away, no-vote, watchdog-backoff, failed:own, hung:own, stopping:stuck,
//	                          stopping:slowly; heard-only if its packets reach self, and none return
//	WHO:EVENT                 wiped, fenced, fenced-late, left, declared-off, rolled-back, failed-as-master, had:FAULT;
//	                          crashed and start-failed if they are recent
//	WHO:says:KIND             a problem, the state or the run in its status
//	rival:CAUSE               of two masters: stopping, removed, other-cluster, old-majority, old-sole-voter
//	harm:BY                   agent, guard or board has ended the service
//	did:COMMAND               accepted at some time, or twice:COMMAND, or tried:COMMAND; paused if a pause may be in effect
//	refused:COMMAND           although the status has named it
func (j *judge) facts(subject *machine, service string, given []string) []string {
	list := append(slices.Clone(given), fmt.Sprint("voters:", len(j.voters())), fmt.Sprint("changes:", min(j.world.counts.MasterChanges, 3)))
	for _, kind := range j.world.faults {
		list = append(list, "network:"+kind)
	}
	if j.ever[faultSilentGateway] {
		list = append(list, "network:had:"+faultSilentGateway)
	}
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
		for _, fact := range append(j.machineFacts(m, service), m.linkFacts(subject)...) {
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
	list = append(list, j.groupFacts(subject)...)
	if j.lastMaster == subject {
		list = append(list, "self:master")
	}
	list = append(list, j.world.operator.facts()...)
	slices.Sort(list)

	return slices.Compact(list)
}

func (j *judge) groupFacts(subject *machine) (list []string) {
	if j.world.group != "" {
		list = append(list, "in-group")
	}
	for _, other := range subject.views {
		if other != subject {
			list = append(list, lists.Map(other.world.judge.machineFacts(other, ""), func(fact string) string { return "beside:" + fact })...)
		}
	}

	return list
}

func (m *machine) linkFacts(subject *machine) (list []string) {
	if subject.settings().Lists(m.name) && !m.talksTo(subject) {
		list = append(list, "unreachable")
	}
	if m.agent() != nil && m.reaches(subject) && !subject.reaches(m) {
		list = append(list, "heard-only")
	}

	return list
}

// rivalFacts says why a machine may not know that the other one is master.
func (j *judge) rivalFacts(m, other *machine) []string {
	var list []string
	if !other.settings().Lists(m.name) {
		list = append(list, "rival:removed")
	}
	own, others := m.state.vote, other.state.vote
	wasDeclaredOff := j.hasSeen(m, "declared-off")
	switch {
	case own == nil || others == nil:
	case own.Cluster != others.Cluster:
		list = append(list, "rival:other-cluster")
	case wasDeclaredOff && own.Record.Term < others.Record.Term && len(own.Record.Voters) > 1:
		list = append(list, "rival:old-majority")
	case wasDeclaredOff && own.Record.Term < others.Record.Term:
		list = append(list, "rival:old-sole-voter")
	}

	return list
}

// relation says whether a service needs a unit.
func (j *judge) relation(service, unit string) string {
	if slices.Contains(needs(j.reference(), service), unit) {
		return ":own"
	}

	return ":other"
}

func (j *judge) machineFacts(m *machine, service string) []string {
	var list []string
	for f := range m.faults {
		if !f.isOfUnit() {
			list = append(list, f.kind)
		} else if m.settings().Role(f.of) != "" || f.of == "fs" && m.settings().Has("resource") {
			list = append(list, f.kind+j.relation(service, unitOf(f.of)))
		}
	}
	for event, at := range j.node(m).events {
		if event != "crashed" && event != "start-failed" || j.world.now()-at < j.statedTime()+10*time.Second {
			list = append(list, event)
		}
	}
	if !j.isVoter(m) {
		list = append(list, "no-vote")
	}
	if m.system == nil {
		return append(list, "off")
	}

	return slices.Concat(list, j.unitFacts(m.system, service), m.agentFacts())
}

func (j *judge) unitFacts(s *system, service string) []string {
	var list []string
	for _, u := range s.systemd.units {
		if u.state == unitFailed {
			list = append(list, "failed"+j.relation(service, u.name))
		}
		if u.state == unitDeactivating {
			list = append(list, "stopping:"+u.stopObstacle())
		}
		if u.isHung && u.isRunning() {
			list = append(list, "hung"+j.relation(service, u.name))
		}
	}

	return list
}

func (u *unit) stopObstacle() string {
	switch {
	case u.has(faultStuck):
		return "stuck"
	case u.isHung || u.has(faultSlowStop):
		return "slowly"
	default:
		return "normally"
	}
}

func (m *machine) agentFacts() []string {
	var list []string
	if m.state.budget.Boot == m.system.incarnation && time.Duration(m.state.budget.Until) > m.system.uptime() {
		list = append(list, "watchdog-backoff")
	}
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
	list = append(list, "says:"+status.State.String())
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
