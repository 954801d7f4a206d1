cssc-metrics(7)

# NAME

cssc-metrics - metrics of a node for Prometheus

# SYNOPSIS

http://_ADDRESS_/metrics

# DESCRIPTION

With *[endpoints] listen* in *cssc.toml*(5), each node's agent provides its metrics in the text format of
Prometheus. Names and labels do not change within a major version, but
new ones may be added. Counters begin at 0 when the agent starts, or when *listen* is set for
the first time, and count what happened on this node.

Every label has a fixed set of values, as in *cssc status*: a role is
master, vice, spare, offline or none, a sequence init, shut, promote, demote, disqualify or
qualify. The usual *go_* and *process_* metrics of the agent's
process are also available.

# GAUGES OF THE NODE AND ITS CLUSTER

*cssc_build_info*{version,goversion}
	The agent's version; always 1.

*cssc_node_info*{node,cluster}
	The names of the node and of its cluster; always 1.

*cssc_role*{role}
	1 for the role that the agent last reported, 0 for the others. Whether the node
	may act as master now is shown by *cssc_lease_remaining_seconds*.

*cssc_state*{state}
	1 for the node's state, 0 for the others: down, joining, initializing, up,
	shutting-down, leaving.

*cssc_lease_remaining_seconds*
	The time for which the node may act as master without a renewal of its lease, at the
	time of the request: 0 without a lease, +Inf in a cluster of one, and in one of two that holds.

*cssc_term*
	The term of the mastership that the node knows.

*cssc_quorate*
	Whether a majority of the voters is reachable, 0 or 1.

*cssc_voters*
	Nodes whose vote counts for the quorum.

*cssc_voters_heard*
	Reachable voters, including this node.

*cssc_nodes*
	Nodes of the node table.

*cssc_nodes_alive*
	Nodes that are alive, including this node.

*cssc_nodes_out_of_step*
	Nodes whose configuration differs from this node's in settings that must be equal.

*cssc_headless*
	Whether the node is up and knows no master.

*cssc_qualified*
	Whether the node can hold a role: 0 after *cssc lock*.

*cssc_ready*
	Whether init is complete on this node.

*cssc_master_ready*
	Whether the master that the node knows is ready for service.

*cssc_problems*
	Current problems; *cssc status* lists them.

*cssc_diagnosis*{kind,severity}
	Number of problems of a kind, including a held run and the problems of the cluster; *cssc status*
	lists them with node and unit. A kind without a problem has no series. The severity is warning
	or error. *org.cssc.Agent1*(5) lists the kinds under PROBLEMS.

*cssc_reload_needed*
	Whether the configuration files differ from the loaded configuration.

# GAUGES OF RUNS AND OPERATIONS

*cssc_sequence_running*{sequence}
	1 for the sequence that runs, 0 for the others.

*cssc_sequence_held*
	Whether the run waits for an operator or for the component that failed.

*cssc_registrations*
	Registered callbacks.

*cssc_callbacks_pending*
	Open invocations.

*cssc_members*
	Units of the levels.

*cssc_members_failed*
	Units that failed when their level last started them.

*cssc_operations_running*
	Running operations that were requested on this node.

# COUNTERS AND TIMES

*cssc_transitions_total*
	Changes of the mastership that this node has seen, wherever the master is.

*cssc_role_changes_total*{role}
	How often this node took the role.

*cssc_sequences_total*{sequence,outcome}
	Runs that ended: completed, failed or canceled.

*cssc_sequence_duration_seconds*{sequence}
	Histogram of the time of runs that completed.

*cssc_sequence_holds_total*{sequence}
	Runs held after a failure.

*cssc_level_duration_seconds*{sequence}
	Histogram of the time of reached levels, without empty ones.

*cssc_participants_total*{kind,sequence,outcome}
	Callbacks and members of the levels by their outcome at the end of the run: done,
	already, skipped, failed, passed, waiting or running.

*cssc_participant_duration_seconds*{kind,sequence}
	Histogram of their durations.

*cssc_operations_total*{operation,result}
	Operations that ended: done, failed or canceled.

*cssc_targets_lost_total*
	Level targets that others than the agent have stopped.

# COUNTERS OF THE CONNECTION TO OTHER NODES

*cssc_peer_messages_total*{result}
	Messages about votes and leases since the agent's start: sent, received, unsent (no
	address, no network, full queue), dropped (the agent did not read them in time), malformed,
	unlisted, misdirected, impostor (a second machine with the same name), undecryptable.

*cssc_events_dropped_total*
	Events of other nodes dropped because of a full queue.

*cssc_questions_refused_total*
	Requests of other nodes refused because of a full queue.

*cssc_gossip_refused_total*
	Gossip members refused because they are not in the node table.

*cssc_gossip_lost_total*
	Gossip packets dropped because of a full queue.

*cssc_gossip_member_events_total*{event}
	Membership changes of other nodes: join, left, failed, update, flap.

*cssc_gossip_messages_total*{kind}
	Gossip messages about the state of nodes: alive, suspect, dead.

*cssc_gossip_events_total*{kind}
	Delivered gossip events and queries: event, query.

*cssc_gossip_degraded_total*{sign}
	Signs that this node is too slow for gossip: probe, timeout.

*cssc_gossip_streams_total*{direction}
	TCP streams of gossip with other nodes: in, out.

*cssc_gossip_sent_bytes_total*{protocol}
	Bytes sent by gossip: udp, tcp.

*cssc_gossip_queue*{queue}
	Messages in the gossip queues at the last reading: intent, event, query.

*cssc_gossip_health_score*
	The health of this node as measured by gossip: 0 is good; higher values mean a slower node.

*cssc_gossip_probe_seconds*
	Histogram of the duration of gossip probes of other nodes.

# METRICS OF THE ENDPOINTS

*cssc_endpoint_requests_total*{endpoint,code}
	Responses by HTTP status for master, vice, ready, live, metrics, and other for paths that
	do not exist.

*cssc_endpoint_shed_total*
	Requests and connections refused because there were too many.

*cssc_loop_answer_seconds*
	Response time of the agent's event loop to the last request for /live.

# EXAMPLES

Useful alerts for Prometheus:

```
sum(cssc_lease_remaining_seconds > bool 0) == 0                 # for 10s: no master
cssc_quorate == 0
cssc_sequence_held == 1                                         # cssc status says what to do
cssc_voters_heard < cssc_voters                                 # for 1m: a node is missing
increase(cssc_transitions_total[10m]) > 2
cssc_problems > 0
cssc_diagnosis{severity="error"} > 0                            # for 1m
```

Nodes are never scraped at the same moment. So two nodes that show a lease in the same minute are no
sign of two masters.

# SEE ALSO

*cssc-agent*(8), *cssc.toml*(5), *cssc*(1)
