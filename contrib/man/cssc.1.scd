cssc(1)

# NAME

cssc - show and control the services of a cluster

# SYNOPSIS

*cssc* [*--json*] [*--bus* _ADDRESS_] [*--timeout* _TIME_] _COMMAND_ ...

# DESCRIPTION

*cssc* sends requests to the agent of this node, *cssc-agent*(8), over the system bus. The pages named _NAME.md_ below are in
/usr/share/doc/cssc/docs.

A command that is blocked for two seconds says why on standard error, in a line of which only the beginning, "note: waiting for", is stable.

A new file to which you redirect *cssc config show*, *cssc import* or *cssc token* loses its permissions for other users, because the output
may contain passwords.

# OPTIONS

*--json*
	Print JSON instead of text, see *cssc-json*(5).

*-v*, *--verbose*
	On a terminal, print each step of a change, and plans with their sequences, levels and keys, as the plain output always does.

*--version*
	Print the version.

*--group* _NAME_
	Select a group, see GROUPS.

*--bus* _ADDRESS_
	Use this D-Bus address instead of the system bus.

*--timeout* _TIME_
	Stop waiting after this time, such as _90s_; the agent continues. Default: 15 seconds for a request, 30 minutes for an operation on a node,
	and 24 hours for one on all nodes.

*-h*, *--help*
	Show the usage of the command.

## Options of changes

The help of each command says which of these it takes.

*--dry-run*
	Check the preconditions, print the plan and do nothing.

*-y*, *--yes*
	Do not ask. A command that interrupts services otherwise prints its plan and asks, but only on a terminal.
	It refuses if the plan or the master changes before the answer.

*--plan* _ID_
	Refuse unless the plan still has this _plan\_id_ of *--dry-run --json*.

*--no-wait*
	Return as soon as the request is accepted.

*--reason* _WORDS_
	Record this reason in the journal, the history and the log.

*--force*
	In an operation on a node, proceed even if no other node can take over, and do not wait for one. In a cluster-wide operation, skip nodes
	that fail.

# SET-UP COMMANDS

These commands need root and no running agent. *init* and *join* can be repeated, also after an interruption, and then exit with 0.

*cssc init* _CLUSTER_ _NODE_=_ADDRESS_ …
	Found a cluster, with this machine as its first master: create /etc/cssc/keyring unless it exists, write /etc/cssc/cssc.toml, enable and
	start the agent, and print the command with which the other nodes join.

	_NODE_ is a host name, and _ADDRESS_ is _HOST_[:_PORT_]. Its *more_addresses* follow after commas, as in n1=192.0.2.1,198.51.100.1. List
	the nodes in order of preference. Only the first eligible one founds the cluster, so the same command on several nodes gives one cluster.

	A cluster of one keeps its settings and its running services. The command is refused on a node of another cluster, and if the port of
	another listed node accepts connections, as in a running cluster.

	*--voting-only* _NODE_, *--witness* _NODE_
		Give this listed node _eligible = false_. Unlike with *cssc witness add*, it has the cluster's key. Can be repeated.

	*--two-node* _MODE_
		Set *two_node* in *cssc.toml*(5) to _hold_ or _available_. _fence_ needs devices, so set it later with *cssc apply*.

	*--port* _PORT_
		The port of every _ADDRESS_ without one.

*cssc join* _ADDRESS_
	Add this machine to the cluster of the node at _ADDRESS_: install the key and the configuration, enable and start the agent, and wait until
	this node is reachable, has its vote and has run init. The cluster must list the machine with its address and its host name, or _[local]
	node_. Nodes may join in any order or at once. The command also brings back a node that has left, or has missed a change of all ports or
	addresses.

	A cluster of one first stops its services, and keeps its settings as cssc.toml.before-join. If no node answers by UDP within 40 s, the join
	is undone. If no node can connect by TCP within 15 s, or a service fails to start, the node stays and the exit status is 6.

	Without a token, the key comes from the keyring file, or else from a prompt. A running agent that has that file performs the join itself,
	which needs neither root nor *--yes*, does not enable the agent, and is not undone.

	*--token* _TOKEN_
		The token, or - for standard input. cssc erases an argument from the process list as it starts, but the shell history and
		*sudo*(8) keep it. So a terminal is shown the line with -, which prompts.

	*--token-file* _FILE_
		Read the token from _FILE_, which may contain the whole output of *cssc token*.

	*--keyring* _FILE_
		The keyring file, or "" for a cluster without encryption.

	*-y*, *--yes*
		Stop the services of a cluster of one without a question. Required without a terminal.

	*--force*
		Leave another cluster, even as its master: stop the services of this node, forget its votes, term and lock, and replace key and
		configuration. This join is never undone.

*cssc token*
	Print the command with which a listed machine joins. The token contains the keyring and the port.
	*Anyone who has it can control the cluster*, until *cssc keys rotate*. cssc never logs it or sends it over the bus.

*cssc import keepalived* [[_NODE_=]_FILE_ ...]
	Print the translation of keepalived.conf, see _from-keepalived.md_. This changes nothing, and runs no script.

	The default is the file of every node: the one that keepalived runs with (*-f*), or /etc/keepalived/keepalived.conf.
	The agents supply the other nodes' files, with their includes and
	scripts, to a user who may apply; they cannot read /root and /home. A file that is unknown is a _todo_, and keeps *cssc migrate*
	from translating. _FILE_ needs no agent: give one for each node, or one with conditional lines. Its includes are read from this machine.

	On a node of a cluster, the output is its cssc.toml with the translation added. Elsewhere it has the nodes that the files reveal,
	placeholders for the rest, and the first node in _[local]_. Standard error has a report, with the file and line of each finding:

	- _same_: translated with the same effect, or not needed.
	- _differs_: you may notice a difference.
	- _fault_: a mistake in the old file. What has no effect there is left out.
	- _lost_: not translated, with what to do instead. The exit status is 6.
	- _todo_: what you must fill in.

	The exit status is 1 for an unrendered template, a missing or circular include, unbalanced braces, or more than 4 MiB.

	*--all*
		Also print what is the same, the differences that need no attention, and each place of a repeated finding.
		JSON always has all findings.

# CHANGING THE CLUSTER

The commands *add*, *remove*, *replace*, *service stop* and *service start* edit the agreed cssc.toml, keep its comments and its order, and
apply it with the plan, output and exit status of *cssc apply*. They ask only if the plan stops or removes a node, or has a warning other
than about the trial of a check. *cssc.toml*(5) explains the keys that they set.

*--base* _GENERATION_, *--force*
	As for *cssc apply*.

Adding what exists and removing what is absent change nothing, and exit with 0. Adding with other options updates the entry: an omitted
option keeps its value, and an empty one restores the default. Concurrent changes both take effect. A command is refused for an entry in
conf.d or in a list of inline tables, and without *--force* if a node's cssc.toml has an edit that is not agreed.

*cssc service list*, *cssc address list*, *cssc check list*, *cssc group list*
	List these entries of the whole cluster with their state. Resources count as services.

