cssc(1)

# NAME

cssc - show and control the services of a cluster

# SYNOPSIS

*cssc* [*--json*] [*--bus* _ADDRESS_] [*--timeout* _TIME_] _COMMAND_ ...

# DESCRIPTION

*cssc* sends requests to the agent of this node, *cssc-agent*(8), over the system bus. It keeps
no state. Requests for other nodes go through the local agent, see *OTHER NODES*.

Begin with *cssc status*: it shows the cluster, its nodes, the run in progress, problems, and the
commands that help.

On a terminal the output is for people. In a pipe or a file it consists of plain lines that are
stable from version to version, see *PLAIN OUTPUT*. With *--json* it is JSON, see *JSON OUTPUT*.

# OPTIONS

These options apply to every command.

*--json*
	Print JSON instead of text.

*--version*
	Print the version of *cssc* and exit.

*--bus* _ADDRESS_
	Use the bus at this D-Bus address instead of the system bus. The environment
	variable *DBUS_SYSTEM_BUS_ADDRESS* does the same.

*--timeout* _TIME_
	Stop waiting after this time, such as _90s_ or _10m_. The default is 15 seconds for a
	request, 30 minutes for an operation on a node, and 24 hours for one on all nodes. The agent
	continues the request.

*-h*, *--help*
	Show the usage of the command.

# COMMANDS THAT SHOW

*cssc status* [_NODE_]
	Show the cluster with quorum, master, vice and term; each node with role, state, level and
	reason; the run in progress with its participants; problems and the commands that help. With
	_NODE_, show that node, its run and its problems as its own agent reports them. If that agent
	does not answer, show what this node knows, with exit status 3.

	*--check*
		Exit with status 6 if something needs attention: a held run, a level that was stopped but
		not by the agent, no master, no quorum, an unreachable node, different configurations, a
		changed configuration that is not loaded, or another problem.

	*--wait*
		Wait until the agent answers and no run is in progress, or one is held.

*cssc nodes* [_NODE_ ...]
	List the nodes as this node sees them: role, state, level, vote, time of the last message, and
	whether the configuration is the same. This list and the three below can be limited to named
	entries.

*cssc watch*
	Show the cluster continuously. On a terminal, it fills the screen with the nodes, problems,
	the runs in progress on this and other nodes, operations and events. If the agent stops
	answering, the last known state stays visible, with a notice.

	Keys: the arrows, *j* and *k* select a node; *Enter* explains it, as *cssc explain* does; *Esc*
	returns to the events; *PgUp* and *PgDn* scroll; *?* shows all keys; *q* and Ctrl-C quit.

	Without a terminal, with _TERM=dumb_, or if the size of the terminal is unknown, it prints each
	new or changed fact of the plain status with its time, and "gone" before a fact that no longer
	holds. With *--json* it prints the whole status, one document per line. It continues after a
	restart of the agent, until it is ended or *--timeout* expires.

*cssc explain* [_NODE_ | _UNIT_]
	Explain why the node waits, why it has its role, who is master or why there is none, which
	voters are missing, which settings differ, and which run failed last; with the commands that
	help. A reachable node explains itself, and its commands are to be run there. For a unit of a level on
	this node: where it belongs, its last result, and what keeps it from starting.

*cssc registrations* [_COMPONENT_ ...]
	List the callbacks that services registered on this node. INVOKED is the age of an invocation
	without an answer.

*cssc members* [_UNIT_ ...]
	List the systemd units of the levels on this node, with their last result.

*cssc operations* [_OPERATION_ ...]
	List the running and the latest operations: those of this node, and those that were requested
	here for other nodes. The latter have numbers above 1000000.

*cssc history* [_NODE_] [_RUN_]
	List the runs of sequences on this node or on _NODE_, newest first. With _RUN_, a number from
	the first column, show that run with its levels, participants, times and waits.

	*--all*
		List the runs of every node, merged by time. Nodes that do not answer are named on
		standard error.

	*-n*, *--limit* _RUNS_
		List at most this many runs. Default: 20; 0 lists all. Another node sends as many as fit
		into one response.

