cssc(1)

# NAME

cssc - show and control the services of a cluster

# SYNOPSIS

*cssc* [*--json*] [*--bus* _ADDRESS_] [*--timeout* _TIME_] _COMMAND_ ...

# DESCRIPTION

*cssc* sends requests to the agent of this node, *cssc-agent*(8), over the system bus. Start with *cssc status*: it shows
what runs where, and any problems with the commands that fix them. The commands follow in the order of *cssc help --all*.

On a terminal, the output is formatted for reading. In a pipe or a file, it consists of plain lines
that are stable across versions, see *PLAIN OUTPUT*.

A command that is blocked for two seconds says why on standard error, unless the terminal shows its progress. That line
begins with "note: waiting for"; the rest of its wording may change.

# OPTIONS

*--json*
	Print JSON instead of text, see *cssc-json*(5).

*-v*, *--verbose*
	On a terminal, print each step of a change, and not only its warnings and its result. The plain output always has the steps.

*--version*
	Print the version of *cssc* and exit.

*--bus* _ADDRESS_
	Use the bus at this D-Bus address instead of the system bus.

*--timeout* _TIME_
	Stop waiting after this time, such as _90s_ or _10m_. The default is 15 seconds for a
	request, 30 minutes for an operation on a node, and 24 hours for one on all nodes. The agent
	continues to process the request.

*-h*, *--help*
	Show the usage of the command.

# SET-UP COMMANDS

These commands need root and no running agent. A refusal changes nothing. When repeated, *init* and *join* print
"nothing to change" and exit with 0. After an interruption, run the same command again.

*cssc init* _CLUSTER_ _NODE_=_ADDRESS_ …
	Found a cluster, with this machine as its first master: create /etc/cssc/keyring unless it exists, enable and
	start the agent, write /etc/cssc/cssc.toml, and print the command with which the other nodes join.

	_NODE_ is a host name, and _ADDRESS_ is _HOST_ or _HOST_:_PORT_. IP addresses on further networks follow after commas,
	as in n1=192.0.2.1,198.51.100.1; see *more_addresses* in *cssc.toml*(5). List the nodes in order of preference for roles.
	Each gets its vote when it joins. Only the first node that is not a witness founds the cluster, so the same command on
	several nodes gives one cluster.

	A cluster of one keeps its settings, and its services keep running. The command is refused on a node of a different
	cluster, and if the port of another listed node accepts connections, because that node is probably in a cluster. A node that
	is off or behind a firewall cannot be checked.

	*--witness* _NODE_
		This listed node only votes, and holds no role. Can be repeated.

	*--two-node* _MODE_
		For exactly two nodes: set *two_node* in *cssc.toml*(5) to _hold_, the default, or _available_. With _available_, add an address
		before any service. _fence_ needs fence devices, so set it later with *cssc apply*.

	*--port* _PORT_
		The port of every _ADDRESS_ without one. It must be open between all nodes, for TCP and UDP. Default: 7946.

	*--dry-run*
		Print the plan and do nothing.

*cssc join* _ADDRESS_
	Add this machine to the cluster of the node at _ADDRESS_: install the key and the configuration, enable and start the
	agent, and wait until this node is reachable, has its vote and has run init. The cluster must list the machine with its
	address and its host name, or _[local] node_. Nodes may join in any order, or at the same time. The command also brings back
	a node that has left, or that was off while the ports or addresses of all others changed.

	The services of a cluster of one are first stopped in order. A former cssc.toml with settings is kept as
	cssc.toml.before-join. If no node answers by UDP within 40 s, the join is undone. If no node can connect by TCP within 15 s,
	or a service fails to start, the exit status is 6 and the node stays in the cluster.

	Without a token, the key comes from the keyring file. If that is missing, the command asks for the token on a
	terminal, without echo. A running agent that has the keyring file performs the join itself. That needs no root
	and no *--yes*, does not enable the agent, and is not undone.

	*--token* _TOKEN_
		The token that *cssc init* or *cssc token* has printed, or - to read it from standard input. An argument
		is visible in the process list, the shell history and the log of *sudo*(8); the prompt, standard input and a file
		are not.

	*--token-file* _FILE_
		Read the token from _FILE_, which may contain the whole output of *cssc token*.

	*--keyring* _FILE_
		The keys, copied from a node of the cluster, or "" for a cluster without encryption. Default: /etc/cssc/keyring.

	*-y*, *--yes*
		Stop the services of a cluster of one without a question. Without a terminal, the command otherwise refuses.

	*--force*
		Leave another cluster, even as its master: stop the services of this node, forget its votes, its term and its
		lock, and replace key and configuration. The other nodes of that cluster keep running.
		This join is never undone.

	*--dry-run*
		Print the plan and do nothing.

*cssc token*
	Print the command with which a listed machine joins the cluster of this node.

	The token is the content of the keyring file, with the port and a checksum. *Anyone who has it can control the
	cluster*, so keep it as secret as a root password. It is valid until *cssc keys rotate*. cssc
	writes it to no log and sends it over no bus, and *cssc report* removes it.

*cssc import keepalived* [[_NODE_=]_FILE_ ...]
	Print the translation of keepalived.conf as a cssc.toml. This needs no agent, changes nothing, and runs no script. The default is
	/etc/keepalived/keepalived.conf. Give the file of each node if you can: only then can the priorities and weights be compared.
	A single file with conditional lines stands for all nodes that those name. Includes are read from this machine.

	On a node of a cluster, the output is its cssc.toml with the translation added. Elsewhere it has the nodes that the files reveal,
	and placeholders for the rest; _[local]_ names the first node, so that the file is valid there. Passwords are not copied.
	Standard error has a verdict, with the file and line of each finding:

	- _same_: translated with the same effect, or not needed.
	- _differs_: you may notice a difference.
	- _fault_: a mistake in the old file, such as a check that can never move the address. What has no effect there is left out.
	- _lost_: not translated; the text says what to do instead.
	- _todo_: what you must fill in.

	The exit status is 6 if something is lost. It is 1 if a file cannot be read: a template that was never rendered, a missing or
	circular include, unbalanced braces, or more than 4 MiB.

	An instance becomes addresses of the master, or of the vice if it prefers another node than the others. Tracked scripts, processes
	and interfaces become checks, which are *minor* if they have a weight. Preemption becomes *failback*, notify scripts become a
	_[[hook]]_, and mail becomes an _[[alert]]_. Two nodes without a witness get *two_node = "available"*.

