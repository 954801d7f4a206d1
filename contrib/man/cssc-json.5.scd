cssc-json(5)

# NAME

cssc-json - JSON output of cssc

# DESCRIPTION

With *--json*, *cssc*(1) prints one JSON document. *cssc events*, *cssc watch* and commands that follow an operation print one document per
line. Later versions may add fields and kinds, but never change the meaning of an existing one.

In the listings, _[]_ marks an array. Fields marked _optional_ are omitted when they are empty. An object _like_ another one has its fields.
Levels are strings: "0", "1", ... or "last". An _instant_ is a reading of CLOCK_BOOTTIME in the current boot, in nanoseconds. A _duration_
is in nanoseconds.

PROBLEMS in *org.cssc.Agent1*(5) has the values of _kind_, _why\_kind_ and _severity_, which scripts should test. In the status, _diagnosis_
has one problem for each text in _attention_.

# DOCUMENTS

## cssc status

_services_, _checks_, _faults_ and _recovery_ describe this node, _cluster\_services_ and _cluster\_checks_ the
whole cluster. _master\_ready_ is false while _outage_ is set. The _kind_ of _outage\_cause_ is failure, stopped, upgrade, check, ping or doubt.
The kind doubt means that a check has no result yet. The _state_ of a node that is not _alive_ is the last known one. Of two nodes, the one with
the lower _handicap_ would serve better. The _failure_ of a failing check is busy, command, answer or backend. The field is missing if the
unit does not answer at all. A node is _unproven_ while a check on which clients would depend has no result there.

_recovery_ has the steps that this node plans. _decisions_ has them too, with the _rule_ of *cssc-recovery*(7) that decides. It also has the
steps that a rule forbids (_withheld_), and the last ones that were taken (_taken\_at_). Later versions may add and remove rules.

_guarantee.kind_ says what a takeover needs now: a _majority_, a power-off (_fence_), a vacant address (_available_), proof that the last
master has stopped (_require-stopped_), or an operator (_hold_). There is no takeover with _single_ and _paused_, and _none_ means that the
nodes form several clusters. The field is missing on a node outside the cluster, and on a node without a vote beside two voters.
_succession.probe_ is _untested_, _works_ or _blind_; the kind is _available_ only with _works_.

