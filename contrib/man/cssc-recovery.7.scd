cssc-recovery(7)

# NAME

cssc-recovery - what cssc does about a fault, and why

# DESCRIPTION

The recovery follows five principles:

. *The operator's word stands*: a pause, a lock, a stop, an upgrade, a setting.
. *One clock.* A service serves or does not, whatever the reason. A database keeps its times to start and to stop.
. *Move only to a node that is better now.*
. *What no standby can show gets one attempt on each node*, and more only while nobody is served.
. *Otherwise restart in place*, with growing delays.

_failover.md_ and _everyday.md_ in /usr/share/doc/cssc/docs have examples. *cssc-safety*(7) covers the loss of a whole node.

*If the failing service or check also runs on a standby, its result there decides.* If it works there now, cssc fails over at once, whatever
has failed there before. If it works on no other node, the master stays.

For a service of all nodes, only whether it serves now counts. So the address also moves while the unit is restarted or in its start period,
once the check has not passed for *fall* attempts and at least a second. If the move would also stop a service or a primary of the master
alone, a stop or a restart gets 5 s more; a timer and an optional unit do not count. The master waits for the start period only if the
check sets *start_period*. A move for a stop or a restart by hand counts against no later fault.

*A service of the master alone gets one failover attempt*, because no standby can show whether it would work. If the fault appears on the
new master within 30 s, it is _shared_. A process that still answers then gets no further attempt within *flap_window* (10 minutes), because
each attempt interrupts its other clients. Neither does one that is only busy. Any other fault counts as new if the service had worked for 30 s.

The limit of one attempt also applies where the result on a standby misleads:

- The service is too busy to accept connections, or too busy to answer within 10 s of a failover. A standby has no clients, and the load
  would follow the address.
- A *ping* check fails. A path that loses some packets passes on each node at times.
- The master has reached *flap_limit*, so the results have misled before.

# WHAT A NODE DOES

For each fault, the first situation that applies counts.

*weak check*: the role stays, and the unit is left alone
	A check that only the master runs is *minor* or has never passed. It is then more likely to have a typo than to have found a fault.
	Where other nodes run such a check too, it can move the role, but restarts nothing.

*report only*: the role stays, and the unit is left alone
	*on_member_failure* says so.

*optional*: the role stays, and the unit is restarted if it has crashed
	The node serves without it. A failed first start, a failing check and an unhealthy component are only reported. A job that has exited
	with status 0, and was no server, has done its work.

*new service*: the role stays, and the unit is restarted
	The service was added, and has never run on any node. It probably has a mistake, and no client depends on it yet. It also keeps no
	address and no older service from starting, unless it is a mount. It has run once its check has passed, or else after a second.

*shared*: the role stays, and the unit is restarted unless it answers or works
	The fault has followed the role, or all nodes have it, and some clients are still served. Another failover would only interrupt them.
	If the errors outlast their cause, the status suggests *cssc service restart*, since no check can tell them from a maintenance page.

*kept stop*: the role stays, and the unit is restarted
	Somebody has stopped a service of the master alone that is no timer, which the next master would start. That service is not restarted; see *STOPS*.

*interrupted*: the role stays, and the unit is restarted
	A service of the master alone fails while another service is stopped, by *systemctl* or by *cssc service stop*, or up to 15 s later.
	It may need that service, and would then fail on any node. So a start that fails in that time marks no node either. Because
	*cssc service stop* may be meant for good, a service that has outlived it by 15 s gets one failover attempt if a restart does not help.
	If you know that it does not need the stopped one, run the *cssc switchover* that the status names.

*restart only*: the role stays, and the unit is restarted
	*on_member_failure* says so, as it does by default on a standby.

*forced*: the role returns after 30 s if the fault is certain, and the unit is restarted
	An operator has switched over to this node despite the fault, and may know that a check is wrong. Only a lost carrier, a dead switch
	port and a unit that does not run are certain.

*down everywhere*: each node gets an attempt within 40 s, and the unit is restarted
	The fault is shared, and no client is served. An attempt then costs nothing, and only an attempt finds a node that has been repaired.

*flap limit*: cssc fails over only if clients suffer and a restart fails, and the unit is restarted
	The node has handed over *flap_limit* times (3) within *flap_window* for this unit or check, so failovers do not seem to help. A fault
	that follows the address, as that of a full proxy does, moves nothing more in that time. Any other that a standby does not have still does.

*own fault*: cssc fails over to the healthiest node, and otherwise the unit is restarted
	That node must be healthier than the master. While no client is served, an equal or unreachable node will do, as nothing can get worse.

A lost carrier and a unit that does not start are tried on every node, because neither load nor a backend causes them. A dead unit is started
again within 5 s, however often, so that a repair needs no command. From the third failure in a row, also on different masters, the status
reports that, until the unit has worked twice as long as the last time.

# RULES

*cssc status*, *cssc explain* and the journal name the rule behind each decision. The situations above are rules, and those below can delay or
forbid what a situation allows. If several rules delay a step, the one with the longest wait decides.

## Safety

