org.cssc.Agent1(5)

# NAME

org.cssc.Agent1 - the D-Bus interface of cssc-agent

# DESCRIPTION

*cssc-agent*(8) owns the name _org.cssc.Agent1_ on the system bus. Each section *INTERFACE* names its objects.

In the _NAME_ of a node's object, a leading digit and every byte other than a letter or a digit is escaped as an underscore and two hexadecimal digits.

No method waits for an operation to end. The argument _flags_ must be 0 unless the method defines a flag, and unknown options are rejected. The last argument of every signal is a dictionary; later versions may add keys, so ignore unknown ones. Properties are read-only, and change before the signals that explain the change.

## Groups

That name stands for the default group, the machine and the cluster. Each _[[group]]_ has the same objects under the name _org.cssc.Agent1.Group.NAME_, which has an owner while the group runs on this node. The clients select it by _$CSSC_GROUP_, which is set for the services of a group; those for Go and Python also take an argument.

Under the name of a group, calls about the configuration, keys and migration go to the cluster, and all operations but switchover and qualify are refused.

## Callbacks at levels

A component calls _RegisterCallback_ and receives the signal _Callback_ when its level is reached. When its work is done, it calls _Done_ with the tag of the signal. The next level begins when all participants are done. A call may be repeated, so its work must be idempotent by term, sequence and level.

_Callback_ and _SequenceCanceled_ are sent to one connection only. Clients should check that the sender owns the name.

The agent may restart at any time. Registrations and open invocations survive the restart, and answers to earlier invocations are accepted. When the owner of the name changes, call _GetPendingCallbacks_. When the bus restarts, connect and register again. When a connection ends, its registrations end, and its open invocations fail.

The work of a canceled invocation must have ended before the component answers its next one. Otherwise a canceled promote could make it primary after its demote.

A callback that is registered while its level runs is invoked at once. A late answer still counts while the run is held for it.

## A service that restarts

The agent remembers the callbacks of a system service whose connection has ended, so a service should not unregister when it exits. A level waits for such a callback up to its time limit, and then the failure policy applies. A forced shutdown waits at most 10 s, and a demote after a lost lease does not wait. If a service of the cluster has failed, init and promote start it again, and demote and shut continue without it.

If its unit is active again and does not register within _registration_timeout_, a service of the cluster with a callback for its role is unhealthy, and holds up no demote. Any other service is forgotten then. The agent also forgets a callback in these cases:

- Its service is removed, is stopped on purpose, or has failed and was never added to the cluster.
- The unit runs on without a restart for 1 s after it has closed its connection.
- The restarted program does not register it within 5 s of its other callbacks.

A program does not count as a system service in a scope or a user's manager, or in the unit of sshd, getty, cron or atd.

# PRIMARIES

A registration with the sequence _primary_ and a level of promote asks for all calls of a primary:

- _promote_ at that level of init or promote, when the node becomes master. A program that registers on a master gets one such call, with flag 8.
- _demote_ at the mirror level, when the node ceases to be master.

Both name the object of that registration, and have the info primary. The registration occupies those three levels of its component. A call for promote is void when init or promote is canceled.

The option unit names the service that serves, if that is not the caller's; only root may name another one. cssc then ends both units if the demote does not succeed. When the named unit restarts, register again with the option renew (b) alone, so that the higher levels wait until it is promoted again.

## A demote that does not succeed

A system service with a demote callback is ended when its node ceases to be master, unless all such callbacks succeed in time; *cssc-safety*(7) has the conditions. It is also ended in a failover for its hang. The agent starts it again as a standby, unless you have stopped it, or it is a oneshot job that was never added. At the end of the lease, all such services are ended at once. A program that has just exceeded a time limit, and has not answered since, has only 5 s; to find such a hang earlier, use *WatchdogSec=*.

A failed demote undoes a switchover. A failover instead ends the unit of a primary, or of a program without a callback for promote, and continues, unless _on_failure_ is set. Other callbacks may have promoted a daemon in another unit, so they undo a failover too, unless their component has _on_failure = "fence"_.

The demote of a script that was ended is _owed_. It runs first when the script's unit is back, and the status fails until it has succeeded, or until *cssc sequence skip demote*.

A service that unregisters its demote callbacks, or closes its connection, and keeps running is not ended. If it unregisters because it is told to stop, the next master waits for its exit.

## A planned stop

Before the master stops or restarts a service for an operator or a change of its role, it calls the demote callbacks of that service, and of those that systemd stops with it. The node stays master, and a failure is only logged. A callback has only 3 s if the service fails a check, or does not answer _org.freedesktop.DBus.Peer.Ping_ within 2 s. There is no call during init or promote, or for a program that has not caught up.

A process that is not ended after all gets its promote callbacks with flag 8, whatever its options. A service of the master that has none becomes unhealthy.

# CATCH-UP

A program that starts late, or restarts, has missed the levels that gave the node its role. With the option _catch-up_, it gets those calls 0.2 s after its last registration, one level at a time and in ascending order:

. the levels of init that the node has passed;
. on a master or vice, the passed levels of promote; on a locked node, those of disqualify.

Without the option, a master still makes the calls of promote, and those of init for a component with a callback for promote or demote. The value false refuses those too. A program that gets no such calls must read Role, Term, Ready and Sequence. The node stays healthy.

Between programs the level decides, as in the init of a master. A call waits for those of lower levels, also if their program is restarting, unless that is optional, was stopped or has failed. A call of init also waits until the master has reached the level below, and holds only the higher levels of promote. A running sequence waits for a lower level that is restarting, until _registration_timeout_ after its beginning.