; schema: status
```
node                                           string
cluster                                        string
state                                          string
role                                           string
term                                           number
master                                         string
vice                                           string
qualified                                      boolean
ready                                          boolean
master_ready                                   boolean
reached                                        string
reached_any                                    boolean
run                                            object, optional
run.run                                        number
run.sequence                                   string
run.level                                      string
run.top                                        string
run.phase                                      string
run.reason                                     string, optional
run.cause                                      string
run.term                                       number
run.started                                    instant
run.participants[]                             object
run.participants[].kind                        string
run.participants[].name                        string
run.participants[].position                    object
run.participants[].position.sequence           string
run.participants[].position.level              string
run.participants[].target                      string, optional
run.participants[].stop                        boolean, optional
run.participants[].outcome                     string
run.participants[].reason                      string, optional
run.participants[].started                     instant, optional
run.participants[].ended                       instant, optional
run.participants[].deadline                    instant, optional
registrations[]                                object
registrations[].id                             number
registrations[].component                      string
registrations[].position                       object
registrations[].position.sequence              string
registrations[].position.level                 string
registrations[].client                         string
registrations[].unit                           string, optional
registrations[].cookie                         number, optional
registrations[].timeout                        duration, optional
registrations[].on_failure                     string, optional
registrations[].catch_up                       boolean, optional
registrations[].no_catch_up                    boolean, optional
registrations[].makes_master                   boolean, optional
registrations[].primary                        boolean, optional
registrations[].renewal                        boolean, optional
registrations[].part_of                        number, optional
registrations[].caller                         string, optional
registrations[].ends_with_unit                 boolean, optional
registrations[].serves_in_unit                 boolean, optional
registrations[].pid                            number, optional
registrations[].since                          instant, optional
members[]                                      object
members[].unit                                 string
members[].target                               string
members[].outcome                              string
members[].reason                               string, optional
members[].ended                                boolean, optional
operations[]                                   object
operations[].id                                number
operations[].kind                              string
operations[].node                              string
operations[].mode                              string, optional
operations[].to                                string, optional
operations[].by                                string
operations[].reason                            string, optional
operations[].step                              string
operations[].result                            string
operations[].error                             string, optional
operations[].started                           instant
operations[].ended                             instant, optional
operations[].waiting                           boolean, optional
operations[].unit                              string, optional
operations[].failures                          string, optional
pending[]                                      object
pending[].tag                                  number
pending[].registration                         object, like registrations[]
pending[].position                             object
pending[].position.sequence                    string
pending[].position.level                       string
pending[].noboot                               boolean
pending[].failover                             boolean, optional
pending[].initial                              boolean, optional
pending[].catch_up                             boolean, optional
pending[].owed                                 boolean, optional
pending[].peer                                 object, optional
pending[].peer.node                            string
pending[].peer.address                         string
pending[].peer.event                           string
pending[].info                                 object
pending[].info.node                            string
pending[].info.cluster                         string
pending[].info.state                           string
pending[].info.role                            string
pending[].info.term                            number
pending[].info.master                          string
pending[].info.vice                            string
pending[].started                              instant
pending[].deadline                             instant
missed_callbacks[]                             object, optional
missed_callbacks[].component                   string
missed_callbacks[].position                    object
missed_callbacks[].position.sequence           string
missed_callbacks[].position.level              string
missed_callbacks[].unit                        string, optional
missed_callbacks[].reason                      string
missed_callbacks[].unreachable                 boolean, optional
syncing                                        boolean, optional
lost_targets[]                                 string, optional
checks[]                                       object, optional
checks[].name                                  string
checks[].kind                                  string
checks[].target                                string
checks[].unit                                  string, optional
checks[].state                                 string
checks[].failures                              number, optional
checks[].output                                string, optional
checks[].failure                               string, optional
checks[].since_start                           boolean, optional
checks[].never_passed                          boolean, optional
checks[].occupied                              boolean, optional
checks[].stop_time                             duration, optional
checks[].not_serving                           boolean, optional
checks[].answers_wrongly                       boolean, optional
checks[].backlog                               boolean, optional
checks[].untested                              boolean, optional
checks[].peer_lost                             boolean, optional
checks[].weight                                string, optional
checks[].of_node                               boolean, optional
faults[]                                       object, optional
faults[].kind                                  string
faults[].name                                  string
faults[].text                                  string, optional
faults[].expected                              boolean, optional
version                                        string
quorate                                        boolean
lease_remaining_usec                           number
headless                                       boolean
config_hash                                    string
need_reload                                    boolean
problems[]                                     string
nodes[]                                        object
nodes[].node                                   string
nodes[].state                                  string
nodes[].role                                   string
nodes[].term                                   number
nodes[].eligible                               boolean
nodes[].qualified                              boolean
nodes[].self                                   boolean
nodes[].address                                string, optional
nodes[].resolved_ip                            string, optional
nodes[].networks[]                             object, optional
nodes[].networks[].network                     number
nodes[].networks[].address                     string
nodes[].networks[].silent[]                    string, optional
nodes[].vote                                   boolean
nodes[].witness                                boolean, optional
nodes[].second_vote                            boolean, optional
nodes[].vote_pending                           boolean, optional
nodes[].unlisted                               boolean, optional
nodes[].other_cluster                          boolean, optional
nodes[].alive                                  boolean
nodes[].suspect                                boolean, optional
nodes[].heard                                  instant, optional
nodes[].reached                                string
nodes[].reached_any                            boolean
nodes[].version                                string, optional
nodes[].config_hash                            string, optional
nodes[].in_step                                boolean
nodes[].differs[]                              string, optional
nodes[].why                                    string, optional
nodes[].problem                                object, optional
nodes[].problem.kind                           string
nodes[].problem.severity                       string
nodes[].problem.node                           string, optional
nodes[].problem.unit                           string, optional
nodes[].problem.text                           string
nodes[].problem.commands[]                     string, optional
nodes[].problem.forceable                      boolean, optional
nodes[].faults[]                               object, optional
nodes[].faults[].kind                          string
nodes[].faults[].name                          string
nodes[].faults[].text                          string, optional
nodes[].faults[].expected                      boolean, optional
nodes[].handicap                               number, optional
nodes[].unproven                               boolean, optional
nodes[].out_of_sync[]                          string, optional
nodes[].port_closed                            boolean, optional
nodes[].state_lags                             boolean, optional
diagnosis[]                                    object, optional, like nodes[].problem
taken_over_by                                  string, optional
election                                       string
why                                            string, optional
why_kind                                       string, optional
voters                                         number
voters_heard                                   number
votes                                          number, optional
config_generation                              number, optional
message_version                                number, optional
port_unconfirmed                               boolean, optional
clusters[]                                     object, optional
clusters[].nodes[]                             string
clusters[].master                              string, optional
clusters[].has_services                        boolean
clusters[].other_key                           boolean, optional
services[]                                     object, optional
services[].name                                string
services[].kind                                string
services[].unit                                string, optional
services[].node                                string, optional
services[].target                              string
services[].state                               string
services[].reason                              string, optional
services[].wanted                              boolean
services[].optional                            boolean, optional
services[].kept_stopped                        boolean, optional
services[].end_unseen                          boolean, optional
services[].group                               string, optional
client_probes[]                                object, optional, like checks[]
outage                                         string, optional
outage_cause                                   object, optional
outage_cause.kind                              string
outage_cause.node                              string
outage_cause.name                              string, optional
recovery[]                                     object, optional
recovery[].action                              string
recovery[].unit                                string, optional
recovery[].to                                  string, optional
recovery[].at                                  instant, optional
recovery[].attempt                             number, optional
recovery[].damped                              boolean, optional
recovery[].in_upgrade                          boolean, optional
recovery[].unconfigured                        boolean, optional
decisions[]                                    object, optional
decisions[].action                             string
decisions[].unit                               string, optional
decisions[].to                                 string, optional
decisions[].at                                 instant, optional
decisions[].attempt                            number, optional
decisions[].damped                             boolean, optional
decisions[].in_upgrade                         boolean, optional
decisions[].unconfigured                       boolean, optional
decisions[].fault                              object, optional
decisions[].fault.kind                         string
decisions[].fault.name                         string
decisions[].fault.text                         string, optional
decisions[].fault.expected                     boolean, optional
decisions[].withheld                           boolean, optional
decisions[].taken_at                           instant, optional
decisions[].rule                               string
decisions[].why                                string
decisions[].advice                             string, optional
replication[]                                  object, optional
replication[].component                        string
replication[].has_set                          boolean
replication[].accepted_losses                  number
replication[].voter                            string, optional
replication[].restored_master                  boolean, optional
replication[].replicas[]                       object
replication[].replicas[].node                  string
replication[].replicas[].lag_bytes             number
replication[].replicas[].state                 string, optional
replication[].replicas[].obstacle              string, optional
replication[].replicas[].freshness             string, optional
replication[].replicas[].excluded              boolean, optional
replication[].replicas[].in_sync               boolean
replication[].replicas[].silent                boolean, optional
replication[].group                            string, optional
set_aside[]                                    object, optional
set_aside[].node                               string
set_aside[].component                          string
set_aside[].path                               string
set_aside[].reason                             string, optional
set_aside[].bytes                              number
set_aside[].old                                boolean, optional
data_chosen                                    boolean, optional
checkpoints[]                                  object, optional
checkpoints[].component                        string
checkpoints[].version                          number
checkpoints[].term                             number
checkpoints[].size                             number
checkpoints[].group                            string, optional
fence_devices[]                                object, optional
fence_devices[].name                           string
fence_devices[].node                           string
fence_devices[].agent                          string
fence_devices[].method                         number
fence_devices[].state                          string
fence_devices[].error                          string, optional
fence_devices[].checked_at                     string, optional
fence_devices[].checking                       boolean, optional
succession                                     object, optional
succession.master                              string
succession.successor                           string
succession.ready                               boolean
succession.why                                 string, optional
succession.by_probe                            boolean, optional
succession.probe                               string, optional
succession.fencing                             boolean, optional
guarantee                                      object, optional
guarantee.kind                                 string
guarantee.text                                 string
pause                                          object, optional
pause.master                                   string
pause.by                                       string
pause.reason                                   string, optional
pause.since                                    string
pause.until                                    string
pause.obstacle                                 string, optional
holder                                         object, optional
holder.node                                    string, optional
holder.term                                    number, optional
holder.watchdog_wait_usec                      number, optional
holder.fence_device                            boolean, optional
holder.waits_for[]                             string, optional
group                                          string, optional
groups[]                                       object, optional
groups[].name                                  string
groups[].master                                string
groups[].vice                                  string
groups[].term                                  number
groups[].state                                 string
groups[].role                                  string
groups[].serving                               boolean
groups[].outage                                string, optional
groups[].diagnosis[]                           object, optional, like nodes[].problem
clock                                          object, optional
clock.calendar_usec                            number
clock.lease                                    number
clock.boot                                     instant, optional
own_addresses[]                                object, optional
own_addresses[].interface                      string
own_addresses[].ip                             string
cluster_services[]                             object, like services[]
cluster_checks[]                               object
cluster_checks[].node                          string, optional
cluster_checks[].group                         string, optional
cluster_checks[].name                          string
cluster_checks[].kind                          string
cluster_checks[].target                        string
cluster_checks[].unit                          string, optional
cluster_checks[].state                         string
cluster_checks[].failures                      number, optional
cluster_checks[].output                        string, optional
cluster_checks[].failure                       string, optional
cluster_checks[].since_start                   boolean, optional
cluster_checks[].never_passed                  boolean, optional
cluster_checks[].occupied                      boolean, optional
cluster_checks[].stop_time                     duration, optional
cluster_checks[].not_serving                   boolean, optional
cluster_checks[].answers_wrongly               boolean, optional
cluster_checks[].backlog                       boolean, optional
cluster_checks[].untested                      boolean, optional
cluster_checks[].peer_lost                     boolean, optional
cluster_checks[].weight                        string, optional
cluster_checks[].of_node                       boolean, optional
group_replication[]                            object, optional, like replication[]
cluster_decisions[]                            object, optional
cluster_decisions[].node                       string
cluster_decisions[].group                      string, optional
cluster_decisions[].rule                       string, optional
cluster_decisions[].text                       string
cluster_decisions[].advice                     string, optional
attention[]                                    string
node_reasons[]                                 string, optional
```