*cssc service add* _UNIT_
	Add a _[[service]]_. A path stands for its mount unit, and a Quadlet's file for its service. The plan warns of what *cssc verify* would
	newly find. The command waits, unless forced, until the unit runs, its checks pass and another node reaches their ports; without a check,
	the unit must last a second. Otherwise it exits with 6, and the service stays configured.

	*--role* _ROLE_, *--level* _LEVEL_, *--data* _KIND_
		Set these keys. Separate several roles by commas. _local-data.md_ says when a service needs *data*. With cssc-resource@_NAME_ as _UNIT_
		and *--data* alone, the command sets the key of that _[[resource]]_.

	*--check* _URL_
		Add or change the _[[check]]_ that is named after the unit: http://..., https://... or tcp://_HOST_:_PORT_. Name localhost, because
		each node must check its own service.

	*--start-period* _DURATION_
		Set *start_period* in all checks of the unit.

*cssc service remove* _UNIT_
	Remove the entries and checks of the unit, and stop it. Where it is enabled, it starts at the next boot.

*cssc service restart* _UNIT_
	Restart the unit where it runs, and wait until its checks pass. Several nodes take turns, the master last, and the first failure ends the
	command. The restart may disturb other services, so their failures cause no failover until 15 s after it.

	*--node* _NODE_
		Restart it only there.

*cssc service stop* _UNIT_, *cssc service start* _UNIT_
	Set or remove *stopped*. *start* also starts a unit that has failed or was stopped with *systemctl*, and waits until its checks pass.

*cssc address add* _IP_[/_LENGTH_]...
	Add an _[[address]]_. _LENGTH_ defaults to that of this node's network. Several new addresses form a list, and a new address joins a list
	that has its settings. The command is refused if the address is in use, or an eligible node has no interface for it. It exits with 6 if
	another node cannot connect to a checked TCP port there.

	*--role* _ROLE_, *--level* _LEVEL_, *--interface* _NAME_, *--fallback*, *--label* _LABEL_, *--mac* _MAC_
		Set these keys.

*cssc address remove* _IP_...
	Remove addresses. Their connections end.

*cssc group add* _NAME_
	Add a _[[group]]_, and wait for its master.

	*--prefer* _NODE_, *--failback* _TIME_
		Set these keys.

*cssc group remove* _NAME_
	Remove a _[[group]]_. The command is refused while an entry names it. It warns of other units and callbacks in its levels, which stop.

*cssc node add* _NAME_=_ADDRESS_
	Add a _[[node]]_, and print the command with which it joins, which contains the cluster's key. _NAME_ is the host name. The port defaults
	to the one that all other nodes have. Further addresses follow after commas; a listed node keeps its own if there is no comma, and loses
	them by a final one.

	*--voting-only*, *--witness*
		Add a voting-only node, as in *cssc init*.

*cssc node remove* _NAME_
	Remove a _[[node]]_, its vote, its lock, its _[[fence]]_ entries, and *prefer* of the groups that name it. The command is refused for this
	node and for a master. The master then rotates the keys. If a remaining node does not answer, or only one is left, the status shows the
	rotation as owed until it is possible.

	*--keep-keys*
		Do not rotate the keys. The removed machine keeps root access to every node, and can be listed again without a join.

*cssc witness add* _NAME_=_ADDRESS_
	Add a tiebreaker, *cssc-witness*(8), or change its address, and print the command that gives it its token. It gets its vote when it
	answers.

*cssc witness replace* _NAME_=_ADDRESS_
	Replace the witness, which need not answer, by one with a new token. The command is refused while the master needs the former one's vote.

*cssc witness remove* [_NAME_]
	Remove the witness and its vote. It need not answer.

*cssc witness token*
	Print the command for the witness again, as after its reinstallation. This needs root, and no agent.

*cssc migrate keepalived* [_FILE_]
	Apply _FILE_, by default the translation of the nodes' keepalived.conf, take its addresses over from the running keepalived, and disable
	that on all nodes; see _from-keepalived.md_. All nodes must answer and allow _apply_ in *remote_operations*. The cluster must have no
	address and no pause.

	If the verification under *MIGRATION* fails, the move is undone, and the exit status is 1. *--timeout* changes its time limit. After exit
	status 6, or if the command is killed, run it again on any node.

	*--back*
		Apply the configuration from before the move, or a _FILE_ without addresses, and restore keepalived and the services that ran before.

	*--check* _URL_
		Require this http, https or tcp URL to answer before and after the move, in place of the ports. An HTTP status must be below 400;
		certificates are not verified. Can be repeated. Of a URL with a password or a query the nodes save only the port, so name it again if you
		repeat the command.

	*--drill*
		End with *cssc drill*, and undo the move if that fails. If no standby passes its checks, the move is refused before keepalived is stopped.

	*--accept-losses*
		Proceed even if no node could take over, the translation loses something, or _FILE_ lacks an address that keepalived has or the service
		for its _virtual_server_.

	*--force*
		Proceed even if a check fails on the node with the address, another machine has a new address, keepalived runs
		outside its unit, or *--back* is refused.

*cssc migrate pacemaker* [_FILE_]
	The same for Pacemaker, on one of its nodes. Pacemaker gets 3 minutes on each node to stop its resources, or the move is undone. Without
	_FILE_, passwords count as losses.

*cssc apply* _FILE_
	Make _FILE_ ("-" for standard input) the agreed configuration, and install and load it on every node. Every reachable node first checks it
	together with its own conf.d, for up to 10 minutes, and may reject it. The change is accepted when a majority of the voters has saved it;
	it needs no master. Each accepted text has a number, its generation.

	The plan warns of changes that stop a service or move a role, and about resources and fence devices; that does not affect the exit status.
	It never shows the values of resource parameters. A running node that _FILE_ removes is first shut down with *--noboot*. On a single node,
	a file with several nodes creates the cluster, and restarts the agent.

	The command waits until every reachable node has loaded the file and started what it adds, and with a master also for the votes. It prints
	the nodes on which the change is active, and "_NODE_: _STATE_: _DETAILS_" for each other one; repeat it to see them again.

	After exit status 5, *cssc config history* shows whether the change was accepted. The command is refused:

	- if the configuration has changed since the plan was made;
	- without a majority, or if a reachable node cannot write /etc/cssc;
	- if an eligible node lacks a name that the change adds, see *NAMES* in *cssc.toml*(5);
	- if it takes the vote of a running node, and no majority of the remaining voters is reachable;
	- if _FILE_ names a keyring with other keys, or exceeds the *LIMITS* in *cssc.toml*(5).

	*--force*
		Apply a name that a node lacks, a _[[check]]_ that fails its trial, an _[[address]]_ that is in use, work outside its unit, and a
		disk that may be shared for another role than the master. With a master, also remove a running
		voter that the others need for a majority.

	*--base* _GENERATION_
		Refuse unless this is still the agreed generation. A script passes the one that it has read.

	*--keep-keys*
		Do not rotate the keys if _FILE_ removes a node; see *cssc node remove*.

	*--no-wait*
		Return when a majority has saved the text.