Each call has flag 8, and the node's present role and term. While promote runs, the calls for init have the role spare, so that nothing becomes primary before its level. A component without callbacks for init also gets its calls for promote on a node that boots as master or vice.

The component's calls of the running sequence wait for the catch-up. If the program has restarted during a change of role, its calls of that promote have flag 8 too. A sequence that begins cancels an open catch-up call with _SequenceCanceled_. A process that only reconnects after a restart of the bus gets no completed call again.

A failed catch-up call makes the component unhealthy, so a master fails over. The agent repeats the call at growing intervals, and with the node's next role. It does the same if init or promote has continued after a failed call, unless the component is optional; after a skip, that needs the option.

Except for a demote that is owed, demote, shut, qualify and notifications are never replayed, and the option has no effect on them. So set it on all registrations. Register demote and shut first, so that the agent can always demote the program; then init, then the others.

# NOTIFICATIONS

Three kinds of registrations belong to no sequence, and work on any node. No run or operation waits for their answers. The time limit still applies; a call that fails or times out is reported and not repeated. A vice that stays vice under a new master runs no sequence, so its services need these calls.

_master-change_, level 0
	Called on registration if a master is ready, and whenever one is ready in a new term.

_reconnect_, levels 0 to N (the higher one of init and promote) and last
	Called once for each master, including the one at the registration. A level begins when the master has reached it in its promote or init, this node has reached it in its init, and the calls of this node's lower levels have ended, which has no time limit while the master's promote is held. Another change of master cancels the open calls, and begins again at the lowest level. When a component with a promote callback has caught up on the master, as after its restart, the calls are repeated on all nodes from its lowest level of promote on, with the same term and without flags. A node that has missed several such restarts repeats all levels.

_node-change_, level 0
	Called when another node joins or leaves, one call at a time and in order. The info has peer (the name), peer-address (from the node table, without a port) and peer-event: _joined_, _left_ (in order, or removed from the table) or _lost_ (no answer for about two leases). The events of a node alternate between joined and one of the others. The first calls give the state of each node that has been in the cluster since the first such registration of this boot.

	A node that is _lost_ may still run, so do not take over its data. A node that has rebooted unnoticed is _lost_, and a change of address gives _left_ and _joined_. The return of a node that never noticed its own absence is reported up to 30 s late.

	A restart of the agent neither loses nor repeats a call. It misses only a node that goes and returns without a reboot while the agent is down. If more than 16 events of one node wait for a client, the two newest are dropped.

# INTERFACE org.cssc.Agent1.Manager

On /org/cssc/Agent1.

## Methods

The fields of the lists of nodes, registrations and operations are as the properties of their objects.

*RegisterCallback(s component, s sequence, i level, a{sv} options, out o registration)*
	Registers for the Callback signal at one level of one sequence. Sequence is init, shut, promote, demote, disqualify, qualify, _primary_, or a name under *NOTIFICATIONS*; level is 0 to N, or -1 for last. Options: cookie (t) is passed back in every invocation; timeout-usec (t) and on-failure (s: hold, abort, continue, fence, retry) override the configuration; catch-up (b), see *CATCH-UP*; unit (s), see *PRIMARIES*. The signal may arrive before the reply.

*UnregisterCallback(o registration)*
	Removes one registration of the calling connection.

*Done(t tag, i status, s message)*
	Answers an invocation of the calling connection, once. Status 0 means success, and -1 a failure that message explains in one line. Answer a canceled invocation too, when its work has ended. That fails with NoSuchInvocation, but shows that the program does not hang.

*ReportHealth(s component, b healthy, s reason)*
	Reports that a component of the calling connection is unhealthy, or healthy again. An unhealthy one that is registered for promote or demote counts as a failed unit of the node's role; any other one also makes the node not ready. The report of an optional component is only shown. A report ends with the component's registrations.

*GetInSync(s component, t flags, out as members)*
	Lists the in-sync set of a component, or nothing if there is none. The master confirms the answer, so the call fails without one.

*AddInSync(s component, t term, as nodes, t flags, out as members)*
	Adds nodes to the in-sync set of a component, and lists the set. The first change creates the set with the master in it. Refused unless this node is the master of the term. From the start of the call, whatever its result, the service must acknowledge no write without these nodes.

*RemoveInSync(s component, t term, as nodes, t flags, out as members)*
	Removes nodes from the in-sync set, and lists the set. It returns when these nodes can no longer be promoted; only then may the service acknowledge writes without them. After an error the outcome is unknown, and the call may be repeated. Refused like AddInSync, and for the master itself.

*DeleteInSync(s component, t term, t flags)*
	Deletes the in-sync set of a service that the cluster no longer runs. Refused like AddInSync.

*ReportReplicas(s component, a(sxss) replicas, t flags)*
	Replaces what this node's service has reported about the copies of its data: node, lag in bytes or -1, state, and obstacle. The master's service may report on up to 32 nodes, any other one on its own node. An obstacle refuses an unforced switchover to that node, but neither a failover nor the handover of a failed master; those go to another standby if there is one without. It also fails the status, unless it begins with "warning: ". Texts are cut off at 1000 bytes, and a report expires after 30 seconds.

*ReportSetAside(s component, a(ssxb) directories, t flags)*
	Replaces the list of up to 16 directories in which this node's service has set data aside: absolute path, reason, size in bytes or -1, and whether an earlier release has done it. The reason is a clause that can follow "because". The status of all nodes shows each as the problem set-aside or set-aside-old, which hinders no operation. Paths are cut off at 1024 bytes and reasons at 1000, and a report expires after 30 seconds.