## cssc nodes, registrations, members, operations

These commands print the arrays _nodes_, _registrations_, _members_ and _operations_ of the status. The calls that
a component has missed are in _missed\_callbacks_ of the status; _unreachable_ means that later runs will miss them too.
*cssc sequence show* prints _run_ of the status, or null. *cssc service list* and *cssc address list* print elements of
_cluster\_services_, and *cssc check list* those of _cluster\_checks_.

## cssc group list

An array like _groups_ of the status, with the group _default_ first. *state* and *role* are those of this node.

Unless a group is selected, *cssc status* describes the default group, and _groups_ has the others. _cluster_services_, _cluster_checks_
and the entries of the log then cover all groups; their *group* is absent for the default one. _diagnosis_ has the problems of the others
as _group-failed_ or _group-degraded_. If the default group has nothing to run, its lack of a master is only a warning.
_group_replication_ has the replicas of the others. In the status of a named group, *of_node* marks the checks that count for every group.

## cssc log

*entries* has the oldest first. *kind* is _master_, _no-master_, _two-masters_, _outage_, _serving_, _node-lost_, _node-left_, _node-back_,
_boot_, _failure_, _recovery_, _missed-call_, _fence_, _in-sync_, _operation_, _configuration_ or _command_. *time* is by the clock of the
first node in *seen_by*. *operation* is the kind of an operation that has begun. *lost* is the master whose loss has caused an election, and
*since* the time when the services were last known to work. *not_shown* has the nodes that did not answer, and *missing_until* the time up
to which a node's own entries are lost.