- *no lease*: without a master that has its lease, no role is handed over and no unit of a role starts.
- *stuck unit*: a unit has survived SIGKILL, and the next master must not start it beside that process.
- *lower level*: the unit may need a unit or callback of a lower level, which has not started.
- *other job*: another start or stop is in progress, and must end first.
- *operation*: a sequence or an operation is in progress, and must end first.

## 1. The operator's word stands

The situations *report only*, *restart only*, *optional*, *kept stop*, *interrupted* and *forced*, and:

- *pause*: the cluster is paused, because an operator is working on it.
- *locked*: the node is locked, because an operator is working on it.
- *stopped*: what somebody has stopped stays stopped, because they may be restoring its files.
- *upgrade*: a package manager has stopped the unit, so it is started when that has finished.
- *side effect*: the unit has stopped along with one that it requires, so it is started when that is back.
- *held*: the fault holds a sequence, so on_failure decides what is repeated.
- *failback*: a preferred node gets the role back when it has been healthy for the time that failback sets.
- *switched over*: an operator has moved the role away from the preferred node, which suspends failback.

## 2. One clock

The situation *weak check*, and:

- *transition*: the unit is being stopped or started, which is a fault only if it fails.
- *no verdict*: after a start, a check has its start_period to pass (90 s by default), and until then its unit is left alone.
- *slow start*: a component, a retry, or the stop or restart of a service of all nodes may only be slow, so it gets a few seconds.
- *working*: the unit computes or waits for a disk without pause, so it gets its TimeoutStopSec= to answer again.

## 3. Move only to a node that is better now

The situation *own fault*, and:

- *no successor*: no other node can take over.
- *same fault*: the other node has the same fault now, or has failed to start the unit, which a restart here may repair.
- *no gain*: the faults of the other node weigh as much as those of this one, or more. Against a crash, a service that did
  not start there counts too.
- *doubt*: a check or unit of the other node has not passed yet, and gets 20 s, or any time while clients here are served.
- *settling*: clients lose little meanwhile, so the other node gets 0.2 s to report the same fault.
- *new master*: a node that is becoming master gives the others 2 s to report the same fault.
- *ending*: a fault has just ended on the other node, and may end here too.
- *uncertain*: the other node is unreachable, and a master steps down only for a certain fault that clients notice.

## 4. One attempt on each node

The situations *new service*, *shared*, *down everywhere* and *flap limit*, and:

- *next turn*: the role has moved for this fault before, so the next attempt is made only while no client is served.
- *failed start*: promote has failed before anything was served, so another node may as well try.
- *back-off*: after a failed promote the node takes no role for a while, so that another node gets its attempt.
- *refused*: the last handover was refused or has failed, so the next request waits.
- *stepped down*: no node took over at its last chance, so the master steps down again only after 40 s without service.

## 5. Otherwise restart in place

- *move first*: the role is about to move, and a restart would delay that.
- *restarting*: a restart in place is in progress, and may end the fault.
- *no unit*: the fault belongs to no unit that systemd can load, so there is nothing to restart.
- *restart delay*: the restarts of a unit are up to 5 s apart, so that a broken one does not load the node.
- *warm-up*: the unit has not answered since its restart and may only be slow, so each attempt gets twice as long.
- *still answers*: the unit still answers or works, so it gets 10 s after the fault, or after the stop of another service.

# STEPPING DOWN

A master with a lost carrier, a dead switch port or a unit that does not start steps down even if it cannot reach a standby, because that
standby may still be working. If no node takes over within three leases, it becomes master again. It repeats that every 40 s while some
clients get nothing.

The master does not step down in a pair with _hold_ or _fence_, where the other node would need its vote, nor if a third voter cannot reach
the other node either.

# RANKS

The healthiest node becomes the vice and is elected first, and a switchover to a less healthy node needs *--force*. Faults rank by what
clients lose, and no number of lesser faults outweighs a greater one:

. *Clients do not reach the node*: a link, ping or network check fails. A link counts twice, because it cannot be the gateway's fault.
. *Services do not work*: a unit has failed or is missing, its check fails, a component is unhealthy, or _promote_ has just failed. A
  resource, mount or address counts as all services, since they depend on it.
. *Clients notice nothing now*: another check fails, a unit fails that a master does not need, or a start has failed earlier.

A unit is _optional_, and causes no fault, if its _[[component]]_ or its level has *on_failure = "continue"*. The same setting for a whole
sequence only lets the run go on, because it would otherwise hide every dead service.

A start has also failed if the service exits with an error within a second, or dies before its check has passed. Such a failure, and even a
dead optional unit, keeps the vice of a pair from powering off the master, where the unit may be working.

# STOPS

A unit that somebody has stopped stays stopped. A stop needs evidence: a stop job, as from *systemctl stop*, or a server that announces its
stop to systemd and exits with status 0. MariaDB does that after *mariadb-admin shutdown*, but also after any SIGTERM; give such a unit
*Restart=always* if it should come back. An *umount* is a stop too. Every other end is a failure. If a unit ends while the agent does not
run or has no connection to systemd, and systemd's data prove no crash, it stays stopped, and the status says that the cause is unknown.