# CHANGING THE CLUSTER

The commands *add*, *remove*, *replace*, *service stop* and *service start* edit the agreed cssc.toml, keep its comments and its order, and apply it with the plan,
output and exit status of *cssc apply*. They ask for confirmation only on a terminal, and only if the plan stops a node
or has a warning other than about a check. They share these options:

*--base* _GENERATION_, *--dry-run*, *--force*, *--no-wait*, *--yes*, *--reason* _WORDS_
	As for *cssc apply*.

Adding what exists and removing what is absent change nothing, and exit with 0. Adding with other options
updates the entry: an omitted option keeps its value, and an empty one, such as *--level* "", restores the
default. If another change comes first, the command edits the new text, so that both take effect. It is
refused if the entry is in this node's conf.d or in a list of inline tables, and without *--force* if a
node's cssc.toml has an edit that the cluster has not agreed on.

*cssc service list*, *cssc address list*
	List the services and resources, or the addresses, of the whole cluster, with a row for each node.

*cssc service add* _UNIT_
	Let the cluster run a unit: add a _[[service]]_. ".service" may be left out, and a path stands for its
	mount unit. The unit must be installed on every node that can run it.
	The command waits until the unit runs, its checks pass and another node reaches their ports. If one of
	these fails, it exits with 6, and the service stays configured. *--force* skips this wait.

	*--role* _ROLE_
		_master_ (the default), _vice_, _spare_ or _offline_, several of these with commas, or _all_ for
		every node that may run services.

	*--level* _LEVEL_
		Start it at this level instead of the last one. Spare and offline have no levels.

	*--check* _URL_
		Add a _[[check]]_ of the unit for http://..., https://... or tcp://_HOST_:_PORT_, named after the
		unit. Another _URL_ changes that check; other checks of the unit stay. The check is tried first
		where the unit already runs.

	*--start-period* _DURATION_
		Set *start_period* in all checks of the unit: how long it may take to answer after a start. The
		default is 10s.

*cssc service remove* _UNIT_
	Remove the _[[service]]_ entries of the unit, and all its checks. The unit stops. Where it is still
	enabled, it starts at the next boot; the plan names these nodes.

*cssc service restart* _UNIT_
	Restart the unit where it runs, and wait until its checks pass. Several nodes take turns, the master last, and the first failure
	ends the command. Until 15 s after the restart, a failed service is restarted in place and moves no role. A unit that still
	does not work then is recovered like any other. A warning names the unreachable nodes that may run the unit.

	*--node* _NODE_
		Restart it only there.

	*--dry-run*
		Print the plan and do nothing.

	*--reason* _WORDS_
		Record the reason in *cssc log*.

*cssc service stop* _UNIT_
	Set *stopped* in its _[[service]]_, see *cssc.toml*(5).

*cssc service start* _UNIT_
	Remove *stopped*. If it is not set, start the unit where it should run and has
	failed or was stopped with *systemctl*. The command waits until the checks pass.

*cssc address add* _IP_[/_LENGTH_]...
	Add an _[[address]]_. Without _LENGTH_, it has that of this node's network. The command is refused if
	the address is in use, or if a node that may take a role has no interface for it.
	It exits with 6 if another node cannot connect to a checked port on the new address.
	UDP is not tested. Bind a UDP server to the address: on 0.0.0.0 it may answer from the node's own one.
	Several new addresses form a list, and a new address joins a list that has its settings.

	*--role* _ROLE_
		_master_ (the default) or _vice_.

	*--interface* _NAME_
		Use this interface on every node, instead of the one that has the network.

	*--level* _LEVEL_
		Add the address at this level, instead of after all services.

	*--fallback*
		Give the address of the vice to the master while there is no vice.

	*--label* _LABEL_
		Give an IPv4 address this label.

	*--mac* _MAC_
		Give the address this virtual MAC.

*cssc address remove* _IP_...
	Remove addresses. Their connections end.

*cssc node add* _NAME_=_ADDRESS_
	Add a _[[node]]_, and print the command with which it joins. That command contains the key of the cluster.
	_NAME_ is the host name of the machine. Without a port, _ADDRESS_ gets the one that all other nodes have.
	Addresses on further networks follow after commas. For a listed node they replace the former ones, which stay if there is
	no comma, and are removed by a final comma.

	To change the address of a node, add the new one to the machine, run this command, and remove the old one from the machine.
	With _two\_node = "available"_, a third node or a witness is refused; first set _hold_ with *cssc apply*.

	*--witness*
		The node votes, but never takes a role.

*cssc node remove* _NAME_
	Remove a _[[node]]_, its vote and its _[[fence]]_ entries, as *cssc apply* would. The command is refused for this node, and
	for the master: run *cssc switchover* first. A new machine of that name does not inherit a lock.

	To replace a node, remove it, add the new machine with *cssc node add*, and run the printed *cssc join* there. A machine with
	the same name and address needs only the *cssc join* that *cssc token* prints. Do not start its agent before: it would be a
	cluster of one, and start the master's units.

*cssc witness add* _NAME_=_ADDRESS_
	Add a _[[witness]]_, and print the command that gives *cssc-witness*(8) its token. The witness gets its vote when it answers.
	If it is listed already, this changes its address. The command is refused while a node runs a version before 0.4.

*cssc witness replace* _NAME_=_ADDRESS_
	Put a witness with a new token in the place of the listed one, which need not answer. The command is refused while the master
	needs the vote of the former one.

*cssc witness remove* [_NAME_]
	Remove the witness and its vote. It need not answer.

*cssc witness token*
	Print the command for the witness again, as after its reinstallation. This needs root, and no agent.

