cssc-safety(7)

# NAME

cssc-safety - what cssc promises, and where that ends

# THE PROMISE

*Under any number of faults*, there is one master at most, and nothing that was acknowledged is lost. The status does not call a dead
service served, and no serving master is powered off for a node that is known to be unable to serve.

*Under any one fault*, also during ordinary commands, clients are served as the table for that kind of cluster says: _two-nodes.md_ has the
one for pairs, and *SIZE OF THE CLUSTER* the other. cssc still gives each unit the time that it asks for, and obeys an operator's stop.

*When all faults are repaired*, the cluster becomes whole, by itself or by the commands that *cssc status* names.

*An operator is never stuck.* One command always brings a sound node into service, and the status names it when nothing else helps.

Beyond that, cssc does what it can. Under several faults at once, a service may be down although some node could run it.

The promise assumes the following, and *WHAT IS NOT GUARANTEED* has the details.

- Clocks run at the right rate, and disks keep what they have confirmed.
- A sole voter does not crash while it cannot write to its disk.
- A restored node reaches another node that has seen its later work, before it votes or leads. No clone runs beside its original.
- No other cluster manager takes the master's addresses. The agent stops one that a backup brings back, as soon as it reaches another node.
- What an operator or a fence device states about a machine is true.
- The master's work runs in its units or in system services with a _demote_ callback, and ends when they are killed. Other work needs
  *require_stopped*.
- A service with data acknowledges only what its standbys have, and a service that can hang has a check.
- Only the nodes have the cluster's key.
- With *two_node = "available"*, the clients' network does not separate the nodes. Otherwise *both are master*.

# DESCRIPTION

The guarantee: *at any moment at most one node acts as master*. Acting as master means running the units that cssc-master-\*.target and
cssc-master.target want, and the services in them from _init_ or _promote_ until _demote_. Under the assumptions above, this needs no setup,
and also holds while *cssc apply* changes nodes or settings.

A system service that callbacks make primary counts as a unit of the master until all its _demote_ callbacks have succeeded. If they do not,
it is ended; see *org.cssc.Agent1*(5).

The guarantee rests on two rules. A master acts only during its *lease*, and whatever outlasts a lease ends by the *retirement* of that
voter. _internals/voters.md_ under /usr/share/doc/cssc/docs has the protocol and its proof.

The exception by default is *a stop that outlasts a lost lease on an unreachable node*: the next master starts when the lease has ended.
With *require_stopped*, which a shared disk turns on, it waits for the retirement instead.

Each _[[group]]_ has its own master, voters and lease, and this page applies to each of them. *cssc apply* gives a service, an address or a
disk to another group only when no node can still have it in the former one. *cssc reload* does not ask the other nodes, so it refuses such
a move, and the next boot restores the agreed file. A unit that is only attached or enabled belongs to the group of its target. Links cannot
give it to two groups, but its unlisted dependencies can run twice. Keep the services and the address of replicated data in the group of
their in-sync set.

If a group cannot stop a unit, a lock or an unforced shutdown of the node fails, and *cssc log* shows the unit. The other groups can then
use the node again, so that one stuck unit does not take the node from all groups.

# THE LEASE

A lease is the time for which a master may act without a new answer from a majority of the voters. Each voter that answers *promises* to
support no other node for that long. A late, lost, duplicated or reordered message can cost a master its role, but never produces two
masters. The clocks need not show the same time.

## The profiles

A master without answers repeats its request, and then runs _demote_ with the policy _fence_; if a majority answers before level 0 has
begun, it continues unaffected. Next the agent, and then *cssc-guard*(8), sends SIGKILL to the units of the master that still run. A
switchover does not wait for the lease.

The times are in milliseconds since the last request that a majority has answered, with the default clock error.