A stop of the primary of *cssc-postgresql*(8) is the exception: outside a pause, it causes a failover.

The stop belongs to one node. It ends when that node boots, is switched over or locked, or when other nodes have all roles that run the service.

systemd does not show a stop of a unit that has failed, waits for its level, or is already being stopped for a restart. So the agent starts
such a unit. If you stop a unit while it starts, the later levels wait for it, but an address needs only one service of that level.
As under plain systemd, a unit also returns when another one that wants it is started.

The agent undoes a stop only if it was a side effect:

*An upgrade of its package*
	If dpkg or *dpkg-reconfigure* was changing a package that contains the unit or its program, the agent starts the unit when the package
	manager has finished, or after a pause. While dpkg has left that package unconfigured, the unit stays stopped, and the status says so.
	rpm shows neither its packages nor a failed script, so a stop during its run is undone if the unit's file or program has been replaced
	since the unit started.

*The stop of a required unit*
	systemd passes a stop on to units with *Requires=*, *BindsTo=* or *PartOf=*, but not the next start, so the agent starts them. It cannot
	tell *systemctl stop app db* from a stop of db alone; to keep app stopped, stop it first. A unit has failed if it is bound to one that
	has crashed, or if its device has vanished.

It does not undo the stop of an optional unit, or of any unit on a locked node or with *on_member_failure = "report"*. An interrupted
service has failed if it does not start again, or if it survives SIGKILL.

*cssc service* neither stops nor restarts a mount while a service of its level or a later one runs, which would write below the mount point.
Likewise, a service must be stopped before one that it requires, and started after it.

# TIME TO START AND STOP

A unit gets the time that it asks for, because a database may load or save for an hour. The agent ends it sooner only in these cases:

- The master's lease runs out. The unit is killed, because another node is about to start it.
- cssc.toml has a *timeout* for the unit, its level, its sequence or the shutdown.
- *cssc shutdown --force* ends it after 90 s, since a battery may be running out.
- Its check gets no answer, it neither uses CPU time nor waits for a disk, and it asks for no time to stop. It is killed at once, because it
  would ignore SIGTERM. A unit asks for time with a *TimeoutStopSec=* of 10 s or more, with *SendSIGKILL=no*, or if
  *DefaultTimeoutStopSec=* is above 90 s.
- Its demote callback has failed, so it may still be primary.

With *SendSIGKILL=no*, systemd leaves a process that outlasts its time to stop. A handover then fails, and the service is down until that
process ends; *systemctl kill --signal=KILL* ends it. A shorter *timeout* in cssc.toml lets the agent kill it. A restart in place
also kills it.

A service with *Type=oneshot* has no limit for its start unless it sets one. If it is optional, the sequence goes on after 90 s and leaves it
running. A handover always waits for *ExecStop=*, which may undo more than a process.

# CHECK STATES

*passing*
	The first attempt has passed, or *rise* attempts in a row after a failure.

*failing*
	*fall* attempts in a row have failed. With *fall = 1*, cssc may fail over once before the standby notices the same fault.

*idle*
	The unit need not run here, or an operator has stopped it or is restarting it.

*unknown*
	There is no result yet, the unit is reloading, or cssc-check.service does not answer. That proves no fault, so it restarts nothing.
	After a failed attempt, or without that service, the node does not count as ready.

# TCP PORT TESTS

Every 5 s, another node connects to each checked port on the master's addresses. When no node connects three times in a row, the cluster
reports _port-unreached_. If the address answers a ping and the port has worked before, the check _client:ADDRESS:PORT_ also fails, and cssc
fails over once.

If the address refuses the master itself, the service does not listen on it. The cluster reports _port-refused_ if the port has been open on
that address, or if the service listens on the node's own address in that network. The latter does not count if the port has been open on
another address of the master, or another checked port on this address, as with a proxy and its private backend. With _port-refused_,
*cssc status --check* and *cssc doctor* fail. Nothing moves, because the next master would start the service in the same way.

A port is not tested if it listens only on 127.0.0.1, or if no other node has a working interface and an address in that network. Port 3306 is
never tested, because MySQL bans hosts that connect without logging in. If only one other node is on that network, a firewall rule against its
outgoing connections looks like a fault of the master.

Each standby also looks for a stray process on the checked port, because the unit would then fail in a takeover. cssc reports _stray-units_ and
refuses a switchover to that node, but does not stop a process that it has not started.

# LIMITS

- A failover attempt interrupts all services, and can uncover a typo in their files.
- A service of the master alone that starts but never works keeps the role for its start period.
- Without an HTTP or command check, a hang is at most reported; see *SERVERS* in *cssc-units*(7).
- The address waits for a start or a stop that hangs.
- Components, and units of no level, are not restarted.

# EXAMPLES

A service has failed on both nodes of a pair, and you have repaired it on n2. To let n2 try at once, run there:

	$ *cssc sequence retry promote*

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-check*(8), *cssc-safety*(7), *cssc-units*(7)