*cssc config show* [_GENERATION_]
	Print the agreed cssc.toml, or an earlier one, without _[local]_ and conf.d. Before a text is agreed, print the loaded one. The
	*cssc config* commands need the same authorization as *cssc apply*.

*cssc config history*
	List the generations that the cluster keeps, the newest first.

*cssc config rollback* [_GENERATION_]
	Apply _GENERATION_ again, by default the previous one, as *cssc apply* does. It becomes a new generation, so a second rollback undoes the
	first.

	*--keep-keys*
		As for *cssc apply*.

*cssc config end-compat*
	Name each file /etc/cssc/compat\*.toml of this node that still has an effect; see _upgrade.md_. This changes nothing, and needs no agent.

*cssc verify* [_FILE_|_DIR_]
	Check the configuration as the agent would load it, and its resources and fence devices against the metadata of their agents on this node.
	Warn of the *NAMES* of *cssc.toml*(5) that this node lacks, and of a file too large for *cssc apply*. Without an argument, check
	/etc/cssc, and also that the keyring is readable, that the time limits of a shutdown nest, and that the units of the levels can be started
	and stopped in order and only with their role. Also warn if the check of a unit asks another machine.

*cssc import pacemaker* [_FILE_]
	Translate a CIB in XML, as *pcs cluster cib* prints it, with the same report as *cssc import keepalived*; see _from-pacemaker.md_. The
	default is the configuration section from *cibadmin*(8), or else /var/lib/pacemaker/cib/cib.xml. A file may have 8 MiB and 400
	primitives.

	*--all*
		Print the whole report.

	*--secrets* _DIR_
		Write the passwords of each resource and fence device to a file with mode 0600 in _DIR_, which you copy to every eligible node. Otherwise
		they are lost.

*cssc keys generate*
	Write a new keyring file that only root can read. This needs no agent.

	*--file* _FILE_
		Write this file instead of /etc/cssc/keyring.

	*--force*
		Replace an existing file. Nodes with the old key are then locked out.

*cssc keys list*
	List the keys, by names that do not reveal them, and the nodes that have them. One key encrypts; the others are still accepted.

*cssc keys rotate*
	Replace the keys on every node by a new one. Every node must answer; otherwise start or remove it, and rotate again. A node that fails
	during the command catches up when it returns. The command is refused while a node has not loaded an edit of its keyring file, and may be
	during another rotation.

*cssc keys remove* _KEY_
	Remove an unused key from every node, under the conditions of a rotation.

# INSPECTION COMMANDS

*cssc status* [_NODE_]
	Show the cluster and its problems, with suggested commands. With _NODE_, show that node as its own agent reports it; if that does not
	answer, show what this node knows, and exit with 3.

	The master is _ready_ while its services run and none of its checks fails, and _not serving_ otherwise. It _may be unreachable_ if only a
	ping or a network check fails. A node that was never seen is _unknown_.

	A unit, address or resource is _starting_, _running_, _stopping_, _stopped_ or _failed_, which includes a failing check. The command asks
	up to eight other nodes, and waits a second for them.

	*--check*
		Exit with status 6 if the master is not ready, as in a switchover, or if something needs attention: a pause, a held run, a unit or level
		of this node that was stopped outside the agent, no quorum, an unreachable or unhealthy node, a configuration that differs or is not
		loaded, a failed hook or route of the master, or any other problem of this node except an outdated program and the hook of a standby.
		Data that a service has set aside on any node count until they are removed, unless they are from before an upgrade. A service that
		*cssc service stop* keeps stopped does not count, nor does a split that is over.

		A cluster with two eligible nodes, and three voters or *two_node* set to _fence_ or _available_, also fails while it would not survive
		the loss of its master.

	*--wait*
		Wait until the agent answers and no run is in progress, or one is held.

*cssc watch*
	Show the status and the events continuously, across restarts of the agent, until interrupted or until *--timeout* expires. *?* shows its
	keys.

	Without a terminal of known size, or with _TERM=dumb_, it prints each new or changed fact of the plain status with a timestamp, and
	prefixes facts that no longer hold with "gone". With *--json* it prints the whole status each time.

*cssc explain* [_NODE_ | _UNIT_]
	Explain the state of the node. Run the suggested commands on that node. For each fault, name the rule of *cssc-recovery*(7) that decides.
	The rules behind each node's last failover and restart stay in the output until its agent restarts. For a unit, show what keeps it from
	starting on this node.

*cssc log*
	Show what has happened in the cluster, the oldest first. The command joins the logs of the nodes that answer, each with up to 512 KiB and
	its own clock, and needs no majority. A power cut can lose a node's entries of the last half minute. A unit or check that keeps failing
	gets at most 20 entries an hour.

	*-n*, *--limit* _COUNT_
		Show the newest _COUNT_ entries; 0 shows all. Default: 40.

	*--since* _TIME_
		Show all entries since then: an age such as _1d12h_, _today_, _yesterday_, or a local time such as _"2026-03-01 22:00"_, _"yesterday
		22:00"_ or _22:00_, which is the last one that has passed.

*cssc nodes* [_NODE_ ...], *cssc node list* [_NODE_ ...]
	List the nodes as this node sees them.

*cssc doctor*
	Check the node, the cluster and the operating system, and show how to fix problems. The verdicts are *FAIL*, broken or unsafe; *WARN*, a
	risk; *SKIP*, not checked; and *PASS*. A terminal shows some passes as *NOTE*; they do not fail *--strict*. The command changes nothing.
	Run it on every node, as root. The checks are *agent*, *boot*, *versions*, *configuration*, *drift*, *keys*, *nodes*, *voters*, *quorum*,
	*fitness*, *clock*, *logind*, *limits*, *units*, *resources*, *guard*, *watchdog*, *bus*, *state*, *journal* and *network*.

	*--strict*
		Also exit with status 6 for a warning.

	*--all*
		On a terminal, also show the checks that passed.

*cssc report* [_FILE_]
	Write a support bundle that only its owner can read, with a _manifest.json_ that lists its parts and says which are incomplete. The
	complete bundle needs root and a running agent.

	_FILE_ defaults to cssc-report-_NODE_-_TIME_.tar.gz, in the current or the given directory, and is never overwritten. Before compression, a
	part has at most 8 MiB and the bundle 64 MiB; a journal keeps its newest entries.

	The bundle contains neither the keyring nor secrets files. Keys, tokens, resource parameters, the arguments of commands, values of
	*Environment=* and queries of URLs are removed. The journals of hooks and alerts are left out. From the messages of other
	programs, only values after words such as password are removed, so check the journals before you send the bundle.

	*--all*
		Also collect status, explanation and history of the other nodes.

	*--since* _TIME_
		Collect the journal of the last _TIME_. Default: _24h_; 0 collects all of it.

	*--unit* _UNIT_
		Also collect the journal of this unit. Can be repeated.

*cssc version*
	Print the versions of *cssc* and of the agent.

# NODE COMMANDS