*cssc plot* [_RUN_]
	Draw the timeline of a transition: _RUN_ of this node, or the newest run of any node, with all
	runs that belong to it on every node. A switchover, for example, consists of the demote of the
	old master and the promotes of the new master and the new vice.

	Each node is a lane, each level a column, and each participant a bar with its name and
	duration. Waits are hatched, failures red and listed below with their reasons, canceled runs
	grey. Nodes that do not answer are named and left out. Each node's own clock gives the times.
	A run in progress is drawn after its end; until then, see *cssc sequence show*.

	A file or a pipe gets a self-contained SVG, which shows names and reasons under the pointer. A
	terminal gets a text chart. With *--json* the runs are printed.

	*--node* _NODE_
		_RUN_ is a run of _NODE_.

	*--transition*=_false_
		Draw only _RUN_.

	*--text*
		Also write the text chart to a file or a pipe, instead of SVG.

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

*cssc events*
	List past events from the history of runs, one per line.

	*-f*, *--follow*
		Continue with new events until interrupted or until *--timeout* expires. _AgentLost_ and
		_AgentFound_ are about the connection to the agent. _Missed_ means that events came faster
		than they were read. _LevelReached_ with the name of a node is about init on that node, and
		comes from gossip.

	*-n*, *--limit* _RUNS_
		Begin with the events of the last _RUNS_ runs. Default: 10; 0 omits past events.

*cssc sequence show*
	Show the run in progress with its participants.

*cssc version*
	Print the versions of *cssc* and of the agent.

# COMMANDS THAT CHANGE THE NODE

Many of these commands have the following options:

*--dry-run*
	Check the preconditions, print the plan and do nothing.

*--no-wait*
	Return as soon as the agent has accepted the request.

*-y*, *--yes*
	Do not ask for confirmation. Without it, a command that interrupts services prints its plan on
	a terminal and asks. Without a terminal, as in a script, it never asks: try it with *--dry-run* first.

*--force*
	Proceed even if no other node can take over, and do not wait for a successor. For all nodes:
	continue without failed nodes.

*--reason* _WORDS_
	The reason, for the journal and the history.

*cssc shutdown* [_NODE_ | *--all*]
	Stop the cluster services of the node in reverse order, leave the cluster, and end in one of
	these ways:

	*--reboot*
		Reboot. The default.

	*--poweroff*
		Power off.

	*--halt*
		Halt and leave the power on.

	*--noboot*
		Stay up without the cluster. *cssc start* rejoins it.

	*--standalone*
		Reboot for one boot without the cluster.

	*--soft-reboot*
		Restart all services of the operating system, but not the kernel; see
		*systemd-soft-reboot.service*(8). Refused if systemd is older than 254.

	*--all*
		Shut down every node of the cluster, see below.

	A master first hands its role over and waits until the new master is ready. A vice releases its
	role and waits up to one minute until another vice is ready. There is no wait with *--force*, if
	no other node can take over, or if the operating system requests the shutdown (*reboot*). If the
	time limit expires, the shutdown continues and the journal says so.

	The shutdown is refused while somebody forbids it by an inhibitor, as a package manager does at work; see
	*systemd-inhibit*(1). *--force* ignores that.

	On a terminal, *cssc* shows the levels as they are reached. The connection ends with the
	operating system; if all sequences are complete by then, this is a success.

*cssc reboot* *--rolling*
	Reboot every node of the cluster, one at a time, see below. *--force* proceeds even if no other
	node can run the master's services, or another operation is in progress.

	*--soft-reboot*
		Restart all services of each node, but not the kernel. Every node needs systemd 254 or later.

*cssc start*
	Rejoin the cluster after *cssc shutdown --noboot*, and start the services that it has stopped.

*cssc switchover*
	Hand the mastership over: demote the master level by level, then promote the vice, or the first
	node of the node table that can take over. The command works on every node, and does not wait for
	a lease to expire. It succeeds when the new master is ready. It fails, with the reason, if a
	component fails in demote (the master then stays), if another node or none becomes master, or if
	the new master is not ready within the time limits of promote.

	*--to* _NODE_
		Hand over to this node. It must be eligible, unlocked, alive, up and have the same
		configuration. Otherwise the command is refused and names every obstacle.

	The master first asks the other node. The command is also refused if a service of the master is at
	no level there, is masked or has no valid unit file, or if the last promote to master failed there.
	*--force* skips this question.

