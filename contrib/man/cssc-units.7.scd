cssc-units(7)

# NAME

cssc-units - systemd units in the levels of a cluster

# DESCRIPTION

*cssc-generator*(8) creates a systemd target for every level of every sequence. A unit belongs to a level if the level's target wants it.
There are three ways to arrange that:

*cssc service add* _UNIT_
	The usual way, for all nodes. The generator masks the unit's other links, and nothing in /etc/systemd changes. D-Bus activation stays.

*WantedBy=* in the section [Install]
	For a unit that is written for cssc. It reaches every target below, on the nodes where the unit is enabled.

*cssc attach* _UNIT_
	The same for a unit whose file you should not edit. It removes or masks the unit's other links, and disables D-Bus activation;
	*cssc detach* restores that. *systemctl disable* and *systemctl reenable* remove the unit from its level, which *cssc verify* reports.

Type=notify and Type=oneshot report when they are done; Type=simple counts as done at once.

# TARGETS

[[ *target*
:[ *is active while*
|  cssc-init-_L_.target
:  the node has reached level _L_ of init since init last began
|  cssc-master-_L_.target, cssc-vice-_L_.target
:  the node has that role and has reached its level _L_
|  cssc-shut-_L_.target, cssc-promote-_L_.target, cssc-demote-_L_.target, cssc-disqualify-_L_.target, cssc-qualify-_L_.target
:  that level of that sequence is running
|  cssc-ready.target
:  init is complete
|  cssc-master.target, cssc-vice.target, cssc-spare.target, cssc-offline.target
:  the node has that role and has reached all its levels

_L_ is 0, 1, ... up to the configured number of levels, then _last_.

A unit that both the vice's and the master's targets want keeps running during the change of role. Targets that are active only while their
level runs suit oneshot units.

# GROUPS

A _[[group]]_ has its own instance of each target, such as _cssc-master-3@db.target_, of _cssc-guard@.service_ and of
_cssc-hooks@.service_. The files that this page names in _/run/cssc_ are in _/run/cssc/groups/NAME_.

The master and the vice of such a group run only its _[[service]]_ entries and the units of cssc and its adapters. Any other link of their
targets is masked, because another node could have enabled that unit for another group. The unit gets the drop-in _zz-cssc-unlisted.conf_, whose
condition never holds.

Nothing orders the levels of two groups, except that a node stops its groups before the level 0 of its own _disqualify_ ends.

# ORDER

Levels start one after another. Within a level all units start at the same time, in the order of their own After= and Before=. A unit must
not be ordered After= one of a higher level; *cssc verify* names such units.

At a shutdown the levels of init stop in reverse order, even without the agent. With the same number of levels in init and in shut, a unit
stops at its mirror level, after the callbacks and units of that shut level.

In shut and demote, a unit with a later callback stops after that callback instead, unless it would then outlive a unit of a lower level.
A callback that this rule cannot reach is a problem of the status. When systemd stops the units without the agent, the rule does not apply.

A change of the configuration stops services before it starts others, which may use the same port or files. It also waits for a process that
hangs in the kernel, until systemd gives up on it. With a new role, a unit starts only after the reachable nodes that lose it have stopped
it.

# SEQUENCES

A node that joins runs _init_ in the role that the election has given it. A lock runs _demote_ on a master or vice, and then _disqualify_. A
shutdown runs both where they apply, and then _shut_.

A node is _joining_ until it knows a master, _initializing_ during init, and then _up_. A node that is up but knows no master is _headless_.
Its services keep running, but nothing new starts.

## The stages of a level

. The agent waits for required components, for programs that catch up, and, in init, for the gate.
. It invokes all callbacks and starts the level's own units, in parallel.
. In the master's demote, it stops each service whose callback has not succeeded, because that may still be primary.
. In init and promote, it starts the role's units of this level. In demote and shut, it stops the mirror level.
. In shut, it stops the services of components that have no later shut level.

*Mirror levels* stop each unit before the units that it may need. With the levels 0 to 2, shut level 0 stops init level last, level 1 stops
2, and level 2 stops 1. Level last stops 0 and all that remain, the highest first. Demote does the same for the units of the role.

*The gate* lets a node enter the next init level only when the master has reached the current one, because the node's services may need the
master's. The vice skips the gate at levels that only its role uses, unless *gate_vice* is set.

A level waits for a *required* component, so that a slow program is not passed over. Shut waits at most 10 s. A forced shutdown and a demote
after a lost lease have no time to spare, and do not wait.

## Precedence

The order of precedence is shut, demote, disqualify, qualify, promote, init. An operation cancels a running sequence that comes later in
this list, and otherwise waits for it.

A run is also canceled when it would start the units of the wrong role. Losing the role cancels promote, as does the election of a promoting
vice as master. Gaining or losing a role cancels init, which then starts over. A canceled run stops the units that were starting and closes
its open invocations, before the next run begins.

# A RUN THAT FAILS

The time limit and *on_failure* of a participant each come from the first of these that sets them: the component's configuration, the
level's configuration, the registration, the sequence's configuration. A unit that fails because of a dependency needs the policy too.

A node with a held demote, disqualify or qualify gets no role, because its last change is incomplete. An abort has these effects:

promote
	The node demotes and backs off; see *cssc-agent*(8).

a planned demote
	The node promotes again, and the operation fails.

qualify, disqualify
	The lock returns to its previous state, and the operation fails.

init
	The node stays _initializing_ until *cssc sequence retry init* or a new role.

shut, or a demote that no operation requested
	The run continues, because it cannot be undone.

## A start that fails

A _[[service]]_, resource or address that fails in init does not hold the run, nor does a _[[service]]_ in promote. Any other failure aborts
a promote to master only if no service works. The master hands over if a healthier node can take over. Until then:

- The node retries what has failed. Higher levels wait, because they may depend on it. An address still starts if another service of the
  failed level runs, so that clients reach that service.
- Nothing starts above a mount or resource that has failed or stopped later, since it could write to the wrong disk.
- The run ends without the units that wait. It stays at a callback or script that has failed or must wait.

An explicit *on_failure* turns these rules off, as does *on_member_failure = "report"*.

## A master that cannot start

No policy keeps the master role on a node that cannot start, because clients would wait beside a working standby. A node is unhealthy while
its init or its promote to master is held or retried, and after an aborted init. It is also unhealthy when a component that init requires
has been missing for 5 s. A master that is up needs that component only at its next promote.

Such a node is elected only if there is no healthier candidate. As master, it hands over to a healthier node after 5 s, or after 2 s for a
missing component, even if that node is still in its init. With _hold_, the role stays for *flap_window* after one attempt on each node; see
*cssc-recovery*(7).

# WHAT COUNTS AS DONE

[[ *the unit*
:[ *counts as*
|  is active, or is a oneshot that succeeded
:  done
|  was active before
:  already
|  has a condition that is not met
:  skipped; a _[[service]]_ has failed, unless it is optional
|  has no unit file
:  skipped; *cssc status* warns. A master that runs no other service adds no address above a missing _[[service]]_.
|  is masked
:  nothing: it is ignored
|  failed, timed out, was killed, or needs something that failed
:  failed
|  takes longer than a *timeout* in *cssc.toml*(5), without progress
:  failed, and is stopped

StartLimitBurst= does not apply to the agent's starts.

# SLOW STARTS AND STOPS

*TIME TO START AND STOP* in *cssc-recovery*(7) has the main rules. The agent also kills the processes that *KillMode=* has left behind after
one more *TimeoutStopSec=*, and gives up on a unit that has survived SIGKILL for 10 s, or on a resource whose stop still fails after 90 s.

A service can extend a *timeout* with EXTEND_TIMEOUT_USEC=, see *sd_notify*(3). For each service that may send notifications, the agent goes
by its *TimeoutStartSec=* or *TimeoutStopSec=*:

[[ *the service's timeout is*
:[ *the time limit of its level*
|  no longer than that limit
:  is left to systemd: the service has as long as it keeps asking
|  longer
:  counts again from each new STATUS= of the service
|  infinity
:  applies unchanged

If a service sends no STATUS= and you lower its time limit, lower its timeout as well.

After the lease has run out and with *cssc shutdown --force*, a unit has the time limit of its level, and nothing extends that.
*cssc switchover* still waits only for the configured time limits of the next master, whose promote then continues.

# AFTER THE START

The agent watches each unit of a level as long as its target is active. The unit has failed if it has stopped and
systemd does not restart it, whether systemd marks it as failed or its main process exited with any status. These cases are not failures:

- *Restart=* starts the unit again, unless it is in a restart loop
- a service with *Type=oneshot* has finished, or *RemainAfterExit=yes* keeps it active
- a job has stopped the unit, as with *systemctl stop*, or it has announced a clean exit; it stays stopped, see *cssc-recovery*(7)
- a service that has a socket, a timer or a path unit exits with status 0
- a service that states no *Type=* exits with status 0 within the time limit of its level, and is no server; see *SERVERS*

Give a script *Type=oneshot*, so that its level waits for it. Give a daemon any other type, even *Type=simple*, so that every exit counts as
a failure. A failure during a run is reported at its end.

A unit does not count as running while systemd restarts it. It is in a _restart loop_ when it has exited three times without being active
for a minute in between, whatever *RestartSec=* and the start limit say. A client may exit whenever it loses its server, so the count
begins anew with each master, and when another service is primary again after a restart. For a service that exits regularly, use a timer, or *on_failure =
"continue"*. A stop or restart by hand is never part of a loop, but the next exit is.

*Restart=* also holds during a start: the level waits for up to three attempts, unless *RestartSec=* is a minute or more.

# SERVERS

A service is a _server_ once its processes have listened on a TCP port for 10 s since its start.

A server has failed, although its unit is active, if it has lost all its ports for about 3 s and has no process left. If systemd knows no
main process, it has also failed when a process whose parent is systemd has ended with the last port, and no new one has replaced it. If any
other process of such a unit has ended with the last port, the status only reports _unit-unanswered_. A port is not lost if a process of
root or of the same user has it, as after a start outside the unit.

With *RemainAfterExit=yes*, a server has finished if its main process exits with status 0. systemd does not tell the status of any other
process. So run a job that listens as the main process, or with *Type=forking*, and not in the background of a oneshot service.

The cluster remembers a port of each _[[service]]_ that has been a server without a main process. After any later start, on any node, that
unit has failed if it has no process and nothing listens on the port. While it has processes but no port, the status reports
_unit-unanswered_, from 3 s to 90 s after the start. That memory holds only for an *ExecStart=*, with the scripts that it names, that has
been a server on some node, because a changed unit may need no daemon. Removing the service ends it.

The status also reports _unit-unanswered_ if clients wait or keep arriving at a port of a service that has accepted none for 5 s. That ends
10 s after the last client has left, unless the port's queue is full. The service may only be busy, so that moves and restarts nothing. It
does not apply to a unit with an HTTP or command check.

The agent does not see the port of a socket unit, of another network namespace, or of a process outside the unit, such as a container of
Docker. It needs Linux 5.8 and the unified control group hierarchy.

# KINDS OF UNITS

Timer, path, socket
	The service that it starts has the same role and stops with it, unless that belongs to a level itself. That includes the connections of a
	socket with Accept=yes. The master's status shows a failed run. Add a service together with its enabled socket or timer; on other nodes
	the socket would fail at the first connection. To start or restart a socket, cssc restarts its running service.

Timer with *Persistent=true*
	The next master catches up on a run only if no node has begun it. The job may still be repeated if its master ran cssc 0.7, or lost its
	role within about a second of its start. A job that must never run twice should record its success in a checkpoint.

Mount
	It needs a unit file, not a line in /etc/fstab.

Instance of a template, alias
	Other instances are not affected. A check needs the unit's own name, not an alias.

Init script
	systemd usually misses its exit, so it needs a check unless it listens on a TCP port.

# SUBUNITS

A _subunit_ has *PartOf=* a service or target of a level, and belongs to no level itself. The level waits for its start and stop, and
its failure is that of the service. A subunit need not run if it has an unmet condition, and one that the service does not want counts
only when it fails. If you stop a subunit that the service wants, the service counts as stopped.

A subunit does not affect the service if it has never run, starts on demand, is a oneshot without *RemainAfterExit=*, or is itself a
service of the cluster. *PartOf=* starts nothing, so also add a subunit that is only enabled for the boot. One that you start by hand may go
unwatched for two minutes.

# LIMITS OF LISTED SERVICES

- D-Bus activation can start a service before its level, though not on the wrong node. *cssc service add* shows how to disable it.
- A node that is away during a change runs the unit as before, also after a boot, until it has fetched the configuration.
- On a new node, a running service of _spare_ or _offline_ is not stopped. Stop it yourself, or reboot.
- A unit that also joins a level by *WantedBy=* or *cssc attach* belongs to both, and keeps running there after a removal. To convert
  such a unit without a restart, add the service, and then run *cssc detach UNIT* on each node.

# A STOP THAT FAILS

A unit has stopped when systemd reports it as inactive, or as failed without a process. Processes that remain in the control group of a
master's service, as with *KillMode=process*, get SIGTERM, and the handover waits for them.

If a kill has ended the *ExecStop=* of a oneshot service, that command is _owed_, because its work outlives the unit. The agent repeats it
in a transient service with the unit's user, environment, directories and capabilities, until it succeeds. If you have done the work by hand,
run *systemctl reset-failed* on the unit.

When the agent first starts on a node of a cluster, it stops the running units of the master as *systemctl stop* would. The
elected master starts them again.

While a unit of the master has not stopped, no node that can reach that master takes over, because the unit would run twice. Neither
*on_failure*, *--force* nor *cssc failover* overrides that. What the node does depends on why it was stopping:

a switchover, a lock, or a shutdown without *--force*
	The node promotes again, so that clients are served. The operation fails, and reports the unit.

a failed promote
	The node keeps the lease without serving. *cssc sequence retry promote* lets it serve again, and *cssc shutdown --force* reboots it.

a forced shutdown
	The node keeps the lease. Without *--noboot*, it does so for at most *shutdown.emergency* plus *restart_grace*.

a lost lease
	The node objects to every candidate. Nodes that cannot reach it for a lease take over, since it looks dead to them.

The node keeps retrying, and the cluster elects a master when the stop succeeds. A master that was elected while that node was unreachable
keeps its role, but cannot switch over. Units of the vice delay no other node.

# UNITS OF A ROLE

A unit of the master's or the vice's targets starts only on a node with that role. systemd skips every other start, whoever requests it:
*systemctl start* succeeds, and the journal reports an unmet condition on /run/cssc/role/master or /run/cssc/role/vice. Once a _demote_
begins to stop the master's units, the condition on /run/cssc/demoting skips their starts there too, because they would outlast the role.

The same applies to subunits, and to what a socket, timer or path of the role starts. A unit that both roles want may run in both,
and a unit that another level also wants may run on every node.

A unit that needs such a service starts without it if it has only *Requires=* or *Wants=*. Use *BindsTo=* together with *After=*, or add
that unit to the role as well.

To start a service deliberately without the role, for example for a repair, first make sure that it runs on no
other node. Then mask its condition until the next reboot:

	# *mkdir -p /run/systemd/system/db.service.d*++
# *ln -s /dev/null /run/systemd/system/db.service.d/zz-cssc-role.conf*++
# *systemctl daemon-reload*++
# *systemctl start db.service*

The agent reports the service, but lets it run as long as the condition is masked. Afterwards stop the service, remove the
link, and run *systemctl daemon-reload* again. Until then, *cssc verify* reports the unit as _masked_.

In a cluster of several nodes, the agent also writes /etc/systemd/system/_UNIT_.d/zz-cssc-member.conf for each such unit, and removes it
when the unit no longer has a role. It keeps the unit from starting while /etc/cssc/cssc.toml exists and *cssc-generator*(8) has not run, as
after the removal of the package.

After *cssc service stop*, systemd skips every start of the unit, and of the units that only it starts. The journal names an unmet condition
on /run/cssc/cssc-service-start.

# ROLE AND MASTER IN THE ENVIRONMENT

The agent keeps /run/cssc/role.env up to date, for *EnvironmentFile=* and for shell scripts, neither of which expands anything in its
values. Every user can read it. Each value is in double quotes, as in _CSSC_ROLE="master"_.

A service of a _[[group]]_ that names this file in *EnvironmentFile=* gets the values of its group. A script that opens the file itself
must read _/run/cssc/groups/$CSSC_GROUP/role.env_ there.

[[ *variable*
:[ *value*
|  CSSC_NODE, CSSC_CLUSTER
:  the names of this node and of its cluster
|  CSSC_ROLE
:  master, vice, spare, offline, none (not eligible), or unknown (not in the cluster)
|  CSSC_TERM
:  the newest term that the node knows; see *The term* in *cssc-safety*(7)
|  CSSC_MASTER, CSSC_VICE
:  the names of these nodes
|  CSSC_MASTER_ADDRESS, CSSC_VICE_ADDRESS
:  their _address_ in _[[node]]_, without port and brackets

The file is replaced atomically, before the units start that follow from the change. CSSC_ROLE names the new role from the start of
_promote_, and the old one until its units have stopped. Without a master or a vice, their variables are empty, and CSSC_TERM keeps its
value. A node without a cluster file has no address. A process that keeps running under a new master must read the file again, or register
for _master-change_, see *org.cssc.Agent1*(5).

While the agent is stopped, the file keeps its last values, so it does not prove the role. It does not exist before the agent's first start
in a boot, or if the agent cannot write it, which *cssc status* shows. *EnvironmentFile=-/run/cssc/role.env* tolerates that.

# CONTAINERS, VIRTUAL MACHINES AND OTHER UNITS

Containers, virtual machines and units of *systemd-run*(1) run outside the control group of the service that starts them, and may survive
it. Start them in a slice of the same role and a lower level, as after *cssc service add shop.slice --level 1*. Everything in it then ends
with the role, and is stopped on a node without the role.

[[ *started by*
:[ *option*
|  *docker run*, *podman run*
:  --cgroup-parent=shop.slice
|  *docker compose*
:  cgroup_parent: shop.slice, in every service
|  *podman run* in a service, *podman-systemd.unit*(5)
:  --cgroups=split keeps the container in the service; no slice is necessary
|  *virsh*
:  <resource><partition>/shop</partition></resource>
|  *systemd-run*
:  --slice=shop.slice

*cssc verify* reports a service of a role that uses such a command, in its unit or its start script, or requires Docker, unless it names
such a slice or has its name. A change of the configuration that adds such a command to a role is refused, unless the role has a slice that
no other service uses, or *--force* is given. The status fails if the slice of an active service has no process for 15 s.
*After=docker.service* counts with *RemainAfterExit=yes*. See _containers.md_.

# LOAD BALANCING

cssc-ipvs.service runs *keepalived --check*; see _from-keepalived.md_. *cssc migrate keepalived* adds it as a service of all nodes. It stops
keepalived.service when it starts, and keepalived.service cannot start while it runs.

# DEPENDENCIES

Give a service that registers callbacks *After=dbus.service*, or the bus may stop at a shutdown before the service is called. Do not use
BindsTo=, Requires= or PartOf= on cssc-agent.service: a restart of the agent would restart the unit.

Do not let anything else start a unit of a level, such as a socket, a timer, udev or another unit. *cssc verify* finds those. A mount unit
is also started by each unit that needs a path on it, as by RequiresMountsFor= or WorkingDirectory=.

To stop the units of a level, pause the cluster, and stop the units and not the level's target. A target that is
stopped from outside is shown as a lost level; *cssc sync* starts it again. *systemctl isolate multi-user.target* stops all
levels, and the agent then starts them again by itself, unless the cluster is paused. If an isolate stops the agent too, as for rescue mode,
a master releases its role as soon as its units have stopped, and no _demote_ runs.

# EXAMPLES

A oneshot unit that copies remaining data before the node releases the mastership:

```
[Service]
Type=oneshot
ExecStart=/usr/lib/shop/last-copy

[Install]
WantedBy=cssc-demote-0.target
```

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-agent*(8), *cssc-generator*(8), *cssc-safety*(7), *systemd.target*(5),
*systemd.generator*(7)