*cssc switchover* [_SERVICE_]
	Hand over the master role to the vice, or else to the first node that can take over. It succeeds when the services of the new master run,
	their checks pass, and another node reaches their ports. It fails if a component fails in demote (the master then keeps its role), if
	another node or none becomes master, or after the time limits of promote. _SERVICE_ selects a group.

	Without *--force*, the command is refused if the successor lacks or has masked a unit of the master, is less healthy, or does not answer
	within 5 s. It is also refused if that node has failed its last promote, until you run *cssc sequence retry promote* there.

	*--to* _NODE_
		Hand over to this node. It must be eligible, unlocked, alive and up. One whose configuration differs needs *--force*.

*cssc drill*
	Switch over and back, while a client on this node sends 20 requests a second to each open TCP port of the addresses. The client leaves out
	ports that other nodes do not reach, all beyond 16, and 22 and 3306, whose servers would lock it out. In a cluster with addresses, all
	live nodes must allow _apply_ in *remote_operations*.

	The drill passes if each master's services, checks and ports work, the ports also from another node, and if a cluster that could fail over
	still can. It always tries to end on the first master, also after a signal. After a failure, the exit status is 1 if that node serves
	again, and otherwise 6. After SIGKILL, run *cssc switchover* to return.

	The ports must answer for 2 s on each master. The drill fails if the standby does not serve within 15 s of its start, if a route or a hook
	fails there, or if a hook runs for a minute.

	*--to* _NODE_
		Try this node in place of the vice.

	*--check* _URL_
		Request this URL in place of the ports, as for *cssc migrate*. Can be repeated.

*cssc lock* [_NODE_]
	Put one node on standby for maintenance: it holds no role, even after a reboot. It still votes, and services without a role keep running.
	A master or vice first hands over. If a service of the new master fails, the exit status is 6, and the node stays locked.

*cssc unlock* [_NODE_]
	Let the node hold a role again, after a lock or a failed promote.

*cssc pause* [*--for* _TIME_] [*--reason* _WORDS_]
	Enter maintenance mode for _TIME_, one hour by default and 24h at most; see *PAUSE*.

	The command returns when a majority of the voters has saved the pause, and names the nodes that have missed it. In a pause it sets a new
	end. It is refused without a master, and during an operation.

*cssc resume*
	End the pause. The command first lists failed units, stopped units and failing checks, and asks if there are any.

*cssc shutdown* [_NODE_]
	Stop the cluster services of the node in reverse order, leave the cluster, and then do one of the following:

	*--reboot*, *--poweroff*, *--halt*
		Reboot, power off, or halt and leave the power on. The default is *--reboot*.

	*--noboot*
		Stay up outside the cluster. Use *cssc start* to rejoin.

	*--standalone*
		Reboot, and stay outside the cluster for that one boot.

	*--soft-reboot*
		Restart only userspace, with systemd 254 or later; see *systemd-soft-reboot.service*(8).

	A master first hands over and waits until the new master is ready. A vice waits up to one minute for another vice. The shutdown continues
	after the time limit, and at once with *--force* or if no other node can take over. If that shows only after the handover, a reboot
	continues 5 s later.

	The plan warns if the node could not become master again without a voter that does not answer. Without *--force*, the shutdown is refused
	while a process holds a blocking inhibitor, and the machine waits for one that delays it; see *systemd-inhibit*(1).

*cssc shutdown* *--all*
	Shut down all nodes, see *OPERATIONS*. Without *--force*, the operation ends if a node fails, refuses, is lost or exceeds _[shutdown]
	timeout_. With it, the nodes that can be reached shut down, and always this one.

*cssc start*
	Rejoin the cluster after *cssc shutdown --noboot*, and start the services that it stopped.

	*--all*
		Also start the other nodes that *cssc shutdown --all --noboot* has stopped, and wait until all are up. A node that was stopped on its own
		stays down, and the command then fails.

*cssc reboot* *--rolling*
	Reboot the nodes one at a time, see *OPERATIONS*. *--force* proceeds even if no other node can run the master's services, or another
	operation is in progress, and waits for no check.

	*--run* _UNIT_
		Lock each node, and run this service of _Type=oneshot_ there before the reboot. The command is refused if a node lacks the unit, or
		if the unit has _Restart=_. It needs the polkit action _apply_ too.

	*--cancel*
		End the rolling reboot in progress before its next node. With *--force*, end it at once, even if a node is off or held. A shutdown or
		a unit that has begun continues, and a locked node stays locked. A coordinator of version 0.7 ignores *--force*.

	*--soft-reboot*
		As for *cssc shutdown*.

*cssc fence list*
	List each _[[fence]]_ device for every node that would use it, with its last result: _on_, _off_, _reachable_ (it cannot report the power),
	_failed_, _miswired_ or _unknown_. *cssc-resource*(8) says when devices are checked.

*cssc fence check*
	Check the devices now, without switching them. The exit status is 1 unless every eligible node has answered and all devices are usable.

*cssc fence test* _NODE_
	Test the wiring: switch _NODE_ off and on with each of its methods, and check that it boots within 15 minutes and no other node does.
	*A miswired device cuts the power of another machine*, see _fencing.md_. _NODE_ must be locked and running, and the cluster must keep its
	quorum without it. The test continues if the command is interrupted.

	*--method* _NUMBER_
		Test only this method.

*cssc fence on* _NODE_
	Switch _NODE_ on with all its devices, beginning with the last method. That resumes a suspended virtual machine, so first
	discard the saved state of a former master.

*cssc fence history*
	Show the attempts of all nodes to switch a node off or on, newest first. A node keeps its last 200.

	*-n*, *--limit* _ATTEMPTS_
		Show at most this many attempts. Default: 20; 0 shows all.

*cssc alert test* _NAME_
	Run an _[[alert]]_ of this node's files, applied or not, with CSSC_EVENT=test, and wait for its result. This needs root and the agent.

*cssc insync list* [_COMPONENT_ ...]
	List the in-sync sets as far as this node knows. See *IN-SYNC SETS* in *org.cssc.Agent1*(5).

*cssc insync get* _COMPONENT_
	Print the nodes in sync as the master confirms them, or nothing if there is no set.

*cssc insync add* _COMPONENT_ [_NODE_ ...] [*--term* _TERM_]
	For the service on the master: add nodes that have caught up, and print the set. _TERM_ defaults to _$CSSC\_TERM_.

*cssc insync remove* _COMPONENT_ [_NODE_ ...] [*--term* _TERM_]
	Likewise remove nodes, by the rules of _replication.md_.

*cssc insync report* _COMPONENT_ [*--lag* _BYTES_] [*--state* _TEXT_] [*--obstacle* _TEXT_] [*--current-for* _TIME_] [*--excluded*]
	Report on this node's copy, as _ReportReplicas_ and _ReportStandby_ do. With *--current-for*, it may serve readers for that _TIME_. With
	*--excluded*, it never joins the set, so no rolling reboot waits for it.

*cssc insync delete* _COMPONENT_ [*--yes*]
	On the master: delete the set of a service that the cluster no longer runs. It is refused while the service reports on a node.

*cssc checkpoint set* _COMPONENT_ [*--term* _TERM_]
	For the service on the master: save standard input, which must not be empty, as _SetCheckpoint_ does. _TERM_ defaults to _$CSSC\_TERM_.
	Repeat the command after exit status 5.

