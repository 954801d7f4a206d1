cssc-agent(8)

# NAME

cssc-agent, cssc-agent.service, cssc-leave.service, cssc-standalone.service - coordinate
the services of a cluster

# SYNOPSIS

*cssc-agent* [*--config-dir* _DIR_] [*--state-dir* _DIR_] [*--run-dir* _DIR_] [*--bus* _ADDRESS_]

*cssc-agent* *leave*|*outdated*|*names*

cssc-agent.service

# DESCRIPTION

The agents of the nodes elect a master, see *cssc-safety*(7), and run the sequences of levels with their units (*cssc-units*(7)) and
callbacks (*org.cssc.Agent1*(5)).

## Start

The service is ready as soon as it answers on the bus; units that must wait for init belong in cssc-ready.target. An edit of /etc/cssc and
*systemctl daemon-reload* alone change nothing.

## Stopping the agent does not leave the cluster

Restarting or upgrading the agent stops no service and changes no role. But a master whose agent stays down loses its lease: after
_restart_grace_ if the agent was stopped, within one lease if it was killed. *cssc-guard*(8) then ends the services of the role, without a
_demote_ for callbacks, and the vice takes over. With one or two voters the lease does not end, but with _two_node = "fence"_ the vice
*powers the master off* after the same time, and with _"available"_ the guard acts at most one lease after _restart_grace_. Run *cssc pause*
before work on the agent. An agent that can open no more files restarts by itself.

After a stop, the guard first asks systemd to stop the services, all at once. They have 0.3 leases until it kills them, or the time until
the power-off. In an _"available"_ pair whose other node is unreachable or locked, they have their own stop time, unless *self_fence* or
*watchdog* is set. An agent that starts after the end of its lease kills what is still stopping, so let a long save finish first.

With _two_node = "available"_, *systemctl stop* on the master first switches over. A restart does not, nor a stop in a pause. If the
switchover is refused, the lease ends after _restart_grace_. In any cluster, *systemctl stop* waits for a _demote_ of the master that is in
progress, and then up to 5 s for the successor.

## Shutdown of the node

*reboot*, *poweroff* and *shutdown* wait while the agent runs the sequences of *cssc shutdown*, for at most InhibitDelayMaxSec= of logind.

Shutdowns that bypass logind, such as *systemctl start reboot.target* or Ctrl-Alt-Del, first stop *cssc-leave.service*. It calls the
callbacks, and then systemd stops the units of the levels in reverse order. The network stays until the end. Before systemd 251, root's
*reboot*, *poweroff* and *shutdown now* bypass logind too, so use *systemctl reboot* or *systemctl poweroff* there.

Such a shutdown has these limits, because systemd has already queued its stop jobs:

- No unit can stop between two callbacks. So the master's units still run during the callbacks of shut, and the next master starts later.
- No unit of a demote or shut level starts, and an agent that ends is not restarted.
- systemd stops mounts, sockets and paths only after the agent. If the master has such a unit, the takeover waits for _restart_grace_.

*systemctl reboot --force* stops no unit at all. The other nodes treat it as a crash.

## The first election

Without *cssc init*, the first election needs every node, see *cssc-safety*(7). If the only node with a record of the voters cannot be
master, run *cssc voter forget* there.

## A node that returns

A machine that was removed while it was off learns that from any node that it reaches, also after a rotation of the keys. From then on it
elects no master.

## A restored node

_operations.md_ has the steps, and *cssc-safety*(7) the limits. A node with replicated data also counts as restored if you copy its files to
a new disk, unless you move all nodes together. These cases differ:

The master of a pair with manual failover
	There is no master until you run the *cssc failover* that the other node's status suggests. It may need *--accept-data-loss*, because
	that node cannot know whether it was still in sync. If it was, nothing is lost.

The only voter, while the other node is off
	Nobody can tell it about the restore, so it serves its old data after 35 s. When the other node returns, the status reports the loss
	until you restart the master's agent. If the other node was master meanwhile, behind a cut link, the restored node may yield instead. The
	status then reports the loss of its writes.

