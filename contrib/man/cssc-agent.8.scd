cssc-agent(8)

# NAME

cssc-agent, cssc-agent.service, cssc-leave.service, cssc-standalone.service - coordinate
the services of a cluster

# SYNOPSIS

*cssc-agent* [*--config-dir* _DIR_] [*--state-dir* _DIR_] [*--run-dir* _DIR_] [*--bus* _ADDRESS_]

*cssc-agent* *leave*

*cssc-agent* *outdated*

*cssc-agent* *names*

*cssc-agent* *check* _RELEASE_

*cssc-agent* *downgrade* [_RELEASE_]

cssc-agent.service

# DESCRIPTION

One agent runs on each node. The agents elect a master, see *cssc-safety*(7), and run the sequences of levels with their units
(*cssc-units*(7)) and callbacks (*org.cssc.Agent1*(5)). Operators use *cssc*(1).

## Start

The service is ready as soon as it answers on the bus; units that must wait for init belong in cssc-ready.target. The agent loads /etc/cssc
at its start, and at *cssc apply* and *cssc reload*. An edit and *systemctl daemon-reload* alone change nothing.

## Stopping the agent does not leave the cluster

Restarting or upgrading the agent stops no service and changes no role. But a master whose agent stays down loses its lease: after
_restart_grace_ if the agent was stopped, within one lease if it was killed. *cssc-guard*(8) then ends the services of the role, without a
_demote_ for callbacks, and the vice takes over. With one or two voters the lease does not end, but with _two_node = "fence"_ the vice
*powers the master off* after the same time, and with _"available"_ the guard acts at most one lease after _restart_grace_.
Run *cssc pause* before work on the agent, and *cssc lock* before work on the node.

After a stop, the guard first asks systemd to stop the services. They have 0.3 leases until it kills them, or the time until the power-off.
On the last node of an _"available"_ pair they have their own stop time.

With _two_node = "available"_, *systemctl stop* on the master first switches over. A restart does not, nor a stop in a pause. If the
switchover is refused, the lease ends after _restart_grace_. In any cluster, *systemctl stop* waits for a _demote_ of the master that is in
progress, and then up to 5 s for the successor.

## Shutdown of the node

*reboot*, *poweroff* and *shutdown* wait while the agent runs the sequences of *cssc shutdown*, for at most InhibitDelayMaxSec= of
logind. *cssc status* says if that is too short.

Shutdowns that bypass logind, such as *systemctl start reboot.target* or Ctrl-Alt-Del, first stop
*cssc-leave.service*. It calls the callbacks, and systemd stops the units of the levels in reverse order. If the master has a
mount unit, the takeover then waits for _restart_grace_.

## The first election

If you install the same cssc.toml and keyring on all nodes instead of using *cssc init* and *cssc join*, the first election waits until all
nodes have answered, or until *cssc voter reset*.

## A promote that fails

The node releases the role, and the next node tries. The failed node gets no role for ten seconds, after further failures for up to a
minute, and for at most ten seconds while no master is ready. If promote fails on every node, one keeps the services that work, or else
they try in turn.

## The machine ID

The vote belongs to the *machine-id*(5), so that a clone does not inherit it. To keep the vote with a new ID, restart the agent
after the change and before the next boot, and keep the node's name. Otherwise the node becomes a new voter.

## Endpoints for load balancers and monitoring

With *[endpoints] listen* in *cssc.toml*(5), the agent answers GET and HEAD over HTTP: 200 for yes, 503 for no. The body has the reason and
the master, as JSON for clients that accept _application/json_.

*/master*
	Yes: this node's lease is valid at the time of the response, it has completed promote (or init in the role) and not begun demote,
	all its units run, and none of its checks fails. A unit does not count if its _[[component]]_ or its level has
	*on_failure = "continue"*.

*/vice*
	Yes: this node is the vice, promote is complete, all its units run, none of its checks fails, no copy of replicated data on it is too
	old for readers, and the master is ready.

*/replica*
	Yes: this node is not the master, and its replicated services report that their copies are recent enough for readers.

*/ready*
	Yes: /node answers yes, and the master is ready: its units run and none of its checks fails.

*/node*
	Yes: init is complete on this node, the units of init and ready run, no check of them or of the node fails, and no
	shutdown has begun, with any role and with or without a master.

*/live*
	Yes: the agent has responded within a second. systemd restarts one that hangs.

*/metrics*
	Metrics for Prometheus, *cssc-metrics*(7).

A check answers for the default group. With *?group=*_NAME_ it answers for that _[[group]]_: 503 while the group does not run on this node,
and 404 if there is none of that name. Each group has its own terms. /metrics always has all groups.

A 200 from /master carries the header _Cssc-Term_. Once you have seen a term, no later request gets a 200 with a lower one. Use the
answer to route clients, not as a fence, because it may be outdated on arrival.

Each connection carries one request, which must arrive within two seconds. At most 128 connections are open, 500 per second are accepted,
and eight requests for /live run at once. _contrib/examples/haproxy_ in the source is a tested configuration for HAProxy.

## Without the cluster

After *cssc shutdown --standalone*, or with _cssc.standalone_ on the kernel command line, neither the agent ("condition not met") nor a unit
of a level starts. *cssc-standalone.service* removes the command's marker, so the node rejoins at the following boot.

_packages.md_ and _upgrade.md_ under /usr/share/doc/cssc/docs say what an installation, an upgrade and a removal do.

# OPTIONS

*--config-dir* _DIR_
	Read the configuration from this directory instead of /etc/cssc.

*--state-dir* _DIR_
	Keep persistent state in this directory instead of /var/lib/cssc.

*--run-dir* _DIR_
	Keep the state of this boot in this directory instead of /run/cssc.

*--bus* _ADDRESS_
	Use this bus instead of the system bus; for tests.

*--version*
	Print the version.

*leave*
	For *cssc-leave.service*, when it is stopped.

*outdated*
	For the agent, which runs it to find services with a replaced program. *cssc status* and *cssc doctor* show the result.

*names*
	For the agent, which runs it during *cssc apply* to find the names that this node lacks. The format of the input is internal.

*check* _RELEASE_
	Name everything that an earlier release, such as 0.3, cannot run on this node, and exit with 1 if there is anything: settings,
	drop-ins, callbacks, a pause and in-sync sets. It changes nothing. apt runs it before it installs an older version.

*downgrade* [_RELEASE_]
	Run *check*, and prepare this node for the release, by default 0.2. Run it right before you install the older version, on the master first;
	_upgrade.md_ says what it changes.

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
	The votes and the cluster state (_vote.json_, _vote.data_, _vote.spare_), the lock and cluster-wide operations (_state.json_), the history,
	the log and the marker _standalone_. A damaged file is renamed, reported and never used. For a restore from a backup, see
	*cssc-safety*(7).

/usr/lib/systemd/logind.conf.d/zz-cssc.conf
	Makes logind wait long enough for a shutdown with the default time limits.

/usr/lib/systemd/system-preset/90-cssc.preset
	Keeps the services disabled after the installation.

/usr/lib/tmpfiles.d/cssc.conf
	Removes the roles and markers of the last boot after a soft reboot, which keeps /run.

# DIAGNOSTICS

Every kind of message has a MESSAGE_ID. *journalctl -x -u cssc-agent* explains what happened, what the cluster does about it,
and which command helps. Journal fields begin with CSSC_: *journalctl CSSC_COMPONENT=web.service* finds the messages of a
component, *journalctl CSSC_RUN=7* those of a run, and *journalctl CSSC_GROUP=db* those of a group.

*systemctl status cssc-agent* shows role, level and master in one line.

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
