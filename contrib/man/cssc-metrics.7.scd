cssc-metrics(7)

# NAME

cssc-metrics - metrics of a node for Prometheus

# SYNOPSIS

http://_ADDRESS_/metrics

# DESCRIPTION

With *[endpoints] listen* in *cssc.toml*(5), each agent exposes these metrics, and the usual *go_* and *process_* ones. Counters start at 0
when the agent starts or *listen* is first set, and count what happened on this node. Labels have the values of *cssc status*; a role is
master, vice, spare, offline or none, and a sequence is init, shut, promote, demote, disqualify or qualify.

# GROUPS

Each _[[group]]_ repeats the series with the label _group_. Those of the default group lack it, so _{group=""}_ selects them. Aggregate
by that label, or the master of one group hides that another has none.

These exist once: *cssc_build_info*, *cssc_node_info*, *cssc_reload_needed*, and the metrics of networks, fence devices and endpoints. So
do those of gossip, which count all groups, except *cssc_gossip_refused_total* and *cssc_gossip_lost_total*.

*cssc_group_running*{group}
	Whether the agent of this node runs the group. If not, its only other gauges are *cssc_master_ready* and
	*cssc_lease_remaining_seconds*, both 0.

# NODE AND CLUSTER GAUGES

*cssc_build_info*{version,goversion}
	The agent's version; always 1.

*cssc_node_info*{node,cluster}
	The names of the node and of its cluster; always 1.

*cssc_role*{role}
	1 for the role that the agent last reported, 0 for the others. To tell whether the node
	may act as master right now, use *cssc_lease_remaining_seconds*.

*cssc_state*{state}
	1 for the node's state, 0 for the others: down, joining, initializing, up,
	shutting-down, leaving.

*cssc_lease_remaining_seconds*
	How long the node may still act as master without renewing its lease, at the time of the scrape.
	It is 0 without a lease, and +Inf in a cluster of one or while the master of two nodes continues
	alone.

*cssc_term*
	The term, as known to this node.

*cssc_quorate*
	Whether a majority of the voters is reachable.

*cssc_voters*
	Nodes whose vote counts for the quorum.

*cssc_voters_heard*
	Reachable voters, including this node.

*cssc_nodes*
	Nodes in the node table.

*cssc_nodes_alive*
	Nodes that are alive, including this node.

*cssc_witness*
	1 if the cluster has a *cssc-witness*(8). It counts as a voter, and not as a node.

*cssc_witness_usable*
	1 if this node reaches the witness, and that has a vote and no problem.

*cssc_nodes_out_of_step*
	Nodes whose configuration differs from this node's in settings that must match.

*cssc_network_silent_nodes*{network,address}
	Live nodes whose messages reach this node on other networks only. _network_ counts from 1. A node without
	*more_addresses* has no series.

*cssc_paused*
	Whether the cluster is paused for maintenance.

*cssc_pause_end_timestamp_seconds*
	When the pause ends, in seconds since the epoch, or 0 without one.

*cssc_headless*
	Whether the node is up but knows of no master.

*cssc_qualified*
	Whether the node can hold a role: 0 after *cssc lock*.

*cssc_ready*
	Whether init is complete on this node.

*cssc_master_ready*
	Whether the master, as known to this node, runs its services, and none of its checks fails. It is also 0 during a switchover.

*cssc_problems*
	Current problems.

*cssc_replica_in_sync*{component,replica}
	1 if that node is in the in-sync set of the component, 0 if it is not promoted. Every node exports all eligible nodes.

*cssc_replica_lag_bytes*{component,replica}
	How far that node's copy is behind the master's, as the service reports it. An unknown lag has no series.

*cssc_replica_stale*{component,replica}
	1 if that standby's copy is too old for readers. A service that does not say has no series.

*cssc_diagnosis*{kind,severity}
	Number of problems of a kind, see PROBLEMS in *org.cssc.Agent1*(5). A kind without a problem has no series.

*cssc_reload_needed*
	Whether the configuration files differ from the loaded configuration.

# SERVICE AND HEALTH GAUGES

*cssc_service_down*
	Whether a service of the master has failed or was stopped by hand, or a check of the master fails.
	It is the same on every node, and stays 1 until a master serves again.

*cssc_services*{state}
	Units, addresses and resources that should run on this node now: starting, running, stopping,
	stopped or failed.

*cssc_check_state*{check,kind,unit,state}
	1 for the state of a check on this node, 0 for the others: idle, unknown, passing, failing. The unit
	is empty for a check of the node.

*cssc_check_failure_expected*{check,kind,unit}
	Whether a check with *one_node* fails on this node, and not on the master. The next three metrics do not count such a failure.

*cssc_fit*
	Whether this node has no fault.

*cssc_faults*{kind}
	Faults of this node: check, unit, component, promote, init, stopped, missing or start.