; schema: log
```
entries[]                                      object
entries[].time                                 string
entries[].kind                                 string
entries[].text                                 string
entries[].by                                   string, optional
entries[].node                                 string, optional
entries[].unit                                 string, optional
entries[].term                                 number, optional
entries[].generation                           number, optional
entries[].operation                            string, optional
entries[].lost                                 string, optional
entries[].since                                string, optional
entries[].seen_by[]                            string
entries[].group                                string, optional
not_shown[]                                    object
not_shown[].node                               string
not_shown[].reason                             string
missing_until                                  object, optional
```

## cssc history

An array of runs; *cssc history* _RUN_ prints a single one. The instants of a run refer to the
boot in which it ran: *started* is the same moment as *started_at*.

; schema: history
```
run                                            number
node                                           string, optional
sequence                                       string
role                                           string
from                                           string, optional
to                                             string, optional
term                                           number
cause                                          string
operation                                      number, optional
operation_kind                                 string, optional
operation_reason                               string, optional
lost_lease                                     boolean, optional
outcome                                        string
reason                                         string, optional
started                                        instant
ended                                          instant
levels[]                                       object
levels[].level                                 string
levels[].entered                               instant
levels[].reached                               instant, optional
levels[].waits[]                               object, optional
levels[].waits[].phase                         string
levels[].waits[].reason                        string, optional
levels[].waits[].since                         instant
levels[].waits[].until                         instant, optional
levels[].participants[]                        object, like status run.participants[]
incarnation                                    string, optional
started_at                                     string, optional
ended_at                                       string, optional
shortened                                      boolean, optional
```