*cssc checkpoint get* _COMPONENT_
	Print the newest checkpoint as the master confirms it, or nothing if there is none.

*cssc checkpoint list* [_COMPONENT_ ...]
	List size, version and term of the checkpoints that this node knows.

*cssc checkpoint delete* _COMPONENT_
	On the master: delete a checkpoint.

# REPAIR COMMANDS

*cssc sync*
	Start the units of reached levels that do not run, such as new, failed or stopped ones, in level order.

*cssc sequence retry* [_SEQUENCE_]
	Retry the failed participants of a held run. On a node whose promote failed, *cssc sequence retry
	promote* makes it available for a role again immediately. It also clears the mark of a service that did not start there.

*cssc sequence skip* [_SEQUENCE_]
	Continue a held run without the failed participants. A master keeps its role, and its status fails until a skipped service runs. Without a held run, *skip demote* ends the
	demote calls that scripts owe on this node.

*cssc sequence abort* [_SEQUENCE_]
	End a held run as failed. An aborted promote releases the role. For these three commands,
	_SEQUENCE_ defaults to the held one.

*cssc sequence show*
	Show the run in progress with its participants.

*cssc failover* *--fenced* _NODE_[,_NODE_ ...] [*--force*]
	Confirm that the named voters are off, and stay off until they can reach this node. *If one of them is still running, there will be two
	masters* (split brain), see *cssc-safety*(7).

	The command ends their pause, their permission to fence, and every wait for them. If the remaining nodes have no majority, name every
	unreachable node. This node then becomes master as the only voter, until the others return. On the master, the command takes their
	votes until they return, so that the master survives the loss of a further voter.

	With _require\_stopped_, it ends the wait of an elected master for _NODE_, even a removed or replaced one, and works on any node that
	reaches that master. You then confirm only that nothing of the role runs on _NODE_; no vote changes.

	The command is refused if a named node is reachable, unless that has resigned, or has been reinstalled: the name then stands for the
	earlier installation. Without *--force*, it is also refused if a fence device reports that the node has power.

*cssc failover* *--accept-data-loss* [*--fenced* _NODE_[,_NODE_ ...]]
	Promote this node although it may lack acknowledged writes of a replicated service. It becomes the only node of every
	in-sync set. The permission is valid for one election and is not saved. The command is refused while there is a master, or
	if a node that is in sync can be elected.

	Without a majority, *--fenced* is needed, too. A node then needs this flag even if it was in sync at its last contact with a master,
	unless it is the only voter or has the permission to fence (_two\_node = "fence"_). A node also needs the flag if it has no cluster
	state, and gets none from the nodes that answer.

*cssc failover* *--last-resort* [*--force*]
	Make this node master if nothing else helps. You confirm that every node which does not answer it is off and stays off; no fence device is
	asked. *If one of them is still running, there may be two masters.* You also accept the loss of the acknowledged writes, and of the
	changes to the cluster, that this node lacks.

	It needs neither a majority nor a saved state. It ends a pause, the wait for an unreachable last active node, and this node's lock,
	back-off or completed shutdown. The node becomes the only voter and the only node in sync, and the others get their votes back when they
	answer.
	The command returns when the role begins, one lease after the election. It applies to every group without another master, or with
	*--group* to that named group. On a master, it only ends the waits for unreachable nodes, and lets *cssc-postgresql*(8) replace a lost
	in-sync set.

	An eligible node refuses it only while another master answers, or a former one whose services have not stopped. Switch that node off
	first. A node that only the witness reaches counts as a master.
	Without *--force*, a node that answers that it does not list this one counts as a master. The command fails on a node that
	cannot hold the role, for example with a read-only disk.

*cssc merge* [*--dry-run*] [*--force*] [*--yes*]
	Make one cluster of listed nodes that form several. This node's cluster keeps its master, services and configuration. Each other node
	stops its services and joins it. Their data are not merged. With *--group*, it merges only that group, as its status advises.

	Unless *cssc status* names this node, it needs *--force*. The command is refused in a pause.

*cssc voter reset*
	Form a new cluster, or one that has lost all saved votes, without the unreachable nodes. You confirm that these are off and will stay off;
	otherwise there may be two masters.

	The command is refused if this node, or a reachable one that could be master, has a record of the voters, unless all nodes are reachable
	and too few votes are left.

*cssc voter forget*
	Make this node forget its cluster, votes and promises, so that it can join another cluster. Refused while the node is master or follows
	one.

# LEVELS AND THEIR RUNS

*cssc members* [_UNIT_ ...]
	List the systemd units of the levels on this node, with their last result.

*cssc registrations* [_COMPONENT_ ...]
	List the callbacks that services registered on this node. INVOKED is the age of an invocation that has not been answered yet. Callbacks of
	any group that have missed their level or cannot be reached give a warning, which does not change the exit status.

*cssc operations* [_OPERATION_ ...]
	List running and recent operations: those of this node, and those that were requested here for other nodes.

*cssc events*
	List past events from the history of runs, one per line.

	*-f*, *--follow*
		Keep printing new events until interrupted or until *--timeout* expires. _AgentLost_ and _AgentFound_ refer to the connection to the
		agent, and _Missed_ to events that were not read in time. _LevelReached_ with a node name refers to init on that node.

	*-n*, *--limit* _RUNS_
		Start with the events of the last _RUNS_ runs. Default: 10; 0 omits past events.

*cssc history* [_NODE_] [_RUN_]
	List the runs of sequences and the attempts to fence, newest first. With _RUN_, a number from the first column, show that run in detail.

	*--all*
		List the runs of every node that answers, merged by time.

	*-n*, *--limit* _RUNS_
		List at most this many runs. Default: 20; 0 lists all, or of another node all that fit into one response.

*cssc plot* [_RUN_]
	Draw the timeline of a transition, such as a switchover: _RUN_ of this node, or the newest finished run of any node, with the runs that
	belong to it on every node that answers. A terminal gets a text chart, a file or a pipe a self-contained SVG.

	Waits are hatched, canceled runs grey, and failures red. The chart may omit a run if a clock is off by more than 5 s, or combine unrelated
	runs that are seconds apart.

	*--node* _NODE_
		_RUN_ is a run of _NODE_.

	*--transition*=_false_
		Draw only _RUN_.

	*--text*
		Write a text chart instead of SVG, even to a file or a pipe.

	*-o*, *--output* _FILE_
		Write to _FILE_ instead of standard output.

*cssc blame* [_RUN_]
	List the participants of _RUN_, or of the newest run of this node, by duration, the slowest
	first.

	*--node* _NODE_
		_RUN_ is a run of _NODE_.

	*--all*
		List the participants of the whole transition on every node; without _RUN_, of the newest
		transition.

# COMMANDS FOR PACKAGES AND PROGRAMS

