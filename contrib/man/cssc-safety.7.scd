cssc-safety(7)

# NAME

cssc-safety - why a cluster has at most one master, and the limits of that guarantee

# DESCRIPTION

The guarantee: *at any moment at most one node acts as master*. Acting as master means running the units that
cssc-master-\*.target and cssc-master.target want, and the services in them from _init_ or _promote_ until _demote_. The guarantee needs no
setup. It holds while nodes fail and return, while links are cut, and while *cssc apply* changes nodes or settings. Only
*two_node = "available"* weakens it: two nodes then have *two masters while the clients' network separates them*.

It rests on two rules. A master acts only during its *lease*. Whatever outlasts a lease ends by one decision, the *retirement* of that voter.

The exception by default: *a stop that outlasts a lost lease on an unreachable node*. The next master starts when the lease has ended. With
*require_stopped = true* it waits for the retirement instead.

The price: a master that loses contact with the majority stops serving within one lease, even if it is healthy.

# WHAT TO CONFIGURE

The rows can be combined. *cssc.toml*(5) describes the keys.

[[ *you have*
:[ *configure*
:< *then*
|  three or more voters
:  nothing
:  A takeover follows after one lease. A stop may outlast it.
|  two nodes
:  nothing
:  A takeover from a silent master needs an operator.
|  two nodes without data
:  two_node = "available"
:  The vice takes over if nobody answers for the master's address. Two masters are possible.
|  two nodes with fence devices
:  two_node = "fence", [[fence]]
:  The vice powers a silent master off, and takes over.
|  a shared disk
:  require_stopped = true
:  No master starts before the last one is retired. A silent one needs an operator.
|  the same, and fence devices
:  also [[fence]]
:  The next master powers a silent one off.
|  the same, three voters and watchdogs
:  also watchdog
:  A stuck master is reset, and the next one waits for that.
|  work on the network or the agents
:  *cssc pause*
:  The master keeps its role without contact, and no other node is elected.

# THE LEASE

A lease is the time for which a master may act without hearing from a majority again. The voters grant it.
Every node keeps a numbered record of the voters on its disk, and only the master changes that, one vote at a time.
Neither the node table nor gossip promotes or demotes a node.

. The master asks all voters to renew the lease. If they answer, it asks again after a fifth of the
  lease (a quarter with _floor_); otherwise after a twentieth or less.
. A voter that is not bound to another node answers with a *promise*: it will give no other node a vote or a promise for one
  lease plus the clock error, counted from when it *received* the request. It saves the node, the term and the duration
  to disk before it answers.
. The master may act for one lease minus the clock error, counted from when it *sent* the latest request that a
  majority, itself included, has answered. It checks its clock before every action.
. A vote is also a promise. A node becomes master with the votes of a majority. Each voter votes once per
  term, and only for a node that is not locked and whose voter record and cluster state are not older than its own.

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

A late, lost, duplicated or reordered message can therefore cost a master its role, but never produces
two masters. The clocks need not show the same time. Each only has to run at the right *rate*, within the clock error.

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
:  The agent sends SIGKILL to the control groups of all units of the master's targets that still run.
|  1880 ms
:  *cssc-guard*(8) does the same if the agent has not, for example because it was killed, stopped or starved of CPU time.
|  1980 ms
:  The lease ends. Services that still run are reported as an alert; with *self_fence = "reboot"* the
   node is rebooted by force.
|  2020 ms
:  Each voter, counting from its receipt of that request, may vote again. The vice asks at once, the
   others follow at intervals of one _stagger_.

A takeover therefore begins one lease after the last renewal. It takes a few milliseconds plus the duration of _promote_. A switchover
does not wait: the old master completes _demote_ and releases its term, which cancels the promises.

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

Every value is safe. A shorter lease speeds up a takeover, but a network or CPU stall as long as _demote after_ costs a healthy master its
role. _floor_ is meant for dedicated machines, and _wide_ for networks with long pauses. After a lost lease, _demote_ has the time
until the agent kills, 580 ms by default.

The settings can change while the cluster runs; a longer lease that was already granted runs out first. With nodes of 0.1 or 0.2,
shortening the lease can produce two masters.

## Restarts and pauses

A restarted voter assumes that it has just given its last promise. A voter is its file in /var/lib/cssc, not its name: a node that has _lost_
that file has no vote until the master adds it.

A master whose agent is killed continues if the agent is back within the lease. Before a planned restart, the agent asks for one promise of
_restart_grace_ (10 s). If the node fails during that time, the takeover waits for that promise.

*cssc pause* turns the promises of a quorum into long ones, which outlast a reboot. The lease lasts as long, and becomes short again before a
resume or a change of the voters. So a pause adds no condition to the guarantee.

## The term

Every mastership has a number, the term, which is higher than all before it. Callbacks receive it, commands of *cssc run-callback* in
*CSSC_TERM*. Use it as a *fencing token*: send it with every write, and let the storage refuse a lower term than it has seen. This is
the only protection that also holds in the cases under *WHAT IS NOT GUARANTEED*.

Store terms in 64 bits. *cssc failover --fenced* and *cssc voter reset* take the new term from the wall clock, so it rises even across
nodes without contact, if two such commands are further apart than the difference of the clocks plus 2 s.

# RETIREMENT

Four things do not end with a lease: the mastership of two nodes, a pause, the vice's right to fence, and a service that does not stop.
They end when their voter is *retired*: it is known to act in no term up to the present one. The node may return and be elected again.
Silence is no evidence; these are:

[[ *evidence*
:[ *when*
:< *ends*
|  its release
:  It releases its term, votes in a later one, or answers that nothing of the role runs.
:  only the wait of require_stopped
|  its resignation
:  It cannot save its state, and nothing of the role runs. In its pause that takes *cssc resume*.
:  everything
|  a power-off
:  A fence device has confirmed it.
:  everything
|  its watchdog
:  Two of its timeouts have passed since the next election, or four with iTCO_wdt and wdat_wdt.
:  the wait of require_stopped
|  its replacement
:  Its node answers with a new state file.
:  only its right and vote, since the former machine may still run
|  a vacant address
:  With two_node = "available", it is silent, and for one lease nobody has answered for the master's addresses.
:  its mastership; this evidence is false in a split network
|  an operator
:  *cssc failover --fenced* names it.
:  everything

If one of two voters resigns or is powered off, the other becomes the sole voter. It needs the newest cluster state for that, and beside a
third eligible node the right to fence. Nodes of 0.3 neither resign nor take over from a node that does.

## Who is powered off

Only a node that could be master uses a _[[fence]]_ entry, and never in a pause. Its target is one of these:

- *A silent master of two*, with *two_node = "fence"*. Only the vice has the right to do that, so there is no fence race. The right ends with
  its boot, or one _window_ of _[fencing]_ after their last contact. A vice that knows that it would serve worse takes over only from a
  master that is off already.
- *A master that cannot stop.* It asks for that 10 s after a stop has timed out, unless it serves again. It gives up its lease for that only
  if another node would serve better.
- *The last master*, with *require_stopped*, one lease after the next election.

## Waiting for the last master

With *require_stopped = true*, the cluster state names the *holder*: the last machine that was allowed to start the master's units.
A new master starts nothing until the holder is retired, and a majority has saved the new one. Without a recorded holder it waits for every
other eligible node. The setting takes effect when the running master has recorded itself, and not beside nodes of 0.1 or 0.2.
*cssc status* reports that, and each wait with the command that ends it.

## The operator's statement

*cssc failover --fenced* _NODE_,... states that these voters are gone: each is off and stays off until it can reach a node of the cluster, or has been
reinstalled. If the others are no majority, name every silent node; this node then becomes the sole voter, and adds the others when they
answer. The command is refused if a named voter answers, or its fence device reports power. Nothing else can be verified, and *a wrong
statement can produce two masters*. *cssc voter reset* states the same of all silent nodes, in a cluster that has never had a master.

Do not let a script power-cycle the peer and make that statement. Behind a cut link, each node does so in turn, and both end as masters or
both off. Add a witness, or set *two_node* to _fence_ or _available_.

## A node that returns

After a boot, a node asks the listed nodes for a newer record before it votes or stands. Every node of the cluster answers, also to a node that was
removed, or whose cluster *cssc voter reset* has replaced, and also after *cssc keys rotate*. A retired voter saves the answer, and elects
nobody from then on. A listed node that runs, rejects this one and states no record keeps it waiting, until 35 s after its last rejection.

A silent node delays that by 2 s, or one lease if that is longer. A sole voter waits 35 s, or three leases, and for as long as a listed node
rejects it. *cssc explain* shows the wait.

# CHANGES OF THE CLUSTER

The configuration, the locks, the fingerprints of the keys, the operation in progress, a pause, the in-sync sets, the holder and the vice
that may fence are part of the *cluster state*. A change succeeds only
when a majority of the votes has saved it, and every later master has it before it starts anything. Of two concurrent changes, one sees the
result of the other. No master is needed. A change whose outcome is unknown (exit status 5) takes effect on all nodes or on none;
*cssc config show* under a master sees which.

- Of two voters, the master alone is a majority. With *two_node = "fence"*, a change also needs the vice while that may take over.
  With _available_, a change of the configuration and a pause need both nodes, or the operator's statement.
- A cssc.toml that a person has edited, and that its node has loaded, stays active there until the next apply. *cssc status* reports that.
- While a file is pending on a node, its guard knows the units of the previous one. If that master's agent hangs, a service that the
  file moves from all nodes to the master keeps running there.
- A change is refused while the master cannot save, or the last one has services that have not stopped.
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
:  The smallest cluster that fails over without fence devices; the third may be a witness.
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

The master of an even number of voters has two votes. Nodes with vote = false do not affect safety.

"Lost" means off, unreachable, or without its saved votes. A one-way link counts as cut; with *more_addresses*, all common networks must
fail. Nodes without a majority are headless: services without a role keep running, and no new ones start. They elect a master when a
majority is back. *cssc doctor* shows what losing each node would do.

A *witness* is a *cssc-witness*(8), or a node with eligible = false. It needs a reliable disk and clock, and must not fail together with another voter, so do not
place it on the same host or behind the same switch as one.

## Two nodes

Neither can tell a dead peer from a broken link, so no timeout lets a node become master without the other's vote:

- The master continues indefinitely without the other node, because it has two of the three votes.
- The other node is headless until the master returns or is retired.
- A node that boots while the other is off does not become master, even if it was before, unless it is the sole voter.

## Two nodes with two_node = "available"

A node becomes master without the other's vote when that node is silent, and probes by ARP or neighbor discovery have found nobody with the
master's addresses for one lease. It needs a link, and no fault that cuts it off from clients. Probes count only after one has found the healthy
master, and while the tests of both nodes pass. A master keeps probing while the other node is silent. It gives up if it has no link, or
if another machine answers, unless it has the address and is listed first. The limits:

- Both nodes are master while the clients' network separates them and they do not hear each other.
- A probe cannot find a master that has not added its address yet, or has lost it. Behind a cut link, the other node may then start its
  services too, until one of them gives up.
- A node without a running agent cannot give up.
- While the nodes do not hear each other, a master keeps its role if one of its addresses still has a link, even if its services fail. A node
  that lacks the link of any address does not take over.
- The node that is listed second gives up for any machine that answers while the first is silent, even for a wrongly configured third one.
- At most three addresses are probed, beginning with the first of each network.
- The term of a takeover rises by the wall clock, as after *cssc failover --fenced*.
- A lock or a resume that only one node has saved can be undone when a split heals.
- A node that was declared off, and later serves alone, lacks the changes since then. The other node restores its configuration when it
  returns.

# HOW SERVICES ARE STOPPED

Five layers stop the services of a master that may no longer act. Each covers the failure of those before it.

. _demote_ lets services stop cleanly.
. The agent kills the remaining units before the lease ends.
. *cssc-guard*(8) kills them if the agent does not. It works without the agent, the bus and systemd.
. *self_fence = "reboot"* reboots the node by force if a process survives SIGKILL, unless the stop makes progress.
. With *watchdog*, the hardware resets a node on which anything of the role outlasts the lease, even if the guard or the kernel hangs.

A unit counts as stopped only when systemd reports it as inactive or failed, and its control group is empty. Until all of the master's
units have stopped, the node retries the stop, and no node that hears it takes over before it is powered off. Neither *--force* nor
*cssc failover* overrides that. Every node reports the unit. A former master whose /run/cssc is lost stops the master's units before it votes
or takes a role.

An _[[address]]_ ends with the lease even if no layer works. The kernel removes it 1.0 to 1.25 s after *cssc-address*(8) last renewed it, and
renewals stop when the lease has less than 1.3 s left. With a lease under 1.8 s, that program or the guard removes it. An address of the
vice has a lease from the master, so it is on at most one node, too.

# WHAT IS NOT GUARANTEED

*A retired node that can ask no other.* Nodes that were declared off still elect a master if they return with a majority of their old
record and get no answer: the link is dead, or all other nodes that they list are off. A sole voter does so after 35 s. That master
resigns when a node of the cluster answers with a later term. Nodes of 0.4 do not wait for a node with other keys, and nodes
of 0.3 do not ask, except a sole voter. _Do:_ keep them off until the link works, or empty their /var/lib/cssc.

*The newest state after a statement.* *cssc failover --fenced* continues with the newest cluster state of the nodes that remain. A fenced node
that returns reports the lost change, and keeps a copy of its cssc.toml. A node whose state is from before a service's first in-sync set does not know of that set,
and is promoted without *--accept-data-loss*. _Do:_ check the data first.

*A machine that is paused.* A virtual machine that is paused, migrated or swapped out for longer than the lease continues beside the next
master. So does a suspended system. It kills its services at once, usually within a millisecond, but a service may complete a write.
If the hypervisor also stops the clocks, the node notices only when it receives the new term. _Do:_ use the term as a fencing token; keep the
host's pauses shorter than the lease, or first run *cssc lock*; give the host a watchdog.

*A clock whose rate is wrong.* By default each clock may be off by 1 percent, a hundred times more than a quartz oscillator. Time services
are harmless, because the lease clock is CLOCK_MONOTONIC_RAW plus the time in suspend. The risk is a clock source that is broken or that a
hypervisor scales wrongly. _Do:_ *cssc doctor* compares the rates.

*A service that does not stop.* A process that waits in the kernel for a disk survives SIGKILL, and may later finish its write.
By default, another node takes over once that node has been silent for a lease, and keeps the role when contact returns. A node that shuts
down keeps its lease only for _shutdown.emergency_ plus _restart_grace_. Nodes of 0.1 and 0.2 do not wait after a lost lease, and no node
waits for units of the vice. _Do:_ set require_stopped = true, or let the storage check the term.

*A mount.* Killing processes does not undo a mount, a volume group or an export. After a lost lease, the unmount may begin only when the guard
has killed the services. It takes at least a tenth of a second, and may never finish. If the node is unreachable, the next master may mount
the same disk meanwhile, which destroys ext4 or XFS; _self_fence_ may come too late. Network file systems and local disks are not affected.
_Do:_ set require_stopped = true. Or let the file system refuse a second mount (ext4:
*tune2fs -O mmp*), or revoke the old node's access at a lower level of _promote_; _sg_persist_ and _mpathpersist_ cannot, because they need
Pacemaker. *cssc verify* warns about unprotected disks, see _exclusive_disk_ in *cssc.toml*(5).

*A stop command that fails.* A failed ExecStop= of a oneshot service fails a planned handover, and the master starts the service again.
Otherwise a plain service counts as stopped once its processes are gone. _Do:_ use a mount unit
or a _[[resource]]_ for anything that outlasts its processes. *cssc* trusts a resource agent that reports a successful stop.

*A late write.* The old master's last write may still be in a switch, a queue or the storage, even after a power-off. _Do:_ let the storage
check the term, or revoke the old node's access in _promote_.

*False evidence.* A fence device may report a power-off that has not happened, or be wired to another machine. A virtual watchdog pauses
with its machine, and softdog stops with its kernel. A hypervisor calls a suspended machine off, and someone may resume it.
_Do:_ run *cssc fence test* and *cssc doctor*; fence virtual machines through their hypervisor; discard the saved state of a former master.

*A power-off of a healthy node.* A power-off cannot be recalled, so it may arrive after the node has recovered, even in a pause. With
_power_on = false_ that node stays off, and the other one may need an operator. Of two nodes, the vice also powers off a healthy master if it reaches only that node's device, or if the master's agent is stopped for longer than
_restart_grace_. That makes no second master. _Do:_ add a second network; run *cssc pause* before you stop an agent.

*An address that the kernel removes late.* The kernel checks lifetimes at most once a second, and any change of an address
counts as a check. If *cssc-address*(8) and the guard both fail, the address can thus outlast the lease by 0.7 s. With a lease under 1.8 s, a
frozen node keeps it for 1.25 s after the last renewal. The next master waits if it can reach the node. A virtual machine that resumes may
answer queued ARP requests; the master's next announcement, within 2 s, brings those clients back.

*Processes outside the master's units.* Only the control groups of the master's units are killed. That excludes a service that only registers
callbacks, a user's session, a job on another machine, and what a resource agent starts through systemd, libvirt, a container engine or a
second *su*. Nothing keeps a user from running a program directly, calling *mount*(8), or masking a unit's condition. A _[[resource]]_ that
is started by hand can run for two minutes before a probe finds it, and the master does not wait for the probes of unreachable nodes.
_Do:_ put everything that must end with the role into its targets or its slice, see *cssc-units*(7), and leave it to *cssc*.

*An outdated or cloned state file.* A voter that is restored from a backup or a snapshot, or whose disk loses confirmed writes, has forgotten
promises. A clone with the same name, key, state file and machine ID can give two. Either can produce two masters. _Do:_ after a restore,
remove /var/lib/cssc/. Give a clone its own name and *machine-id*(5) before its first start; a new machine ID within a boot keeps the vote,
unless the name changes too.

*A second cluster.* An agent without a configuration is a cluster of one, and starts the units of the master. *cssc init* on a reinstalled
first node that reaches no other founds a second cluster. So can different node tables that reach new machines at the same time. _Do:_ let
*cssc join* start the agent of a new or replaced machine, or copy one file to all.

*An attacker with the key.* A host that has the key and reaches the port can forge votes, and run commands as root on every node. So can root
on any node, eligible or not, and with *insecure = true* every host. See /usr/share/doc/cssc/docs/operations.md.

*A stranger at the address of a node.* A node with other keys states its record without authentication. So a host at a listed address can
keep booted nodes without a master, even after it is gone. It can end a mastership only if the master's agent has never heard that node.
_Do:_ run the *cssc failover* that the status names.

*A malicious witness.* *cssc-witness*(8) has a key that can only vote, but it can vote twice. That page also says which restores it notices.

*Agent and guard fail together.* A node takes no role without a running guard, and a master gives up its role after 5 s without one. Until
then only _demote_ and the agent stop services.

# KNOWN LIMITS

## No master although most nodes are up

A healthy and connected majority of the listed voters has a master within three leases and six saves of the state file, plus any longer
promise and the wait after a boot. The cases below are exceptions. *cssc status* names the voters that it waits for. _Do_, unless stated
otherwise: start those, or make sure that they are off and run *cssc failover --fenced*.

- Each node of the majority is a witness, locked or not in sync, or its _promote_ keeps failing. *cssc apply* and *cssc unlock* still work.
- A node that shuts down gives its vote back if the rest could not elect a master otherwise. So after n3, n2 and n1 were shut down in turn,
  n2 and n3 wait for n1. *cssc shutdown --all* changes no votes.
- Votes were lost with their state files. _Do:_ if all nodes are up, run *cssc voter reset*, which is then safe.
- The master was lost before it could add the listed voters, or while it had a second vote for a change.
- Nodes that are off still have votes, although a file that was edited by hand no longer lists them. _Do:_ remove nodes with *cssc apply*.
- The cluster is not founded yet, which takes an answer of every listed node. _Do:_ start them, or run *cssc voter reset*.
- The candidate runs 0.2 beside a cluster state, or has missed the first record in an upgrade from 0.1. _Do:_ upgrade it, or start the last
  master.

## No evidence for a retirement

- With *require_stopped*, the last master is silent and has neither a working fence device nor a watchdog. That includes one that stays off
  after a shutdown of all nodes, and one that was removed or reinstalled first.
- With *two_node = "fence"*, no device confirms before the right ends, or only one node returns from a blackout.
- The master of a pause is lost or reinstalled.

_Do:_ make sure that the machine is off or reinstalled, and run *cssc failover --fenced*.

## Disks

A voter saves its vote with one *fdatasync*(2) call, and may have to finish another save first. So a sync must take at most half of
_demote after_: 600 ms by default. Above _demote after_ no election succeeds. Beside nodes of 0.1 or 0.2, a save takes two syncs. Renewals
never wait for a disk.

A voter whose disk is read-only or hangs gives no vote. A full disk has that effect only on a copy-on-write file system. Each node tests its
disk once a minute, and all nodes report one that fails or is too slow. A master that cannot save hands over after 12 s.

## Delays, and failures that cause no takeover

- A unit of the vice that does not stop delays that node's takeover until the timeout of its level, 90 s by default.
- systemd does not restart the agent while a unit with After=cssc-agent.service is stopping. _Do:_ give such units a short TimeoutStopSec=.
- A service hangs, or the master loses the route to its clients, and no _[[check]]_ covers that. Nothing reports it. _Do:_ add a check.
- A unit was stopped with *systemctl stop*. That is only reported. _Do:_ run *cssc sync*.

# WHAT A SERVICE MUST DO

- Act in the role only between _promote_ (or _init_ in the role) and _demote_. Answer a
  demote only when the service has stopped acting.
- Survive being killed and start correctly afterwards: SIGKILL is part of the protocol.
- Belong to the master's targets, so that it can be killed.
- Send the term with every request, and refuse requests with an older one. Asking for the master before a
  write is no substitute: the answer may be outdated when it is used.
- Tolerate a second call for the same term, sequence and level.
- Acknowledge only writes that are safe: *cssc* moves the role, not the data. A
  primary that acknowledges before its secondary has the data loses it with the node.
- Keep an in-sync set, see *cssc*(1), so that only a node with every acknowledged write is promoted.

*contrib/examples/tally* in the source is a service that does all of this, with a checker.

# EXAMPLES

*The master is cut off.* Of three voters, n1 sent its last answered request at 0 s. At 1.2 s it begins _demote_; at 1.78 s the remaining
services are killed. At 2.02 s n2 may be elected. n1 returns as vice or spare. *kill -9*, *reboot -f*, pulling the plug, a forced lock or
shutdown, *cssc keys rotate*, and *cssc reload* with any node table are just as safe.

*Two of three voters are destroyed.* You make sure that n2 and n3 stay off, and run on n1:

	$ *cssc failover --fenced n2,n3*

n1 becomes master. New machines with these names and an empty /var/lib/cssc get their votes when they join.

# HOW THIS IS CHECKED

By models (*make model*), simulations (*make sim*, *make simulate*), planted bugs (*make mutants*), and on real nodes.
_docs/internals/testing.md_ describes them.

# SEE ALSO

*cssc*(1), *cssc-agent*(8), *cssc-guard*(8), *cssc-address*(8), *cssc-resource*(8), *cssc.toml*(5), *cssc-units*(7), *org.cssc.Agent1*(5)