## cssc plot

*loss* describes the lost master of a failover: when the services were last known to work, when the next master was elected, and
when its services worked.

; schema: transition
```
title                                          string
cause                                          string
first_term                                     number
last_term                                      number
started_at                                     string
ended_at                                       string
not_shown[]                                    object
not_shown[].node                               string
not_shown[].reason                             string
runs[]                                         object, like history
loss                                           object, optional
loss.node                                      string
loss.at                                        string
loss.elected_at                                string
loss.served_at                                 string, optional
```

## cssc blame

An array of:

; schema: blame
```
took_usec                                      number
node                                           string
run                                            number
sequence                                       string
level                                          string
kind                                           string
name                                           string
stop                                           boolean, optional
outcome                                        string
reason                                         string, optional
```

## cssc events, and commands that follow an operation

An event has the arguments of the signal by name:

; schema: event
```
event                                          string
at                                             string
fields                                         object, optional
```

A command that follows an operation prints this line last:

; schema: result
```
operation                                      number
kind                                           string
node                                           string
mode                                           string
result                                         string
text                                           string, optional
error                                          string, optional
```

## cssc shutdown, lock, unlock, start with --dry-run

*description* is *plan* as a terminal shows it. *plan_id* is for *--plan*.

; schema: plan
```
kind                                           string
node                                           string
mode                                           string
plan[]                                         string
description[]                                  string, optional
plan_id                                        string, optional
```

## cssc explain

; schema: explain
```
node                                           string
role                                           string
state                                          string
reasons[]                                      object
reasons[].about                                string
reasons[].bad                                  boolean
reasons[].kind                                 string, optional
reasons[].text                                 string
reasons[].do[]                                 string
```

## cssc keys list, rotate, remove

An array of:

; schema: keys
```
key                                            string
primary                                        boolean
nodes[]                                        string
missing[]                                      string
```