*cssc attach* _UNIT_ ...
	Add a systemd unit to levels on this node alone, see *cssc-units*(7).

	*--init* _LEVEL_, *--shut* _LEVEL_, *--promote* _LEVEL_, *--demote* _LEVEL_, *--disqualify* _LEVEL_, *--qualify* _LEVEL_
		At this level of the sequence: 0, 1, ... or _last_. Can be repeated.

	*--role* _ROLE_
		While the node has the role: _master_, _vice_, _spare_ or _offline_.

	*--level* _LEVEL_
		At this level of *--role* master or vice.

	*--ready*
		When init is complete.

*cssc detach* _UNIT_
	Remove a systemd unit from all levels, and restore how it was started before *cssc attach*. A running
	unit keeps running; if a role started it, it stops when the node gives up that role.

*cssc reload*
	Make this node's agent load its configuration files and its keyring, as *systemctl reload cssc-agent* does. If a file is invalid, the
	previous configuration stays active. If the keys have changed, the agent restarts; services keep running.

*cssc run-callback* *--primary* _LEVEL_ *--unit* _UNIT_ -- _COMMAND_ [_ARGUMENT_ ...]
	Register a primary, or callbacks with *--component* and their levels, and run _COMMAND_ for each invocation, across restarts of the agent and the bus. Any exit status but 0 means failed,
	with the last line on standard error as the reason. Run it as a service with *Type=notify*.

	With *--demote*, cssc kills the unit of *run-callback* if the master's lease ends before the command has succeeded. For a server in
	another unit, use *--primary*.

	*--primary* _LEVEL_
		Run the command to promote and to demote, see *PRIMARIES* in *org.cssc.Agent1*(5). It needs *--unit*, and takes no other level.

	*--unit* _UNIT_
		The service that serves. It must start as a standby, and the master promotes it after each start. A demote that fails while the unit is
		not running counts as done.

	*--component* _NAME_
		Register under this name. With *--primary*, the default is the name of the unit without _.service_.

	*--init*, *--shut*, *--promote*, *--demote*, *--disqualify*, *--qualify* _LEVEL_
		Run the command at this level of the sequence. Can be repeated.

	*--master-change*, *--reconnect* _LEVEL_, *--node-change*
		Run the command for these *NOTIFICATIONS* of *org.cssc.Agent1*(5). *--reconnect* can be repeated.

	*--catch-up*
		Run the command for the levels that the node has passed; see *CATCH-UP* in *org.cssc.Agent1*(5), also for *--catch-up*=false.

	*--cookie* _NUMBER_
		A number for the command.

	*--limit* _TIME_, *--on-failure* _POLICY_
		The time limit of one call, and its policy: _hold_, _abort_, _continue_ or _fence_.

	*--grace* _TIME_
		When a call is canceled or *run-callback* is terminated, the command's process group gets
		SIGTERM and, after this time, SIGKILL. Default: 5 seconds. The command for the next level starts only when the canceled one has ended.
		A call for demote or shut also cancels a command for init or promote that still runs, and a call for promote cancels a command for demote.

	*--ready-fd* _DESCRIPTOR_
		When all callbacks are registered, also write a line to this file descriptor and close it.

	The command must tolerate a second call for the same term, sequence and level. Its environment contains:

	*CSSC_ACTION*
		With *--primary*: _promote_ or _demote_. Otherwise empty.

	*CSSC_OWED*
		_1_ if a kill has cut this demote short, and it now runs again. The command then cannot change a checkpoint. Otherwise empty.

	*CSSC_COMPONENT*, *CSSC_SEQUENCE*, *CSSC_LEVEL*
		The component, the sequence or notification, and the level: a number or _last_.

	*CSSC_FLAGS*
		The flags of the signal _Callback_ in *org.cssc.Agent1*(5).

	*CSSC_CATCH_UP*
		_1_ if the node had passed the level when *run-callback* started. Otherwise empty.

	*CSSC_PEER*, *CSSC_PEER_ADDRESS*, *CSSC_PEER_EVENT*
		For *--node-change*: the other node, its address without a port, and _joined_, _left_ or _lost_. Otherwise empty.

	*CSSC_TAG*, *CSSC_COOKIE*
		The number of this call, and the number of *--cookie*.

	*CSSC_NODE*, *CSSC_CLUSTER*, *CSSC_STATE*, *CSSC_ROLE*, *CSSC_TERM*, *CSSC_MASTER*, *CSSC_VICE*
		The node and its cluster at the start of the run.

*cssc run-hooks*
	For cssc-hooks.service: run the _[[hook]]_ entries until terminated.

*cssc simulate* [*--role* _ROLE_] [*--level* _LEVEL_] [*--force*] *--* _COMMAND_ [_ARGUMENT_ ...]
	Test the callbacks of a program without root, systemd or a cluster. _COMMAND_ runs like a service with the default settings, on a private
	bus of *dbus-daemon*(1). See _levels.md_. The text of the output is not stable.

	The exit status is 1 if a call fails, exceeds its time limit or is never made, or if the program registers nothing, exits early or
	ignores SIGTERM. *--timeout* replaces the default limit of 90 seconds for each call, the start and the stop. The program has started
	when it sends _READY=1_, or else 2 seconds after its last registration.

	After a failed call or Ctrl-C the node shuts down at once, so the program still gets its demote. After Ctrl-C it has 5 seconds for that.
	In the end, all processes that the program has started are killed. A unit that a script names is never stopped or started.

	Checkpoints, health reports, notifications and the status work, and a report of bad health is only printed. Other requests, such as
	operations, in-sync sets and _GetConfig_, are refused as not simulated. For a program that names its group, give *--group*.

	The program finds the bus in *DBUS_SYSTEM_BUS_ADDRESS*, and only the same user can connect to it. A part of the program that names a bus
	itself or loses that variable, as through *sudo*(8), reaches the real system bus. A _COMMAND_ that is set-user-ID, set-group-ID or has
	file capabilities is refused, because *libcssc*(3) would ignore the variable.

	*--role* _ROLE_, *--level* _LEVEL_
		Start and stop the program like a service that was added with these flags. Default: _all_ and 0.

	*--force*
		Proceed although this machine has the configuration of a cluster, or an agent has run on it since the boot. The program's promote and
		demote are real, and could make a second primary or end the real one.

*cssc completion* _SHELL_
	Print the completion script for _bash_, _zsh_, _fish_ or _powershell_.

*cssc help* [_COMMAND_]
	Show the usage of the command, or list the common commands.

	*--all*
		List all commands.

# MIGRATION

After a move, the old tool would take the addresses a second time. So until *--back*, the file /var/lib/cssc/old-tool-retired makes systemd
skip each start of its units. To use the tool for another purpose, remove that file on each node.

## The move from keepalived

. The command checks the file, the interfaces, the units and keepalived on all nodes, and notes which TCP ports answer.
. It tries the check scripts. *--dry-run* does not, because a script may change something. It makes the node with the address the master,
  and stops and disables keepalived on the other nodes.
. It applies the file. cssc waits up to a minute for keepalived to stop on the master. With use_vmac, clients wait a little over a second,
  because keepalived keeps the MAC until it exits.
. It verifies the result. The ports must answer within 15 s, also to a node without the address, and the master's checks and routes must
  work. Within about 20 s more, a healthy node must be able to take over, unless keepalived ran on one node alone or the file of a pair
  sets _two_node = "hold"_. A check that had already failed on a standby does not count.