A node without /var/lib/cssc, while the others are off
	It waits for them. To serve its old data instead, run *cssc failover --last-resort*. That founds a new cluster, so a node that returns
	needs *cssc merge*.

All nodes
	They continue if the backups are of the same moment. Otherwise the nodes with older backups discard their votes, and the status suggests
	a command if too few votes are left.

## Disks

A master that cannot write to /var/lib/cssc hands over after 12 s, if another node is as healthy and can write. In a pair without
_"available"_, the other node then becomes the only voter and the master. The role cannot return before the repair, even if the services do
not start there. The only voter cannot hand over if its own disk fails, because it cannot record the change.

A standby with a full /run is unhealthy (check _space:/run_), since services need that directory to start.

## The system bus

Without the bus, or without an answer from systemd, the agent can neither start units nor call programs. After 10 s all nodes report
_systemd-failed_ with the cure. The node then takes no role, and a vice loses its role unless the cluster is paused. A master keeps its
role, because its services still run. A bus that hangs is noticed within about two and a half minutes, or at an election: an elected node
starts nothing until the bus and systemd have answered, and gives the role back after 10 s.

## Unreachable nodes

The status shows a node as _silent_ within one lease after its last answer. That takes two leases for an observer, or without a master.
Beyond 32 such nodes, the others learn of it later, by gossip.

A node with a closed TCP port still works, by opening all connections itself. Two such nodes cannot reach each other. The agent cannot
detect a second cluster unless the clusters list and reach each other.

## A promote that fails

The node releases the role, and the next node tries. The failed node gets no role for ten seconds, after further failures for up to a
minute, and for at most ten seconds while no master is ready. If promote fails on every node, one keeps the services that work, or else
they try in turn.

## The machine ID

The vote belongs to the *machine-id*(5), so that a clone does not inherit it. To keep the vote with a new ID, restart the agent
after the change and before the next boot, and keep the node's name. Otherwise the node becomes a new voter.

## Endpoints for load balancers and monitoring

With *[endpoints] listen* in *cssc.toml*(5), the agent answers GET and HEAD over HTTP: 200 if the condition below holds, and otherwise 503.
The body has the reason and the master, as JSON for clients that accept _application/json_.

*/master*
	This node's lease is valid at the time of the response, it has completed promote (or init in the role) and not begun demote, all its units
	run, and none of its checks fails. An optional unit does not count, see *cssc-recovery*(7).

*/vice*
	This node is the vice, promote is complete, all its units run, none of its checks fails, no copy of replicated data on it is too old for
	readers, and the master is ready.

*/replica*
	This node is not the master, and its replicated services report that their copies are recent enough for readers.

*/ready*
	/node answers 200, and the master is ready, as *cssc status* defines it.

*/node*
	Init is complete on this node, the units of init and ready run, no check of them or of the node fails, and no shutdown has begun, with any
	role and with or without a master.

*/live*
	The agent has responded within a second.

*/metrics*
	Metrics for Prometheus, *cssc-metrics*(7).

A check answers for the default group. With *?group=*_NAME_ it answers for that _[[group]]_: 503 while the group does not run on this node,
and 404 if there is none of that name. Each group has its own terms.

A 200 from /master carries the header _Cssc-Term_. Once you have seen a term, no later request gets a 200 with a lower one. Use the
answer to route clients, not as a fence, because it may be outdated on arrival.

Each connection carries one request, which must arrive within two seconds. At most 128 connections are open, 500 per second are accepted,
and eight requests for /live run at once. A further connection replaces the oldest one that has sent no request.

## Without the cluster

After *cssc shutdown --standalone*, or with _cssc.standalone_ on the kernel command line, neither the agent ("condition not met") nor a unit
of a level starts. *cssc-standalone.service* removes the command's marker, so the node rejoins at the following boot.

# ALERTS

Each node reports its own problems, and the master reports the problems of the cluster. Without a master, the first live node of the node
table reports them. A node that has just booted waits a minute for the others, which may be booting too.

An event can arrive twice. It can be lost if the master fails or hands over just after its own start.

If an alert's command fails, the node sends a summary after 30 s, and then at doubling intervals of up to an hour. Events that a node could
not deliver before a restart or a crash also arrive as a summary.