*cssc migrate keepalived* [_FILE_]
	Apply _FILE_, take its addresses over from the running keepalived, and disable that on all nodes. Without _FILE_, translate
	this node's keepalived.conf as *cssc import keepalived* does. All nodes must answer, and the cluster must have no address yet
	and must not be paused. Nodes need _apply_ in _security.remote_operations_.

	The command notes the TCP ports that accept connections on the addresses. Unless they do so again within 15 seconds, or
	*--timeout*, and the master's services and checks work, it undoes the move and exits with 1. A signal undoes a move that has not
	begun to apply _FILE_, and is ignored afterwards. If the command is killed or a node is lost, run it again on any node: it
	finishes a move whose file is agreed, and undoes any other. The exit status 6 means that this is necessary.

	*--back*
		Apply the configuration from before the move, or _FILE_, which must have no address. Then start the services that ran
		before, and start and enable keepalived where it was so. This is refused if keepalived is missing or masked on such a node,
		or if this node's keepalived.conf has none of the addresses.

	*--check* _URL_
		Require this http, https or tcp URL to answer before and after the move, in place of the ports. An HTTP status must be
		below 400; certificates are not verified. May be repeated.

	*--accept-losses*
		Proceed even if the translation loses something, _FILE_ lacks an address that keepalived has, or keepalived.conf has a
		_virtual_server_.

	*--force*
		Proceed even if a check fails on the node with the address, another machine has a new address, or *--back* is refused.

	*--dry-run*, *--yes*, *--reason* _TEXT_
		As for *cssc apply*.

*cssc migrate pacemaker* [_FILE_]
	The same for Pacemaker, with the same options. Run it on one of its nodes. Pacemaker first stops its resources, within 3 minutes
	on each node. Then it, Corosync, its quorum device and SBD are disabled on all nodes, and _FILE_ is applied. The command
	refuses maintenance mode, failed or unmanaged resources, unclean nodes, and nodes that are not in the cluster. It does not change
	the CIB. Without _FILE_, passwords count as losses.

*cssc apply* _FILE_
	Make _FILE_ ("-" for standard input) the agreed configuration, install it as /etc/cssc/cssc.toml on every node, and load it.
	Each node keeps its own _[local]_ table. Every reachable node first checks the file together with its own conf.d, for up to
	10 minutes. If one rejects it, nothing changes. The change is accepted when a majority of the voters has saved it; it needs no
	master. Each accepted text has a number, its generation.

	The plan warns of changes that stop a service or move a role, and about resources and fence devices. Warnings do not affect
	the exit status. The plan never shows the values of resource parameters.

	A running node that _FILE_ removes is first shut down as with *cssc shutdown* _NODE_ *--noboot*. A running voter cannot be
	removed, or get _vote = false_, unless a majority of the remaining voters is reachable. On a single node, a file with several
	nodes creates the cluster; the agent then restarts once.

	The command waits until every reachable node has loaded the file and started what it adds. With a master it also waits for the
	votes, which change one at a time. It prints the nodes on which the change is active, and "_NODE_: _STATE_: _DETAILS_" for each
	other one. A node that is away installs the file when it returns; if it can no longer reach any node, run *cssc join* there.

	The exit status is 6 if the change is accepted, but a node could not install or load the file, or start what it adds. It is 5
	if a node is still pending at the time limit, or if the outcome is unknown; see *cssc config history*. After an interruption,
	run the command again to see the state of the nodes. The command is refused:

	- if the configuration has changed since the plan was made;
	- without a majority, or if a reachable node cannot write /etc/cssc;
	- if _FILE_ names a keyring with other keys;
	- if the file exceeds 180 KiB, or exceeds 15 KiB when compressed by *gzip*(1) together with the reason. The latter limit also
	  applies to *cssc config rollback*, but not to files that are loaded by hand.

	*--dry-run*
		Have every node check the file, and print the changes and the steps without applying them.

	*--force*
		Apply a new or changed _[[check]]_ that fails its trial, see *cssc.toml*(5), and a new _[[address]]_ that is in use.
		While there is a master, also remove a running voter that the others need for a majority.

	*--base* _GENERATION_
		Refuse unless this is still the agreed generation. A script that edits the output of
		*cssc config show* passes the generation that it has read.

	*--no-wait*
		Return when a majority has saved the text, without asking the nodes.

	*--yes*, *--reason* _WORDS_
		See *NODE COMMANDS*.

*cssc config show* [_GENERATION_]
	Print the agreed text of cssc.toml, or an earlier one, as input for *cssc apply*. It contains neither _[local]_ nor conf.d.
	Before a text is agreed, it prints the one that this node has loaded. A warning on standard error says if the cluster has not
	confirmed the text, for example without a master, or if it is not active on this node. The text may contain parameters of
	resources, so the *cssc config* commands need the same authorization as *cssc apply*.

*cssc config history*
	List the generations that the cluster keeps, the newest first: time, requester, reason, and what
	changed.

*cssc config rollback* [_GENERATION_]
	Apply the text of _GENERATION_ again, by default the previous one. The text becomes a new generation, so a second rollback
	undoes the first. Plan, output, exit status and the options other than *--base* are those of *cssc apply*.

*cssc verify* [_FILE_|_DIR_]
	Check the configuration as the agent would load it, and its resources and fence devices against the metadata of their agents
	on this node. Without an argument, check /etc/cssc, and also that the keyring is readable, that the time limits of a shutdown
	nest, and that the units of the levels can be started and stopped in order and only with their role.

*cssc import pacemaker* [_FILE_]
	Print a cssc.toml for a CIB in XML: this machine's configuration with the translation, or without a cluster a file of its own.
	Standard error has the verdict, which names each line as same, differs, fault, lost or todo. The exit status is 6 if something is
	lost. The default is the configuration section from *cibadmin*(8), which the verdict calls CIB, or else
	/var/lib/pacemaker/cib/cib.xml. A file may have 8 MiB and 400 primitives. Works without the agent.

	*--secrets* _DIR_
		Write the passwords of each resource and fence device to a file with mode 0600 in _DIR_, such as /etc/cssc/secrets. Copy the
		directory to every eligible node. Without the option, nothing is written and the passwords are lost.

*cssc keys generate*
	Write a new key to a file that only root can read, for a cluster without keys. Copy the file to
	every node and set _[security] keyring_ in *cssc.toml*(5). Works without the agent.

	*--file* _FILE_
		The file to write. Default: /etc/cssc/keyring.

	*--force*
		Replace an existing file. Nodes with the old key are then locked out.

*cssc keys list*
	List the keys, by short names that do not reveal them, and the nodes that have them. One key is
	used for encryption; messages encrypted with the others are still accepted.

*cssc keys rotate*
	Create a new key, copy it to the keyring file of every node, encrypt with it, and remove the old keys. Each step needs the
	confirmation of every node, so the nodes always share a key. If a node does not answer, start or remove it, and rotate again.
	A node that fails during the command completes the current step when it returns, and the master then removes the old keys.

	The command is refused while a node has not loaded an edit of its keyring file. Of several rotations at the same time, one
	succeeds; the others may be refused.

	To replace the keys by hand, make three passes over the nodes, with *cssc reload* after each edit:
	add the new key as the second line, move it to the first line, and delete the old key. The agent
	keeps such a file, unless *cssc status* reports an incomplete change of the keys.