*cssc lock* [_NODE_]
	Prevent the node from holding a role, also after a reboot. It stays in the cluster, and services
	without a role keep running. A master or vice first releases its role and waits for a successor,
	as in *cssc shutdown*. Locking the master is refused if no other node can take over; *--force*
	then leaves the cluster without a master.

*cssc unlock* [_NODE_]
	Allow the node to hold a role again, after a lock or a failed promote.

*cssc sequence retry* [_SEQUENCE_]
	Retry the failed participants of a held run. On a node whose promote failed, *cssc sequence retry
	promote* lets the cluster give it a role again immediately.

*cssc sequence skip* [_SEQUENCE_]
	Continue a held run without the failed participants.

*cssc sequence abort* [_SEQUENCE_]
	End a held run as failed. An aborted promote releases the role. For these three commands,
	_SEQUENCE_ defaults to the held one.

*cssc sync*
	Start missing units of levels that are already reached, in level order: after a unit was attached
	or enabled, after it has failed or was stopped, or after a level was stopped from outside.

*cssc reload*
	Make the agent load its configuration and its keyring again. An invalid file is reported, and what
	was loaded before stays active. For new keys, the agent restarts by itself; services run on.
	*systemctl reload cssc-agent* does the same. A reload continues after the command has timed out.

# OTHER NODES

The local agent forwards a request for another node, or for the master, to the agent of that node.
_[security] remote_operations_ of that node, see *cssc.toml*(5), must allow the operation. That node
checks the preconditions and makes the plan of *--dry-run*. Its journal and history name the user and
the node of the request. The local agent lists the operation and follows it to its end:

- _done_: as reported by that node. A shutdown is also done when the node has left the cluster in
  order, even if its last report was lost.
- _failed_: as reported by that node, or because it was lost, left the cluster in another way, or
  restarted. The error names the last known step. Completed steps are not undone; check the node with
  *cssc status* _NODE_ or *cssc explain* _NODE_. A node is lost after 15 seconds without a response; a
  restart of its agent is shorter.

If the node is unreachable, nothing changes there: exit status 3. If it does not answer the request,
the operation may have begun: exit status 5. An operation continues if *cssc*, the local agent or the
local node ends. After a restart, the local agent no longer tracks it.

# EVERY NODE OF A CLUSTER

Only one operation that affects the cluster runs at a time; the master grants the permits. A second
one is refused with exit status 4, and the message describes the one in progress: its node, user, age
and step. A shutdown with *--force* or from the operating system (*reboot*, *poweroff*) needs no permit.
If no master answers for 5 seconds, a shutdown and an unlock continue without a permit; a lock and a
switchover are refused.

The master runs *cssc shutdown --all* and *cssc reboot --rolling*, on whichever node they are requested.
*--dry-run* prints the order of the nodes. Nodes that are away are named and left out. *cssc operations*
shows the current step, such as "n3: shutting-down, 1 of 3 done".

*cssc shutdown --all*
	Shut down the nodes without a role and the spares, all at once, then the vice, then the master.
	Each group begins when all nodes of the previous one have left in order. The operation stops if a
	node fails, refuses, is lost or exceeds _[shutdown] timeout_, unless *--force* is given. The error
	lists the nodes that are done, in progress and not begun.

	The master needs a majority until its services have stopped. So the last nodes before it run
	their sequences and then keep voting until the master has stopped; their journal says "stays a
	voter". With *--reboot*, *--standalone* and *--soft-reboot*, all nodes do.

*cssc reboot --rolling*
	Reboot the nodes without a role and the spares, one at a time, then the vice. Then hand the
	mastership over and reboot the old master. Each node must be up again, in a new boot, before the
	next one reboots. The command is refused if a node that is there is not up, if the loss of one
	node would cost the majority, if no vice is ready, or if *cssc switchover* would be refused. Before
	each node, the same conditions are checked again, for up to two minutes. The operation stops if a
	node does not return within 20 minutes.

	After its own reboot, the master that ran the operation reports the result. If it reboots earlier
	or loses the mastership, the operation fails; nodes that were already asked continue.