## cssc insync get, add, remove

*cssc insync list* prints _replication_ of the status. There, a _lag\_bytes_ of -1 means unknown.

; schema: insync
```
component                                      string
members[]                                      string
```

## cssc checkpoint get, set, delete

Only *get* prints _data_, in base64. _version_ is 0 if there is no checkpoint. *cssc checkpoint list* prints _checkpoints_ of the status.

; schema: checkpoint
```
component                                      string
version                                        number
term                                           number
data[]                                         number, optional
```

## cssc init

*changed* is false if *plan* is empty; after *--dry-run* it says whether the command would change anything. *address*, *token*
and *command* are those of *cssc token*. They are empty after *--dry-run*, and in a cluster of one node.

; schema: init
```
action                                         string
changed                                        boolean
cluster                                        string
node                                           string
plan[]                                         string
warnings[]                                     string
address                                        string
token                                          string
command                                        string
```

## cssc join

*changed* and *plan* are as for *cssc init*. *generation* is that of the installed configuration, and may be 0 after *--dry-run*.
*base* is 0 and *nodes* is empty.

; schema: join
```
action                                         string
changed                                        boolean
cluster                                        string
node                                           string
plan[]                                         string
generation                                     number
base                                           number
nodes[]                                        object
nodes[].node                                   string
nodes[].state                                  string
nodes[].generation                             number
nodes[].detail                                 string, optional
```

## cssc token

*command* is the line to run on the joining machine. *token* is empty in a cluster without encryption.

; schema: token
```
address                                        string
token                                          string
command                                        string
```

## cssc witness token

*command* is the line to run on the machine of the witness.

; schema: witness-token
```
name                                           string
token                                          string
command                                        string
```

## cssc apply, config rollback, config end-compat, and the changes of service, address, node and witness

*action* is the command, such as _apply_ or _service add_. *changed* says whether it has changed anything, or with *--dry-run*
whether it would. *join* is the command for the node of *cssc node add*; it contains the key of the cluster.
After *cssc witness add* or *replace*, it is the command for the witness.

*generation* is the agreed generation after the command, and *base* the one that the plan was made for. *nodes* is empty
after *--dry-run* and *--no-wait*. The state of a node is _active_, _pending_, _away_ or _failed_. Once the change is
accepted, the document is also printed if the exit status is not 0. If *cssc service restart* or *cssc service start* leaves
the configuration as it is, the generations are 0, and *nodes* has those that run the unit. After *cssc config end-compat* they
are 0, and *nodes* is empty.

; schema: apply
```
action                                         string
changed                                        boolean
plan[]                                         string
generation                                     number
base                                           number
nodes[]                                        object
nodes[].node                                   string
nodes[].state                                  string
nodes[].generation                             number
nodes[].detail                                 string, optional
join                                           string, optional
```

## cssc drill

*result* is _planned_ after *--dry-run*, _passed_, _failed_ or _interrupted_. *master* is the master before the drill. *master_after* is missing unless
a node is confirmed to serve afterwards. *client* has sent the requests. Once the drill has begun, the document is printed with any exit status.

; schema: drill
```
group                                          string, optional
master                                         string
standby                                        string
master_after                                   string, optional
plan[]                                         string
result                                         string
client                                         string
targets[]                                      object
targets[].url                                  string
targets[].requests                             number
targets[].failures                             number
targets[].longest_gap_ms                       number
```

## cssc migrate

*result* is _planned_ after *--dry-run*, _moved_ if cssc has the addresses, _undone_ if the old tool has them again, or _unfinished_.
Once the first step has begun, the document is also printed if the exit status is not 0.
*no_failover* says why the cluster would not survive the loss of its master after a move that has succeeded.

; schema: migrate
```
tool                                           string
plan[]                                         string
result                                         string
no_failover                                    string, optional
drill                                          object, optional, like drill
group_drills[]                                 object, optional, like drill
```

## cssc config show