*cssc_nodes_unfit*
	Nodes that are alive and have a fault, including this node.

*cssc_failover_expected*
	Whether the configuration lets the cluster survive the loss of its master; see *status --check* in *cssc*(1).

*cssc_failover_possible*
	Whether a healthy node would take over if the master were lost now. It is 0 without a master, and
	where *cssc_failover_expected* is 0. A standby does not count until the checks of its services and its network have passed, except
	those with _one_node_.

*cssc_fence_device_usable*{device,target,agent}
	Whether this node could use a fence device of the node _target_ at its last check or use. It is 0 if the agent has
	failed, or if the device does not switch that node. A device has no series before its first check.

*cssc_fence_device_checked_timestamp_seconds*{device}
	The time of the last check or use of a fence device, in seconds since 1970.

# RUN AND OPERATION GAUGES

*cssc_sequence_running*{sequence}
	1 for the running sequence, 0 for the others.

*cssc_sequence_held*
	Whether the run is waiting for an operator or for the component that failed.

*cssc_registrations*
	Registered callbacks.

*cssc_callbacks_pending*
	Invocations that have not been answered yet.

*cssc_members*
	Units that belong to a level.

*cssc_members_failed*
	Units that failed when their level last started them.

*cssc_operations_running*
	Running operations that were requested on this node.

# COUNTERS AND HISTOGRAMS

*cssc_transitions_total*
	Changes of master that this node has seen.

*cssc_role_changes_total*{role}
	How often this node took the role.

*cssc_sequences_total*{sequence,outcome}
	Runs that ended: completed, failed or canceled.

*cssc_sequence_duration_seconds*{sequence}
	Histogram of the duration of completed runs.

*cssc_sequence_holds_total*{sequence}
	Runs held after a failure.

*cssc_level_duration_seconds*{sequence}
	Histogram of the duration of reached levels, excluding empty ones.

*cssc_participants_total*{kind,sequence,outcome}
	Callbacks and units of the levels by their outcome at the end of the run: done,
	already, skipped, failed, passed, waiting or running.

*cssc_participant_duration_seconds*{kind,sequence}
	Histogram of their durations.

*cssc_operations_total*{operation,result}
	Operations that ended: done, failed or canceled.

*cssc_targets_lost_total*
	Level targets that were stopped outside the agent.

# CLUSTER NETWORK METRICS

*cssc_peer_messages_total*{result}
	Vote and lease messages: sent, received, unsent (no address, no network, full queue), dropped (the agent did not read them in time),
	malformed, unlisted, misdirected, impostor (a second machine with the same name), undecryptable.

*cssc_events_dropped_total*
	Events from other nodes dropped because of a full queue.

*cssc_questions_refused_total*
	Requests from other nodes refused because of a full queue.

*cssc_gossip_refused_total*
	Gossip peers refused because they are not in the node table.

*cssc_gossip_lost_total*
	Gossip packets dropped because of a full queue.

*cssc_gossip_member_events_total*{event}
	Gossip events about other nodes: join, left, failed, update, flap.

*cssc_gossip_messages_total*{kind}
	Gossip messages about the state of nodes: alive, suspect, dead.

*cssc_gossip_events_total*{kind}
	Delivered gossip events and queries: event, query.

*cssc_gossip_degraded_total*{sign}
	Signs that this node is too slow for gossip: probe, timeout.

*cssc_gossip_streams_total*{direction}
	Gossip TCP streams with other nodes: in, out.

*cssc_gossip_sent_bytes_total*{protocol}
	Bytes sent by gossip: udp, tcp.

*cssc_gossip_queue*{queue}
	Messages in the gossip queues at the last sample: intent, event, query.

*cssc_gossip_health_score*
	How slow this node is in gossip; 0 is healthy.

*cssc_gossip_probe_seconds*
	Histogram of the duration of gossip pings of other nodes.

# ENDPOINT METRICS

*cssc_endpoint_requests_total*{endpoint,code}
	Responses by endpoint and HTTP status. The endpoint is master, vice, replica, ready, node, live, metrics, or
	other for unknown paths.

*cssc_endpoint_shed_total*
	Requests and connections refused because there were too many.

*cssc_loop_answer_seconds*
	Response time of the agent's event loop to the last request for /live.

# EXAMPLES

/usr/share/doc/cssc/examples/prometheus/cssc.rules.yml has alerting rules. The simplest conditions are:

```
cssc_master_ready == 0                             # no service
cssc_failover_possible < cssc_failover_expected    # no redundancy
cssc_diagnosis{severity="error"} > 0
```

Nodes are scraped at different moments, so two that report a lease do not indicate split brain. *cssc_diagnosis* has the kind two-masters
for an hour after one of _two_node = "available"_.

# SEE ALSO

*cssc-agent*(8), *cssc.toml*(5), *cssc*(1)
