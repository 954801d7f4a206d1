package endpoints

import (
	"math"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cssc-ha/cssc/levels"
)

// state exports the newest status as gauges. Before the first one there are none.
type state struct {
	source Source
	gauges []gauge
}

// gauge is one metric of the status. read calls emit for each value with its label values.
type gauge struct {
	desc *prometheus.Desc
	read func(s *levels.Status, emit func(value float64, labels ...string))
}

// simple returns a gauge with one value.
func simple(name, help string, value func(*levels.Status) float64) gauge {
	return gauge{
		desc: prometheus.NewDesc(name, help, nil, nil),
		read: func(s *levels.Status, emit func(float64, ...string)) { emit(value(s)) },
	}
}

// flag returns a gauge that is 0 or 1.
func flag(name, help string, is func(*levels.Status) bool) gauge {
	return simple(name, help, func(s *levels.Status) float64 { return boolValue(is(s)) })
}

func boolValue(is bool) float64 {
	if is {
		return 1
	}

	return 0
}

// enumGauge returns a gauge that is 1 for the current value of an enumeration and 0 for all others.
func enumGauge(name, help, label string, names []string, current func(*levels.Status) string) gauge {
	return gauge{
		desc: prometheus.NewDesc(name, help, []string{label}, nil),
		read: func(s *levels.Status, emit func(float64, ...string)) {
			for _, name := range names {
				emit(boolValue(name == current(s)), name)
			}
		},
	}
}

func newState(source Source) *state {
	return &state{source: source, gauges: append(nodeGauges(source), activityGauges()...)}
}

// nodeGauges returns the gauges of the node and its cluster.
func nodeGauges(source Source) []gauge {
	return []gauge{
		{
			desc: prometheus.NewDesc("cssc_build_info", "The agent's version; always 1.", []string{"version", "goversion"}, nil),
			read: func(s *levels.Status, emit func(float64, ...string)) { emit(1, s.Version, runtime.Version()) },
		},
		{
			desc: prometheus.NewDesc("cssc_node_info", "The node's and its cluster's name; always 1.", []string{"node", "cluster"}, nil),
			read: func(s *levels.Status, emit func(float64, ...string)) { emit(1, string(s.Node), s.Cluster) },
		},
		enumGauge("cssc_role", "The role that the node has: 1 for that one.", "role", labelValues(roles()), func(s *levels.Status) string { return s.Role.String() }),
		enumGauge("cssc_state", "The state of the node: 1 for that one.", "state", labelValues(states()), func(s *levels.Status) string { return s.State.String() }),
		simple("cssc_term", "The term of the mastership that the node knows.", func(s *levels.Status) float64 { return float64(s.Term) }),
		simple("cssc_lease_remaining_seconds", "Remaining time of the master's lease: 0 without a lease, +Inf if it does not end.",
			func(s *levels.Status) float64 { return remaining(source, s) }),
		flag("cssc_quorate", "Whether a majority of the voters is reachable.", func(s *levels.Status) bool { return s.Quorate }),
		simple("cssc_voters", "Nodes whose vote counts for the quorum.", func(s *levels.Status) float64 { return float64(s.Voters) }),
		simple("cssc_voters_heard", "Voters that are reachable, including this node.", func(s *levels.Status) float64 { return float64(s.VotersHeard) }),
		simple("cssc_nodes", "Nodes of the node table.", func(s *levels.Status) float64 { return float64(len(s.Nodes)) }),
		simple("cssc_nodes_alive", "Nodes of the node table that are alive, including this one.", func(s *levels.Status) float64 {
			return counted(s.Nodes, func(n *levels.NodeView) bool { return n.Alive })
		}),
		simple("cssc_nodes_out_of_step", "Nodes whose configuration differs from this node's.", func(s *levels.Status) float64 {
			return counted(s.Nodes, func(n *levels.NodeView) bool { return !n.InStep })
		}),
		flag("cssc_headless", "Whether the node is up and knows no master.", func(s *levels.Status) bool { return s.Headless }),
		flag("cssc_qualified", "Whether the node may hold a role: not locked.", func(s *levels.Status) bool { return s.Qualified }),
		flag("cssc_ready", "Whether init is complete on this node.", func(s *levels.Status) bool { return s.Ready }),
		flag("cssc_master_ready", "Whether the master that the node knows is ready for service.", func(s *levels.Status) bool { return s.MasterReady }),
		simple("cssc_problems", "Standing problems, which \"cssc status\" explains.", func(s *levels.Status) float64 { return float64(len(s.Problems)) }),
		{
			desc: prometheus.NewDesc("cssc_diagnosis", "Problems of a kind that need an operator.", []string{"kind", "severity"}, nil),
			read: countProblems,
		},
		flag("cssc_reload_needed", "Whether the configuration files differ from the loaded configuration.", func(s *levels.Status) bool { return s.NeedReload }),
	}
}