*cssc keys remove* _KEY_
	Remove a key that is not in use from every node. It is refused in the same cases as a rotation.

# INSPECTION COMMANDS

*cssc status* [_NODE_]
	Show the cluster with quorum, master, vice and term; each node with role, state, level and
	reason; each service and check with its node and state; the run in progress with its
	participants; and problems with suggested commands. With _NODE_, show that node, its services,
	its run and its problems as its own agent reports them. If that agent does not answer, show
	what this node knows, with exit status 3.

	The _guarantee_ says how many masters the cluster can have now, and what a takeover needs. *cssc-json*(5) lists its kinds.
	If no node is fit for a takeover, that is a problem, and the guarantee stays the same.

	The master is _ready_ while its services run and none of its checks fails, and _not serving_
	otherwise. A node is _silent_ within one lease after it has stopped answering, and _unknown_
	if it was never seen.

	A service is a unit, an address or a resource. It is _starting_, _running_, _stopping_, _stopped_ or
	_failed_, which includes a failing check. A check is _passing_, _failing_, _idle_ or _unknown_. The
	command asks up to eight other nodes, the master and the vice first. The services and checks
	of one that does not answer within a second are _unknown_.

	*--check*
		Exit with status 6 unless the master is ready, on any node, and so also during a switchover.
		Exit with 6, too, if something needs attention: a pause, a held run, a unit or level of this node that
		was stopped outside the agent, no quorum, an unreachable node, a fault of an eligible node,
		differing configurations, a configuration change that is not loaded yet, or any other problem of
		this node except an outdated program. A cluster that should take over by itself also fails the check
		while it would not survive the loss of its master.

	*--wait*
		Wait until the agent answers and no run is in progress, or one is held.

*cssc watch*
	Show the cluster continuously. On a terminal, it fills the screen with the nodes, problems,
	the runs in progress on this and other nodes, operations, services, checks and events. If the agent stops
	answering, the last known state stays visible, with a notice.

	Keys: the arrows, *j* and *k* select a node; *Enter* explains it, as *cssc explain* does; *Esc*
	returns to the events; *PgUp* and *PgDn* scroll; *?* shows all keys; *q* and Ctrl-C quit.

	Without a terminal, with _TERM=dumb_, or if the size of the terminal is unknown, it prints each
	new or changed fact of the plain status with a timestamp, and prefixes facts that no longer hold
	with "gone". With *--json* it prints the whole status, one document per line. It survives a
	restart of the agent, and runs until it is interrupted or *--timeout* expires.

*cssc explain* [_NODE_ | _UNIT_]
	Explain what the node is waiting for, why it has its role, which node is master or why there is
	none, which voters are missing, which settings differ, and which run failed last, with suggested
	commands. A reachable node supplies its own explanation; run the suggested commands on that node.
	For a unit of a level on this node, show where it belongs, its last result, and what keeps it
	from starting.

*cssc log*
	Show what has happened in the cluster, the oldest first: changes of master, lost nodes, failures, outages and their length, and who
	changed what. Each node records what it sees, up to 512 KiB, and the command joins the logs of those that answer. It needs no
	majority. Times come from each node's own clock. A power cut can lose that node's entries of the last half minute. A fault that
	repeats gets at most 20 entries an hour, counted for each unit or check. The end of a recorded outage is never left out.

	An outage ends with "_NODE_ serves". The master records that whenever it begins to serve. Another node does when its agent first
	sees a master serve, and after an outage that it has recorded, provided that the service lasts a lease. Only the master adds the
	length of the gap, and only if its agent saw the gap begin: not after a restart of that agent or a power cut of all nodes. If *cssc service stop* has ended the outage, the entry
	names the stopped service instead. A check without a verdict begins no outage. At a change of master, each node adds the operation and
	the faults that it last saw on the old master; the *--reason* of an operation is only in the log of the node that ran it.

	*-n*, *--limit* _COUNT_
		Show the newest _COUNT_ entries; 0 shows all. Default: 40.

	*--since* _TIME_
		Show all entries since then: an age such as _12h_, _7d_ or _1d12h_, _today_, _yesterday_, or a local time such as
		_"2026-03-01 22:00"_ or _"yesterday 22:00"_. A time without a date, such as _22:00_, is the last one that has passed.

*cssc check list*
	List the checks of the whole cluster, with a row for each node.

*cssc nodes* [_NODE_ ...], *cssc node list* [_NODE_ ...]
	List the nodes as this node sees them: role, state, level, vote, time of the last message, and
	whether the configuration is the same. Like *cssc registrations*, *cssc members* and
	*cssc operations*, it lists only the named entries if any are given.

*cssc doctor*
	Check the node, the cluster and the operating system, and show how to fix problems. The verdicts
	are *FAIL*, broken or unsafe; *WARN*, works now but has a risk or an unexpected effect;
	*SKIP*, not checked, with the reason; and *PASS*. A terminal shows them in this order, and only counts
	the passes. The command changes nothing. Without the agent, or without access to cssc.toml, some checks
	are skipped. Other nodes are checked only through their agents, so run it on every node, preferably as
	root. The checks are:

	- *agent*, *boot*: the agent answers and needs no attention; it starts at boot
	- *versions*: systemd, cssc, and the agents of all nodes
	- *configuration*, *drift*: the files are valid; all nodes have loaded the same configuration
	- *keys*: the keyring and its permissions; all nodes have the same keys
	- *nodes*, *voters*, *quorum*: unreachable nodes; unfavorable numbers of voters; the effect of losing each node now
	- *fitness*: whether a service is down; each unfit node with its faults, and what its recovery does next
	- *clock*: the system clocks, which do not affect leases, and the rates of the lease clocks, which do
	- *logind*, *limits*: the time limits nest, including those of the units of the levels
	- *units*: the unit dependencies, as in *cssc verify*
	- *resources*: their agents, parameters and secrets files; disks that may be shared and are not protected
	- *guard*, *watchdog*: the guard runs; guard, agent and PID 1 are monitored; the guard can use its hardware
	  watchdog, which is neither virtual nor softdog
	- *bus*: bus policy and polkit; the agent identifies the caller and, if the caller may request it, serves a dry run
	- *state*, *journal*, *network*: free space for state, a persistent journal, the MTU; with *more_addresses*, that
	  each network has its own interface and subnet and a carrier, and that none is silent

	*--strict*
		Also exit with status 6 for a warning.

	*--all*
		On a terminal, also show the checks that passed.

