package endpoints

import (
	"cmp"
	"fmt"
	"math"
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// collector exports values that it reads for each request. It is called with only one channel of the exporter set.
type collector func(to exporter)

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) { c(exporter{descriptions: to}) }

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) { c(exporter{values: to}) }

// exporter passes descriptions and values to Prometheus. It drops those whose channel is nil.
type exporter struct {
	descriptions chan<- *prometheus.Desc
	values       chan<- prometheus.Metric
}

// family describes a metric, and returns the function that exports each of its values.
func (e exporter) family(kind prometheus.ValueType, name, help string, labels ...string) func(value float64, labels ...string) {
	desc := prometheus.NewDesc(name, help, labels, nil)
	if e.descriptions != nil {
		e.descriptions <- desc
	}

	return func(value float64, labels ...string) {
		if e.values != nil {
			e.values <- prometheus.MustNewConstMetric(desc, kind, value, labels...)
		}
	}
}

// gauges describes a family of gauges.
func (e exporter) gauges(name, help string, labels ...string) func(value float64, labels ...string) {
	return e.family(prometheus.GaugeValue, name, help, labels...)
}

func (e exporter) gauge(name, help string, value float64) {
	e.gauges(name, help)(value)
}

func (e exporter) flag(name, help string, is bool) { e.gauge(name, help, boolValue(is)) }

func boolValue(is bool) float64 {
	if is {
		return 1
	}

	return 0
}

// exportEnum exports a gauge that is 1 for the current value of an enumeration and 0 for all others.
func exportEnum[T fmt.Stringer](export func(float64, ...string), all []T, current T) {
	for _, value := range all {
		export(boolValue(value.String() == current.String()), value.String())
	}
}

// statusCollector exports the newest status as gauges. Before the first one they have no values, but a named group
// then says that it does not serve.
func statusCollector(cluster sources, group string) collector {
	return func(to exporter) {
		source := sourceOf(cluster, group)
		service := to
		s := source.Status()
		if s == nil {
			s = &levels.Status{}
			to.values = nil
		}
		if group == "" {
			service = to
			exportMachine(to, s)
			exportGroups(to, cluster)
		}
		exportService(service, source, s)
		exportNode(to, s)
		exportActivity(to, s)
		exportHealth(to, s)
		exportReplication(to, s)
	}
}

// exportMachine exports the gauges that only the default group has.
func exportMachine(to exporter, s *levels.Status) {
	to.gauges("cssc_build_info", "The agent's version; always 1.", "version", "goversion")(1, s.Version, runtime.Version())
	to.gauges("cssc_node_info", "The node's and its cluster's name; always 1.", "node", "cluster")(1, string(s.Node), s.Cluster)
	to.flag("cssc_reload_needed", "Whether the configuration files differ from the loaded configuration.", s.NeedReload)
	exportFenceDevices(to, s)
	exportNetworks(to, s)
}

func exportService(to exporter, source Source, s *levels.Status) {
	to.flag("cssc_master_ready", "Whether the master that the node knows is ready for service.", s.IsServing())
	to.gauge("cssc_lease_remaining_seconds", "Remaining time of the master's lease: 0 without a lease, +Inf if it does not end.",
		remaining(source, s))
}

// exportNode exports the gauges of the node and its cluster.
func exportNode(to exporter, s *levels.Status) {
	exportEnum(to.gauges("cssc_role", "1 for the current role of the node, 0 for the others.", "role"), roles(), s.Role)
	exportEnum(to.gauges("cssc_state", "1 for the current state of the node, 0 for the others.", "state"), states(), s.State)
	to.gauge("cssc_term", "The term of the mastership that the node knows.", float64(s.Term))
	to.flag("cssc_quorate", "Whether a majority of the voters is reachable.", s.Quorate)
	to.gauge("cssc_voters", "Nodes whose vote counts for the quorum.", float64(s.Voters))
	to.gauge("cssc_voters_heard", "Voters that are reachable, including this node.", float64(s.VotersHeard))
	to.gauge("cssc_nodes", "Nodes of the node table.", counted(s.Nodes, func(n levels.NodeView) bool { return !n.Witness }))
	to.gauge("cssc_nodes_alive", "Nodes of the node table that are alive, including this one.",
		counted(s.Nodes, func(n levels.NodeView) bool { return n.Alive && !n.Witness }))
	exportWitness(to, s)
	to.gauge("cssc_nodes_out_of_step", "Nodes whose configuration differs from this node's.",
		counted(s.Nodes, func(n levels.NodeView) bool { return !n.InStep }))
	exportPause(to, s.Pause)
	to.flag("cssc_headless", "Whether the node is up and knows no master.", s.Headless)
	to.flag("cssc_qualified", "Whether the node may hold a role: not locked.", s.Qualified)
	to.flag("cssc_ready", "Whether init is complete on this node.", s.Ready)
	to.gauge("cssc_problems", advice.ProblemsMetric, float64(len(s.Problems)))

	export := to.gauges("cssc_diagnosis", "Problems of a kind that need an operator.", "kind", "severity")
	counts := map[levels.ProblemKind]float64{}
	for i := range s.Diagnosis {
		counts[s.Diagnosis[i].Kind]++
	}
	for kind, count := range counts {
		export(count, string(kind), string(kind.Severity()))
	}
}

func exportPause(to exporter, pause *levels.PauseView) {
	end := 0.0
	if pause != nil {
		end = float64(pause.Until.Unix())
	}
	to.flag("cssc_paused", "Whether the cluster is paused for maintenance.", pause != nil)
	to.gauge("cssc_pause_end_timestamp_seconds", "When the pause ends, in seconds since the epoch; 0 without one.", end)
}

// exportActivity exports the gauges of runs, participants and operations.
func exportActivity(to exporter, s *levels.Status) {
	run := cmp.Or(s.Run, &levels.RunView{})
	exportEnum(to.gauges("cssc_sequence_running", "1 for the running sequence, 0 for the others.", "sequence"),
		levels.Sequences(), run.Sequence)
	to.flag("cssc_sequence_held", "Whether the run waits for an operator or for the component that failed.", run.Phase == levels.PhaseHeld)
	to.gauge("cssc_registrations", "Registered callbacks.", float64(len(s.Registrations)))
	to.gauge("cssc_callbacks_pending", "Open invocations.", float64(len(s.Pending)))
	to.gauge("cssc_members", "Units that take part in a level.", float64(len(s.Members)))
	to.gauge("cssc_members_failed", "Units that failed the last time a level started or stopped them.",
		counted(s.Members, func(m levels.MemberView) bool { return m.Outcome == levels.OutcomeFailed }))
	to.gauge("cssc_operations_running", "Operations in progress on this node.",
		counted(s.Operations, func(o levels.OperationView) bool { return o.Result == levels.ResultRunning }))
}

func states() []levels.NodeState {
	return []levels.NodeState{
		levels.StateDown, levels.StateJoining, levels.StateInitializing, levels.StateUp, levels.StateShuttingDown, levels.StateLeaving,
	}
}

func counted[T any](list []T, counts func(T) bool) float64 { return float64(lists.Count(list, counts)) }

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