// activityGauges returns the gauges of runs, participants and operations.
func activityGauges() []gauge {
	return []gauge{
		enumGauge("cssc_sequence_running", "The sequence that runs: 1 for that one.", "sequence", labelValues(levels.Sequences()), func(s *levels.Status) string {
			if s.Run == nil {
				return ""
			}

			return s.Run.Sequence.String()
		}),
		flag("cssc_sequence_held", "Whether the run waits for an operator or for the component that failed.", func(s *levels.Status) bool {
			return s.Run != nil && s.Run.Phase == levels.PhaseHeld
		}),
		simple("cssc_registrations", "Registered callbacks.", func(s *levels.Status) float64 { return float64(len(s.Registrations)) }),
		simple("cssc_callbacks_pending", "Open invocations.", func(s *levels.Status) float64 { return float64(len(s.Pending)) }),
		simple("cssc_members", "Units that take part in a level.", func(s *levels.Status) float64 { return float64(len(s.Members)) }),
		simple("cssc_members_failed", "Units that failed when a level wanted them last.", func(s *levels.Status) float64 {
			return counted(s.Members, func(m *levels.MemberView) bool { return m.Outcome == levels.OutcomeFailed })
		}),
		simple("cssc_operations_running", "Operations in progress on this node.", func(s *levels.Status) float64 {
			return counted(s.Operations, func(o *levels.OperationView) bool { return o.Result == levels.ResultRunning })
		}),
	}
}

// countProblems emits the number of problems of each kind that occurs.
func countProblems(s *levels.Status, emit func(float64, ...string)) {
	counts := map[levels.ProblemKind]float64{}
	for i := range s.Diagnosis {
		counts[s.Diagnosis[i].Kind]++
	}
	for kind, count := range counts {
		emit(count, string(kind), string(kind.Severity()))
	}
}

func states() []levels.NodeState {
	return []levels.NodeState{
		levels.StateDown, levels.StateJoining, levels.StateInitializing, levels.StateUp, levels.StateShuttingDown, levels.StateLeaving,
	}
}

func labelValues[T interface{ String() string }](values []T) []string {
	all := make([]string, len(values))
	for i, value := range values {
		all[i] = value.String()
	}

	return all
}

func counted[T any](list []T, counts func(*T) bool) float64 {
	n := 0
	for i := range list {
		if counts(&list[i]) {
			n++
		}
	}

	return float64(n)
}

// remaining returns the remaining time of the lease at this moment.
func remaining(source Source, s *levels.Status) float64 {
	switch remains, held := source.CheckLease(s.Term); {
	case !held:
		return 0
	case remains == Endless:
		return math.Inf(1)
	default:
		return remains.Seconds()
	}
}

// Describe implements prometheus.Collector.
func (g *state) Describe(to chan<- *prometheus.Desc) {
	for _, one := range g.gauges {
		to <- one.desc
	}
}

// Collect implements prometheus.Collector. It reads the newest status.
func (g *state) Collect(to chan<- prometheus.Metric) {
	s := g.source.Status()
	if s == nil {
		return
	}
	for _, one := range g.gauges {
		one.read(s, func(value float64, labels ...string) {
			to <- prometheus.MustNewConstMetric(one.desc, prometheus.GaugeValue, value, labels...)
		})
	}
}