If the node on which *cssc* runs goes down as part of the operation, *cssc* says so and exits with status
0; with *--json* the result is then "running". *cssc operations* on the node that was master shows the
result.

# CHANGE THE CLUSTER

- Add a node: add it to the file, *cssc apply* _FILE_; then on it, with the keyring file in place, *cssc join* _ADDRESS_.
- Remove a node: remove it from the file, *cssc apply* _FILE_. If it is the master, run *cssc switchover* first.
- Replace a machine: on the new one, with the same name and the keyring file, *cssc join* _ADDRESS_. Before that it is a
  cluster of one, which starts what a master runs: enable such units only afterwards.
- Change an address: add the new one to the machine, change it in the file, *cssc apply* _FILE_, remove the old one.
- Change a setting: change it in the file, *cssc apply* _FILE_.

*cssc apply* _FILE_
	Replace /etc/cssc/cssc.toml on every node by _FILE_ ("-" for standard input) and load it. First,
	every reachable node checks the file together with its own conf.d. If one refuses it, nothing
	changes, and the message names that node. Each node keeps its own table _[local]_. A node that is
	away gets the newest file when it returns, if it reaches a node at an address and port of its old file.

	Most changes stop no service and change no role. A running node that _FILE_ removes is first shut down
	as by *cssc shutdown* _NODE_ *--noboot*, and one with _eligible = false_ gives up its role. A new port can cost
	the master its lease. So does a new _keyring_ path with different keys on the nodes, which is not checked.

	Votes change one at a time. The command ends
	when every reachable node has the file and its vote. On a single node, a file with several nodes
	creates the cluster; the agent then restarts once.

	The plan ends with the warnings of the eligible nodes about resources, which do not change the exit
	status. It shows no values of resource parameters.

	Refused while another apply or an operation runs, without a master or a majority, while a node
	runs a release without this command, and for files over 180 KiB. An interrupted *cssc apply* can be
	run again. *cssc-safety*(7) lists how a change can be lost although the command succeeds.

	*--dry-run*
		Let every node check the file, print the changes and the steps, and do nothing.

	*--yes*, *--reason* _WORDS_, *--no-wait*
		As for operations.

*cssc join* _ADDRESS_
	Add this machine to the cluster of the node at _ADDRESS_, which can be any member: take its
	configuration, restart the agent, and run init. The configuration must list this machine by its
	host name or by _[local] node_. Services that this machine runs as a cluster of one are first stopped
	in order. Refused if a node of this name is running, and on a member of another cluster: see *cssc
	voter forget*.

	*--keyring* _FILE_
		The keys of the cluster, copied from a member. Default: /etc/cssc/keyring. Empty for
		a cluster without encryption.

	*--dry-run*, *--yes*
		As for *cssc apply*.

# COMMANDS FOR A CLUSTER OF SEVERAL NODES

*cssc keys generate*
	Write a new key to a file that only root can read, for a cluster without keys. Copy the file to
	every node and set _[security] keyring_ in *cssc.toml*(5). Works without the agent.

	*--file* _FILE_
		The file to write. Default: /etc/cssc/keyring.

	*--force*
		Replace an existing file. Nodes with the old key are then locked out.

*cssc keys list*
	List the keys, by short names that do not reveal them, and the nodes that have them. One key
	encrypts; messages under the others are accepted.

*cssc keys rotate*
	Create a new key, copy it to every node, encrypt with it, and remove the old keys. Every node
	rewrites its keyring file. If a node does not answer, the old key stays in use: start that node, or
	remove it from the configuration, and rotate again. Never rotate on two nodes at once: a node can be
	left without a common key.

*cssc keys remove* _KEY_
	Remove a key that is not in use from every node, such as one left by an interrupted rotation.

*cssc voter reset*
	Begin the cluster without the nodes that are silent: a new cluster, or one in which every node has lost
	its saved votes in /var/lib/cssc. You confirm that the silent nodes are off and stay off. If one of them
	is master, there are two masters. Refused if this node or a reachable one has a record: a master then
	gives the node a vote. With a record, it works only if all nodes are there and too few votes are left. If several nodes are there, only the first of the node table that votes and may be
	master can begin; the others name it.