*cssc report* [_FILE_]
	Write a support bundle: a compressed tar archive that only its owner can read. It contains the
	output of the commands on this page as text and JSON; the configuration; the files and properties of
	cssc's units and of the units of the levels; systemd's jobs; the journal of cssc's own units; the
	agent's state; and data about kernel and distribution. _manifest.json_ lists for each part its
	source, its time, and why it is missing or incomplete. The complete bundle needs root and a running agent.

	_FILE_ defaults to cssc-report-_NODE_-_TIME_.tar.gz, in the current or the given directory. An existing file is never
	overwritten. Each part has a time limit and at most 8 MiB, the bundle at most 64 MiB before compression. Of a longer
	journal, the newest part is kept.

	The bundle contains neither the keyring nor secrets files. The node's keys in every encoding, resource parameters, values of
	*Environment=*, queries of URLs, and values after words such as password, secret and token are removed. Other secrets cannot be recognized:
	check the content before you send it.

	*--all*
		Also collect status, explanation and history of the other nodes. Their configuration, units
		and journals are not included: run the command there, too.

	*--since* _TIME_
		Collect the journal of the last _TIME_. Default: _24h_; 0 collects all of it.

	*--unit* _UNIT_
		Also collect the journal of this unit. Can be repeated.

*cssc version*
	Print the versions of *cssc* and of the agent.

# NODE COMMANDS

Many commands take the following options:

*--dry-run*
	Check the preconditions, print the plan and do nothing.

*--no-wait*
	Return as soon as the agent has accepted the request.

*-y*, *--yes*
	Do not ask for confirmation. On a terminal, a command that interrupts services otherwise prints its plan and asks. Without a
	terminal it never asks, so try *--dry-run* first.

*--force*
	Proceed even if no other node can take over, and do not wait for one. In a cluster-wide operation, skip nodes that fail.

*--reason* _WORDS_
	Record this reason in the journal and the history.

*cssc switchover*
	Hand over the master role: demote the master, then promote the vice, or the first node of the node table that can take over.
	The command works on any node. It succeeds when the services of the new master run, their checks pass, and another node
	reaches their ports. It also fails if a component fails in demote (the master then keeps its role), if another node or none
	becomes master, or if the new master is not ready within the time limits of promote.

	It is refused if a service of the master belongs to no level on the chosen node, is masked or has no valid unit file there, or if
	that node's last promote to master failed. *--force* skips these tests.

	*--to* _NODE_
		Hand over to this node. It must be eligible, unlocked, alive, up and have the same configuration.

*cssc lock* [_NODE_]
	Take the node out for maintenance: it holds no role, even after a reboot. It stays in the cluster, and services without a role
	keep running. A master or vice first hands over, as in *cssc shutdown*. Locking the master is refused if no other node can take
	over; *--force* then leaves the cluster without a master. The command waits for the services of a new master as
	*cssc switchover* does, and exits with 6 if one fails; the node stays locked.

*cssc unlock* [_NODE_]
	Allow the node to hold a role again, after a lock or a failed promote.

*cssc pause* [*--for* _TIME_] [*--reason* _WORDS_]
	Keep all roles and services as they are for _TIME_: one hour by default, 24h at most. The master keeps its services and
	addresses without the network and without the agents. No node takes over, and faults are only reported. A switchover, a lock, a
	rolling reboot, fencing and changes of the configuration are refused. If the master fails, there is none until the pause
	ends, or until *cssc failover --fenced* ends it.

	The command returns when a majority of the voters has saved the pause, and names the nodes that have missed it. In a
	pause it sets a new end. It is refused without a master, and during an operation.

*cssc resume* [*--yes*]
	End the pause. The command first lists failed units, stopped units and failing checks, and on a terminal asks if there are
	any. It is refused while no majority of the voters answers the master. When a pause expires, the cluster resumes in any case,
	and a master without a majority or without its agent loses its services. A master that cannot save the end of the pause
	hands over.

*cssc shutdown* [_NODE_]
	Stop the cluster services of the node in reverse order, leave the cluster, and then do one of the following:

	*--reboot*
		Reboot. This is the default.

	*--poweroff*
		Power off.

	*--halt*
		Halt and leave the power on.

	*--noboot*
		Stay up outside the cluster. Use *cssc start* to rejoin.

	*--standalone*
		Reboot, and stay outside the cluster for that one boot.

	*--soft-reboot*
		Restart userspace without rebooting the kernel; see
		*systemd-soft-reboot.service*(8). Refused if systemd is older than 254.

	A master first hands over and waits until the new master is ready. A vice releases its role and waits up to one minute for
	another vice. After the time limit, the shutdown continues. There is no wait with *--force*, if no other node can take over, or
	if the operating system requests the shutdown.

	The plan warns if the node could not become master again without a voter that does not answer. The shutdown is refused while a
	process, such as a package manager, holds an inhibitor, unless *--force* is given; see *systemd-inhibit*(1).

*cssc shutdown* *--all*
	Shut down the nodes without a role and the spares, all at once, then the vice, then the master. Each group starts when the
	previous one has left gracefully. The operation stops if a node fails, refuses, is lost or exceeds _[shutdown] timeout_,
	unless *--force* is given. See also *CLUSTER-WIDE OPERATIONS*.

	The master needs a majority until its services have stopped. The last nodes before it therefore run
	their sequences and then keep voting until the master has stopped; their journal says "stays a
	voter". With *--reboot*, *--standalone* and *--soft-reboot*, all nodes wait in this way.

*cssc start*
	Rejoin the cluster after *cssc shutdown --noboot*, and start the services that it stopped.

*cssc reboot* *--rolling*
	Reboot the nodes without a role and the spares, one at a time, then the vice. Then switch
	over and reboot the old master. Each node must be up again, in a new boot, before the next one
	reboots. The command is refused if a reachable node is not up, if losing one node would cost the
	majority, if no vice is ready, or if *cssc switchover* would be refused. These conditions are checked
	again before each node, for up to two minutes. The operation stops if a node does not return within
	20 minutes.
	*--force* proceeds even if no other node can run the master's services, or another operation is in progress.

	After its own reboot, the master that ran the operation reports the result. If it reboots earlier
	or loses the master role, the operation fails; nodes that were already told to reboot still do.

	*--soft-reboot*
		Restart userspace on each node without rebooting the kernel. Every node needs systemd 254 or later.

