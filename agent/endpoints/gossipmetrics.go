package endpoints

import (
	"strings"
	"sync/atomic"
	"time"

	metrics "github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// gossipSink receives the metrics of Serf and memberlist. It uses only the keys of cssc-metrics(7),
// because some other keys contain names from the network.
type gossipSink struct {
	metrics.BlackholeSink

	counters map[string]prometheus.Counter
	gauges   map[string]prometheus.Gauge
	probes   prometheus.Histogram
	factory  promauto.Factory
	// pauses returns the time in which probes were paused. subtracted is what it returned at the last probe.
	pauses     func() time.Duration
	subtracted atomic.Int64
}

const probeKey = "memberlist.probeNode"

func newGossipSink(registry prometheus.Registerer, pauses func() time.Duration) *gossipSink {
	factory := promauto.With(registry)
	s := &gossipSink{
		factory: factory, pauses: pauses, counters: map[string]prometheus.Counter{}, gauges: map[string]prometheus.Gauge{},
		probes: factory.NewHistogram(timeOpts("cssc_gossip_probe_seconds", "Duration of gossip probes of other nodes.")),
	}
	s.addCounter("cssc_gossip_member_events_total", "Changes of other nodes that gossip reported.", "event", map[string]string{
		"serf.member.join": "join", "serf.member.left": "left", "serf.member.failed": "failed",
		"serf.member.update": "update", "serf.member.flap": "flap",
	})
	s.addCounter("cssc_gossip_messages_total", "Gossip messages about the state of nodes.", "kind", map[string]string{
		"memberlist.msg.alive": "alive", "memberlist.msg.suspect": "suspect", "memberlist.msg.dead": "dead",
	})
	s.addCounter("cssc_gossip_events_total", "Events and queries that gossip delivered.", "kind", map[string]string{
		"serf.events": "event", "serf.queries": "query",
	})
	s.addCounter("cssc_gossip_degraded_total", "Signs that this node is too slow for gossip.", "sign", map[string]string{
		"memberlist.degraded.probe": "probe", "memberlist.degraded.timeout": "timeout",
	})
	s.addCounter("cssc_gossip_streams_total", "Gossip connections with other nodes.", "direction", map[string]string{
		"memberlist.tcp.accept": "in", "memberlist.tcp.connect": "out",
	})
	s.addCounter("cssc_gossip_sent_bytes_total", "Bytes that gossip sent.", "protocol", map[string]string{
		"memberlist.udp.sent": "udp", "memberlist.tcp.sent": "tcp",
	})
	queues := factory.NewGaugeVec(
		prometheus.GaugeOpts{Name: "cssc_gossip_queue", Help: "Gossip messages that waited to be sent at the last check."}, []string{"queue"})
	for key, queue := range map[string]string{"serf.queue.Intent": "intent", "serf.queue.Event": "event", "serf.queue.Query": "query"} {
		s.gauges[key] = queues.WithLabelValues(queue)
	}
	s.gauges["memberlist.health.score"] = factory.NewGauge(
		prometheus.GaugeOpts{Name: "cssc_gossip_health_score", Help: "Health of this node as gossip rates it: 0 is healthy, higher is slower."})

	return s
}

// addCounter adds a counter. keys maps each key of Serf to a value of the label.
func (g *gossipSink) addCounter(name, help, label string, keys map[string]string) {
	family := g.factory.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	for key, value := range keys {
		g.counters[key] = family.WithLabelValues(value)
	}
}

// listen registers the sink with Serf until the process ends.
func (g *gossipSink) listen() error {
	config := metrics.DefaultConfig("")
	config.EnableHostname = false
	config.EnableRuntimeMetrics = false
	g.subtracted.Store(int64(g.pauses()))
	_, err := metrics.NewGlobal(config, g)

	return err
}

// IncrCounterWithLabels increases a known counter.
func (g *gossipSink) IncrCounterWithLabels(key []string, value float32, _ []metrics.Label) {
	if counter, known := g.counters[strings.Join(key, ".")]; known && value > 0 {
		counter.Add(float64(value))
	}
}

// SetGaugeWithLabels sets a known gauge.
func (g *gossipSink) SetGaugeWithLabels(key []string, value float32, _ []metrics.Label) {
	if gauge, known := g.gauges[strings.Join(key, ".")]; known {
		gauge.Set(float64(value))
	}
}

// AddSampleWithLabels records probe times, which arrive in milliseconds and include the pause after a probe. Of all other
// samples, such as queue lengths, it keeps the newest value.
func (g *gossipSink) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	if strings.Join(key, ".") == probeKey {
		pauses := int64(g.pauses())
		paused := time.Duration(max(0, pauses-g.subtracted.Swap(pauses))) // the sum falls when a group ends
		g.probes.Observe(max(0, float64(value)-1000*paused.Seconds()) / 1000)

		return
	}
	g.SetGaugeWithLabels(key, value, labels)
}
