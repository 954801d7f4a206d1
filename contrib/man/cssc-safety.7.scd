cssc-safety(7)

# NAME

cssc-safety - why a cluster has at most one master, and the limits of that guarantee

# DESCRIPTION

This page explains why a cluster has at most one master, what that depends on, and what services and
operators must do. The rules need no setup and apply to every cluster of more than one node. A cluster of one is its own master.

The guarantee: *at any moment at most one node acts as master*. Acting as master means running the units that
cssc-master-\*.target and cssc-master.target want. That includes services in such units that were called in _init_ or _promote_ with
the master role, until they are called in _demote_. The guarantee holds while nodes fail and return, while links are cut, and while
*cssc apply* adds nodes, removes nodes or changes settings.

The exception: *a stop that outlasts a lost lease on an unreachable node*. The other nodes cannot learn that a file system is still
mounted there, or that a process survives SIGKILL, so by default the next master starts when the lease has ended. With
*require_stopped = true* it waits for a proof instead. *WHAT IS NOT GUARANTEED* explains what the guarantee assumes about machines and
operators.

The price: a master that loses contact with the majority stops serving within one lease, even if it is otherwise
healthy. *cssc* would rather have no master than risk two. *KNOWN LIMITS* lists when a service stays down although a majority is up.

# WHAT TO CONFIGURE

The rows can be combined. *cssc.toml*(5) describes the keys.