[[ *profile*
:- *default*
:- *fast*
:- *floor*
:- *wide*
|  lease
:  2000
:  560
:  250
:  10000
|  renewal every
:  400
:  112
:  62.5
:  2000
|  demote after
:  1200
:  336
:  150
:  6000
|  the agent kills after
:  1780
:  498.4
:  197.5
:  8900
|  the guard kills after
:  1880
:  526.4
:  222.5
:  9400
|  master acts until
:  1980
:  554.4
:  247.5
:  9900
|  voter bound until
:  2020
:  565.6
:  252.5
:  10100

Every value is safe. A shorter lease speeds up a takeover, but a network outage that lasts until _demote after_ costs a healthy master its
role. A master that was paused itself keeps its role through a pause of 0.65 leases, or half a lease with _floor_: 1.3 s by default. _floor_
is meant for dedicated machines, and _wide_ for networks with long pauses.

The settings can change while the cluster runs; a longer lease that was already granted runs out first.

## Restarts and pauses

A node that has lost its file in /var/lib/cssc has no vote until the master adds it. A planned restart of the agent gets _restart_grace_,
and a takeover waits that long if the node fails meanwhile. *cssc pause* is a long lease.

## The term

Every mastership has a number, the term, which is higher than all before it, with the exceptions below. Use it as a *fencing token*: send it
with every write, and let the storage refuse a lower term than it has seen. Unlike asking for the master before a write, that also protects
in the cases under *WHAT IS NOT GUARANTEED*.

A sole voter also serves if it cannot write to its disk. After a crash, its term can then fall, and storage that checks the term refuses it
until the term has risen again.

Store terms in 64 bits. *cssc failover --fenced*, *cssc voter reset* and a takeover with _available_ take the new term from the wall clock, so it rises even across
nodes without contact, if two of them are further apart than the difference of the clocks plus 2 s.

# RETIREMENT

Four things do not end with a lease: the mastership of two nodes, a pause, the vice's permission to fence, and a service that does not stop.
They end when their voter is *retired*: it is known to act in no term up to the present one. The node may return and be elected again. An
unreachable voter may still run, so a voter is retired only by its own report that it has stopped, by a confirmed power-off, by an operator,
or, for *require_stopped*, by its watchdog. With _two_node = "available"_, a vacant address also counts.

## Who is powered off

Only a node that could be master uses a _[[fence]]_ entry, and never in a pause. Its target is one of these:

- *An unreachable master of two*, with *two_node = "fence"*. Only the vice has the permission to fence; _two-nodes.md_ says when that ends.
- *The other node of two*, if it becomes unreachable during a handover. The last master of the two waits until that node can no longer do
  the same, at most twice _window_, unless a device reports that it is off already.
- *A master that cannot stop*, 10 s after a stop has timed out, unless it serves again.
- *The last master*, with *require_stopped*, one lease after the next election.

A stop has timed out when a unit has survived its stop time, or when a resource still cannot stop after 90 s. A master that still has its
lease asks for the power-off only if another node would serve better, because clients would otherwise gain nothing.

A canceled or unconfirmed power-off may still arrive, so _power_on_ also applies to a node that becomes unreachable within a minute of such
an attempt. If the last attempt found the machine already off, only a BMC or a power strip of a physical machine switches it on. A
hypervisor, or a fence agent that cssc does not know, might resume a suspended master.

## Waiting for the last master

With *require_stopped*, a new master starts nothing until the *last active node* is retired. That is the last machine that was allowed to
start the master's units. The setting takes effect without a restart, when the running master has recorded itself as that node, which
*cssc status* reports.

- A reinstalled, replaced or removed node cannot confirm that its former installation has stopped, and is not powered off. Wait for the
  watchdog, or run *cssc failover --fenced* with its name.
- While a new master waits, it keeps running the units of its former role. If it has just booted, its _init_ waits too.

## The operator's confirmation

What you confirm with *cssc failover --fenced*, *--last-resort* or *cssc voter reset* cannot be verified, and *a wrong confirmation can
produce two masters*.

Do not let a script power-cycle the peer and then confirm that it is off. Behind a cut link, each node does so in turn, and both end as
masters or both off. Add a witness, or set *two_node* to _fence_ or _available_.

*--fenced* first asks the fence devices whether the node has power, and believes you if none answers within 8 s.

## A node that returns

After a boot, a node asks the listed nodes whether it was retired or removed, before it votes or stands. An unreachable node delays that by
2 s, or one lease if that is longer. A sole voter waits 35 s, or three leases. A node that rejects this one prolongs the wait.

It also asks the last 64 removed nodes, since an operator may have taken over on one of them. It waits 2 s for those, and steps down if an
answer arrives within 35 s, unless its agent has restarted.

# CHANGES OF THE CLUSTER

The *cluster state* consists of the configuration, the locks, the fingerprints of the keys, the operation in progress, a pause, the in-sync
sets, the checkpoints, the last active node and the vice that may fence. A change succeeds only when a majority of the votes has saved it,
and every later master has it before it starts anything. Of two concurrent changes, one sees the result of the other. A change whose outcome
is unknown takes effect on all nodes or on none.

- Of two voters, the master alone is a majority. With *two_node = "fence"*, a change also needs the vice while that may take over.
  With _available_, a change of the configuration and a pause need both nodes, or the operator's confirmation.
- A cssc.toml that was edited by hand and loaded stays active on its node until the next apply.
- While a file is pending on a node, its guard knows the units of the previous one. If that master's agent hangs, a service that the
  file moves from all nodes to the master keeps running there.
- A change is refused while the master cannot save, or the last one has services that have not stopped.

# SIZE OF THE CLUSTER

[[ *voters*
:- *majority*
:- *may be lost*
:[ *remarks*
|  1
:  1
:  0
:  There is no lease.
|  2
:  2
:  0
:  See *Two nodes*.
|  3
:  2
:  1
:  The smallest cluster that fails over by votes alone.
|  4
:  3
:  1
:  Survives the loss of two standbys.
|  5
:  3
:  2
:  Survives a loss while a node is down for maintenance.
|  6
:  4
:  2
:  Survives the loss of three standbys.
|  7
:  4
:  3
:  More voters are seldom worth the messages; add further nodes without a vote.

The master of an even number of voters has two votes. Nodes with vote = false do not affect safety.

"Lost" means off, unreachable, or without its saved votes. A one-way link counts as cut; with *more_addresses*, all common networks must
fail. Nodes without a majority are headless: services without a role keep running, and no new ones start.

A *cssc-witness*(8) or a voting-only node needs a reliable disk and clock, and must not share a host or a switch with another voter.

## Several networks

With *more_addresses*, a failed network delays single requests by up to 250 ms. Commands need one network that works in both directions.
Services get only the first address of other nodes.

## Two nodes

The master continues indefinitely without the other node, which is headless until the master returns or is retired. A node that boots while
the other is off does not become master, even if it was before, unless it is the sole voter.

## Two nodes with two_node = "fence"

The status shows "can fail over" while the devices work, and the vice is up, unlocked, in sync and as healthy as the master.

- A vice that has no carrier for clients, has a dead port, or lacks a service would serve worse than the master. It takes over only if a
  device reports that the master is off already. The vice notices a lost carrier only through an address or a check, and a service that
  cannot start only when it tries to start it.
- A master that sends but receives nothing serves nobody, although its messages arrive. If its network check fails outside a pause, the
  vice powers it off after five leases. Otherwise the vice only reports that it cannot reach the master.
- An unstable link could make the nodes power each other off in turn. So after _flap_limit_ lost masters within _flap_window_, the vice
  waits up to 30 s before it powers off a master that has power.
- For up to _window_ after it loses the vice, the master refuses *cssc apply*, *cssc pause*, locks and changes of an in-sync set, because a
  takeover would lose them. The wait ends when a device reports that the vice is off, or with *cssc failover --fenced* on the master. A
  hypervisor also reports a suspended vice as off, so power such a vice off instead of resuming it.

## Two nodes with two_node = "available"

A node that cannot reach the other node becomes master when its ARP probes have found nobody for one lease. That also applies to an unlocked
node that boots alone, and to a master that has stepped down. Clients have no other server then, so neither _flap_limit_ nor a read-only
/var/lib/cssc delays the takeover.

A node whose network is unreliable may miss the master's answer, so it waits 35 s instead. Its network counts as unreliable in these cases:

- Its network check loses more than a third of the packets or did so up to 15 s ago, or a ping check does not pass.
- Its probes have missed the running master five times in a row. Both nodes test the probe once a minute, and report wrong results as
  _probe-unsure_.
- The network answers in place of any machine, or the answer comes from a third machine that the master has found too. That machine still
  keeps a node from adding the address.

After *cssc failover --fenced*, the master accepts changes alone until it can reach the other node, or until its own agent restarts.

The limits:

- A network that no longer passes the probe gives two masters after 35 s, if the nodes cannot reach each other.
- A probe cannot find a master that has not added its address yet, or has lost it. Behind a cut link, the other node may then start its
  services too, until one of them steps down.
- A master without a running agent cannot step down. Its addresses end after _restart_grace_, one lease later if the agent has crashed or
  hangs, or with a pause. The vice waits as long only if it was told that the agent stops. If the other node was unreachable at that stop,
  the services may still be stopping when it takes over.
- The node that is listed second steps down if any machine, even a third one, begins to answer for the address while the first node is
  unreachable.
- At most three addresses are probed, beginning with the first of each network.
- A lock or a resume that only one node has saved can be undone when a split heals.
- A node that was declared off, and later serves alone, lacks the changes since then. The other node restores its configuration when it
  returns.

# WHAT IS NOT GUARANTEED

*A retired node that can ask no other.* Nodes that were declared off still elect a master if they return with a majority of their old
record and get no answer: the link is dead, or all other nodes that they list are off. A sole voter does so after 35 s. That master
resigns when a listed node answers with a later term. Beside a removed node that answers too late, both stay master.
_Do:_ keep them off until the link works, or empty their /var/lib/cssc.

*The newest state after a manual failover.* *cssc failover --fenced* continues with the newest cluster state of the nodes that remain. A
fenced node that returns reports the lost change, and keeps a copy of its cssc.toml. A node whose state is from before a service's first
in-sync set does not know of that set, and is promoted without *--accept-data-loss*. _Do:_ check the data first.

*A machine that is paused.* A machine that is suspended, migrated or swapped out for longer than the lease continues beside the next master.
It kills its services at once, but one may complete a write. If the hypervisor also stops the clocks, the node notices only when it receives
the new term. _Do:_ use the term as a fencing token; keep the host's pauses shorter than the lease, or first run *cssc lock*; give the host
a watchdog.

*A clock whose rate is wrong* by more than _clock_error_permille_. Time services are harmless, unlike a broken clock source or one that a
hypervisor scales wrongly. _Do:_ *cssc doctor* compares the rates.

*A service that does not stop.* A process that waits in the kernel for a disk survives SIGKILL, and may later finish its write. *A STOP THAT
FAILS* in *cssc-units*(7) says when another node takes over all the same. _Do:_ set require_stopped = true, or let the storage check the
term.

*A mount.* Killing processes does not undo a mount, a volume group or an export. Without *require_stopped*, the next master may mount a
shared disk while an unreachable node still has it, which destroys ext4 or XFS; _self_fence_ may come too late. _Do:_ leave that setting on.
Or let ext4 refuse a second mount with *tune2fs -O mmp*, which slows the mount after a crash. Or revoke the old node's access at a lower
level of _promote_; _sg_persist_ and _mpathpersist_ cannot, because they need Pacemaker.

*A stop command that fails.* A failed ExecStop= of a oneshot service fails a planned handover, and the master starts the service again.
One that a kill has cut short runs again until it succeeds, and the status fails meanwhile.
Otherwise a plain service counts as stopped once its processes are gone. _Do:_ use a mount unit
or a _[[resource]]_ for anything that outlasts its processes. *cssc* trusts a resource agent that reports a successful stop.

*A late write.* The old master's last write may still be in a switch, a queue or the storage, even after a power-off. _Do:_ let the storage
check the term, or revoke the old node's access in _promote_.

*False evidence.* A fence device may report a power-off that has not happened, or be wired to another machine. A virtual watchdog or softdog
may not reset its machine, and a hypervisor calls a suspended machine off. _Do:_ follow _fencing.md_.

*A power-off of a healthy node.* A power-off cannot be recalled, so it may arrive after the node has recovered, even in a pause. With
_power_on = false_ that node stays off, and the other one may need an operator. Of two nodes, the vice also powers off a healthy master if
it reaches only that node's device. _Do:_ add a second network.

*An address that the kernel removes late.* An _[[address]]_, also of the vice, is on at most one node, and ends with the lease. But if
*cssc-address*(8) and the guard both fail, it can outlast the lease by 0.7 s. With a lease under 1.8 s, a frozen node keeps it for 1.25 s
after the last renewal. The next master waits if it can reach the node. A virtual machine that resumes may misdirect clients by old ARP
answers, until the master's next announcement. Under a lease without an end, as in a pair without a witness, a frozen node keeps the address
for up to 5.25 s, even if the lease has got an end in the 250 ms before.

*A primary that cssc does not end.* A program with callbacks is not ended in a login session. The status fails if its demote has not
succeeded. An optional component, and one without a _demote_ callback, is neither ended nor reported. _Do:_ run the primary in the system
service that registers its _demote_ callback.

*Processes outside the master's units.* Only the control groups of the master's units are killed. That excludes a user's session, a job on
another machine, and what a resource agent starts through systemd, libvirt, a container engine or a second *su*. Nothing keeps a user from
running a program directly, calling *mount*(8), or masking a unit's condition. A _[[resource]]_ that is started by hand can run for two
minutes before a probe finds it, and the master does not wait for the probes of unreachable nodes. _Do:_ put everything that must end with
the role into its targets or its slice, see *cssc-units*(7).

*A restore that no node notices.* A node that is restored from a backup or a snapshot, or whose disk loses confirmed writes, has forgotten
promises and data. It discards its vote, and so leaves the in-sync sets, when it reaches a node that remembers a later save. Until then it
can become master with its old data, even beside another master. It then reports the loss when such a node returns. A witness remembers
nothing, and nodes that are not master exchange this information only in elections. Nobody notices a snapshot from the last two leases
before the last such exchange (four if the other node has booted too), a restore of all nodes, or one of a service's data alone. _Do:_
follow "Restore a node" in _operations.md_.

*A clone beside its original.* A machine with the same name, key, state file and machine ID can give a second promise, or release the term
of its original. Either can produce two masters. A node that can reach both reports _peer-rejected_. _Do:_ test backups on a separate
network.
Give a clone its own name and *machine-id*(5) before its first start; see *cssc-agent*(8).

*A second cluster.* An agent without a configuration is a cluster of one, and starts the units of the master. *cssc init* on a reinstalled
first node that reaches no other founds a second cluster. So can different node tables that reach new machines at the same time.
_Do:_ let *cssc join* start the agent of a new or replaced machine, or copy one file to all.

*An attacker with the key*, or with root on a node, controls the cluster; see _SECURITY.md_.

*A stranger at the address of a node.* A node with other keys states its record without authentication. So a host at a listed or removed
address can keep booted nodes without a master, even after it is gone. It can end a mastership only if the master's agent has never been in
contact with that node. A node of an unrelated cluster counts as unreachable. _Do:_ run the *cssc failover* that the status suggests.

*A node before version 0.7.* This page does not hold while such a node is a member (_node-too-old_).

*A malicious witness.* It can vote twice; see *cssc-witness*(8).

*Agent and guard fail together.* A node takes no role without a running guard, and a master gives up its role after 5 s without one. Until
then only _demote_ and the agent stop services.

# KNOWN LIMITS

## No master although most nodes are up

A healthy and connected majority of the listed voters has a master within three leases and six saves of the state file, plus any longer
promise and the wait after a boot. In the cases below, *cssc status* names the voters that it waits for. _Do_, unless stated otherwise:
start those, or make sure that they are off and run *cssc failover --fenced*.

- Each node of the majority is not eligible, locked or not in sync, or its _promote_ keeps failing. *cssc apply* and *cssc unlock* still
  work.
- A node that shuts down gives its vote back if the rest could not elect a master otherwise. So after n3, n2 and n1 were shut down in turn,
  n2 and n3 wait for n1. *cssc shutdown --all* changes no votes.
- An operator has told the master that a node is off, and the master was lost before that node returned.
- Votes were lost with their state files. _Do:_ if all nodes are up, run *cssc voter reset*, which is then safe.
- The master was lost before it could add the listed voters, or while it had a second vote for a change.
- Nodes that are off still have votes, although a file that was edited by hand no longer lists them. _Do:_ remove nodes with *cssc apply*.
- The cluster is not founded yet, which takes an answer of every listed node. _Do:_ start them, or run *cssc voter reset*.

## No evidence for a retirement

- With *require_stopped*, the last master is unreachable and has neither a working fence device nor a watchdog. That includes a master that
  stays off after a shutdown of all nodes.
- With *two_node = "fence"*, no device confirms in time, or the lost node may have served alone: the other one has booted, or has not
  received the permission to fence.
- The master of a pause is lost or reinstalled.

_Do:_ make sure that the machine is off or reinstalled, and run *cssc failover --fenced*.

## Disks

A sync of a voter's disk must take at most half of _demote after_: 600 ms by default. Above _demote after_ no election succeeds.

A voter whose disk is read-only or hangs gives no vote, and gets no new role unless _two_node_ is _available_. A full disk has that effect
only on a copy-on-write file system, such as Btrfs or ZFS. Each node tests its disk once a minute, and reports _cannot-vote_ if a write
fails or hangs for ten seconds, and _disk-slow_ after three slow ones in a row.

## Delays, and failures that cause no takeover

- A unit of the vice that does not stop delays that node's takeover until the timeout of its level.
- systemd does not restart the agent while a unit with After=cssc-agent.service is stopping. _Do:_ give such units a short TimeoutStopSec=.
- Only a _[[check]]_ notices that a service hangs, or that the master has lost the route to its clients.

# EXAMPLES

*Two of three voters are destroyed.* You make sure that n2 and n3 stay off, and run on n1:

	$ *cssc failover --fenced n2,n3*

n1 becomes master; _troubleshooting.md_ has the next steps.

# SEE ALSO

*cssc*(1), *cssc-agent*(8), *cssc-guard*(8), *cssc-address*(8), *cssc-resource*(8), *cssc.toml*(5), *cssc-units*(7), *org.cssc.Agent1*(5)
