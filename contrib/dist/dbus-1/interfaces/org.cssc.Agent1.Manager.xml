<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN" "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: Apache-2.0 -->
<node>
  <!-- The node and its agent, on the object /org/cssc/Agent1. -->
  <interface name="org.cssc.Agent1.Manager">
    <!-- Asks for the Callback signal at one level of one sequence. Sequence is init, shut, promote,
         demote, disqualify or qualify; level is 0 to N, or -1 for last. For master-change, level 0, the
         signal comes when a master is ready, on any node. For reconnect it comes when a new master has
         reached the level and this node's lower levels have answered. For node-change, level 0, it comes
         when another node joins or leaves the cluster. For primary, with a level of promote, it comes
         with the sequence promote when the node becomes master, and with demote at the mirror level
         when it ceases to be; the option unit (s) then names the service that serves, and only root
         may name another one than its own. Options: cookie (t) comes
         back in every invocation; timeout-usec (t) and on-failure (s: hold, abort, continue, fence, retry)
         override the configuration; catch-up (b) asks for the call even if the node has passed the level
         on its way to its present role, or if false refuses even the calls that make a master.
         A component may hold each level of each sequence once, else
         AlreadyRegistered. The signal may arrive before the reply: be ready to receive it before
         calling. The registration ends with the connection, but a level waits for a system service
         that restarts. Action: register. -->
    <method name="RegisterCallback">
      <arg name="component" type="s" direction="in"/>
      <arg name="sequence" type="s" direction="in"/>
      <arg name="level" type="i" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="registration" type="o" direction="out"/>
    </method>
    <!-- Takes one registration of the calling connection back. Action: register. -->
    <method name="UnregisterCallback">
      <arg name="registration" type="o" direction="in"/>
    </method>
    <!-- Answers an invocation: status 0 is done, -1 is an error that message explains; it is put on
         one line and cut off at 1024 bytes. Only the connection that was invoked may answer, and once:
         after that, and after a cancellation, NoSuchInvocation. Action: register. -->
    <method name="Done">
      <arg name="tag" type="t" direction="in"/>
      <arg name="status" type="i" direction="in"/>
      <arg name="message" type="s" direction="in"/>
    </method>
    <!-- Reports that a component is unhealthy, with the reason (at most 1024 bytes), or healthy again. The
         calling connection must have registered it, else NoSuchRegistration. A component that is
         registered for promote or demote counts like a failed unit of the node's role, so a master
         hands over; any other one also makes the node not ready. The report ends with the registrations
         of the component. Action: register. -->
    <method name="ReportHealth">
      <arg name="component" type="s" direction="in"/>
      <arg name="healthy" type="b" direction="in"/>
      <arg name="reason" type="s" direction="in"/>
    </method>
    <!-- Lists the members of a component's in-sync set: the nodes that have every acknowledged write. The
         list is empty if there is no set. The master confirms the answer, so the call fails without one.
         No flags are defined. -->
    <method name="GetInSync">
      <arg name="component" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="members" type="as" direction="out"/>
    </method>
    <!-- Adds nodes to the in-sync set of a component, and lists the members. The first change creates the
         set with the master as a member; from then on only members are promoted. Refused unless this node
         is the master of the term. From the start of the call, whatever its result, the service must
         acknowledge no write without these nodes. No flags are defined. Action: register. -->
    <method name="AddInSync">
      <arg name="component" type="s" direction="in"/>
      <arg name="term" type="t" direction="in"/>
      <arg name="nodes" type="as" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="members" type="as" direction="out"/>
    </method>
    <!-- Removes nodes from the in-sync set, and lists the members. It returns when these nodes can no
         longer be promoted; only then may the service acknowledge writes without them. After an error the
         outcome is unknown, and the call may be repeated. Refused like AddInSync, and for the master
         itself. No flags are defined. Action: register. -->
    <method name="RemoveInSync">
      <arg name="component" type="s" direction="in"/>
      <arg name="term" type="t" direction="in"/>
      <arg name="nodes" type="as" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="members" type="as" direction="out"/>
    </method>
    <!-- Deletes the in-sync set of a service that the cluster no longer runs. Refused like AddInSync. No
         flags are defined. Action: failover. -->
    <method name="DeleteInSync">
      <arg name="component" type="s" direction="in"/>
      <arg name="term" type="t" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Replaces what this node's service has reported about the copies of its data: node, lag in bytes
         or -1, state, and obstacle. The master's service may report on up to 32 nodes, any other one on
         its own node. An obstacle that is not empty refuses a switchover to that node. Texts are cut off
         at 200 bytes, and a report expires after 30 seconds. No flags are defined. Action: register. -->
    <method name="ReportReplicas">
      <arg name="component" type="s" direction="in"/>
      <arg name="replicas" type="a(sxss)" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Replaces the list of up to 16 directories in which this node's service has set data aside: absolute
         path, reason, size in bytes or -1, and whether an earlier release has done it. The status of all
         nodes shows them. A report expires after 30 seconds. No flags are defined. Action: register. -->
    <method name="ReportSetAside">
      <arg name="component" type="s" direction="in"/>
      <arg name="directories" type="a(ssxb)" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Says for how many microseconds from now this node's copy is recent enough for readers, at most
         30 seconds. Afterwards it is stale until the next call. Flag 1: the copy is excluded from the
         in-sync set for good. Action: register. -->
    <method name="ReportStandby">
      <arg name="component" type="s" direction="in"/>
      <arg name="current_usec" type="t" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Returns the checkpoint of a component, with the term in which it was saved. Version is 0 if there
         is none. The master confirms the answer, so the call fails without one. No flags are defined.
         Action: register. -->
    <method name="GetCheckpoint">
      <arg name="component" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="data" type="ay" direction="out"/>
      <arg name="version" type="t" direction="out"/>
      <arg name="term" type="t" direction="out"/>
    </method>
    <!-- Replaces the checkpoint of a component by up to 8 KiB; empty data delete it. Returns when a
         quorum has saved it. Refused unless this node is the master of the term. No flags are defined.
         Action: register. -->
    <method name="SetCheckpoint">
      <arg name="component" type="s" direction="in"/>
      <arg name="term" type="t" direction="in"/>
      <arg name="data" type="ay" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="version" type="t" direction="out"/>
    </method>
    <!-- Lists the open invocations of the calling connection: tag, component, registration,
         sequence, level, flags and info as in the Callback signal. Call it after the agent's name
         changed hands: what is not listed is void, what is listed and unknown was missed. -->
    <method name="GetPendingCallbacks">
      <arg name="invocations" type="a(tsosita{sv})" direction="out"/>
    </method>
    <!-- Asks for the SequenceCanceled signal; once per connection, else AlreadyRegistered. No flags
         are defined. Action: register. If polkit denies it, the call takes effect with the first
         registration of the connection. -->
    <method name="SubscribeCancellation">
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Starts disqualify, qualify, shutdown, switchover or start (back after a shutdown with
         noboot), or on the whole cluster cluster-shutdown (all nodes in order, the master last)
         or rolling-reboot (one node after the other), and returns at once. Node is empty for
         this node, and for the master of a switchover and of what concerns the whole cluster.
         One of them is in progress in a cluster at a time: a second is refused with
         OperationInProgress, which names the first; a shutdown with force does not wait. What
         is asked of another node needs that node's security.remote_operations; it has an object
         here that follows it, with a number above 1000000, until it ends there or the node is
         lost (failed); a restart of this agent ends the following alone. Flag 1 is noboot: the
         shutdown is not followed by a reboot. Options: mode (s: reboot, poweroff, halt, noboot,
         standalone, soft-reboot; shutdown and cluster-shutdown only, and soft-reboot also for
         rolling-reboot), to (s: the node that shall take over;
         switchover only), force (b), reason (s), callbacks-only (b: leave the units to systemd,
         which is stopping them itself; shutdown of this node only), run (s: a oneshot service that a
         rolling-reboot runs on each node; needs the action apply too), cancel (b: end the
         rolling-reboot in progress), all (b: start the other nodes too). The end is told by
         OperationRemoved and the properties of the operation's object. Action: that of the
         operation. -->
    <method name="RequestOperation">
      <arg name="operation" type="s" direction="in"/>
      <arg name="node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="operation_path" type="o" direction="out"/>
    </method>
    <!-- Checks an operation and says what it would do, one line a step, for a person; changes
         nothing. Arguments, errors and action as for RequestOperation. -->
    <method name="PlanOperation">
      <arg name="operation" type="s" direction="in"/>
      <arg name="node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="steps" type="as" direction="out"/>
    </method>
    <!-- Lists why the operation would be refused; empty if it would start. Changes nothing. Each
         obstacle has kind, severity, node, unit, text, commands and forceable. Arguments, action and
         all errors except Refused as for RequestOperation. -->
    <method name="ListObstacles">
      <arg name="operation" type="s" direction="in"/>
      <arg name="node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="obstacles" type="a(sssssasb)" direction="out"/>
    </method>
    <!-- Shuts this node down. Mode is reboot, poweroff, halt, noboot, standalone or soft-reboot; it
         has no default. Shutdown, Switchover, Lock and Unlock are short forms of RequestOperation,
         with its result and errors. The operation continues when the connection ends.
         Action: shutdown. -->
    <method name="Shutdown">
      <arg name="mode" type="s" direction="in"/>
      <arg name="operation_path" type="o" direction="out"/>
    </method>
    <!-- Hands the master role over to a node; an empty name means the vice. Action: switchover. -->
    <method name="Switchover">
      <arg name="to" type="s" direction="in"/>
      <arg name="operation_path" type="o" direction="out"/>
    </method>
    <!-- Takes a node out of service until Unlock; an empty name means this node. A master first hands
         over. Action: disqualify. -->
    <method name="Lock">
      <arg name="node" type="s" direction="in"/>
      <arg name="operation_path" type="o" direction="out"/>
    </method>
    <!-- Lets a node hold a role again; an empty name means this node. Action: qualify. -->
    <method name="Unlock">
      <arg name="node" type="s" direction="in"/>
      <arg name="operation_path" type="o" direction="out"/>
    </method>
    <!-- Names the master that is ready for service and its term, or fails with TryAgain while none
         is. -->
    <method name="MasterReady">
      <arg name="node" type="s" direction="out"/>
      <arg name="term" type="t" direction="out"/>
    </method>
    <!-- Answers one configuration value: channel, event.master-ready, event.disqualified,
         event.qualified (how to subscribe to the events), levels.SEQUENCE (the highest numbered
         level), and further keys of the agent's configuration. -->
    <method name="GetConfig">
      <arg name="key" type="s" direction="in"/>
      <arg name="value" type="v" direction="out"/>
    </method>
    <!-- Answers everything that the properties and lists say as one JSON document. No flags are
         defined. -->
    <method name="GetStatus">
      <arg name="flags" type="t" direction="in"/>
      <arg name="json" type="s" direction="out"/>
    </method>
    <!-- Lists the nodes of the cluster as this node sees them: node, state, role, term, eligible,
         qualified, alive, why (what keeps it from a role, or what else is the matter), address,
         object. No flags are defined. -->
    <method name="ListNodes">
      <arg name="flags" type="t" direction="in"/>
      <arg name="nodes" type="a(ssstbbbsso)" direction="out"/>
    </method>
    <!-- Lists the registrations: number, component, sequence, level, connection, unit, time limit
         in microseconds (0 = as configured), failure policy, object. No flags are defined. -->
    <method name="ListRegistrations">
      <arg name="flags" type="t" direction="in"/>
      <arg name="registrations" type="a(tssisstso)" direction="out"/>
    </method>
    <!-- Lists the running and the lately ended operations, those on other nodes that were asked for
         here included: number, operation, node, requester,
         step, result (running, done, failed, canceled), start on the boot-time clock in
         microseconds, object. No flags are defined. -->
    <method name="ListOperations">
      <arg name="flags" type="t" direction="in"/>
      <arg name="operations" type="a(tsssssto)" direction="out"/>
    </method>
    <!-- Lists the units that the level targets want: unit, target, outcome of the last work,
         reason. No flags are defined. -->
    <method name="ListMembers">
      <arg name="flags" type="t" direction="in"/>
      <arg name="members" type="a(ssss)" direction="out"/>
    </method>
    <!-- Answers the newest run records, newest first, each a JSON document; limit 0 means all that
         are kept. No flags are defined. -->
    <method name="History">
      <arg name="limit" type="u" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="records" type="as" direction="out"/>
    </method>
    <!-- Answers the document of GetStatus of any node as its own agent writes it, with a reading of
         its clocks, empty for this one; Unreachable when it is not heard. Lists that are too long to travel are left out, and its
         problems say so. No flags are defined. -->
    <method name="NodeStatus">
      <arg name="node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="json" type="s" direction="out"/>
    </method>
    <!-- Answers as History does, for any node, empty for this one: the newest runs that fit into one
         answer of its agent. Unreachable when it is not heard. No flags are defined. -->
    <method name="NodeHistory">
      <arg name="node" type="s" direction="in"/>
      <arg name="limit" type="u" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="records" type="as" direction="out"/>
    </method>
    <!-- What a node has seen happen in the cluster, newest first, as JSON documents. An empty name means
         this node, and limit 0 all that fit into one response. No flags are defined. -->
    <method name="NodeLog">
      <arg name="node" type="s" direction="in"/>
      <arg name="limit" type="u" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="entries" type="as" direction="out"/>
    </method>
    <!-- Starts a unit on a node that runs it in its role. Flag 1 also restarts a unit that runs. Returns
         when the status of that node shows the result. Options: reason (s). Action: apply. -->
    <method name="StartService">
      <arg name="node" type="s" direction="in"/>
      <arg name="unit" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
    </method>
    <!-- Performs a step of cssc migrate on a node, and returns the state of that node. Both JSON documents
         are private to that command. No flags are defined. Action: apply. -->
    <method name="Migrate">
      <arg name="node" type="s" direction="in"/>
      <arg name="request" type="ay" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="report" type="s" direction="out"/>
    </method>
    <!-- Invokes the failed participants of the held run again, else NotHeld. No flags are defined.
         Action: sequence. -->
    <method name="Retry">
      <arg name="sequence" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Goes on without the failed participants of the held run, else NotHeld. No flags are
         defined. Action: sequence. -->
    <method name="Skip">
      <arg name="sequence" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Ends the held run as failed, else NotHeld. No flags are defined. Action: sequence. -->
    <method name="Abort">
      <arg name="sequence" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Starts what is missing at levels already reached, in level order; Busy while a run is in
         progress. No flags are defined. Action: sequence. -->
    <method name="Sync">
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Reads the configuration again. An invalid one leaves the current one active and is reported as
         InvalidArgs. No flags are defined. Action: reload. -->
    <method name="Reload">
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Asks every node for the keys that gossip and votes are encrypted with, after doing what verb
         says: list nothing; rotate makes a new key, gives it to every node, then uses it, then makes
         every node forget the others; remove makes every node forget the named key, which must not
         be in use. A key is named by 12 hexadecimal digits, and is itself never told; key is empty
         but for remove. Answers key, primary, the nodes that have it, the listed nodes that do not
         or have not answered. It may take seconds. Refused in a cluster of one; rotate and remove
         also when a node does not answer: then the former key stays in use, and they may be
         repeated. No flags are defined. Action: keys. -->
    <method name="Keys">
      <arg name="verb" type="s" direction="in"/>
      <arg name="key" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="keys" type="a(sbasas)" direction="out"/>
    </method>
    <!-- Begins the cluster without the nodes that are silent, if neither this node nor a reachable one
         has a record of the voters. The caller confirms that the silent nodes are off and stay off,
         else there may be two masters. No flags are defined. Action: voter. -->
    <method name="ResetVoter">
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Takes an operator's word that the fenced nodes, separated by commas, are off and stay off until
         they have heard this node. When the others cannot elect a master without them, this node
         becomes master, and every silent node must be named. When one of them is not off, there are
         two masters. Refused when a named node is heard and was not reinstalled, when the fence device
         of a silent one reports that it has power, and when this node may not be in sync.
         Options: reason (s); force (b) overrides the fence device; accept-data-loss (b) promotes this
         node although it may not be in sync, once, and allows an empty list of nodes; last-resort (b)
         needs an empty list, and makes this node master at any cost unless another master answers.
         No flags are defined. Action: failover. -->
    <method name="Failover">
      <arg name="fenced_node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
    </method>
    <!-- Keeps all roles and services as they are for usec microseconds, from one second to 24 hours,
         or sets a new end for a pause. Returns when a quorum has stored it, with the end in
         microseconds since the epoch and the voters and eligible nodes that have not confirmed it.
         Options: reason (s). No flags are defined. Action: pause. -->
    <method name="Pause">
      <arg name="usec" type="t" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="until_usec" type="t" direction="out"/>
      <arg name="missed" type="as" direction="out"/>
    </method>
    <!-- Ends the pause, and returns whether there was one. Refused while no majority of the voters
         answers the master. No flags are defined. Action: pause. -->
    <method name="Resume">
      <arg name="flags" type="t" direction="in"/>
      <arg name="was_paused" type="b" direction="out"/>
    </method>
    <!-- Makes this node forget the cluster that it belongs to, its votes and promises, so that it may
         join another one. Refused while it is or follows a master. No flags are defined. Action:
         voter. -->
    <method name="ForgetCluster">
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Makes a listed node that belongs to another cluster stop its services, forget that cluster,
         and join the one of this node. Returns when the node has begun. Flag 1 only checks. Action:
         voter. -->
    <method name="MergeNode">
      <arg name="node" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
    </method>
    <!-- Begins one of three actions with the fence devices. The action status makes every node check the
         devices of the others, and needs no node; GetStatus shows the results. The action test switches
         a locked node off and on with each method, or with the given one unless that is 0, and checks
         that this node boots. The action on switches a node on. Returns the ID of the attempt in
         FenceHistory, or 0. Flag 1 only checks. Action: fence. -->
    <method name="Fence">
      <arg name="node" type="s" direction="in"/>
      <arg name="action" type="s" direction="in"/>
      <arg name="method" type="u" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="attempt" type="t" direction="out"/>
    </method>
    <!-- The attempts that a node has made to switch another one, newest first, as JSON documents. An
         empty name means this node, and limit 0 all that fit into one response. No flags are defined. -->
    <method name="FenceHistory">
      <arg name="node" type="s" direction="in"/>
      <arg name="limit" type="u" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="attempts" type="as" direction="out"/>
    </method>
    <!-- Replaces cssc.toml on every node. File is its text, plain or compressed with gzip. Every node
         that is there checks it first; when one refuses it, nothing changes. Returns the changes and
         the steps as soon as a quorum has saved the text; the nodes then load it by themselves. Flag 1
         only checks. Options: reason (s). Action: apply. -->
    <method name="Apply">
      <arg name="file" type="ay" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="plan" type="as" direction="out"/>
    </method>
    <!-- Like Apply, and also returns the generation that the plan was made for and the one that a
         quorum has saved; they are equal after flag 1 or an empty plan. Options: reason (s); base
         (t), which refuses the call unless it is the agreed generation; force (b), which accepts a
         new or changed check that fails, and a removal that leaves the master without a successor;
         keep-keys (b), without which the master rotates the keys after a removal.
         The call may take 10 minutes.
         After the error Timeout the outcome is unknown. Action: apply. -->
    <method name="ApplyConfiguration">
      <arg name="file" type="ay" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="plan" type="as" direction="out"/>
      <arg name="base" type="t" direction="out"/>
      <arg name="generation" type="t" direction="out"/>
    </method>
    <!-- Like ApplyConfiguration with flag 1, and returns each line of the plan as kind, nodes and
         text. No flags are defined. Action: apply. -->
    <method name="PlanConfiguration">
      <arg name="file" type="ay" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="steps" type="a(sass)" direction="out"/>
      <arg name="base" type="t" direction="out"/>
    </method>
    <!-- Changes nothing, and returns an empty plan. Flag 1 is accepted. Action: apply. -->
    <method name="EndCompat">
      <arg name="flags" type="t" direction="in"/>
      <arg name="plan" type="as" direction="out"/>
    </method>
    <!-- The agreed cssc.toml and the earlier ones, the newest first: generation, time in
         microseconds since 1970, requester, reason, text without [local], and changes. Confirmed is
         false if no master with a quorum answered; the entries may then be outdated. No flags are
         defined. Action: apply. -->
    <method name="ConfigHistory">
      <arg name="flags" type="t" direction="in"/>
      <arg name="entries" type="a(ttsssas)" direction="out"/>
      <arg name="confirmed" type="b" direction="out"/>
    </method>
    <!-- How far each node is with a generation: name, state (active, pending, away or failed), the
         generation that is active there or 0, and details. No flags are defined. -->
    <method name="Rollout">
      <arg name="generation" type="t" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="nodes" type="a(ssts)" direction="out"/>
    </method>
    <!-- Takes the configuration of the cluster that the node at the address belongs to, and restarts
         the agent. A new node forgets its votes, and is refused while its services run. A member that
         has missed a change of ports or addresses catches up.
         Flag 1 only checks. Options: keyring (s), the file with the keys of the cluster,
         empty for a cluster without; /etc/cssc/keyring when it is not given. Action: apply. -->
    <method name="Join">
      <arg name="address" type="s" direction="in"/>
      <arg name="flags" type="t" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="plan" type="as" direction="out"/>
    </method>
    <!-- Invokes one registration; sent to its connection alone, at most one unanswered per
         registration. Flag 1 is noboot: the shutdown will not be followed by a reboot. Flag 2 is
         failover: in a call for master-change or reconnect, the former master was lost. Flag 4 is
         initial: a call for reconnect or node-change describes the state at the registration. Flag 8 is
         catch-up: the node had passed the level at the registration. Info: cookie
         (t), node, cluster, state, role, master, vice (s) and term (t) as of the start of the run,
         resume (b) when the agent restarted meanwhile and sends the same tag again, primary (b) for a
         primary, owed (b) for a demote that a kill has cut short. A call for node-change
         also has peer, peer-address and peer-event (s: joined, left, lost). -->
    <signal name="Callback">
      <arg name="tag" type="t"/>
      <arg name="registration" type="o"/>
      <arg name="component" type="s"/>
      <arg name="sequence" type="s"/>
      <arg name="level" type="i"/>
      <arg name="flags" type="t"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- A sequence was cancelled; sent to each connection that asked for it. Its open invocations
         are void. Last_level is the level at which callbacks were last invoked. -->
    <signal name="SequenceCanceled">
      <arg name="sequence" type="s"/>
      <arg name="last_level" type="i"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The master has completed its last init or promote level: services on it are ready. -->
    <signal name="MasterReady">
      <arg name="node" type="s"/>
      <arg name="term" type="t"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- A checkpoint has a new version, or 0 if it was deleted. Quick changes may give one signal. -->
    <signal name="CheckpointChanged">
      <arg name="component" type="s"/>
      <arg name="version" type="t"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The node has completed disqualify, because it is locked or shuts down, and can hold no role. -->
    <signal name="NodeDisqualified">
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The node can hold a role again, after qualify or after its return. -->
    <signal name="NodeQualified">
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The node is a member of the cluster now. -->
    <signal name="NodeJoined">
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The node has left the cluster in order. -->
    <signal name="NodeLeft">
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The node has vanished from the cluster without leaving. -->
    <signal name="NodeFailed">
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- The role of the node has changed. -->
    <signal name="RoleChanged">
      <arg name="node" type="s"/>
      <arg name="role" type="s"/>
      <arg name="old_role" type="s"/>
      <arg name="term" type="t"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- A run of a sequence has begun on this node. Info: term (t). -->
    <signal name="SequenceStarted">
      <arg name="run" type="t"/>
      <arg name="sequence" type="s"/>
      <arg name="cause" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- Every participant of the level is done. -->
    <signal name="LevelReached">
      <arg name="run" type="t"/>
      <arg name="sequence" type="s"/>
      <arg name="level" type="i"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- A run has ended: completed, failed or canceled. Info: reason, cause, role (s), term (t). -->
    <signal name="SequenceFinished">
      <arg name="run" type="t"/>
      <arg name="sequence" type="s"/>
      <arg name="outcome" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- A participant has failed; told once. Info: kind (s: callback or member), policy (s), run
         (t), target (s, members only). A unit that fails after its start, while no run waits for it,
         has after_start (b) instead of policy and run; the level is the one that starts it. A
         component that is unhealthy has it, too; the level is that of its registration. -->
    <signal name="ComponentFailed">
      <arg name="component" type="s"/>
      <arg name="sequence" type="s"/>
      <arg name="level" type="i"/>
      <arg name="reason" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- An operation has begun. Info: operation, by, mode, to, reason (s). -->
    <signal name="OperationNew">
      <arg name="id" type="t"/>
      <arg name="operation_path" type="o"/>
      <arg name="node" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- An operation has ended: done, failed or canceled. Its properties were changed before. Info:
         operation, by, mode, to, reason, error (s). -->
    <signal name="OperationRemoved">
      <arg name="id" type="t"/>
      <arg name="operation_path" type="o"/>
      <arg name="node" type="s"/>
      <arg name="result" type="s"/>
      <arg name="info" type="a{sv}"/>
    </signal>
    <!-- Name of this node. -->
    <property name="Node" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Name of the cluster. -->
    <property name="Cluster" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Version of the agent. -->
    <property name="Version" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <!-- Life of this node: down, joining, initializing, up, shutting-down, leaving. -->
    <property name="State" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Role of this node: unknown, master, vice, spare, offline, none. -->
    <property name="Role" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Number of the present mastership; it only rises. -->
    <property name="Term" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Name of the master, empty while none is known. -->
    <property name="Master" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Name of the vice, empty while there is none. -->
    <property name="Vice" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether this node may hold a role now. -->
    <property name="Qualified" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether init is complete on this node. -->
    <property name="Ready" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether the known master is ready for service. -->
    <property name="MasterIsReady" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether this node is part of a majority. -->
    <property name="Quorate" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether the node is up but knows no master. -->
    <property name="Headless" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- The end of the pause in microseconds since the epoch; 0 if the cluster is not paused. -->
    <property name="PausedUntilUSec" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- What is left of the mastership lease in microseconds; 0 without one that runs out. -->
    <property name="LeaseRemainingUSec" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <!-- Sequence that is running now, empty when none is. -->
    <property name="Sequence" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Level of the running sequence, -1 for last; 0 when none is running. -->
    <property name="Level" type="i" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- What the running sequence is doing: waiting, running, stopping, held, cancelling, finished;
         empty when none is running. -->
    <property name="Phase" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Why the running sequence waits or is held; empty otherwise. -->
    <property name="Reason" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Number of the running sequence's run; 0 when none is running. -->
    <property name="Run" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Highest init level reached in this life, as a number or last; empty before the first. -->
    <property name="ReachedLevel" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Lasting targets that went down without the agent's doing. -->
    <property name="LostTargets" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Standing warnings, for a person. -->
    <property name="Problems" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Everything that needs an operator: a held run, the problems of the cluster, and Problems.
         Each has kind, severity, node, unit, text, commands and forceable. -->
    <property name="Diagnosis" type="a(sssssasb)" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Hash of the safety-relevant part of the configuration. -->
    <property name="ConfigHash" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether the configuration on disk is newer than the active one. -->
    <property name="NeedReload" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- State of the election on this node: away, forming (it has no record of the voters: it is new, or
         has lost its file), following, pre-voting, campaigning, leading, ceasing (master without an answer
         of a majority), restoring (it was master, and its services have not stopped yet). -->
    <property name="Election" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Why there is no master, or why this node does not stand; empty when all is well. -->
    <property name="Why" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- The kind of the problem that Why describes; empty without one. -->
    <property name="WhyKind" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Number of the nodes whose vote counts for the majority. -->
    <property name="Voters" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Number of those that are alive, this node included. -->
    <property name="VotersHeard" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
  </interface>
</node>