*cssc voter forget*
	Make this node forget its cluster, votes and promises, so that it can join another cluster. Use it
	on a node that *cssc explain* reports as belonging to another cluster. Refused while the node is
	master or follows one.

*cssc failover* *--fenced* _NODE_[,_NODE_ ...]
	Take over from nodes that you know to be off, when the others have no majority. You confirm that no
	other node is master, and that the named nodes will not run without a connection to this one. Every
	unreachable node must be named. This node becomes master as the only voter; the others get their
	votes back when they return. If a named node is not off, there are two masters: switch its power off
	first, and leave it off until the link works. Refused if a named node is reachable. See *cssc-safety*(7).

# COMMANDS FOR SERVICES

*cssc attach* _UNIT_ ...
	Add a systemd unit to levels, and remove the links and the D-Bus activation that start it elsewhere,
	such as its link in multi-user.target. Warns if another unit still starts it, and names the command
	that ends that. See *cssc-units*(7).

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
	unit keeps running; if a role has started it, until the node gives up that role.

*cssc run-callback* *--component* _NAME_ *--init* _LEVEL_ ... -- _COMMAND_ [_ARGUMENT_ ...]
	Register callbacks and run _COMMAND_ for each invocation. Exit status 0 means done. Any other
	status means failed, and the last line that the command wrote to standard error is the reason. Runs
	until it is terminated, and continues after a restart of the agent or the bus. Use it as a service
	of *Type=notify*.

	*--component* _NAME_
		Register under this name.

	*--init*, *--shut*, *--promote*, *--demote*, *--disqualify*, *--qualify* _LEVEL_
		Run the command at this level of the sequence. Can be repeated.

	*--master-change*
		Run the command when a master is ready: after the registration, and whenever another node or
		term has taken over. For services on any node that use those of the master. *CSSC_SEQUENCE* is
		then _master-change_.

	*--cookie* _NUMBER_
		A number that the command gets as *CSSC_COOKIE*.

	*--limit* _TIME_
		The time limit of one call, instead of the configured one.

	*--on-failure* _POLICY_
		The policy after a failure, instead of the configured one: _hold_, _abort_, _continue_ or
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
		1 if no reboot follows this shutdown, 2 if the former master was lost and did not hand over,
		otherwise 0.

	*CSSC_TAG*, *CSSC_COOKIE*
		The number of this call, and the number of *--cookie*.

	*CSSC_NODE*, *CSSC_CLUSTER*, *CSSC_STATE*, *CSSC_ROLE*, *CSSC_TERM*, *CSSC_MASTER*, *CSSC_VICE*
		The node and its cluster at the start of the run. The term rises with every change of master;
		storage can check it as a fencing token.

# COMMANDS FOR FILES

*cssc verify* [_FILE_|_DIR_]
	Check the configuration as the agent would load it, and its resources by what their agents on this node
	say about themselves, see *cssc-resource*(8). The default is /etc/cssc; then also check that
	the keyring is readable, that the time limits of levels, shutdown, *cssc-leave.service* and logind
	nest, and that the units of the levels can be started and stopped in order and only with their role.

*cssc doctor*
	Check the node, the cluster and the operating system, and show how to fix problems. The verdicts
	are *FAIL*, broken or unsafe; *WARN*, works now but has a risk or an unexpected effect;
	*SKIP*, not checked, with the reason; and *PASS*. A terminal shows them in this order, and passes only as a
	number. Nothing is changed. Without the agent, or without access to cssc.toml, some checks are skipped.
	Other nodes are checked only through their agents, so run it on every node, best as root. The checks
	are:

	- *agent*, *boot*: the agent answers and needs no attention; it starts at boot
	- *versions*: systemd, cssc, and the agents of all nodes
	- *configuration*, *drift*: the files are valid; all nodes have loaded the same configuration
	- *keys*: the keyring and its permissions; all nodes have the same keys
	- *nodes*, *voters*, *quorum*: unreachable nodes; unfavorable numbers of voters; the effect of losing each node now
	- *clock*: the system clocks, which leases do not need, and the rates of the lease clocks, which they do need
	- *logind*, *limits*: the time limits nest, including those of the members of levels
	- *units*: the unit dependencies, as in *cssc verify*, such as members that something else also starts
	- *resources*: their agents, parameters and secrets files; disks that may be shared and are not protected
	- *guard*, *watchdog*: the guard runs; guard, agent and PID 1 are monitored
	- *bus*: bus policy and polkit; the agent identifies the caller and, if the caller may request it, serves a dry run
	- *state*, *journal*, *network*: free space for state, a persistent journal, the MTU

	*--strict*
		Also exit with status 6 for a warning.

	*--all*
		On a terminal, also show the checks that passed.