*ReportStandby(s component, t current_usec, t flags)*
	Says for how long from now this node's copy is recent enough for readers; more than 30 seconds count as 30. Afterwards the copy is stale until the next call, and a vice has no addresses. Flag 1 means that the copy is excluded from the in-sync set for good. The report counts while the component has a set, and until the node reboots.

*GetCheckpoint(s component, t flags, out ay data, out t version, out t term)*
	Returns the checkpoint of a component, with the term in which it was saved. Version is 0 if there is none. The master confirms the answer, so the call fails without one.

*SetCheckpoint(s component, t term, ay data, t flags, out t version)*
	Replaces the checkpoint of a component by up to 8 KiB; empty data delete it. Returns when a quorum has saved it. Refused like AddInSync, and with two\_node = "available". After TryAgain or Timeout it may have been saved, and the call may be repeated.

*GetPendingCallbacks(out a(tsosita{sv}) invocations)*
	Lists the open invocations of the calling connection, with the arguments of the Callback signal, and always with resume. After a restart of the agent, invocations that are not listed were canceled, and unknown ones were missed.

*SubscribeCancellation(t flags)*
	Subscribes to the SequenceCanceled signal. If polkit denies it, the call succeeds and takes effect with the first registration of the connection.

*RequestOperation(s operation, s node, t flags, a{sv} options, out o operation\_path)*
	Starts an operation of *cssc*(1): disqualify (lock), qualify (unlock), shutdown, switchover, start, cluster-shutdown or rolling-reboot. An empty node means this node, or the master for a switchover or a cluster-wide operation. OperationRemoved and the operation's object report the result. An operation on another node also has a local object, with a number above 1000000.

	Flag 1 is noboot. Options: mode (s: reboot, poweroff, halt, noboot, standalone, soft-reboot; for shutdown and cluster-shutdown, and soft-reboot also for rolling-reboot), to (s; for switchover), force (b), reason (s), callbacks-only (b: in a shutdown of this node, leave the units to systemd), run (s: a oneshot service for rolling-reboot, which then needs the action apply too), cancel (b: end the rolling-reboot in progress), all (b: for start, as *cssc start --all*).

*PlanOperation(s operation, s node, t flags, a{sv} options, out as steps)*
	Checks a request as RequestOperation does, and only returns its steps as text.

*ListObstacles(s operation, s node, t flags, a{sv} options, out a(sssssasb) obstacles)*
	Lists why RequestOperation would be refused, see *PROBLEMS*, and changes nothing. Other errors are the same.

*Shutdown(s mode, out o operation\_path)*
	Shuts this node down; mode has no default. Shutdown, Switchover, Lock and Unlock are short forms of RequestOperation, and also continue when the connection ends.

*Switchover(s to, out o operation\_path)*
	Hands the master role over to a node; an empty name means the vice.

*Lock(s node, out o operation\_path)*
	Locks a node, as *cssc lock* does.

*Unlock(s node, out o operation\_path)*
	Unlocks a node.

*MasterReady(out s node, out t term)*
	Returns the master and its term, or fails with TryAgain while no master is ready for service.

*GetConfig(s key, out v value)*
	Returns one value, see *CONFIGURATION KEYS*.

*GetStatus(t flags, out s json)*
	Returns all properties and lists as one JSON document, see *STATUS DOCUMENT*.

*ListNodes(t flags, out a(ssstbbbsso) nodes)*
	Lists the nodes: node, state, role, term, eligible, qualified, alive, why, address, object.

*ListRegistrations(t flags, out a(tssisstso) registrations)*
	Lists the registrations: number, component, sequence, level, connection, unit, time limit, failure policy, object.

*ListOperations(t flags, out a(tsssssto) operations)*
	Lists running and recent operations, including those on other nodes that were requested here: number, operation, node, requester, step, result, start, object.

*ListMembers(t flags, out a(ssss) members)*
	Lists the units that the level targets want: unit, target, outcome of the last task, reason.

*History(u limit, t flags, out as records)*
	Returns the newest run records, newest first, each as a JSON document; limit 0 means all.

*NodeStatus(s node, t flags, out s json)*
	Like GetStatus, but for any node, and with a reading of its clocks. An empty name is this node, here and in the other histories. If the document is too long for a message, it first loses the problems of other nodes, and then whole lists; the problems say so.

*NodeHistory(s node, u limit, t flags, out as records)*
	Like History, but for any node. Returns the newest runs that fit into one response.

*NodeLog(s node, u limit, t flags, out as entries)*
	Likewise returns the node's entries of *cssc log*, see *cssc-json*(5).

*Migrate(s node, ay request, t flags, out s report)*
	Performs a step of *cssc migrate* or *cssc drill* on a node. Both documents are private to these commands, and may change.

*StartService(s node, s unit, t flags, a{sv} options)*
	Starts a unit on a node that runs it in its role; flag 1 also restarts it. Returns when the status of that node shows the result, within 10 minutes. Fails with Busy while the node starts or stops units. The restart of a mount or a resource is refused while a service of its level or a later one is not stopped. Options: reason (s).

*Retry(s sequence, t flags)*
	Retries the failed participants of the held run.

*Skip(s sequence, t flags)*
	Continues the held run without the failed participants.

*Abort(s sequence, t flags)*
	Ends the held run as failed.

*Sync(t flags)*
	Does what *cssc sync* does; fails with Busy during a run.

*Reload(t flags)*
	Does what *cssc reload* does; an invalid configuration gives InvalidArgs. After 3 minutes the call fails with TryAgain, and the reload continues.