*cssc fence list*
	List each _[[fence]]_ device once for every node that would use it, with the result of its last check or use: _on_,
	_off_, _reachable_ (its agent cannot report the power), _failed_, _miswired_ or _unknown_. Each eligible node checks the
	devices of the others at its start, after a change and hourly, and a failed one first after 30 s.

*cssc fence check*
	Make every node check the devices now, and list the results. No power is switched. The exit status is 1 unless every
	eligible node has answered and all devices are usable.

*cssc fence test* _NODE_
	Prove the wiring: switch _NODE_ off and on with each of its methods, and check that it boots and no other node does.
	_NODE_ must be locked and running, and the cluster must keep its quorum without it. The test is refused in a pause. It waits
	up to 15 minutes for each boot, and continues in the agent if the command is interrupted.

	A device that is wired to another machine cuts the power of that one, even of this node. The nodes then do not use
	the method until a test passes or the method's entries change.

	*--method* _NUMBER_
		Test only this method.

*cssc fence on* _NODE_
	Switch _NODE_ on with all its devices, beginning with the last method. That resumes a suspended virtual machine, so first
	discard the saved state of a former master.

*cssc fence history*
	Show the attempts of all nodes to switch a node off or on, newest first, with each run of an agent. A node keeps its last 200.

	*-n*, *--limit* _ATTEMPTS_
		Show at most this many attempts. Default: 20; 0 shows all.

*cssc alert test* _NAME_
	Run an _[[alert]]_ of this node's configuration files with CSSC_EVENT=test, as the agent would, and wait
	for its result. The files need not be applied yet. It requires root and a running agent. See *cssc.toml*(5).

*cssc insync list* [_COMPONENT_ ...]
	List which nodes are in sync, and the lag and state that the services report, as far as this node knows. The in-sync set of
	a component has the nodes with every acknowledged write. A node is promoted only if it is in all sets.

*cssc insync get* _COMPONENT_
	Print the nodes in sync as the master confirms them, or nothing if there is no set.

*cssc insync add* _COMPONENT_ [_NODE_ ...] [*--term* _TERM_]
	For the service on the master: add nodes that have caught up, and print the set. From the start of the command, whatever
	its result, the service must acknowledge no write without them. The first change creates the set with the master in it.
	The command is refused unless this node is the master of _TERM_, by default _$CSSC\_TERM_.

*cssc insync remove* _COMPONENT_ [_NODE_ ...] [*--term* _TERM_]
	Likewise remove nodes. Only after the command has succeeded may the service acknowledge writes without them. Repeat it
	after a failure.

*cssc insync report* _COMPONENT_ [*--lag* _BYTES_] [*--state* _TEXT_] [*--obstacle* _TEXT_] [*--current-for* _TIME_] [*--excluded*]
	Report on this node's copy for status and metrics. The report expires after 30 seconds. An obstacle refuses a switchover to
	this node without *--force*; it prevents neither a failover nor the handover of a master that has failed.
	With *--current-for*, the copy may serve readers for that _TIME_, at most 30 seconds. Afterwards a vice has no addresses until the
	next report.
	*--excluded* says that the copy is never to join the set, so that no rolling reboot waits for it.

*cssc insync delete* _COMPONENT_ [*--yes*]
	On the master: delete the set of a service that the cluster no longer runs. It is refused while the service reports on a node.

*cssc checkpoint set* _COMPONENT_ [*--term* _TERM_]
	For the service on the master: save up to 8 KiB from standard input, which must not be empty. The command is refused unless this node
	is the master of _TERM_, by default _$CSSC\_TERM_. After exit status 5 the data may have been saved; repeat the command.

*cssc checkpoint get* _COMPONENT_
	Print the newest checkpoint as the master confirms it, or nothing if there is none.

*cssc checkpoint list* [_COMPONENT_ ...]
	List size, version and term of the checkpoints that this node knows.

*cssc checkpoint delete* _COMPONENT_
	On the master: delete a checkpoint.

# REPAIR COMMANDS

*cssc sync*
	Start missing units of levels that are already reached, in level order: after a unit was attached
	or enabled, after it failed or was stopped, or after a level was stopped outside the agent.

*cssc sequence retry* [_SEQUENCE_]
	Retry the failed participants of a held run. On a node whose promote failed, *cssc sequence retry
	promote* makes it available for a role again immediately.

*cssc sequence skip* [_SEQUENCE_]
	Continue a held run without the failed participants.

*cssc sequence abort* [_SEQUENCE_]
	End a held run as failed. An aborted promote releases the role. For these three commands,
	_SEQUENCE_ defaults to the held one.

*cssc sequence show*
	Show the run in progress with its participants.

*cssc failover* *--fenced* _NODE_[,_NODE_ ...] [*--force*]
	Confirm that the named voters are off, and will not run while disconnected from this node. That ends their pause, their right
	to fence, and every wait for them. *If one of them is still running, there will be two masters*: cut its power first, and leave
	it off until the link works. See *cssc-safety*(7).

	If the remaining nodes have no majority, name every unreachable node. This node, even a paused master, then becomes master as
	the only voter; the others get their votes back when they return. On the master, the command also ends the wait for a vice that
	may fence, and takes its vote. With _two\_node = "available"_, the master then accepts changes alone, until it hears the other
	node or its agent restarts.

	The command is refused if a named node is reachable, unless that node cannot save its state and has resigned, or has been
	reinstalled or replaced: the name then stands for the earlier installation. It is also refused if the fence device of a silent
	node reports that the node has power; *--force* overrides that.

	With _require\_stopped_, the command also ends the wait of an elected master for _NODE_, and works on any node that reaches that
	master. You then confirm only that nothing of the role runs on _NODE_; no vote changes. _NODE_ may have been removed from the
	configuration, or replaced by a machine of the same name.