. With *--drill*, it switches over and back.

If step 2, 4 or 5 fails, the move is undone. It is also undone if an address disappears that keepalived served and the files do not list.
After Ctrl-C or a lost ssh session, the command undoes the move before step 3, and otherwise finishes it. If a node is lost in step 4 or 5,
the exit status is 6.

keepalived must be the main process of one unit, whose file is not linked. If that unit is not named keepalived.service, it must be running
on every eligible node, and cannot have a virtual_server. For any other set-up, the command prints the steps of a move by hand.

If the move adds *one_node* to a check, add the key to your own copy of the file too. With such a check, a replica takes the address from a
lost master before the database has promoted it.

*--back* is refused if keepalived is uninstalled, or if this node's keepalived.conf no longer has the addresses, because nothing would serve
them. An unreachable node may still have the addresses, so keepalived then starts only if no machine answers for them. Repeat the command
when that node is back or removed. Until then, a failover to that node restores the addresses and stops keepalived again.

## Instances of keepalived

Instances share a group if they always move together: they are in one sync group, or have the same preferred node, preemption, interface and
tracks.

There are no groups beside a virtual_server, fence devices or a watchdog, because those concern a whole machine. There are also none if a
group would have no address, if two would have routes or the same virtual MAC, or if there would be more than 16. All checks then count for
all instances. An instance that prefers the other node gets addresses of the vice, which are gone for about 3 s when the master is lost.

Only one keepalived may run in step 3, so all addresses visit that node. If a check keeps them away from it, their clients wait from step 2
to step 3.

## Scripts of keepalived

Imported scripts get _keepalived = true_, so that they run as the same user and without a sandbox; see *cssc-check*(8). A program that
changes nothing, such as *curl* or *killall -0*, becomes an ordinary check.

- A service that a script has started before the move keeps running on every node.
- A script that stops keepalived, by its unit, its name or its PID file, stops a dummy process. That includes the notify_down of a real
  server. *cssc-check*(8) has the effects.
- After a restart of the dummy process, the node gives up the addresses until each script has had the time for a run, which is 3 to 25 s.
  Removing the package acts like a restart, but does not end an earlier stop.

## Virtual servers of keepalived

cssc-ipvs.service, see *cssc-units*(7), has no VRRP instances, so lvs_sync_daemon must not name one.

The move and the drill require that the master's IPVS table has a real server for each TCP port that had one before. On directors that have
the address on lo, the commands only test that the master has the ports open, and *--check* reaches the node that runs the command.

## The move from Pacemaker

. The command translates the CIB, and refuses a loss. It needs Pacemaker to stop everything cleanly. So it also refuses maintenance mode, a
  failed or unmanaged resource, an unclean node, and a node that only Pacemaker knows.
. It stops Pacemaker, last on the node with the address. If a stop fails, Pacemaker fences that node as usual.
. It stops and disables Corosync, its quorum device and SBD.
. cssc starts the services, and the command verifies them as for keepalived. The ports must keep answering for the longest
  _monitor\_interval_ (10 s if unset, at most 30 s), so that a failing monitor is noticed.

An interruption has these results:

- If the command is killed or a node is lost in step 2 or 3, Pacemaker starts again. If the Corosync of a pair had stopped, it waits for the
  other node as after a boot, or for *pcs quorum unblock*.
- If a node is lost in step 4 before the file is agreed, that node may already run the services. So clients wait until it returns, or until
  you repeat the command.

## The translation of a CIB

- What needs a lost resource is left out too, so that no service starts without its storage. Addresses stay.
- Passwords are recognized by the name of the parameter, in URLs, and in forms such as "--password X". A form such as "-a X" is not
  recognized.
- Two nodes without fencing get _two\_node = "available"_ only if no agent may hold data, because that mode risks split brain. Fence devices
  and shared disks set _require\_stopped_.

Resources that no colocation, order or common clone ties together become groups.

All resources go to one master instead if the cluster has fence devices, a watchdog, a shared disk or a promotable clone. They also do if
the groups may run on different sets of nodes, if there would be more than 16, or if a group of an _available_ pair has no address to probe.
The report counts that as a loss.

# GROUPS

A command applies to the selected group, or else to the group *default*, with these exceptions:

- *status*, *watch*, *log*, *doctor*, *verify*, *report* and the lists of services, addresses, checks, in-sync sets and checkpoints cover
  all groups unless one is selected. *status --check* then fails if any group does not serve or needs attention. Nodes and runs are shown
  for one group.
- A unit or an address of the cluster implies its group. A change with another *--group* is refused.
- *pause*, *resume*, *failover --fenced*, *failover --last-resort* and *voter reset* apply to all groups unless one is selected, which
  cannot be *default*. *--accept-data-loss* always applies to one group.
- *unlock* unlocks the machine, and ends its back-off in all groups. With *--group* it only ends the back-off in that one.
- The other commands of a machine or the cluster, such as *lock*, *shutdown*, *apply* and *node add*, refuse *--group*. They and *unlock*
  ignore *CSSC_GROUP*.
- A command that only some groups accept has failed, and names the others.

In the plain output, a list with rows of a group has the last column GROUP, and its lines *service*, *check* and *replica* end with *group=*.

# OTHER NODES

Another node must allow a request in *remote_operations*, see *cssc.toml*(5). If it is unreachable, nothing changes, and the exit status is
3. If it does not answer the request, the operation may have started, and the exit status is 5.

An operation continues if *cssc* or the local node goes down, but a restarted local agent no longer tracks it. A shutdown is _done_ when the
node has left gracefully. An operation has _failed_ if its node reports that, restarts, leaves in another way, or does not respond for 15
seconds. Completed steps are not undone; check the node with *cssc explain* _NODE_.

The master runs *cssc shutdown --all* and *cssc reboot --rolling*, and skips absent nodes. If the operation takes down the node on which
*cssc* runs, the exit status is 0, and the JSON result is "running".

# OPERATIONS

An operation takes the _operation lock_, which a majority of the voters saves.

Without a majority, *cssc lock* and *cssc switchover* are refused. You can still shut down or unlock a node, since a repair may need that.
You can also switch over from a master that cannot write to /var/lib/cssc. A shutdown that is forced or comes from the operating system
cannot wait, so it needs no operation lock, and replaces any other operation of its node.

The operation lock ends with its operation, or when its node leaves or is lost. Except for an operation on all nodes, it also expires five
minutes after *shutdown.timeout*, so that a stuck operation does not block the cluster.

The master continues an operation on all nodes after a restart of its agent. If the master is lost, the operation fails and lists the nodes
that are done. Nodes that have begun their shutdown complete it.

## Rolling reboot

The vice reboots after the other standbys. The master then switches over and reboots last. The command is refused if a node is not _up_, if
*cssc switchover* would be refused, or if the loss of one node would cost the majority. Before each node, it waits up to two minutes for
these conditions. It also works with two voters. It ends if a node fails or is not back within 20 minutes. A failover does not wait for the
operation, but ends it.