*Keys(s verb, s key, t flags, out a(sbasas) keys)*
	Performs the verb list, rotate or remove (with key) as *cssc keys* does, and then lists the keys: an identifier of 12 hexadecimal digits, whether it is the primary key, the nodes that have it, and those that lack it or have not answered. The call is refused in a cluster of one.

*ResetVoter(t flags)*
	Does what *cssc voter reset* does, with the same risk of two masters.

*Failover(s fenced\_node, t flags, a{sv} options)*
	Does what *cssc failover* does, with the same risk of two masters. Commas separate the fenced nodes. Options: reason (s), force (b), accept-data-loss (b), which allows an empty list, and last-resort (b), which requires one. The last resort returns when the role begins, which can take 16 s plus three leases.

*Pause(t usec, t flags, a{sv} options, out t until\_usec, out as missed)*
	Does what *cssc pause* does, for at least one second. Returns the end in microseconds since the epoch, and the voters and eligible nodes that have not confirmed the pause. Options: reason (s).

*Resume(t flags, out b was\_paused)*
	Does what *cssc resume* does.

*ForgetCluster(t flags)*
	Does what *cssc voter forget* does.

*MergeNode(s node, t flags)*
	Does what *cssc merge* does to one node, and returns when that has begun. A node of this cluster does nothing. Refused without a master, or by that node's remote\_operations. Flag 1 only checks.

*Fence(s node, s action, u method, t flags, out t attempt)*
	Begins the action status, test or on, as *cssc fence check*, *cssc fence test* and *cssc fence on* do. status needs no node, and GetStatus shows its results. Method 0 tests every method. Returns the ID of the attempt, or 0. Flag 1 only checks.

*FenceHistory(s node, u limit, t flags, out as attempts)*
	Like NodeHistory, for the node's attempts to switch another one.

*Apply(ay file, t flags, a{sv} options, out as plan)*
	Does what *cssc apply* does with this text, plain or compressed with gzip. Returns the changes and the steps as soon as a quorum has saved it. Flag 1 only checks, and appends the nodes' warnings about resources. Options: reason (s).

	Apply, ApplyConfiguration and Join can take longer than the default timeout of most D-Bus libraries. After the error Timeout, ConfigHistory tells the outcome.

*ApplyConfiguration(ay file, t flags, a{sv} options, out as plan, out t base, out t generation)*
	Like Apply, and also returns the generation that the plan was made for and the saved one. They are equal after flag 1 or an empty plan. Options: reason (s), force (b), keep-keys (b) and base (t), as for *cssc apply*.

*PlanConfiguration(ay file, t flags, a{sv} options, out a(sass) steps, out t base)*
	Like ApplyConfiguration with flag 1, and returns each line of the plan as kind, nodes and text. The kinds are _stop-nodes_ (these nodes run and are no longer listed; shut them down before the change), _replace-edit_ (the change replaces a cssc.toml that was edited on these nodes), _rotate-keys_ (the keys are then rotated, to lock out these nodes), _trial_ (a check was tried, and fails on these nodes; _trial:GROUP_ for a failure in a named group) and others.

*EndCompat(t flags, out as plan)*
	Changes nothing, and returns an empty plan. Flag 1 is accepted.

*ConfigHistory(t flags, out a(ttsssas) entries, out b confirmed)*
	The agreed cssc.toml and the earlier ones that the cluster keeps, the newest first: generation, time in microseconds since 1970, requester, reason, text without [local], and the changes against the entry before. Confirmed is false if no master with a quorum answered; the entries are then this node's copy and may be outdated.

*Rollout(t generation, t flags, out a(ssts) nodes)*
	How far each node is with a generation: name, state, the generation that is active there or 0, and details. The states are _active_ (it has loaded that generation or a later one, and started what that adds), _pending_, _away_ (it is unreachable) and _failed_.

*Join(s address, t flags, a{sv} options, out as plan)*
	Fetches the configuration from the node at the address, as *cssc join* does, and restarts the agent. A new node discards its votes, and is refused while its services run. Flag 1 only checks. Options: keyring (s), as for that command.

## Signals

*Callback(t tag, o registration, s component, s sequence, i level, t flags, a{sv} info)*
	Invokes one registration, which has at most one unanswered invocation. Flag 1 is noboot: no reboot follows the shutdown. Flag 2 is failover: in a call for master-change, reconnect or the promote of a master, the former master did not hand over. Flag 4 is initial: a call for reconnect or node-change describes the state at the registration. Flag 8 is catch-up: the node had passed the level at the registration. Info: cookie (t); node, cluster, state, role, master, vice (s) and the fencing token term (t), as of the start of the run; resume (b) if a restarted agent resends the tag; primary (b) for a primary; owed (b) for a demote that a kill has cut short, during which SetCheckpoint is refused for that connection, its unit and its component; for node-change, peer, peer-address and peer-event (s).

*SequenceCanceled(s sequence, i last\_level, a{sv} info)*
	A sequence and its open invocations were canceled; sent to each subscribed connection. Last\_level is the level at which callbacks were last invoked. For reconnect, only connections with an open call get it.

*MasterReady(s node, t term, a{sv} info)*
	The master has completed its last init or promote level.

*CheckpointChanged(s component, t version, a{sv} info)*
	Sent on every node when a checkpoint has a new version, or 0 if it was deleted. Quick changes may give one signal. A new agent sends one for each checkpoint.

*NodeDisqualified(s node, a{sv} info)*
	The node has completed disqualify, because it is locked or shutting down, and cannot hold a role.

*NodeQualified(s node, a{sv} info)*
	The node can hold a role again, after qualify or its return.

