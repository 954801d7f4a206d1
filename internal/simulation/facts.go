package simulation

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

// facts describes the cluster by words, to which a known failure refers. WHO is "self" for the node of the violation, "master" for
// the last one with a lease, and "peer" for each other than self.
//
//	set:KEY=VALUE    the cssc.toml of self
//	WHO:FAULT        a fault that is present, or "off"
//	WHO:EVENT        wiped, declared-off, started-without-agent, had:FAULT
//	WHO:says:KIND    a problem in its status
//	had:FAULT        a fault of the clients' network at some time
//	did:COMMAND      accepted at some time; refused:COMMAND although the status has named it
//	tried:last-resort  in the present attempt to follow the advice
func (j *judge) facts(subject *machine, given []string) []string {
	list := slices.Concat(given, j.world.faults, j.world.hadFaults, j.world.operator.facts())
	for key, value := range subject.settings() {
		list = append(list, "set:"+key+"="+value)
	}
	for _, m := range j.world.resolve("all") {
		for _, fact := range m.facts() {
			for who, is := range map[string]bool{"self:": m == subject, "peer:": m != subject, "master:": m == j.lastMaster} {
				if is {
					list = append(list, who+fact)
				}
			}
		}
	}
	slices.Sort(list)

	return slices.Compact(list)
}

func (m *machine) facts() (list []string) {
	for f := range m.faults {
		list = append(list, f.kind)
	}
	for event := range m.world.judge.node(m).events {
		list = append(list, event)
	}
	if m.system == nil {
		return append(list, "off")
	}
	if p := m.agent(); p != nil && p.agent.Status() != nil {
		for _, problem := range diagnose.Attention(p.agent.Status()) {
			list = append(list, "says:"+string(problem.Kind))
			m.world.log("    %s status: %s", m.name, problem.Text)
		}
	}

	return list
}