A node is back when its copies are in sync, and each unit and check that worked before the operation has worked for 5 s. A check with
_one_node_ does not count. If a unit or check still fails two minutes after its first failure, the operation ends. A check in its
_start_period_ and a copy that catches up get 20 minutes.

With *--run*, only the unit's own settings limit its time. If it fails or systemd skips it, the node stays locked, and the status reports
_rolling-stopped_ until you unlock it. A node that you had locked before stays locked in any case.

## Shutdown of all nodes

The other nodes stop together, then the vice, and then the master. They keep voting until the master has stopped, because the services of a
master without a majority would be killed. A plain *poweroff* ends that wait.

A replica is a component with an in-sync set, or a service of both master and vice. A cluster with one stops in three steps:

. The standbys stop the clients of the master, and call their callbacks. Then the nodes that are not eligible shut down.
. The master stops its services. It keeps its role, so that no other node is promoted.
. The spares, the vice and the master shut down. Every copy that was in sync still is.

Every unit of *--role all* or *--role vice* counts as a client, unless it is a replica or may be needed by one. These units stop in step 3:

- a replica or a unit with callbacks in a named group, the mounts, resources and addresses of its level, and all units of lower levels;
- all units of level 0, and of the roles _spare_ and _offline_;
- the master's own units of *--role all*.

Several shutdowns with *--force* at once become one. If no master answers, the node on which you type it tells the others that it reaches,
and then shuts down itself. Each node still runs its levels in reverse, but the nodes have no order.

If a shutdown without *--force* fails, the remaining nodes serve again if they have a majority.

The shutdown does not wait forever for a held run, because other nodes have already stopped their services. If a demote is held 90 s after
the node has begun, the operation fails. A held shut cannot be undone, so it continues after 55 minutes. *shutdown.timeout* replaces both
limits.

# PAUSE

In a pause, a switchover, a lock, a rolling reboot, fencing, and adding or removing a node are refused. A shutdown of the master hands
nothing over. A node that has missed the pause still restarts its own failed units. Events have these effects:

All links fail, or agents stop
	Master and vice keep their roles and services, and the master keeps its addresses. A vice that cannot reach a master loses its address.

A unit or a check fails, or you use *systemctl*
	The agent only reports it. *Restart=* still applies, and a unit of a role still runs only on the node with that role.

The guard stays stopped on the master
	After 5 s the master stops its services, because nothing would end them if the agent failed. No node takes over until you start the
	guard or resume. An armed watchdog resets the machine.

The master reboots
	It is elected again when it reaches a majority. In a pair, it needs the other node.

The master dies, or is reinstalled
	There is no master until the pause ends, or *cssc failover --fenced* ends it. In a pair, only that command helps, except with
	_available_.

A resume and an extension need a majority. If the unreachable voters are off and stay off, run *cssc failover --fenced* with their names on
the master. The master of two voters is a majority by itself, so it can resume alone, and keeps serving when the pause expires. The other
node takes nothing over until it learns of that resume, even with _available_.

If the master is lost or reboots, the pause lasts up to 2 % longer, to allow for clock errors. Voters cannot measure their time without
power. So if a majority of them reboots, the pause lasts longer by that time, plus up to a minute.

# EXIT STATUS

*0*
	Success. After a shutdown, all sequences are complete and the node is going down.

*1*
	The command failed, *cssc verify* found an error, or the confirmation was declined.

*2*
	The command line is invalid. Nothing was requested.

*3*
	The system bus, the agent or another node is unreachable, or the connection was lost.

*4*
	Refused: a precondition does not hold, another operation is in progress, or permission was denied.
	Nothing was changed.

*5*
	The time limit expired, or the outcome of a change is unknown. The request may still be in progress.

*6*
	An operator must act: a run was held during the operation, a shutdown has continued after a failure in *shut*,
	*cssc status --check* found a problem, a check of *cssc doctor* failed, or an accepted configuration has failed on a node.

*130*
	Interrupted. The agent continues to process the request.

# PLAIN OUTPUT

In a pipe or a file, the output is stable across versions. Lists consist of a header and one line per entry. Tabs separate the cells, and
"-" is an empty cell.

*cssc status* prints one fact per line: its kind, its name, then _key=value_ pairs. A value of several
words is in double quotes, with Go's escapes; an empty value is "-". Later versions may add keys at the
end of a line, and new kinds of lines.

	*source* _NODE_, first, if another node reports the status

	*cluster* _NAME_ *master=* *master_ready=* *vice=* *term=* *quorate=* *headless=* *election=* *voters=* *voters_heard=* *why=*

	*node* _NAME_ *self=* *role=* *state=* *eligible=* *qualified=* [*ready=*] *level=* *why=* *vote=* *alive=* *in_step=*

	*guarantee* _KIND_ *text=*

	*group* _NAME_ *master=* *master_ready=* *vice=* *term=* *role=* *state=*

	*pause* _MASTER_ *since=* *until=* *seconds_left=* *by=* *reason=*

	*service* _NAME_ *node=* *kind=* *target=* *state=* *why=*

	*check* _NAME_ *node=* *kind=* *target=* *unit=* *state=* *output=*

	*decision* _NODE_ *rule=* *text=* *do=*

	*replica* _COMPONENT_ *node=* *in_sync=* *lag_bytes=* *state=* *obstacle=*

	*run* _NUMBER_ *sequence=* *level=* *phase=* *cause=* *reason=*

	*participant* _NAME_ *kind=* *position=* *outcome=* *reason=*

	*resume* _COMMAND_

	*operation* _NUMBER_ *kind=* *node=* *step=*

	*attention* _TEXT_

A service or a check has one line for each node on which it runs or should run, or else one with *node=-*.

*cssc explain* prints one reason per line: its subject, *bad=*, *text=* and *do=*, after *source* _NODE_ as
in *cssc status*. *cssc doctor* prints one result per line: the check, *verdict=* (_pass_, _warn_, _fail_ or
_skip_), *text=* and *do=*.

Events are a time, the name of a signal of *org.cssc.Agent1*(5), and its arguments as _key=value_ pairs, sorted by key.

# ENVIRONMENT

*CSSC_GROUP*
	The default of *--group*, which is set for the services of a group.

*NO_COLOR*
	If set, no colour is used.

*TERM*
	With _dumb_, no colour is used and no line is redrawn.

*DBUS_SYSTEM_BUS_ADDRESS*
	The address of the system bus.

*NOTIFY_SOCKET*
	The socket to which *cssc run-callback* reports that it is ready.

# FILES

/etc/cssc
	The configuration and the keyring, see *cssc.toml*(5).

/etc/systemd/system/_UNIT_.d/50-cssc.conf
	The levels that *cssc attach* has given the unit, and what *cssc detach* restores.

# EXAMPLES

Run a web server on all nodes, with a virtual IP address for its clients:

	# *cssc service add nginx --role all --check http://localhost/*++
# *cssc address add 192.0.2.100*

# SEE ALSO

*cssc-json*(5), *cssc-agent*(8), *cssc.toml*(5), *cssc-units*(7), *cssc-safety*(7), *org.cssc.Agent1*(5)