*NodeJoined(s node, a{sv} info)*
	The node has joined the cluster.

*NodeLeft(s node, a{sv} info)*
	The node has left the cluster gracefully.

*NodeFailed(s node, a{sv} info)*
	The node was lost without leaving the cluster.

*RoleChanged(s node, s role, s old\_role, t term, a{sv} info)*
	The role of the node has changed.

*SequenceStarted(t run, s sequence, s cause, a{sv} info)*
	A run of a sequence has begun on this node. Info: term (t).

*LevelReached(t run, s sequence, i level, a{sv} info)*
	Every participant of the level is done.

*SequenceFinished(t run, s sequence, s outcome, a{sv} info)*
	A run has ended: completed, failed or canceled. Info: reason, cause, role (s), term (t).

*ComponentFailed(s component, s sequence, i level, s reason, a{sv} info)*
	A participant has failed; sent once. Info: kind (s: callback, or member for a unit), policy (s), run (t), target (s, units only). A unit that fails after its start, and an unhealthy component, have after\_start (b) instead of policy and run, and the level of their start or registration.

*OperationNew(t id, o operation\_path, s node, a{sv} info)*
	An operation has begun. Info: operation, by, mode, to, reason (s).

*OperationRemoved(t id, o operation\_path, s node, s result, a{sv} info)*
	An operation has ended: done, failed or canceled. Its properties are updated first. Info: operation, by, mode, to, reason, error (s).

## Properties

*Node s*
	Name of this node.

*Cluster s*
	Name of the cluster.

*Version s*
	Version of the agent. Never changes.

*State s*
	State of this node: down, joining, initializing, up, shutting-down, leaving.

*Role s*
	Role of this node: unknown, master, vice, spare, offline, none.

*Term t*
	Number of the current mastership term. It only increases, with the exceptions under *The term* in *cssc-safety*(7).

*Master s*
	Name of the master, empty while none is known.

*Vice s*
	Name of the vice, empty while there is none.

*Qualified b*
	Whether this node can hold a role now.

*Ready b*
	Whether init is complete on this node.

*MasterIsReady b*
	Whether the known master has started its services. It stays true if one of them fails later; *Diagnosis* then has the
	problem _service-down_.

*Quorate b*
	Whether this node is part of a majority.

*Headless b*
	Whether the node is up but knows of no master.

*PausedUntilUSec t*
	The end of the pause in microseconds since the epoch, or 0 if the cluster is not paused.

*LeaseRemainingUSec t*
	Remaining time of the mastership lease in microseconds; 0 if there is no lease or it does not expire. Changes are not signalled.

*Sequence s*
	Sequence that is running now, empty when none is.

*Level i*
	Level of the running sequence, -1 for last; 0 when none is running.

*Phase s*
	Phase of the running sequence: waiting, running, stopping, held, cancelling, finished; empty when none is running.

*Reason s*
	Why the running sequence waits or is held; empty otherwise.

*Run t*
	Number of the running sequence's run; 0 when none is running.

*ReachedLevel s*
	Highest init level reached since init began, as a number or last; empty before the first.

*LostTargets as*
	Permanent targets that were stopped outside the agent.

*Problems as*
	Current problems, as text.

*Diagnosis a(sssssasb)*
	Everything that needs an operator, as *cssc status* shows it; see *PROBLEMS*.

*ConfigHash s*
	Hash of the safety-relevant part of the configuration.

*NeedReload b*
	Whether the configuration files differ from the loaded configuration.

*Election s*
	State of the election on this node: away, forming (it has no record of the voters: it is new, or has lost its file), following, pre-voting, campaigning, leading, ceasing (master without a response from a majority), restoring (it was master, and its services have not stopped yet).

*Why s*
	Reason for a missing master, or why this node cannot become master; empty without a problem.

*WhyKind s*
	Kind of the problem that Why describes; empty without one.

*Voters u*
	Number of nodes whose vote counts for the majority.

*VotersHeard u*
	Number of voters that are alive, including this node.

# INTERFACE org.cssc.Agent1.Node

On /org/cssc/Agent1/node/NAME, as this node sees it.

## Properties

*Name s*
	Name of the node. Never changes.

*State s*
	As the Manager's.

*Role s*
	As the Manager's.

*Term t*
	Term in which it holds the role.

*Eligible b*
	Whether it is eligible for a role.

*Qualified b*
	Whether it may hold a role now.

*Self b*
	Whether it is this node. Never changes.

*Address s*
	Its network address; empty in a cluster of one without configuration.

*Vote b*
	Whether its vote counts for the majority.

*Alive b*
	Whether this node or the master has had a message from it within a lease; always true for this node. If false, the
	properties are the last known ones.

*HeardUSec t*
	When its last message arrived or, if that is later, the master last reported it to answer, on the boot-time clock in microseconds;
	0 = no message yet. Changes are not signalled.

*ReachedLevel s*
	As the Manager's.

*Version s*
	Version of its agent, empty while unknown.

*ConfigHash s*
	As the Manager's; empty while unknown.

*InStep b*
	Whether ConfigHash equals this node's, or is unknown. If false, the node gets a role only after all others.

*Differs as*
	Settings that differ if InStep is false, such as mastership.lease.

*Why s*
	The reason for a missing role, or another problem; empty without one.

*WhyKind s*
	As the Manager's.

# INTERFACE org.cssc.Agent1.Operation

On /org/cssc/Agent1/operation/NUMBER, while it runs and for a while after.

## Properties

Only Step, Result, Error and EndedUSec change.

*Id t*
	Number of the operation.