*cssc failover* *--accept-data-loss* [*--fenced* _NODE_[,_NODE_ ...]]
	Promote this node although it may lack acknowledged writes of a replicated service. It becomes the only node of every
	in-sync set. The permission is valid for one election and is not saved. The command is refused while there is a master, or
	if a node that is in sync can be elected.

	Without a majority, *--fenced* is needed, too. A node then needs this flag even if it was in sync when it last heard a master,
	unless it is the only voter or has the right to fence of _two\_node = "fence"_. So does a node that has no cluster state, and
	gets none from the nodes that answer.

*cssc merge* [*--dry-run*] [*--force*] [*--yes*]
	Make one cluster of listed nodes that form several, as they do if each has run alone before it got the
	configuration. The cluster of this node keeps its master, its services and its configuration. Each other
	node stops its services, forgets its cluster, and joins this one. Data of the services is not merged.

	*cssc status* names the node on which to run it, the same one on every node. It prefers a cluster with an
	eligible node, then one with services, then the larger one, then the one with the first node name. In
	another cluster the command is refused; *--force* keeps that cluster instead. Clusters with different
	keys need *cssc join*. The command is refused while one of the clusters is paused.

*cssc voter reset*
	Form the cluster without the unreachable nodes. Use this for a new cluster, or for one in which every
	node has lost its saved votes in /var/lib/cssc. You confirm that the unreachable nodes are off and will
	stay off: if one of them is master, there will be two masters.

	The command is refused if this node, or a reachable one that could be master, has a record of the voters, because a master
	then gives the node a vote. The exception is when all nodes are reachable and too few votes are
	left. If several nodes are reachable, run it on the first one in the node table that votes and is
	eligible and unlocked, and that still has a record if any has; the others refuse and name that node.

*cssc voter forget*
	Make this node forget its cluster, votes and promises, so that it can join another cluster. Refused
	while the node is master or follows one. If the listed nodes form several clusters, use *cssc merge*.

# LEVELS AND THEIR RUNS

*cssc members* [_UNIT_ ...]
	List the systemd units of the levels on this node, with their last result.

*cssc registrations* [_COMPONENT_ ...]
	List the callbacks that services registered on this node. INVOKED is the age of an invocation
	that has not been answered yet.

*cssc operations* [_OPERATION_ ...]
	List running and recent operations: those of this node, and those that were requested
	here for other nodes. The latter have numbers above 1000000.

*cssc events*
	List past events from the history of runs, one per line.

	*-f*, *--follow*
		Keep printing new events until interrupted or until *--timeout* expires. _AgentLost_ and
		_AgentFound_ refer to the connection to the agent. _Missed_ means that events arrived faster
		than they were read. _LevelReached_ with a node name refers to init on that node, and
		comes from gossip.

	*-n*, *--limit* _RUNS_
		Start with the events of the last _RUNS_ runs. Default: 10; 0 omits past events.

*cssc history* [_NODE_] [_RUN_]
	List the runs of sequences on this node or on _NODE_, newest first. With _RUN_, a number from
	the first column, show that run with its levels, participants, times and waits. The table also has the node's
	attempts to fence, without a number; *cssc fence history* has their details and their JSON.

	*--all*
		List the runs of every node, merged by time. Nodes that do not answer are named on
		standard error.

	*-n*, *--limit* _RUNS_
		List at most this many runs. Default: 20; 0 lists all. Another node sends as many as fit
		into one response.

*cssc plot* [_RUN_]
	Draw the timeline of a transition: _RUN_ of this node, or the newest run of any node, with all runs that belong to it on every
	node. A switchover, for example, consists of one demote and the promotes of the new master and the new vice.

	Each node is a lane, each level a column, and each participant a bar. Waits are hatched, canceled runs grey, and failures red,
	with their reasons below the chart. Nodes that do not answer are named and omitted. Times come from each node's own clock.
	A failover also shows the lost master and the gap in the service.
	A run is drawn only after it has ended. A terminal gets a text chart, a file or a pipe a self-contained SVG.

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
	Add a systemd unit to levels on this node alone, and remove what starts it elsewhere, see *cssc-units*(7). The command warns if
	another unit still starts it, and says whether the unit keeps running, starts or stops. For the services of a cluster, use
	*cssc service add*.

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
	Make the agent of this node load its configuration files and its keyring, as *systemctl reload cssc-agent* does. To change the
	configuration of the cluster, use *cssc apply*. If a file is invalid, the previous configuration stays active. If the keys have
	changed, the agent restarts; services keep running.

*cssc run-callback* *--component* _NAME_ *--init* _LEVEL_ ... -- _COMMAND_ [_ARGUMENT_ ...]
	Register callbacks and run _COMMAND_ for each invocation. Exit status 0 means done. Any other
	status means failed, and the last line that the command wrote to standard error is the reason. It runs
	until it is terminated, and survives restarts of the agent and the bus. Run it as a service with
	*Type=notify*.

	*--component* _NAME_
		Register under this name.

	*--init*, *--shut*, *--promote*, *--demote*, *--disqualify*, *--qualify* _LEVEL_
		Run the command at this level of the sequence. Can be repeated.

	*--master-change*, *--reconnect* _LEVEL_, *--node-change*
		Run the command when a new master is ready, when it has reached _LEVEL_, or when another node joins or leaves. See
		*NOTIFICATIONS* in *org.cssc.Agent1*(5). *CSSC_SEQUENCE* is then the name of the flag. *--reconnect* can be repeated.

	*--cookie* _NUMBER_
		A number that is passed to the command as *CSSC_COOKIE*.

	*--limit* _TIME_
		The time limit of one call, instead of the configured one.

	*--on-failure* _POLICY_
		The failure policy, instead of the configured one: _hold_, _abort_, _continue_ or
		_fence_.

	*--grace* _TIME_
		When a call is canceled or *run-callback* is terminated, the command's process group gets
		SIGTERM and, after this time, SIGKILL. Default: 5 seconds.

	*--ready-fd* _DESCRIPTOR_
		When all callbacks are registered, write a line to this file descriptor and close it, in
		addition to *READY=1* for systemd.

	The command must tolerate a second call for the same term, sequence and level, because a call may
	be repeated after a crash. Its environment contains:

	*CSSC_COMPONENT*, *CSSC_SEQUENCE*, *CSSC_LEVEL*
		The component, sequence and level of the call. The level is a number or _last_.

	*CSSC_FLAGS*
		1 if no reboot follows this shutdown, 2 if the former master was lost and did not hand over, 4 if a
		call of *--reconnect* or *--node-change* describes the state at the registration, otherwise 0.

	*CSSC_PEER*, *CSSC_PEER_ADDRESS*, *CSSC_PEER_EVENT*
		For *--node-change*: the other node, its address without a port, and _joined_, _left_ (in order) or
		_lost_. They are empty in other calls.

	*CSSC_TAG*, *CSSC_COOKIE*
		The number of this call, and the number of *--cookie*.

	*CSSC_NODE*, *CSSC_CLUSTER*, *CSSC_STATE*, *CSSC_ROLE*, *CSSC_TERM*, *CSSC_MASTER*, *CSSC_VICE*
		The node and its cluster at the start of the run. Storage can check the term as a fencing token.