[[ *you have*
:[ *configure*
:< *then*
|  three or more voters
:  nothing
:  One master at most, and a takeover after one lease. A stop may outlast it.
|  two nodes
:  nothing
:  One master at most. A takeover needs an operator.
|  two nodes with fence devices
:  two_node = "fence", [[fence]]
:  The vice powers a silent master off, and takes over after the confirmation. The master never fences the vice.
|  a shared disk
:  require_stopped = true
:  No master starts before the last one has stopped. If that one is silent, an operator must confirm it.
|  the same, and fence devices
:  also [[fence]]
:  The next master powers a silent one off, one lease after its election.
|  the same, three voters and watchdogs
:  also watchdog
:  A stuck master is reset. The next one starts two timeouts after its election, or four with iTCO_wdt and wdat_wdt.
|  a second network
:  more_addresses
:  The loss of one network costs no lease. Safety does not depend on it.
|  work on the network or the agents
:  *cssc pause*
:  Until the pause ends, the master keeps its role without contact, and no other node is elected.

# THE LEASE

A lease is the time for which a master may act without hearing from a majority again. The voters grant it.
Every node keeps the same numbered record of the voters on its disk, and only the master changes that record, one vote at a time.
The node table only says which nodes to add. Gossip reports failed nodes, but never promotes or demotes one. The vice merely gets to
ask for votes first. Two operator commands overrule the voters, see *COMMANDS THAT OVERRULE THE VOTERS*.

. The master asks all voters to renew the lease. If they answer, it asks again after a fifth of the
  lease (a quarter with _floor_); otherwise after a twentieth or less.
. A voter that is not bound to another node answers with a *promise*: it will give no other node a vote or a promise for one
  lease plus the clock error, counted from when it *received* the request. It saves the node, the term and the duration
  to disk before it answers.
. The master may act for one lease minus the clock error, counted from when it *sent* the latest request that a
  majority, itself included, has answered. It checks its clock before every action.
. A vote is also a promise. A node becomes master with the votes of a majority. Each voter votes once per
  term, and only for a node that is not locked and whose voter record and cluster state are not older than its own. A candidate first asks
  whether it would win, so that a node behind a broken link does not disturb the others.

```
          sent
master    |------------- lease - error -------------|  no longer acts
voter         |------------- lease + error ---------------------|  may answer another
              received
```

## Why this is sufficient

Two simultaneous masters would need two majorities of unexpired promises. Any two majorities of one record share a voter. So
do the majorities of two consecutive records, which differ by one vote; the master writes the next record only after a majority has
saved the current one. The shared voter is bound to one node at a time, and its promise to the old master outlasts that master's
lease: the promise starts later, on receipt, and it is longer.

A late, lost, duplicated or reordered message can therefore cost a master its role, but can never produce
two masters. Nodes do not compare their clocks, which need not show the same time. Each clock only has to
run at the right *rate*, within the clock error.

For example, take a lease of 2 s and a clock error of 1 percent. A master whose clock is 1 percent slow
acts until it shows 1980 ms after sending, when 2000 ms have really passed. A voter whose clock is 1 percent
fast, and that received the request instantly, is free when it shows 2020 ms, again after 2000 ms.
Even in this worst case, the voter is not free before the master has stopped.

## What happens without answers

These times are for the default profile. They count from when the master sent the last request that a majority
answered:

[[ *at*
:[ *what*
|  400 ms
:  The next request is sent, and repeated every 100 ms.
|  1200 ms
:  The master releases the role: _demote_ runs, with the policy _fence_. If a majority answers
   before demote level 0 has begun, the master continues unaffected.
|  1780 ms
:  The agent sends SIGKILL to the control groups of all members of the master's targets that still run.
|  1880 ms
:  *cssc-guard*(8) does the same if the agent has not, for example because it was killed, stopped or starved of CPU time.
|  1980 ms
:  The lease ends. Services that still run are reported as an alert; with *self_fence = "reboot"* the
   node is rebooted by force.
|  2020 ms
:  Each voter, counting from its receipt of that request, may vote again. The vice asks at once, the
   others follow at intervals of one _stagger_.

A takeover therefore begins one lease after the last renewal, which was at most _renewal every_
before the fault. It takes a few milliseconds plus the duration of _promote_.

## The profiles

Set _profile_ or _lease_ in _[mastership]_, see *cssc.toml*(5). All times are in
milliseconds, with the default clock error of 1 percent.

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

A shorter lease speeds up a takeover, but a healthy master also loses its role sooner: a network
or CPU stall as long as _demote after_ is enough. Every value is safe. _floor_ is meant for
dedicated machines, and _wide_ for networks with long pauses. After a lost lease, _demote_ has the time
between _demote after_ and _the agent kills after_, which is 580 ms by default.

## Restarts

A restarted voter does not know when it gave its last promise. It assumes that it has just given it,
and answers only that promise's holder until it expires. A voter that has _lost_ its file in /var/lib/cssc counts
as a new voter: it has no vote until the master adds it and removes its old identity.

If a master's agent is killed, it restarts within a few hundred milliseconds and continues, provided that its
lease has not ended; /run/cssc/lease keeps the lease outside the process. Before a planned restart, such as an
upgrade, the agent asks the voters for a single promise of _restart_grace_ (10 s). If the *node* fails
during that time, the takeover waits for that promise to expire.

A booting node tells the others that it no longer acts in its old term, so that they need not wait.

A sole voter that boots waits up to 35 s, or three leases if that is longer, for the other listed nodes, in case one has taken over.
Then it elects itself. *cssc explain* shows the wait, and *cssc failover --fenced* ends it.

## Pauses

*cssc pause* turns the promises of a quorum into long ones: until the pause ends, those voters support no other node, also after a
reboot. The master's lease, which the guard and the addresses follow, lasts as long. It becomes short again before a resume is sent. So
a pause adds no condition to the guarantee, but a master that fails in it is replaced only at its end, or by *cssc failover --fenced*.

## Changing the lease

The settings of _[mastership]_ can change while the cluster runs, on the nodes in any order. A longer lease that was
already granted runs out first, so the next takeover can still take that long. Upgrade all nodes first: with versions 0.1 and 0.2,
shortening the lease can produce two masters.

## Handing over

A switchover does not wait for the lease. The old master completes _demote_, then releases the term
and names the next master. This cancels the voters' promises to the old one. The new master's promote
level 0 begins after the old one's demote _last_.

## The term

Every mastership has a number, the term, which is higher than all before it. It is passed to every
callback, in *CSSC_TERM* to the commands of *cssc run-callback*, and shown by *cssc status*. Use it as a *fencing token*: send it
with every write, and let the storage refuse writes with a lower term than it has seen. This is
the only protection that also holds in the cases under *WHAT IS NOT GUARANTEED*.

Store terms in 64 bits. *cssc failover --fenced* and *cssc voter reset* take the new term from the wall clock, so it rises even across
nodes that have had no contact in between. This requires two such commands to be further apart than the difference of the clocks plus 2 s.

# CHANGES OF THE CLUSTER

The configuration, the locks, the fingerprints of the keys and the operation in progress form the *cluster state*. A command that
changes it succeeds only when a majority of the votes has saved the change, and every later master has it before it starts anything. Of
two concurrent changes, one sees the result of the other. No master is needed, only a majority.

A command that loses contact with the majority may report that its outcome is unknown, with exit status 5. The change then takes effect on all
nodes or on none. The next command that reaches a majority, such as *cssc config show* under a master, sees which.

- Of two voters, the master alone is a majority. *cssc failover --fenced* continues with the newest state of the nodes that remain,
  which lacks what was changed while they were away. A fenced node that returns keeps a copy of its newer cssc.toml.
  With *two_node = "fence"*, a change also needs the vice while that may take over, so an automatic takeover loses none.
- A cssc.toml that a person has edited or restored, and that its node has loaded, stays active there until the next apply, even as
  master. *cssc status* reports that.
- A change is refused while the master is known to be unable to write its state file. _Do:_ *cssc switchover*, which still works. A change
  is also refused while the last master reports services that have not stopped.
- Until all nodes are upgraded from 0.1 or 0.2 there is no cluster state. *cssc apply* and changes of keys are then refused, and a lock is
  saved on its node alone.

# SIZE OF THE CLUSTER

[[ *voters*
:- *majority*
:- *may be lost*
:[ *remarks*
|  1
:  1
:  0
:  Its own majority. There is no lease.
|  2
:  2
:  0
:  See *Two nodes*.
|  3
:  2
:  1
:  The smallest cluster that fails over automatically; the third may be a witness.
|  4
:  3
:  1
:  Like three. Survives the loss of two unless one of them is the master.
|  5
:  3
:  2
:  Survives a loss while a node is down for maintenance.
|  6
:  4
:  2
:  Like five. Survives the loss of three unless one of them is the master.
|  7
:  4
:  3
:  More voters are seldom worth the messages; add further nodes without a vote.

The master of an even number of voters has two votes, so the number of votes is always odd.

"Lost" means off, unreachable, out of the cluster, or without its saved votes. If more are lost, there
is no master: the previous one releases its role as described above, services without a role keep running,
no new ones start, and the nodes are shown as headless. Once a majority of the votes is back, it elects a master
automatically, except as listed under *KNOWN LIMITS*. *cssc doctor* shows what losing each node would do right now.

A node that shuts down gracefully gives its vote back if the rest could not elect a master otherwise; a node that fails keeps its vote.
So when n3, n2 and n1 are shut down in turn, n1 serves to the end. After that, n2 and n3 elect no master until n1 is back.
*cssc shutdown --all* changes no votes.

A *witness* is a voter with eligible = false: any small machine that runs none of the cluster's services. Like any voter, it
needs a reliable disk and clock. It must not fail together with another voter, so do not place it on the same host or
behind the same switch as one.

Nodes with vote = false do not affect safety. There may be hundreds.

## Two nodes

With two voters, neither can tell a dead peer from a broken link. Under *two_node = "hold"*, the
default, no timeout ever lets a node become master without the other's vote:

- The master continues indefinitely if it loses the other node, because it has two of the three votes.
- The other node never takes over automatically. It is headless until the master returns, or until an operator who
  knows that the master is off runs *cssc failover --fenced*.
- A switchover, a lock and a shutdown work, because both take part.
- A node that boots while the other is off does not become master, even if it was master before. It needs the other's
  vote, or *cssc failover*. The exception is a sole voter, whose peer shut down gracefully before it or was named
  in *cssc failover --fenced*: it elects itself after a wait, see *Restarts*.

A third voter makes all of this automatic. So does *two_node = "fence"*, for the loss of the master: the master grants the vice a right
to take over, which ends with the vice's boot, or one _window_ of _[fencing]_ after their last contact. When the master is silent, a
vice with that right powers it off, and becomes master after the device has confirmed that. Only one node has the right, so there is no
fence race.

## Split networks

With *more_addresses*, two nodes are cut off from each other only when all their common networks fail.

Each side counts the votes that it reaches. The side with a majority has a master, after a new election if
the old one is on another side; the other nodes are headless. Without a majority on any side there is no master.

A one-way link counts as cut, because a promise needs a request and a response. A node
that only receives messages cannot become master, and its return does not disturb the others.

# HOW SERVICES ARE STOPPED

Five layers stop the services of a master that may no longer act. Each one covers the failure of those
before it.

. _demote_ lets services stop cleanly.
. The agent kills the remaining members before the lease ends.
. *cssc-guard*(8), a separate process with its own view of the lease, kills them if the agent
  does not. It works without the agent, the bus and systemd.
. *self_fence = "reboot"* reboots the node by force if a process survives SIGKILL, such as a
  process that waits for a disk.
. With *watchdog*, a hardware watchdog resets a node on which anything of the role outlasts the lease, even if the guard or the kernel
  hangs. See *cssc-guard*(8).

## What counts as stopped

A unit counts as stopped only when systemd reports it as inactive or failed, and no process remains in its control group. Until all of the master's
units have stopped, the node counts as serving: it keeps renewing its lease and retrying the stop, so no other node takes over. *--force*
does not override that. If the node has lost the lease, the nodes that hear from it elect no master and refuse *cssc failover*. Every node
reports the unit in *cssc status*, in the exit status of *cssc status --check*, and in the journal. Once the stop succeeds, service
returns automatically.

After a lost lease, *self_fence* reboots such a node, but not while its members are still making progress in stopping;
see *SURVIVORS* in *cssc-guard*(8).

If the state in /run/cssc is missing, damaged or foreign, the agent cannot know what is running. A node that may have been master then
stops the units of the master's targets before it votes or takes a role. The guard enforces the current lease record; if the file was
removed, it enforces the last one until a new one appears.

## Addresses

An _[[address]]_ of *cssc.toml*(5) ends with the lease even if none of these layers works. The kernel removes it 1.0 to 1.25 s after
*cssc-address*(8) last renewed it, and renewals stop when the lease has less than 1.3 s left. A lease under
1.8 s is too short for that: there *cssc-address* itself or *cssc-guard*(8) removes the address before the lease ends.

An address with _role = "vice"_ is also on at most one node. The vice holds a lease for it, which the master extends with each
renewal. Before the master grants that lease to another node, it waits for the previous one to expire, allowing for the clock error on
both sides. This also holds while the lease setting is being changed.

## Waiting for the last master

With *require_stopped = true*, the cluster state names the *holder*: the last machine that was allowed to start the master's units.
The election is unchanged, but a new master starts nothing of its role before it has a proof that the holder has stopped, and a
majority has saved it as the next holder. A master that fails while it waits leaves the entry unchanged, so its successor waits
for the same machine. The proof is the first of these:

- The holder releases its term, votes in a later one, or answers that nothing of the role runs there, as after a reboot.
- A fence device confirms that the holder is off. The new master begins that one lease after its election.
- Twice the timeout of the holder's watchdog, plus the clock error, has passed since the election. The holder has recorded that timeout,
  doubled for iTCO_wdt and wdat_wdt, whose timer may count twice.
- An operator runs *cssc failover --fenced*.

Without a recorded holder, every other eligible node needs a report or an operator's statement. A machine that has both rebooted and
lost /var/lib/cssc cannot speak for the holder, because it may be a replacement. *cssc status* shows a wait, and the command that ends it.

The setting takes effect when the running master has recorded itself, and not while a node runs version 0.1 or 0.2. *cssc status*
reports both. A master without the setting still waits for a recorded holder, and then removes the entry.

## Fence devices

*cssc* powers a node off through a _[[fence]]_ entry in two cases: with *two_node = "fence"*, and for *require_stopped*. Only a confirmed
power-off counts, never a timeout or a device that does not answer.

*Do not let a script on the nodes power-cycle the peer and run cssc failover --fenced.* When only the link is cut, n2 resets n1 and becomes
the sole voter. n1 boots behind the dead link, finds no master, and does the same to n2. n2 boots and elects itself: two masters, although
the device confirmed each step. A fenced node must *stay off* until it can reach the new master. Even scripts that only power off
can fence each other and leave both nodes off. For automatic takeover, add a witness, or set *two_node = "fence"*.

# WHAT IS NOT GUARANTEED

*A machine that is paused.* A virtual machine that is paused, migrated or swapped out runs nothing, not even the
guard, and its processes later continue where they stopped. If the pause was longer than
the lease, another node is master. The resumed node detects the delay and kills the services before
anything else, usually within a millisecond. Until then a service may complete its current operation, such as a write.
If the hypervisor also stops the clocks, the node detects the delay only when
it receives the new term. _Do:_ use the term as a fencing token; keep the host's pauses shorter than the
lease, or first run *cssc lock*; give the host a watchdog. Suspending the
operating system has the same effect, but its clock continues, so the node detects the delay immediately.

*A clock whose rate is wrong.* By default each node's clock may be off by 1 percent; a quartz oscillator is a hundred times
more accurate. Time services are harmless, whether they step the clock in either direction or slew it, as *chronyd* does by up to
8.3 percent. The lease clock is CLOCK_MONOTONIC_RAW plus the time spent in suspend.
The remaining risk is a clock source that is broken or that a hypervisor scales wrongly. _Do:_ *cssc doctor* compares the
rates of the nodes.

*Containers, virtual machines and other processes outside the service.* Only the units of the role and
their control groups are stopped. What a resource agent starts through systemd, libvirt, a container engine or a second *su* inside a login
shell is not killed; only the stop of the resource ends it. _Do:_ start them in a slice that belongs to the role, see *cssc-units*(7).

*A service that does not stop.* A process that waits in the kernel for a disk or a network file system
survives SIGKILL until the wait ends, and may then finish its write. A busy mount stays mounted.
By default the other nodes wait only while they hear from that node's agent. Once it has been silent for a lease, another node takes
over, and keeps the role when contact returns. A node that reboots or powers off keeps its lease for up to _shutdown.emergency_, and then for
_restart_grace_; a longer shutdown is not covered. Nodes of versions 0.1 and 0.2 do not wait after a lost lease, and no node waits for
units of the vice. _Do:_ set require_stopped = true, or let the storage check the term.

*A stop command that fails.* A failed ExecStop= of a oneshot service fails a planned handover, and the master starts the service again.
In every other case, and if that start fails, a plain service counts as stopped once its processes are gone. _Do:_ use a mount unit
or a _[[resource]]_ for anything that outlasts its processes. *cssc* trusts a resource agent that reports a successful stop.

*A mount.* Killing processes does not undo what they have set up in the kernel, such as a mount, a volume group or an export. After a
lost lease, the unmount begins together with the other stops, at the latest when the guard has killed the services. It takes at least a
tenth of a second, and may never finish. If the node is unreachable, the next master may mount the same disk in the meantime, and two
writers destroy a file system such as ext4 or XFS. Network file systems and local disks are not affected. _Do:_ set require_stopped = true.
Alternatively, let the file system refuse a second mount (ext4: *tune2fs -O mmp*), or revoke the old
node's access to the storage, in your own unit or callback at a lower level of _promote_. The resource agents _sg_persist_ and
_mpathpersist_ cannot do that, because they need Pacemaker. self_fence = "reboot" also reboots a node that fails to unmount, but possibly
after the next master has mounted.
*cssc verify* and *cssc doctor* warn about disks without known protection, see _exclusive_disk_ in *cssc.toml*(5).

*A false proof.* A fence device may report a power-off that has not happened, or be wired to another machine. A virtual watchdog pauses
with its machine, and softdog stops with its kernel. A write that the storage has accepted may complete after the power-off.
A hypervisor calls a suspended machine off; cssc does not start it, but an operator or its host can resume it.
_Do:_ run *cssc fence test* and *cssc doctor*; fence virtual machines through their hypervisor; discard the saved state of a former master.

*A power-off of a healthy node.* A power-off cannot be recalled, so it may arrive after the node has recovered, even in a pause. Of two
nodes, the vice also powers off a healthy master if it reaches only that node's device, or if the master's agent is stopped for longer than
_restart_grace_. That interrupts the service, but makes no second master. _Do:_ add a second network; run *cssc pause* before you stop an agent.

*An address that the kernel removes late.* The kernel checks address lifetimes at most once a second, and any change of an address
counts as a check. Suppose that *cssc-address*(8) is killed or stopped, and something else changes an address of the node within a
second of the last renewal. The master's address can then outlast the lease by up to 0.7 s, unless the guard
removes it. With a lease under 1.8 s, a node whose processes are all frozen keeps the address for up to 1.25 s after the last
renewal. In both cases the next master waits if it can reach the node. A virtual machine that resumes may answer queued ARP
requests; the master's next announcement, within 2 s, brings those clients back.

*Processes that are not members.* Only the units of the master's targets and what runs in their control
groups are killed. That excludes a service that registers callbacks but is not a member, a process in a user's
session, and a job on another machine. _Do:_ make everything that must end with the role
a member of cssc-master-_L_.target or cssc-master.target.

*Processes started outside systemd.* systemd starts no unit of a role on a node without the role, see *cssc-units*(7). It
cannot keep a user from running the program directly, calling *mount*(8), or masking the condition. A _[[resource]]_ that is started by hand
can run for two minutes before a probe finds it, and the master does not wait for the probes of unreachable nodes.
_Do:_ leave the units of roles to *cssc*.

*Storage that accepts writes from every node.* The old master's last write may still be in a switch or a kernel queue, and
arrive after the new master's first one. _Do:_ use storage that checks the term, or revoke the old node's access (reservations,
export lists) in a callback of _promote_.

*An outdated state file.* A node whose /var/lib/cssc is restored from a backup or a machine
snapshot has forgotten promises and cannot detect that. One such node can produce two masters. _Do:_ never restore the state of a
voter. After restoring a machine, remove /var/lib/cssc/, so that the node becomes a new voter. A disk that loses confirmed writes has the same effect.

*A cloned machine.* Two machines that share the name, key, state file and machine ID of one voter
act as one voter that can give two promises. The others cannot tell them apart. _Do:_ give a clone its own name and *machine-id*(5) before its first start. A new machine ID
within a boot keeps the vote, unless the name changes too.

*A machine that has not joined yet.* An agent without a configuration is a cluster of one, and starts the units of the master. _Do:_ on a new
or replaced machine, let *cssc join* start the agent.

*A second cssc init.* On a reinstalled first node that reaches no other node, it founds a second cluster. _Do:_ use *cssc join* there.

*Two different node tables for new nodes.* If files that name different nodes reach machines without a cluster at the
same time, two clusters can form, each with a master. _Do:_ copy one file to all new nodes, and make later changes with
*cssc apply*.

*An attacker with the key.* Votes are encrypted and authenticated; a host that has the key and reaches the port can
forge them. With *insecure = true*, every host that reaches the port can. Such a host can also run commands as root on every
node, and so can root on any node, a witness included. /usr/share/doc/cssc/docs/trust.md says who is trusted with what.

*Agent and guard fail together.* A node takes no role without a running guard, and the agent starts a stopped one again. If it is not
back within 5 s, a master gives up the role, even if no other node can take it. Until then only _demote_ and the agent stop services.

*A majority that loses its disks at once.* No election is possible: there is no master until an operator
runs *cssc failover --fenced*.

# KNOWN LIMITS

## No master although most nodes are up

A healthy and connected majority of the listed voters has a master within three leases and six saves of the state file. A longer
promise delays that, as after a planned restart or a shortened lease. So do the 35 s, or three leases if they are longer, for which a sole voter waits after its
boot. The majority has no master in the cases below; *cssc status* names the voters that it waits for. _Do_, unless stated
otherwise: start those, or make sure that they are off and run *cssc failover --fenced*.

- No node of the majority may be master: each is a witness or locked, or its _promote_ keeps failing; it tries again every 10 s. *cssc apply* and *cssc unlock* still work.
- Nodes gave their votes back when they were shut down, and the node that kept them is off. After n3, n2 and n1 were shut down in turn,
  n2 and n3 wait for n1.
- Votes were lost with their state files. Such a node votes again only after a master has added it. _Do:_ if all nodes are up, run
  *cssc voter reset*.
- Listed voters have no vote yet, because the master was lost before it could add them: after the founding, a failover or a new node table.
- The master was lost during a change of the voters, while it had a second vote. A change takes two saves for each vote.
- Nodes that are off still have votes, although a file that was edited by hand no longer lists them. _Do:_ remove nodes with *cssc apply*.
- The cluster is not founded yet. That takes an answer of every listed node. _Do:_ start them, or run *cssc voter reset*.
- An upgrade is not complete. A node of version 0.2 is not elected once the cluster has an agreed state. During an upgrade from 0.1, a node that
  has missed the first record of the voters is not elected by those that have it. _Do:_ upgrade the node, or start the last master.

## No service although there is a way to take over

- With *require_stopped*, the last master is silent and has neither a working fence device nor a watchdog. That includes one that stays off
  after a shutdown of all nodes, and one that was removed or reinstalled before it gave a proof.
- With *two_node = "fence"*, the device has lost its power together with the master and there is no second method, the right to take over has
  ended, or only one node returns from a blackout.
- The master is lost during a pause. No other node takes over before the pause ends.

_Do:_ make sure that the node is off, and run *cssc failover --fenced*.

## Disks

A voter saves its vote in /var/lib/cssc with one *fdatasync*(2) call, into reserved space, and may have to finish another save first. So
a sync must take at most half of _demote after_: 600 ms with the default lease. A takeover then takes two syncs longer. Above _demote
after_ no election succeeds. While nodes of version 0.1 or 0.2 remain, a save takes two syncs. Renewals never wait for a disk.

A voter whose disk is read-only or hangs gives no vote. A full disk has that effect only on a copy-on-write file system such as Btrfs or
ZFS. Each node tests its disk once a minute, and all nodes report one that fails or is too slow. _Do:_ monitor *cssc status --check*.

## Delays

- A unit of the vice that does not stop delays that node's takeover until the timeout of its level, 90 s by default.
- systemd does not restart the agent while a unit with After=cssc-agent.service is stopping. _Do:_ give such units a short TimeoutStopSec=.

## Failures that cause no takeover

- A service hangs, or the master loses the route to its clients, and no _[[check]]_ covers that. *cssc status --check* then exits
  with 0 and /master answers 200. _Do:_ add a check.
- A member was stopped with *systemctl stop*. *cssc status --check* exits with 6 and /master answers 503. _Do:_ run *cssc sync*.

# WHAT A SERVICE MUST DO

- Act in the role only between _promote_ (or _init_ in the role) and _demote_. Answer a
  demote only when the service has stopped acting.
- Survive being killed and start correctly afterwards: SIGKILL is part of the protocol.
- Be a member of the master's targets, so that it can be killed.
- Send the term with every request, and refuse requests with an older one. Asking for the master before a
  write is no substitute: the answer may be outdated when it is used.
- Tolerate a second call for the same term, sequence and level.
- Acknowledge only writes that are safe: *cssc* moves the role, not the data. A
  primary that acknowledges before its secondary has the data loses it with the node.
- Keep an in-sync set, see *cssc*(1), so that only a node with every acknowledged write is promoted.

*contrib/examples/tally* in the source is a service that does all of this, with a checker.

# COMMANDS THAT OVERRULE THE VOTERS

Two commands rely on an assurance from the operator that no node can verify. If it is wrong, there may
be two masters:

*cssc failover* *--fenced* _NODE_
	You confirm that no other node is master, or will become master without contact with this one, and that _NODE_ is off and stays
	off until it can reach this node. Name every unreachable node, separated by commas. Use this if the master of two nodes is lost, or
	if a cluster has lost most of its voters. This node starts a new voter record, and adds the others when they answer.
	Under a master that waits because of *require_stopped*, you confirm only that nothing of the role runs on _NODE_.

*cssc voter reset*
	The same for a cluster that has never had a master: you confirm that the nodes that have not answered are off. If all
	nodes are reachable but most votes were lost with their disks, the command is safe.

These commands and events are safe, although they may interrupt services:

*cssc lock --force*, *cssc shutdown --force*
	These may leave the cluster without a master or a vice, or skip failed nodes. All rules of the
	lease apply: a forced node runs its _demote_ and releases the term.

*kill -9*, *systemctl stop*, *restart* of the agent or the bus, *reboot -f*, pulling the plug
	The rules are designed for these cases.

*cssc keys rotate*, *cssc reload* with any node table
	These do not affect promises.

# EXAMPLES

*The master loses power.* Three voters, profile default. n1 sent its last message at 0 s and fails at 0.1 s.
n2, the vice, and n3 are bound until 2.02 s. n2 asks, n3 votes, both save the vote, and n2 is master in
the next term a few milliseconds later. When n1 returns, it does not take its role back: it becomes the
vice if there is none, else a spare.

*The master is cut off.* n1 keeps running, and sent its last answered request at 0 s. At 1.2 s it begins
_demote_; at 1.78 s the remaining services are killed. At 2.02 s n2 may be elected. The two never serve at once. The
services without a role on n1 keep running.

*The master's agent hangs.* At 1.88 s the guard kills the members of the master's targets, without
the agent. A stopped agent that continues an hour later detects that its lease has ended before it
does anything else.

*The host of a virtual machine pauses it for a minute.* Another node is master after two seconds. When the
machine continues, its guard detects the end of the lease and kills the services. Before that, a
service may have written: storage that checks the term refuses that write.

*A switch splits four voters 2 : 2.* The master has two of the five votes. So its half has three and continues, and the
other half is headless. If the master fails now, there is none until the switch is repaired. A fifth voter in a third
place prevents that.

*Two nodes, the cable between them is cut.* The master n1 continues, n2 is headless. The services do not
notice. *Then the master fails, too:* n2 waits. You check that n1 is off, disconnect its power, and run on n2:

	$ *cssc failover --fenced n1 --reason 'plug pulled'*

*Two of three voters are destroyed.* n1 remains and is headless. You make sure that n2 and n3 stay off,
and run on n1:

	$ *cssc failover --fenced n2,n3*

n1 becomes master, and its services start. Then add two machines with these names, the configuration of the
cluster and an empty /var/lib/cssc, in any order: each gets its vote when it joins.

# HOW THIS IS CHECKED

The arithmetic is in one file, _serfcmm/election/lease.go_. It is checked by a model (*make model*), by exploring
every interleaving of the real code in small clusters, by simulating wrong clocks, lost disks, cut links and stops that hang (*make sim*), by
planted bugs (*make mutants*), and on real nodes. _docs/internals/failures.md_ lists the tests for each failure. A test compares
the timing tables of this page with the code.

# SEE ALSO

*cssc*(1), *cssc-agent*(8), *cssc-guard*(8), *cssc-address*(8), *cssc-resource*(8), *cssc.toml*(5), *cssc-units*(7), *org.cssc.Agent1*(5)