*Kind s*
	As in RequestOperation.

*Node s*
	Node it acts on.

*Mode s*
	Mode of a shutdown; none for other operations.

*To s*
	Node that takes over; empty if none was requested.

*By s*
	User who requested it.

*RequestReason s*
	Reason that the requester gave.

*Step s*
	Current step: a level, or the node that it is waiting for.

*Result s*
	Result: running, done, failed, canceled.

*Error s*
	Why it failed; empty otherwise.

*StartedUSec t*
	Start on the boot-time clock in microseconds.

*EndedUSec t*
	End on the boot-time clock in microseconds; 0 while it runs.

# INTERFACE org.cssc.Agent1.Registration

On /org/cssc/Agent1/registration/NUMBER.

## Properties

None of them changes.

*Id t*
	Number of the registration; unique within a boot.

*Component s*
	Component that registered.

*Sequence s*
	Sequence in which it is called.

*Level i*
	Level at which it is called, -1 for last.

*Client s*
	Connection that is called.

*Unit s*
	Unit in which the connection's process runs; empty when unknown.

*TimeoutUSec t*
	Time limit in microseconds; 0 = as configured.

*OnFailure s*
	Failure policy; inherit = as configured.

# IN-SYNC SETS

_replication.md_ explains how a service keeps its set. At most 32 components have one. The sets have these effects:

- Only a node that is in every set can be elected. A successor that is not in sync is refused in a switchover or a lock, even a forced one,
  because it would lose writes.
- A node in sync is preferred as the vice, whatever its faults, because no other node could take over.
- A node with a new /var/lib/cssc is not in sync, because it may have been reinstalled. If it has kept its data,
  *cssc failover --accept-data-loss* can promote it.
- *cssc status --check* fails while a running standby is not in sync, unless that node is locked.

Changes take effect in the order of the calls. Without a majority, a removal waits, and the service's writes must wait too. Each call gives
up after 10 s. A waiting call holds up its connection, so a service with callbacks should use a second connection.

The field accepted\_losses of the status counts the uses of *cssc failover --accept-data-loss*, so that a service can keep the copy of a
returning node instead of rewinding it.

To notice a restore, save the field _voter_ of *cssc insync list --json* beside the data; it changes when cssc finds that the node was restored. A node that is master by then shows _restored_master_ instead, and its standbys need a full copy. A cluster that is founded anew has no sets, so nobody knows the newest copy. Create a set again only if the status has _data_chosen_, as after *cssc failover --last-resort*.

The state in ReportReplicas may have several parts, separated by "; ". The plan of a switchover repeats each part of the master's state that
begins with "warning: ". Until the first ReportStandby in a boot, the vice has its addresses as usual.

# CHECKPOINTS

At most 32 components have a checkpoint, with 32 KiB in all. The master saves at most five a second.

With the flag _failover_, the former master could not save a last checkpoint in demote. A node that becomes master in init must assume the
same. Without the flag, that last write may still have failed, as on a full disk.

# STATUS DOCUMENT

*cssc-json*(5) lists the fields and types of _GetStatus_. Keys are only ever added. Most fields are the properties and lists above, in snake case. _reached_ is the highest init level, and valid only if _reached\_any_ is true. _syncing_ means that missing participants of reached levels are being started. _nodes[].problem_ is the problem that _why_ describes. _notifications_ has the lists _registrations_ and _pending_ for reconnect and node-change, if there are any; *cssc status --json* merges them.

# PROBLEMS

A problem, and an obstacle to an operation, has the following fields, in this order on the bus and with these keys in JSON. Clients should test the kind, because texts may be reworded in any release.

kind (s)
	One of the names below. A kind keeps its name and meaning. Later versions add kinds, so accept unknown ones.

severity (s)
	_error_ if services or a takeover are affected now, otherwise _warning_. It is determined by the kind.

node (s), unit (s)
	The node and the unit concerned; empty unless there is exactly one.

text (s)
	The problem and its remedy, for an operator.

commands (as)
	Suggested shell commands, if any. Run them on the node concerned, unless the text names another one.

forceable (b)
	Whether this is an obstacle that the option force overrides.