*confirmed* is false if the cluster has not confirmed the text, for example without a master; the text may then be outdated. *at* is in RFC 3339.

; schema: config
```
generation                                     number
text                                           string
by                                             string
reason                                         string, optional
at                                             string
changes[]                                      string, optional
confirmed                                      boolean
warnings[]                                     string
```

## cssc config history

; schema: confighistory
```
entries[]                                      object
entries[].generation                           number
entries[].text                                 string
entries[].by                                   string
entries[].reason                               string, optional
entries[].at                                   string
entries[].changes[]                            string, optional
confirmed                                      boolean
```

## cssc keys generate

; schema: keyfile
```
file                                           string
```

## cssc import

; schema: import
```
complete                                       boolean
configuration                                  string
findings[]                                     object
findings[].kind                                string
findings[].file                                string, optional
findings[].line                                number, optional
findings[].text                                string
```

## cssc verify

; schema: verify
```
ok                                             boolean
files[]                                        string
findings[]                                     object
findings[].severity                            string
findings[].check                               string
findings[].file                                string, optional
findings[].line                                number, optional
findings[].column                              number, optional
findings[].key                                 string, optional
findings[].text                                string
```

## cssc doctor

The checks and verdicts are those of the plain output.

; schema: doctor
```
ok                                             boolean
passed                                         number
warnings                                       number
failures                                       number
skipped                                        number
results[]                                      object
results[].check                                string
results[].verdict                              string
results[].kind                                 string, optional
results[].text                                 string
results[].do[]                                 string
```

## cssc report

; schema: report
```
file                                           string
bytes                                          number
parts[]                                        object
parts[].name                                   string
parts[].source                                 string
parts[].read_at                                string
parts[].took_usec                              number
parts[].bytes                                  number
parts[].cut                                    boolean, optional
parts[].hidden                                 number, optional
parts[].error                                  string, optional
```

## cssc merge

; schema: merge
```
action                                         string
changed                                        boolean
nodes[]                                        string
plan[]                                         string
```

## cssc pause

; schema: pause
```
action                                         string
until                                          string
missed[]                                       string
```

## cssc resume

; schema: resume
```
action                                         string
changed                                        boolean
warnings[]                                     string
plan_id                                        string, optional
```

## cssc attach

; schema: attach
```
unit                                           string
targets[]                                      string
warnings[]                                     string
```

## cssc alert test

; schema: alert
```
alert                                          string
unit                                           string
```

## cssc fence list, cssc fence check

An array of the devices; *from* is the node that would use one.

; schema: fencelist
```
name                                           string
node                                           string
agent                                          string
method                                         number
state                                          string
error                                          string, optional
checked_at                                     string, optional
checking                                       boolean, optional
from                                           string
```

## cssc fence test, cssc fence on, cssc fence history

One attempt, or for *cssc fence history* a list, newest first. The action is off, on or test. The outcome is running,
confirmed, failed, canceled or interrupted. The effect of a confirmed power-off is switched-off, was-off or off-or-suspended.
The JSON of *cssc history* has only the runs of sequences.

; schema: fenceattempt
```
id                                             number
node                                           string
target                                         string
action                                         string
cause                                          string
term                                           number
started_at                                     string
took_usec                                      number
outcome                                        string
error                                          string, optional
steps[]                                        object
steps[].device                                 string
steps[].agent                                  string
steps[].action                                 string
steps[].took_usec                              number
steps[].state                                  string
steps[].error                                  string, optional
steps[].effect                                 string, optional
```

## cssc version

; schema: version
```
cssc                                           string
agent                                          string
go                                             string
```

# FILES

manifest.json
	Part of the archive that *cssc report* writes. Its array _parts_ has the same fields as in the
	output of *cssc report*.

# EXAMPLES

List the kinds of the problems that affect services or a takeover:

```
cssc status --json | jq -r '.diagnosis[]? | select(.severity == "error") | .kind'
```

# SEE ALSO

*cssc*(1), *org.cssc.Agent1*(5)