*cssc report* [_FILE_]
	Write a support bundle: a compressed tar archive that only its owner can read. It contains the
	output of the commands on this page as text and JSON; the configuration; the files and properties of
	cssc's units and of the units of the levels; systemd's jobs; the journal of cssc's own units; the
	agent's state; and data about kernel and distribution. _manifest.json_ lists for each part its
	source, its time, and why it is missing or incomplete. Without the agent, the bundle has fewer
	parts.

	The default for _FILE_ is cssc-report-_NODE_-_TIME_.tar.gz in this folder. If _FILE_ is a folder, the
	bundle gets that name there. An existing file is not replaced. Each part is limited in time and to
	8 MiB, the bundle to 64 MiB before compression; of a longer journal, the newest part is kept.

	The bundle never contains the keyring. The node's keys are removed from all other parts, in every
	encoding; so are values of *Environment=* and values after words such as password, secret and token.
	Resource parameters are removed from configuration and state, and secrets files are not collected.
	Other secrets cannot be recognized: check the content before you send it. Run the command as root to
	include more.

	*--all*
		Also collect status, explanation and history of the other nodes. Their configuration, units
		and journals are not included: run the command there, too.

	*--since* _TIME_
		Collect the journal of the last _TIME_. Default: _24h_; 0 collects all of it.

	*--unit* _UNIT_
		Also collect the journal of this unit. Can be repeated.

*cssc completion* _SHELL_
	Print the completion script for _bash_, _zsh_, _fish_ or _powershell_. The first three are installed
	with the package. They complete commands, flags, and current names: nodes, runs, units, components,
	operations, keys and levels. The names come from the agent; without a response within a second,
	none are offered.

*cssc help* [_COMMAND_]
	Show the usage of the command.

# EXIT STATUS

*0*
	Done. For a shutdown that ends the operating system: all sequences are complete and the node is
	going down.

*1*
	The command failed, *cssc verify* found an error, or the confirmation was declined.

*2*
	The command line is wrong. Nothing was requested.

*3*
	The system bus, the agent or another node is unreachable, or the connection was lost.

*4*
	Refused: a precondition does not hold, another operation is in progress, or permission is missing.
	Nothing was changed.

*5*
	The time limit expired. The request may still be in progress.

*6*
	Something needs an operator: a held run in a followed operation, anything that *cssc status --check*
	reports, or a failure found by *cssc doctor*.

*130*
	Interrupted. The agent continues the request.

# PLAIN OUTPUT

Lists consist of a header and one line per entry. Tabs separate the cells, and "-" is an empty cell.

*cssc status* prints one fact per line: its kind, its name, then _key=value_ pairs. A value of several
words is in double quotes, with Go's escapes; an empty value is "-". Later versions may add keys at the
end of a line, and new kinds of lines.

	*source* _NODE_, first, if another node reports the status

	*cluster* _NAME_ *master=* *master_ready=* *vice=* *term=* *quorate=* *headless=* *election=* *voters=* *voters_heard=* *why=*

	*node* _NAME_ *self=* *role=* *state=* *eligible=* *qualified=* [*ready=*] *level=* *why=* *vote=* *alive=* *in_step=*

	*run* _NUMBER_ *sequence=* *level=* *phase=* *cause=* *reason=*

	*participant* _NAME_ *kind=* *position=* *outcome=* *reason=*

	*resume* _COMMAND_

	*operation* _NUMBER_ *kind=* *node=* *step=*

	*attention* _TEXT_