; kinds: written by go test ./integration -run ProblemKind -update-kinds
```
address-conflict    warning  another machine answers for an address of the master
address-unresolved  warning  the host name of a node cannot be resolved
alert-failed        warning  the command or unit of an alert has failed
awaits-stop         error    the master starts nothing until an earlier one is known to have stopped
callback-unreached  warning  a callback is never called, because its unit does not run at that level
cannot-vote         error    a voter cannot save a vote
checker-failed      warning  cssc-check.service does not answer, so the checks are unknown
config-differs      warning  the configurations of two nodes differ
config-edit-saved   warning  an edit or a lost change was replaced, and a copy is kept
config-not-installed error    a node could not install the agreed configuration
config-rejected     warning  the configuration files cannot be used
data-unseen         warning  the master cannot observe which files its services write
disk-slow           warning  a voter takes too long to save a vote
endpoints-failed    warning  health checks and metrics cannot be served
fence-device        warning  a node cannot use a fence device
fence-left-off      warning  a fenced node may be only suspended, so it is not switched on
fence-miswired      warning  a fence device does not switch its node, and is not used
flapping            warning  the master role has moved too often, so the next move is delayed
group-degraded      warning  a group has a warning
group-failed        error    a group has an error
guard-stopped       error    cssc-guard.service does not run
held                error    a run is held and waits for an operator
holder-unrecorded   warning  require_stopped is set, and the cluster state does not name the master
hook-failed         warning  the command of a hook for the present state of a node has failed
inhibited           warning  a process holds a shutdown inhibitor
insync-stalled      warning  no majority saves a change of an in-sync set, so writes may wait
keys-differ         warning  another host uses different keys
keys-incomplete     warning  a change of keys has not reached all nodes
leftover-units      error    units of an ended mastership could not be stopped
local-data          error    a service has written files that only one node has
locked              warning  the node is locked
logind-delay-short  warning  InhibitDelayMaxSec= is too short for a shutdown
logind-failed       warning  logind does not answer or grants no inhibitor
mastership-lost     error    the node has lost the master role and still stops its services
member-failed       error    a unit or component has failed
message-invalid     warning  a message could not be encoded or decoded
migration-open      warning  "cssc migrate" was interrupted, and must be run again
network-failed      error    the node cannot open the cluster network
network-silent      warning  one of several networks fails between nodes that another one connects
no-answer           warning  the node has not answered whether it can take over
no-change           warning  the node is already as requested
no-failover         warning  the cluster would not survive the loss of its master, although it should
no-master           error    no master is known
no-quorum           error    no majority of the voters answers
no-soft-reboot      warning  the systemd of a node has no soft reboot
no-successor        warning  no other node can take over
no-vote             warning  the node has no vote yet
no-witness          warning  a node does not reach the witness, although another one does
node-left           warning  the node has left the cluster
node-silent         warning  the node is down or unreachable
node-too-old        error    the node runs a release before 0.7, and must be upgraded to 0.7 first
node-unfit          warning  the node has a fault
node-unseen         warning  the node has not been seen since the agent started
not-eligible        warning  the configuration allows the node no role
not-in-sync         warning  the node is outside an in-sync set, so it is not promoted
not-joined          warning  the node has no vote, and is off or has never joined
not-listed          error    the other nodes reject this one, because their node table lacks it
not-master          warning  only the master performs the operation
not-ready           warning  the node takes no role now, for a reason that is not known yet
other               warning  anything else
other-cluster       error    the node belongs to another cluster
paused              warning  the cluster is paused for maintenance
peer-rejected       warning  a host is not in the node table, or uses the name of another
port-closed         warning  the node answers datagrams, but TCP connections to it fail
port-refused        error    a service does not listen on the master's address
port-unreached      warning  other nodes cannot connect to a checked port on the master's address
probe-failed        warning  a resource cannot be probed
probe-unsure        warning  the probe for the master's address fails its test, which delays a takeover
program-outdated    warning  a service runs another program than the installed version has
promote-failed      error    promote has failed on the node
reload-needed       warning  the configuration files differ from the active configuration
replica-stale       warning  the node's copy is too old for readers
replica-unfit       warning  a replicated service reports an obstacle on the node
rolling-stopped     warning  a rolling reboot that runs a unit has failed, and has left a node locked
service-down        error    a service of the master does not run, or a check of the master fails
service-stopped     warning  a service is stopped on all nodes by "cssc service stop"
set-aside           warning  a service has set data aside, which may be the only copy of some writes
set-aside-old       warning  an earlier release of a service has set data aside
shutdown-canceled   error    the operating system canceled its shutdown after the node had left
slice-empty         warning  a service is active, but the slice for its containers has no process
stand-in-stopped    error    a script or an operator has stopped the dummy process for keepalived
start-blocked       error    a start waits until a resource has stopped on another node
state-damaged       warning  a state file was damaged and is not used, or was restored
state-lags          warning  the cluster state of the node stays behind the master's
state-unwritable    error    a file in /run/cssc or /var/lib/cssc cannot be written
status-shortened    warning  the status of another node was too long for a response
stray-units         error    units or resources run without their role, or a program may still be primary
system-stopping     warning  the operating system is shutting down
systemd-failed      error    the agent cannot communicate with systemd
target-stopped      error    a target was stopped, but not by the agent
task-failed         warning  another task of the agent has failed
two-masters         warning  within the last hour, both of two nodes were master
unit-detached       warning  a unit of the master belongs to no level of the node
unit-masked         warning  a unit is masked
unit-slow           warning  the node waits for a unit that takes long to start or stop
unit-stopped        warning  a unit was stopped, but not by the agent
unit-unanswered     warning  an active unit accepts no connections, or has lost its port
unit-unstartable    error    systemd cannot start a unit because of its file
unit-warning        warning  an address, a route or a resource warns, or a job or a reload has failed
units-outdated      error    the generated units do not match the active configuration
unknown-node        warning  the node is not in the node table
unknown-request     warning  the release of the node does not know the request
unlisted-voter      warning  the node has a vote but is not in the configuration
watchdog-failed     warning  the guard cannot use the configured hardware watchdog
watchdog-rounded    warning  the driver of the hardware watchdog uses another timeout
witness-token       warning  the witness has no token for this cluster, or a wrong one
wrong-state         warning  the state of the node does not allow the operation
```

# CONFIGURATION KEYS

The keys of GetConfig. Values are strings unless a type is given:

