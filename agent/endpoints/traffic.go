package endpoints

import (
	"github.com/prometheus/client_golang/prometheus"
)

// trafficCollector exports the counters of messages between nodes.
func trafficCollector(cluster sources, group string) collector {
	return func(to exporter) {
		t := sourceOf(cluster, group).Traffic()
		export := to.family(prometheus.CounterValue, "cssc_peer_messages_total", "Messages about votes and leases, by result.", "result")
		for result, count := range map[string]uint64{
			"sent": t.Sent, "received": t.Received, "unsent": t.Unsent, "dropped": t.Dropped, "malformed": t.Malformed,
			"unlisted": t.Unlisted, "misdirected": t.Misdirected, "impostor": t.Impostor, "undecryptable": t.Undecryptable,
		} {
			export(float64(count), result)
		}
		counter := func(name, help string, count uint64) { to.family(prometheus.CounterValue, name, help)(float64(count)) }
		counter("cssc_gossip_refused_total", "Gossip members refused because they are not in the node table.", t.Refused)
		counter("cssc_gossip_lost_total", "Gossip packets dropped because of a full queue.", t.GossipLost)
		counter("cssc_events_dropped_total", "Events of other nodes dropped because of a full queue.", t.EventsDropped)
		counter("cssc_questions_refused_total", "Requests of other nodes refused because of a full queue.", t.RequestsRejected)
	}
}
