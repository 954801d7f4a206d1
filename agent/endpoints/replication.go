package endpoints

import (
	"github.com/cssc-ha/cssc/levels"
)

// exportReplication exports the gauges of the replicated services. A lag that is not known has no value.
func exportReplication(to exporter, s *levels.Status) {
	inSync := to.gauges("cssc_replica_in_sync", "Whether a node is in the in-sync set of a component.", "component", "replica")
	lag := to.gauges("cssc_replica_lag_bytes", "How far a node's copy is behind the master's.", "component", "replica")
	stale := to.gauges("cssc_replica_stale", "Whether a standby's copy is too old for readers.", "component", "replica")
	for _, view := range s.Replication {
		for _, replica := range view.Replicas {
			if view.HasSet {
				inSync(boolValue(replica.InSync), view.Component, string(replica.Node))
			}
			if replica.Freshness != "" {
				stale(boolValue(replica.Freshness == levels.FreshnessStale), view.Component, string(replica.Node))
			}
			if replica.LagBytes != levels.LagUnknown {
				lag(float64(replica.LagBytes), view.Component, string(replica.Node))
			}
		}
	}
}
