package endpoints

import (
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// metricSet holds all metrics of cssc-metrics(7). Every label has a fixed or configured set of values, so clients
// and other nodes cannot add series. Safe for concurrent use.
type metricSet struct {
	source sources
	// registry has the series without a group. groups maps each name to its *groupMetrics.
	registry *prometheus.Registry
	groups   sync.Map
	// listen starts the collection of Serf's metrics.
	listen func() error

	requests  *prometheus.CounterVec
	rejected  prometheus.Counter
	heartbeat prometheus.Gauge
}

// groupMetrics are those that each group has. It needs its own registry, because one allows a name only one set of labels.
type groupMetrics struct {
	registry *prometheus.Registry

	sequences    *prometheus.CounterVec
	sequenceTime *prometheus.HistogramVec
	levelTime    *prometheus.HistogramVec
	participants *prometheus.CounterVec
	partTime     *prometheus.HistogramVec
	held         *prometheus.CounterVec
	roles        *prometheus.CounterVec
	operations   *prometheus.CounterVec
	lostTargets  prometheus.Counter
	transitions  prometheus.Counter
	// term is the highest term with a known master. Only the event loop uses it.
	term levels.Term
}

// timeOpts has buckets in seconds, from an empty level to the longest usual time limits.
func timeOpts(name, help string) prometheus.HistogramOpts {
	buckets := []float64{.001, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}

	return prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}
}

// newMetricSet creates the metrics. It is called when the server first listens, so that they cost
// nothing otherwise.
func newMetricSet(source sources) *metricSet {
	m := &metricSet{source: source}
	m.registry = m.ofGroup("").registry
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.listen = newGossipSink(m.registry, func() time.Duration { return pingPauses(source) }).listen
	factory := promauto.With(m.registry)
	m.requests = factory.NewCounterVec(
		prometheus.CounterOpts{Name: "cssc_endpoint_requests_total", Help: "HTTP responses."}, []string{"endpoint", "code"})
	m.rejected = factory.NewCounter(
		prometheus.CounterOpts{Name: "cssc_endpoint_shed_total", Help: "Requests and connections refused because there were too many."})
	m.heartbeat = factory.NewGauge(
		prometheus.GaugeOpts{Name: "cssc_loop_answer_seconds", Help: "Response time of the agent's event loop to the last request for /live."})

	return m
}

func newGroupMetrics(cluster sources, group string) *groupMetrics {
	registry := prometheus.NewRegistry()
	labeled := prometheus.Registerer(registry)
	if group != "" {
		labeled = prometheus.WrapRegistererWith(prometheus.Labels{"group": group}, registry)
	}
	labeled.MustRegister(statusCollector(cluster, group), trafficCollector(cluster, group))
	factory := promauto.With(labeled)
	counter := func(name, help string) prometheus.Counter {
		return factory.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	counters := func(name, help string, labels ...string) *prometheus.CounterVec {
		return factory.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	times := func(name, help string, labels ...string) *prometheus.HistogramVec {
		return factory.NewHistogramVec(timeOpts(name, help), labels)
	}
	m := &groupMetrics{
		registry: registry,

		sequences:    counters("cssc_sequences_total", "Runs that ended on this node.", "sequence", "outcome"),
		sequenceTime: times("cssc_sequence_duration_seconds", "Duration of completed runs.", "sequence"),
		levelTime:    times("cssc_level_duration_seconds", "Duration of non-empty levels that were reached.", "sequence"),
		participants: counters("cssc_participants_total", "Callbacks and members that took part in a level.", "kind", "sequence", "outcome"),
		partTime:     times("cssc_participant_duration_seconds", "Duration of callbacks and members.", "kind", "sequence"),
		held:         counters("cssc_sequence_holds_total", "Runs held after a failure.", "sequence"),
		roles:        counters("cssc_role_changes_total", "Roles that this node has received.", "role"),
		operations:   counters("cssc_operations_total", "Operations that ended.", "operation", "result"),
		lostTargets:  counter("cssc_targets_lost_total", "Level targets that were stopped, but not by the agent."),
		transitions:  counter("cssc_transitions_total", "Changes of the master that this node has observed."),
	}
	m.zero()

	return m
}

// zero creates the series of future events with the value 0, so that the first event is visible as
// a change.
func (m *groupMetrics) zero() {
	for _, sequence := range levels.Sequences() {
		for _, outcome := range []string{"completed", "failed", "canceled"} {
			m.sequences.WithLabelValues(sequence.String(), outcome)
		}
		m.held.WithLabelValues(sequence.String())
	}
	for _, role := range roles() {
		m.roles.WithLabelValues(role.String())
	}
}

func roles() []levels.Role {
	return []levels.Role{levels.RoleMaster, levels.RoleVice, levels.RoleSpare, levels.RoleOffline, levels.RoleNone}
}

// serve answers /metrics.
func (m *metricSet) serve(w http.ResponseWriter, r *http.Request) {
	m.count(pathMetrics, http.StatusOK)
	all := prometheus.Gatherer(m.registry)
	if listed := listedGroups(m.source); len(listed) > 0 {
		all = append(prometheus.Gatherers{all}, lists.Map(listed, func(group string) prometheus.Gatherer { return m.ofGroup(group).registry })...)
	}
	promhttp.HandlerFor(all, promhttp.HandlerOpts{DisableCompression: true}).ServeHTTP(w, r)
}

// count counts a response. All unknown paths have the same label.
func (m *metricSet) count(path string, code int) {
	endpoint := "other"
	if isServed(path) {
		endpoint = path[1:]
	}
	m.requests.WithLabelValues(endpoint, strconv.Itoa(code)).Inc()
}

// observe counts the events of the agent. The event loop calls it, so it must take only
// microseconds.
func (m *groupMetrics) observe(view *levels.View, notices []machine.Action) {
	if view.Master != "" && view.Term > m.term {
		if m.term != 0 {
			m.transitions.Inc()
		}
		m.term = view.Term
	}
	for _, notice := range notices {
		switch notice := notice.(type) {
		case machine.ReportSequenceFinished:
			m.finished(&notice.Record)
		case machine.ReportStateChanged:
			if notice.Role != notice.OldRole {
				m.roles.WithLabelValues(notice.Role.String()).Inc()
			}
		case machine.ReportHeld:
			m.held.WithLabelValues(notice.Position.Sequence.String()).Inc()
		case machine.ReportOperationFinished:
			m.operations.WithLabelValues(notice.Operation.Kind.String(), notice.Operation.Result.String()).Inc()
		case machine.ReportTargetLost:
			m.lostTargets.Inc()
		default:
		}
	}
}

// finished counts a run with its levels and participants.
func (m *groupMetrics) finished(record *levels.RunRecord) {
	sequence := record.Sequence.String()
	m.sequences.WithLabelValues(sequence, record.Outcome).Inc()
	if record.Outcome == "completed" {
		m.sequenceTime.WithLabelValues(sequence).Observe(record.Ended.Sub(record.Started).Seconds())
	}
	for i := range record.Levels {
		level := &record.Levels[i]
		if level.Reached != 0 {
			m.levelTime.WithLabelValues(sequence).Observe(level.Reached.Sub(level.Entered).Seconds())
		}
		for j := range level.Participants {
			p := &level.Participants[j]
			m.participants.WithLabelValues(p.Kind.String(), sequence, p.Outcome.String()).Inc()
			if p.Started != 0 && p.Ended >= p.Started {
				m.partTime.WithLabelValues(p.Kind.String(), sequence).Observe(p.Ended.Sub(p.Started).Seconds())
			}
		}
	}
}