The command runs at a low priority, with at most 128 tasks and 512 MiB, so that it cannot starve the services. When it exits, systemd ends
its remaining processes. For other limits, use *unit* instead of *command*.

Every alert runs for all groups. The text of a named group begins with "group _NAME_:". Each group reports its own master and problems, and
has its own rate limit. Only the default group reports the nodes, and the problems that it shares with other groups, such as a pause or a
slow disk, so that these arrive once. _group-failed_ is an event only when a group does not run on a node, and _group-degraded_ never is.

# SECURITY

_SECURITY.md_ lists who can do what.

If the first key of the keyring is one that a rotation has dropped, the agent puts the keys in use back at its start, at a reload and at a
rotation. It keeps them in /var/lib/cssc/keys.json. To load such a keyring all the same, delete that file first.

To replace the keys by hand, make three passes over the nodes, so that they always share a key. Add the new key as the second line of the
keyring, then move it to the first line, and then delete the old key. Run *cssc reload* after each edit. The agent keeps such a file, unless
*cssc status* reports an incomplete change of the keys.

Each node logs the user and the node behind a request: *journalctl -u cssc-agent -g 'by='*. Root on another node can forge that name.

If polkit does not answer, all users but root are denied. The Python client never triggers a polkit dialog.

Both dbus-daemon and dbus-broker work. With dbus-broker, a root process that subscribes to signals and never reads them can fill root's
quota, which the agent shares.

# OPTIONS

*--config-dir* _DIR_
	Use this directory instead of /etc/cssc.

*--state-dir* _DIR_
	Likewise for /var/lib/cssc.

*--run-dir* _DIR_
	Likewise for /run/cssc.

*--bus* _ADDRESS_
	Use this bus instead of the system bus; for tests.

*--version*
	Print the version.

*leave*, *outdated*, *names*
	Internal commands, for *cssc-leave.service* and the agent itself.

# EXIT STATUS

*0*
	Stopped as requested.

*1*
	The agent could not start or continue; the journal contains the reason.

*2*
	The command line is wrong.

# ENVIRONMENT

*DBUS_SYSTEM_BUS_ADDRESS*
	The address of the system bus, unless *--bus* is given.

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd.

*JOURNAL_STREAM*
	Set by systemd. The agent then writes to the journal with fields, otherwise as text to standard error.

# FILES

/etc/cssc
	The configuration and the keyring, see *cssc.toml*(5).

/run/cssc
	The state of this boot: levels, runs, registrations, the lease and the loaded configuration.

/var/lib/cssc
	The votes and the cluster state (_vote.json_, _vote.data_, _vote.spare_), the lock and cluster-wide operations (_state.json_), the
	history, the log and the marker _standalone_. A damaged file is renamed, reported and never used.

/usr/lib/systemd/logind.conf.d/zz-cssc.conf
	Makes logind wait an hour, enough for a shutdown with the default time limits.

/usr/lib/systemd/system-preset/90-cssc.preset
	Keeps the services disabled after the installation.

# DIAGNOSTICS

Every kind of message has a MESSAGE_ID, which *journalctl -x* explains. Journal fields begin with CSSC_:
*journalctl CSSC_COMPONENT=web.service* finds the messages of a component, *journalctl CSSC_RUN=7* those of a run, and
*journalctl CSSC_GROUP=db* those of a group.

The agent and the guard never wait for journald, because they must act before a lease ends.

# SIGNALS

*SIGTERM*, *SIGINT*
	Stop the agent. The node stays in the cluster.

*SIGABRT*
	Log the state of every goroutine, and exit. systemd sends it to an agent that hangs, and restarts that.

# EXAMPLES

Find out why a boot took long, and what the agent logged before it was killed:

	# *cssc blame*++
# *journalctl -b -x -u cssc-agent*

# SEE ALSO

*cssc*(1), *cssc-safety*(7), *cssc-guard*(8), *cssc-generator*(8), *cssc.toml*(5), *cssc-units*(7), *cssc-metrics*(7),
*cssc-postgresql*(8), *cssc-drbd*(8), *org.cssc.Agent1*(5), *systemd.unit*(5)