*cssc run-hooks*
	Run the commands of the _[[hook]]_ entries of *cssc.toml*(5) until terminated. cssc-hooks.service calls this.

*cssc completion* _SHELL_
	Print the completion script for _bash_, _zsh_, _fish_ or _powershell_. The first three are installed
	with the package. They complete commands, flags, and the names of nodes, runs, units, components,
	operations, keys and levels. The names come from the agent; if it does not respond within a second,
	none are offered.

*cssc help* [_COMMAND_]
	Show the usage of the command, or list the common commands.

	*--all*
		List all commands, in groups by task.

# OTHER NODES

The local agent forwards a request for another node, or for the master. That node must allow it in
_[security] remote_operations_, see *cssc.toml*(5). It checks the preconditions, makes the plan for *--dry-run*, and records the
requesting user and node in its journal and history. The local agent tracks the operation until it ends:

- _done_: as reported by that node. A shutdown is also done when the node has left the cluster
  gracefully, even if its last report was lost.
- _failed_: as reported by that node, or because it was lost, left the cluster in another way, or
  restarted. The error names the last known step. Completed steps are not undone; check the node with
  *cssc status* _NODE_ or *cssc explain* _NODE_. A node counts as lost after 15 seconds without a
  response, which is longer than a restart of its agent takes.

If the node is unreachable, nothing changes there, and the exit status is 3. If it does not answer the
request, the operation may have started, and the exit status is 5. The operation continues even if
*cssc*, the local agent or the local node goes down. After a restart, the local agent no longer tracks it.

# CLUSTER-WIDE OPERATIONS

Only one operation that affects the cluster runs at a time; a majority of the voters saves its permit. A second one is refused,
with a description of the first. A shutdown with *--force* or from the operating system needs no permit. Without a majority,
a shutdown and an unlock continue without one; a lock and a switchover are refused.

The master runs *cssc shutdown --all* and *cssc reboot --rolling*, no matter where they are requested.
*--dry-run* prints the order of the nodes. Absent nodes are named and skipped. *cssc operations*
shows the current step, such as "n3: shutting-down, 1 of 3 done".

*cssc shutdown --all* stops the services of the master before any eligible node, so every copy of their data stays in sync. If it
fails after that, the master starts them again.

If the node on which *cssc* runs goes down as part of the operation, *cssc* says so and exits with status
0; with *--json* the result is then "running". *cssc operations* on the node that was master shows the
result.

# NODES OF EARLIER RELEASES

While a node runs version 0.1 or 0.2, *cssc apply*, *cssc pause* and changes of the keys are refused. A node of version 0.3
has 8 s to check a file for *cssc apply*. It keeps no log, and cannot stop, start or restart a single service.

# EXIT STATUS

*0*
	Success. After a shutdown of the operating system, this means that all sequences are complete and the node is
	going down.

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
	An operator must act: a run was held during the operation, *cssc status --check* found a problem,
	a check of *cssc doctor* failed, or an accepted configuration has failed on a node. *cssc import* has lost something.

*130*
	Interrupted. The agent continues to process the request.

# PLAIN OUTPUT

Lists consist of a header and one line per entry. Tabs separate the cells, and "-" is an empty cell.

*cssc status* prints one fact per line: its kind, its name, then _key=value_ pairs. A value of several
words is in double quotes, with Go's escapes; an empty value is "-". Later versions may add keys at the
end of a line, and new kinds of lines.

	*source* _NODE_, first, if another node reports the status

	*cluster* _NAME_ *master=* *master_ready=* *vice=* *term=* *quorate=* *headless=* *election=* *voters=* *voters_heard=* *why=*

	*node* _NAME_ *self=* *role=* *state=* *eligible=* *qualified=* [*ready=*] *level=* *why=* *vote=* *alive=* *in_step=*

	*guarantee* _KIND_ *text=*

	*pause* _MASTER_ *since=* *until=* *seconds_left=* *by=* *reason=*

	*service* _NAME_ *node=* *kind=* *target=* *state=* *why=*

	*check* _NAME_ *node=* *kind=* *target=* *unit=* *state=* *output=*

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

Events are a time, the name of the signal, and _key=value_ pairs sorted by key. The
signals and their arguments are those of *org.cssc.Agent1*(5).

# ENVIRONMENT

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
	The configuration that *cssc verify* checks, and the keyring that *cssc init* and *cssc join* write; see *cssc.toml*(5).

/etc/systemd/system/_UNIT_.d/50-cssc.conf
	Written by *cssc attach*. Records the levels of the unit, and what *cssc detach* restores.

/usr/share/bash-completion/completions/cssc, /usr/share/zsh/vendor-completions/\_cssc, /usr/share/fish/vendor\_completions.d/cssc.fish
	The completions, as *cssc completion* prints them.

# EXAMPLES

Found a cluster on n1, and join it on n2 and n3 with the token typed at a prompt:

	n1# *cssc init web n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3*++
n2# *cssc join 192.0.2.1*

Run a web server on the master, with an address for its clients:

	# *cssc service add nginx --check http://localhost/*++
# *cssc address add 192.0.2.100*

Change a setting:

	# *cssc config show > cssc.toml*++
# *editor cssc.toml*++
# *cssc apply cssc.toml*

Take a node out for repair, and bring it back:

	# *cssc lock n1 --reason 'new memory'*++
# *cssc shutdown n1 --poweroff*++
# *cssc unlock n1*

Draw the last switchover, and find its slowest participants:

	$ *cssc plot > switchover.svg*++
$ *cssc blame --all*

Watch for failures from a script:

	$ *cssc events --follow --limit 0 --json*

# SEE ALSO

*cssc-json*(5), *cssc-agent*(8), *cssc.toml*(5), *cssc-units*(7), *cssc-safety*(7), *org.cssc.Agent1*(5)