[[ *key*
:< *value*
|  node, cluster
:  the names of this node and of its cluster
|  channel
:  the interface whose signals are the event channel
|  event.master-ready, event.disqualified, event.qualified
:  the names of these signals
|  config-hash
:  the property ConfigHash
|  services
:  the units of the [[service]] entries, sorted (as)
|  levels.SEQUENCE
:  the highest numbered level (i)
|  timeout.SEQUENCE
:  the time limit of a participant in microseconds (t)
|  on-failure.SEQUENCE
:  the failure policy: hold, abort, continue, fence or retry
|  shutdown.timeout, shutdown.emergency
:  the limits of a shutdown in microseconds (t)

# ERRORS

Short names have the prefix _org.freedesktop.DBus.Error_.

*InvalidArgs*
	An argument is out of range, unknown or of the wrong type.

*LimitsExceeded*
	A message is too large.

*AccessDenied*
	The caller may not do this, or the invocation or registration belongs to another connection.

*InteractiveAuthorizationRequired*
	The call requires authentication; repeat it with the flag that allows interaction.

*Timeout*
	The agent, or a quorum for a change of the cluster state, did not answer in time, or the agent is stopping; the request may have been carried out. *NoReply* from the bus means the same.

*ServiceUnknown*, *NameHasNoOwner*
	From the bus: the agent is not running. A call does not start it.

*UnknownMethod*, *UnknownInterface*, *UnknownObject*, *UnknownProperty*, *PropertyReadOnly*
	As in the D-Bus specification.

*org.cssc.Agent1.Error.AlreadyRegistered*
	The component is already registered for this level of this sequence, or the connection has already subscribed.

*org.cssc.Agent1.Error.OperationInProgress*
	Only one operation runs at a time, except for a shutdown with force; the text names it.

*org.cssc.Agent1.Error.NoSuchRegistration*
	The registration does not exist, or the calling connection has not registered the component of ReportHealth.

*org.cssc.Agent1.Error.NoSuchInvocation*
	The tag is answered, canceled or unknown. This says nothing about the result of the work.

*org.cssc.Agent1.Error.NoSuchNode*
	No node of that name is in the node table.

*org.cssc.Agent1.Error.Unreachable*
	Another node is unreachable; nothing has changed there.

*org.cssc.Agent1.Error.Refused*
	A precondition of the operation does not hold; the text names it, and ListObstacles returns it as data.

*org.cssc.Agent1.Error.NotHeld*
	There is no held run of that sequence.

*org.cssc.Agent1.Error.TryAgain*
	The value is not known yet, or the agent is starting; wait for the next signal.

*org.cssc.Agent1.Error.Busy*
	A limit is reached and the call was not accepted; wait for outstanding replies and try again.

# LIMITS

[[ *What*
:< *Limit*
|  component name
:  128 bytes of letters, digits and @.\_:-
|  message of Done, reason of ReportHealth
:  1024 bytes; the rest is truncated, even beyond the limit of a call, and control characters are replaced
|  reason of an operation
:  1024 bytes without control characters; line breaks become spaces
|  options
:  16 options per call
|  node name
:  128 bytes
|  configuration key
:  128 bytes
|  a whole call
:  16384 bytes
|  queued calls per connection
:  1024 calls
|  queued calls in total
:  4096 calls, but at least 8 for each connection
|  concurrent calls of History, NodeStatus, NodeHistory and Rollout
:  2 for root and 2 for all other users; further calls wait
|  authorisations in progress
:  4 authorisations per connection, 32 per user, 64 in total
|  authorisation without interaction
:  3 s
|  authorisation with interaction
:  120 s
|  registrations
:  see _[limits]_ in *cssc.toml*(5)

File descriptors are not accepted. Calls on one connection are processed in order.

# ACCESS

The methods below need root, or a polkit authorization for their action; without polkit, they need root. Every local user can call the other methods.

[[ *action*
:< *methods*
|  _org.cssc.agent1.register_
:  RegisterCallback, UnregisterCallback, Done, ReportHealth, SubscribeCancellation, AddInSync, RemoveInSync, ReportReplicas, ReportSetAside, ReportStandby, GetCheckpoint, SetCheckpoint
|  _.disqualify_, _.qualify_, _.shutdown_, _.switchover_, _.start_, _.cluster-shutdown_, _.rolling-reboot_
:  RequestOperation, its short forms, PlanOperation and ListObstacles, for the operation of that name
|  _.sequence_
:  Retry, Skip, Abort, Sync
|  _.reload_
:  Reload
|  _.keys_
:  Keys
|  _.voter_
:  ResetVoter, ForgetCluster, MergeNode
|  _.fence_
:  Fence
|  _.pause_
:  Pause, Resume
|  _.failover_
:  Failover, DeleteInSync
|  _.apply_
:  Apply, ApplyConfiguration, PlanConfiguration, EndCompat, ConfigHistory, Join, StartService, Migrate

Rules may look up the details operation, node, mode, to, component and sequence. The action apply amounts to root on every node.

Under the name of a group, the actions register, switchover, qualify, sequence, pause and failover also have the detail group. A rule that ignores it applies to all groups.

For the action register, a connection keeps each answer yes for the same details, and its later calls wait for polkit. A connection that has registered a component may call UnregisterCallback, Done, ReportHealth and SubscribeCancellation without polkit; the agent accepts them only for its own registrations.

# FILES

_/usr/share/dbus-1/interfaces/org.cssc.Agent1.\*.xml_
	The introspection data.

_/usr/share/dbus-1/system.d/org.cssc.Agent1.conf_
	The bus policy.

_/usr/share/polkit-1/actions/org.cssc.agent1.policy_
	The polkit actions.

# EXAMPLES

Read the master, request a switchover with a reason, and monitor the signals:

```
manager='org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager'
busctl call $manager MasterReady
busctl call $manager RequestOperation 'ssta{sv}' switchover '' 0 1 reason s 'new memory'
busctl monitor org.cssc.Agent1
```

# SEE ALSO

*libcssc*(3), *cssc*(1), *cssc-json*(5), *cssc.toml*(5), *cssc-agent*(8), *cssc-units*(7), *cssc-safety*(7)