*cssc explain* prints one reason per line: its subject, *bad=*, *text=* and *do=*, after *source* _NODE_ as
in *cssc status*. *cssc doctor* prints one result per line: the check, *verdict=* (_pass_, _warn_, _fail_ or
_skip_), *text=* and *do=*.

Events are a time, the name of the signal, and _key=value_ pairs sorted by key. The
signals and their arguments are those of *org.cssc.Agent1*(5).

# JSON OUTPUT

One document. *cssc events* and operations that are followed print one document per line. Later
versions may add fields; none changes its meaning. Levels are strings,
"0", "1", ... or "last". Fields of the type _instant_ are nanoseconds of
CLOCK_BOOTTIME of this boot; fields of the type _duration_ are nanoseconds. Fields marked
_optional_ are omitted when they are empty.

Scripts should decide by _kind_, _why\_kind_ and _severity_, because texts may be reworded.
*org.cssc.Agent1*(5) lists the kinds under PROBLEMS. In the status, _diagnosis_ has one
problem for each text of _attention_.

## cssc status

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
pending[]                                      object
pending[].tag                                  number
pending[].registration                         object
pending[].registration.id                      number
pending[].registration.component               string
pending[].registration.position                object
pending[].registration.position.sequence       string
pending[].registration.position.level          string
pending[].registration.client                  string
pending[].registration.unit                    string, optional
pending[].registration.cookie                  number, optional
pending[].registration.timeout                 duration, optional
pending[].registration.on_failure              string, optional
pending[].position                             object
pending[].position.sequence                    string
pending[].position.level                       string
pending[].noboot                               boolean
pending[].failover                             boolean, optional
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
syncing                                        boolean, optional
lost_targets[]                                 string, optional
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
nodes[].vote                                   boolean
nodes[].second_vote                            boolean, optional
nodes[].vote_pending                           boolean, optional
nodes[].unlisted                               boolean, optional
nodes[].other_cluster                          boolean, optional
nodes[].alive                                  boolean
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
diagnosis[]                                    object, optional
diagnosis[].kind                               string
diagnosis[].severity                           string
diagnosis[].node                               string, optional
diagnosis[].unit                               string, optional
diagnosis[].text                               string
diagnosis[].commands[]                         string, optional
diagnosis[].forceable                          boolean, optional
election                                       string
why                                            string, optional
why_kind                                       string, optional
voters                                         number
voters_heard                                   number
votes                                          number, optional
config_generation                              number, optional
message_version                                number, optional
old_nodes[]                                    string, optional
clock                                          object, optional
clock.calendar_usec                            number
clock.lease                                    number
attention[]                                    string
```

## cssc nodes, registrations, members, operations

The arrays _nodes_, _registrations_, _members_ and _operations_ of the status. *cssc sequence show* prints
_run_ of the status, or null.

## cssc history

An array of the following; *cssc history* _RUN_ prints one. The instants of a run are on the
clock of the boot in which it ran: *started* is the same moment as *started_at*.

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
levels[].participants[]                        object
levels[].participants[].kind                   string
levels[].participants[].name                   string
levels[].participants[].position               object
levels[].participants[].position.sequence      string
levels[].participants[].position.level         string
levels[].participants[].target                 string, optional
levels[].participants[].stop                   boolean, optional
levels[].participants[].outcome                string
levels[].participants[].reason                 string, optional
levels[].participants[].started                instant, optional
levels[].participants[].ended                  instant, optional
levels[].participants[].deadline               instant, optional
incarnation                                    string, optional
started_at                                     string, optional
ended_at                                       string, optional
shortened                                      boolean, optional
```

## cssc plot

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
runs[]                                         object
runs[].run                                     number
runs[].node                                    string, optional
runs[].sequence                                string
runs[].role                                    string
runs[].from                                    string, optional
runs[].to                                      string, optional
runs[].term                                    number
runs[].cause                                   string
runs[].operation                               number, optional
runs[].operation_kind                          string, optional
runs[].operation_reason                        string, optional
runs[].lost_lease                              boolean, optional
runs[].outcome                                 string
runs[].reason                                  string, optional
runs[].started                                 instant
runs[].ended                                   instant
runs[].levels[]                                object
runs[].levels[].level                          string
runs[].levels[].entered                        instant
runs[].levels[].reached                        instant, optional
runs[].levels[].waits[]                        object, optional
runs[].levels[].waits[].phase                  string
runs[].levels[].waits[].reason                 string, optional
runs[].levels[].waits[].since                  instant
runs[].levels[].waits[].until                  instant, optional
runs[].levels[].participants[]                 object
runs[].levels[].participants[].kind            string
runs[].levels[].participants[].name            string
runs[].levels[].participants[].position        object
runs[].levels[].participants[].position.sequence string
runs[].levels[].participants[].position.level  string
runs[].levels[].participants[].target          string, optional
runs[].levels[].participants[].stop            boolean, optional
runs[].levels[].participants[].outcome         string
runs[].levels[].participants[].reason          string, optional
runs[].levels[].participants[].started         instant, optional
runs[].levels[].participants[].ended           instant, optional
runs[].levels[].participants[].deadline        instant, optional
runs[].incarnation                             string, optional
runs[].started_at                              string, optional
runs[].ended_at                                string, optional
runs[].shortened                               boolean, optional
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

## cssc events, and operations that are followed

One per line, with the arguments of the signal by name:

; schema: event
```
event                                          string
at                                             string
fields                                         object, optional
```

An operation that is followed ends with this line:

; schema: result
```
operation                                      number
kind                                           string
node                                           string
mode                                           string
result                                         string
error                                          string, optional
```

## cssc shutdown, lock, unlock, start with --dry-run

; schema: plan
```
kind                                           string
node                                           string
mode                                           string
plan[]                                         string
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

## cssc apply, join

; schema: apply
```
action                                         string
plan[]                                         string
generation                                     number
```

## cssc keys generate

; schema: keyfile
```
file                                           string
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

The verdicts are _pass_, _warn_, _fail_ and _skip_; the checks are those listed above.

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

## cssc attach

; schema: attach
```
unit                                           string
targets[]                                      string
warnings[]                                     string
```

## cssc version

; schema: version
```
cssc                                           string
agent                                          string
go                                             string
```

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
	What *cssc verify* checks, and *cssc keys generate* writes; see *cssc.toml*(5).

/etc/systemd/system/_UNIT_.d/50-cssc.conf
	What *cssc attach* writes: the levels of the unit, and what *cssc detach* restores.

/usr/share/bash-completion/completions/cssc, /usr/share/zsh/vendor-completions/\_cssc, /usr/share/fish/vendor\_completions.d/cssc.fish
	The completions, as *cssc completion* prints them.

# EXAMPLES

Find out why init is held, fix the cause and continue:

	$ *cssc status*++
$ *journalctl -b -u web.service*++
$ *cssc sequence retry*

Draw the last switchover, and find its slowest participants:

	$ *cssc plot > switchover.svg*++
$ *cssc blame --all*

Run a database on the master only:

	$ *cssc attach postgresql.service --role master --level 3*++
$ *cssc sync*

Find out why there is no master:

	$ *cssc explain*

Create a cluster of the running node n1 and the new machine n2, both in cluster.toml:

	$ *cssc keys generate*++
$ *cssc apply cluster.toml*++
$ *scp /etc/cssc/keyring n2:/etc/cssc/*++
$ *ssh n2 cssc join n1*

Create the key of a new cluster, and replace it later:

	$ *cssc keys generate*++
$ *cssc keys rotate*

Take a node out of service for repair, and return it:

	$ *cssc lock n1 --reason 'new memory'*++
$ *cssc shutdown n1 --poweroff*++
$ *cssc unlock n1*

Reboot the whole cluster for a new kernel, one node at a time; first show the order:

	$ *cssc reboot --rolling --dry-run*++
$ *cssc reboot --rolling --reason 'new kernel'*

Check the cluster from monitoring, every minute:

	$ *cssc status --check >/dev/null || alert*

Watch for failures from a script:

	$ *cssc events --follow --limit 0 --json*

# SEE ALSO

*cssc-agent*(8), *cssc.toml*(5), *cssc-units*(7), *cssc-safety*(7), *org.cssc.Agent1*(5)
