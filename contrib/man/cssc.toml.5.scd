cssc.toml(5)

# NAME

cssc.toml - configuration of the cluster's agents

# SYNOPSIS

/etc/cssc/cssc.toml++
/etc/cssc/conf.d/\*.toml

# DESCRIPTION

These files configure *cssc-agent*(8); the pages named _NAME.md_ are in /usr/share/doc/cssc/docs. Without any, the node is a cluster of one,
named after the host. They are read in the order
above, those in conf.d alphabetically. Tables are merged key by key, and a later file wins; entries such as _[[node]]_ accumulate.

The format is TOML, in any spelling. A time is a string with a unit, such as "90s" or "1h30m". Files are UTF-8; a byte-order mark, UTF-16
with one, and Windows line ends are accepted, also in secrets files and the keyring. A line end inside a string is always "\\n". With an
unknown key, a wrong type or contradictory settings, the agent does not start.

*cssc apply* _FILE_ installs cssc.toml on every node. It never replaces _[local]_ and conf.d; after an edit of those, run *cssc verify*
and *cssc reload* on that node. An edited cssc.toml that all reachable nodes have loaded also becomes the agreed one. If the agreed text
replaces an edited file, *cssc status* names the copy that is kept.

The following settings must be the same on all nodes. A node that differs from the master gets a role only after all others.

- *name* and *gate_vice* of _[cluster]_, and *levels* of each sequence;
- _[[node]]_, _[[witness]]_, _[[service]]_, _[[address]]_, _[[resource]]_, _[[check]]_ and _[[fence]]_;
- _[mastership]_, except for *failback*, *stray*, *watchdog* and *watchdog_timeout*.

# [cluster]

*name*
	The name of the cluster. Default: "local".

*gate_vice*
	Whether the vice also waits for the master at the init levels that only services of its role use. Default: false.

*registration_timeout*
	How long a level waits for a required component to register. After that, the component counts as failed. Default: "90s".

# [[node]]

The node table, in order of preference for roles. Other nodes are rejected. Without entries, the cluster is this node.

*name*
	The node's name. Required.

*address*
	Where the other nodes reach this one: an IP address or a host name with an optional port, as in "n1.example" or "[2001:db8::1]:7946". The
	default port is 7946, for TCP and UDP. With several nodes, each needs its own address. IPv6 link-local addresses are not supported.

*more_addresses*
	The node's IP addresses on up to three further networks, as in ["198.51.100.1"], which are all used at the same time. List the networks in
	the same order for all nodes, with "" for one that a node is not on. Each network is either IPv4 or IPv6. The default port is that of
	*address*.

*eligible*
	Whether the node can hold a role. A voter that cannot is a _voting-only node_. Default: true.

*vote*
	Whether the node's vote counts for the quorum. Default: true. Nodes with neither a vote nor a role follow the master, run init and report
	their state. Above 50 nodes, a failed one is detected more slowly; takeovers are not affected.

# [[witness]]

The tiebreaker, *cssc-witness*(8). *cssc witness add* writes the entry. A cluster has at most one. It needs two nodes or more and a
*keyring*, and excludes any *two_node* but "hold". All keys are required.

*name*
	Any name that no node has.

*address*
	As for a node. The default port is 7948, for TCP.

*id*
	16 random hexadecimal digits that name this cluster at the witness. They are not secret. Another *id* or *name* needs another token.

# [[group]]

A group has its own master, and fails over by itself. A _[[service]]_, _[[address]]_, _[[resource]]_, _[[check]]_, _[[hook]]_ or
_[[component]]_, and the table _[routing]_, belongs to the group that its key *group* names, and without that key to the group "default".
All other settings apply to every group. A named group and its services, addresses and resources cannot be in conf.d.

Without the key, some entries belong to the node, so that their faults count in every group: a service or a resource with the role "all",
its checks, and a check without *unit*, *keepalived* and *stand_in*. With *group* = "default" they count for that group alone.

A cluster has at most 16 of these entries, and none beside _[[fence]]_, *watchdog* or *self_fence*. All nodes must be reachable while you
add or remove one. A unit, an address, a disk or the name of a check can be in only one group. A check may watch a unit of another group
only if that runs on all nodes.

*name*
	Up to 32 lower-case letters, digits, underscores or hyphens, beginning with a letter. Required.

*prefer*
	The node that comes first in the group's order of preference. Default: the order of the _[[node]]_ entries.

*failback*
	Replaces the key of _[mastership]_ for this group.

# [sequence.NAME]

NAME is init, shut, promote, demote, disqualify or qualify.

*levels*
	The highest numbered level N, 0 to 99; the level _last_ comes after it. If you lower it, callbacks at higher levels are still
	called until their programs restart. Default: 10.

*timeout*
	The time limit of one participant of a level. A service that makes progress can extend it: *cssc-units*(7). Default: "90s" for a callback;
	a unit has the time that systemd gives it.

*on_failure*
	The effect of a failed participant on the run. While none is set, the defaults below have two exceptions. A failed start follows the rules
	of *cssc-units*(7). A demote kills a service that stops too slowly, and continues.

	_hold_
		The run stays at the level until *cssc sequence retry*, *skip* or *abort*, or until
		the component reports success after all. Default for init, qualify and disqualify.

	_retry_
		Like _hold_, but the agent tries the participant again after 1 s, and doubles that delay up to 30 s,
		without a limit on the attempts. It acts as _continue_ in a forced shutdown, and as _fence_ after a lost lease.

	_abort_
		The run ends and is undone. Default for promote and demote. *cssc-units*(7) has the effects.

	_continue_
		The failure is recorded and the run continues, after any hung unit has been killed. A unit that
		has not started then counts as failed, see *on_member_failure*. Default for shut.

	_fence_
		Units are stopped by force, because the node must stop serving. This is the effect of _abort_,
		and the default, for a demote after the lease was lost.

# [sequence.NAME.level.LEVEL]

LEVEL is a number or _last_. The keys *timeout* and *on_failure* override those of the
sequence for one level.

# [[component]]

Settings of one component: the name under which a service registers callbacks, or a unit of a level.

*name*
	The component. Required.

*required*
	Positions, such as ["init:0", "shut:last"], at which the component must have
	registered; *registration_timeout* limits the wait.

*timeout*
	Overrides that of the level and of the sequence.

*on_failure*
	Likewise.

*unit*
	The unit that is stopped after the component's last shut level. Default: the
	unit from which the component registered.

*restart_on_demote*
	If true, this unit does not stay active when the master becomes vice, although both roles want it. It is stopped like any unit of the
	master, and the next role starts it again. A vice that is promoted keeps it running. Default: false.

*group*
	The _[[group]]_ in which it registers.

# [[service]]

An installed unit that the cluster runs, see *cssc-units*(7). When a node loads a new or changed entry, the unit keeps running if the node
has the role, and is stopped otherwise. *cssc apply* refuses a unit that is missing or masked on an eligible node. A node that lacks it
later is unhealthy.

*unit*
	The name of a unit of any type; ".service" may be omitted. A unit may have one entry for each role, and keeps running through a change
	between master and vice if it has both. Required.

*role*
	_master_, _vice_, _spare_, _offline_, or _all_ for every eligible node. Default: _master_.

*level*
	The level at which the unit starts, a number or "last": that of the role's targets, or of init for _all_. _spare_ and _offline_ have
	no levels. Default: "last", which is after the default level of resources and before that of addresses.

*stopped*
	If true, the unit runs on no node and cannot be started, and its checks rest. A socket or timer with its own entry stays. All entries of a
	unit need the same value. Default: false.

*data*
	_replicated_ if the service's files reach the other nodes in a way that cssc does not see, or _disposable_ if it may lose them. Without
	this key, a local file of a service of the master keeps the role on its node; see _local-data.md_. A change restarts nothing.

# [[address]]

A virtual (floating) IP address, see *cssc-address*(8). A changed interface takes effect at once, and a changed level with the next start or
stop.

*ip*
	The address with its prefix length, as in "192.0.2.100/24" or "2001:db8::100/64". It must not
	already be configured on any node. Required, unless *ips* is set.

*ips*
	A list of such addresses instead of *ip*, of any families and networks. The lists of one role and level may have 1000 addresses together.

*interface*
	The name of the interface. Default: the one that has another address in that network. Required if no interface has one, and for the
	prefix lengths 32 and 128.

*role*
	_master_ or _vice_. Default: _master_.

*level*
	The level, a number or "last", at which the address is added. Default: after all levels; see _addresses.md_.

*fallback*
	If true, the master has this address of the vice while no vice can serve. Default: false.

*label*
	The label of the IPv4 addresses, as in "eth0:web", with at most 15 characters.

*mac*
	A virtual MAC address that moves with the address, as in "00:00:5e:00:01:33". Entries of one role may share it.

*source*
	If true, the address can be the source of outgoing packets even beside an address of the node itself; see *cssc-address*(8). A change
	takes effect within 10 seconds, and keeps the connections. With the node's own IPv4 prefix the key has no effect, and *cssc verify* warns.
	Default: false.

# [routing]

Routes and rules that only the master has. With any of them, *cssc-routes*(8) is a service of the master.

*routes*
	Up to 256 routes in the words of *ip-route*(8), such as "198.51.100.0/24 via 192.0.2.254": an optional type (_blackhole_,
	_unreachable_ or _prohibit_), a network or _default_, and any of _via_, _dev_, _src_, _metric_, _table_, _scope_, _mtu_ and _onlink_.

*rules*
	Up to 256 rules in the words of *ip-rule*(8), such as "from 192.0.2.100 table 100": _table_, and any of _from_, _to_, _iif_, _oif_,
	_fwmark_ and _priority_. Rules without a priority get 16384 and upwards, in their order.

A route or rule is for IPv6 if it has such an address or begins with _inet6_.

# [[resource]]

Something that an OCF resource agent runs, such as a file system, see *cssc-resource*(8). Resources of the same role and level start one
after another in the order of the files, and stop in reverse. One of all nodes whose unit has *on_failure = "continue"* stands outside of
that order. *cssc apply* starts new resources and stops removed ones. Other changes take effect at the next start.

On every eligible node, *cssc apply* refuses a missing agent, an unusable secrets file, and parameters that contradict the agent's metadata.
It then runs validate-all at level 10 for each new or changed resource and the first one of each role, for at most 5 s plus 2 s for each
further changed one. Those failures are only warnings.

*name*
	The name of the resource. Required.

*agent*
	The agent, as in "ocf:heartbeat:Filesystem". It must be installed on every node that can have the role. Required.

*parameters*
	A table with the parameters of the agent, see its man page. Numbers keep their digits: 1.10 is passed as 1.10, 0x1F as 0x1F, and 0o750
	as 0750. Write booleans as true and false; "Yes" and "On" are refused, because agents read them as false.

	No log has the values, and each one of at least four bytes is removed from an agent's output. That does not cover what an agent
	splits, encodes or logs itself.

*secrets_file*
	The absolute path of a TOML file with more parameters, as strings: name = 'value'. The file must belong to root, have mode 0600 or 0400,
	and not repeat a key of *parameters*. Create it on every eligible node; it is neither copied nor compared. A change takes effect at the
	next start.

*exclusive_disk*
	True states that each node has its own disk, or that the storage admits one node at a time. The resource then does not turn
	*require_stopped* on, which is a risk if the statement is false, see *cssc-safety*(7). A mount unit takes
	the option x-cssc.exclusive instead. Default: false.

*data*
	As for a _[[service]]_. cssc observes a resource of the master, unless it is a disk or its agent is known to write no data.

*role*
	_master_, _vice_, or _all_ for every eligible node. Two nodes may be vice for a moment, so a resource that must not run twice belongs to
	the master. With _vice_ or _all_, a disk that may be shared is refused without *exclusive_disk*. To change the role, remove the resource,
	wait until it has stopped, and add it again. Default: _master_.

*level*
	The level of the role's targets, or of init with _all_: a number or "last". Services that use the resource need a higher one. Default: 0.

*start_timeout*, *stop_timeout*, *monitor_timeout*, *monitor_interval*
	These override the times that the agent recommends. The level's time limit must cover the first two, which *cssc verify* checks.

*monitor_depth*
	How thorough the monitor is, if the agent has a choice. For a file system, 20 also writes and reads a file. Default: 0.

# [[check]]

A health check of a service or of the node, run by *cssc-check*(8). A failing check is a fault of its node. The interface of each
_[[address]]_ has two implicit checks on every eligible node: a network check and a link check. To tolerate a brief loss of the carrier,
replace the latter by a check of the node with that *link* and a higher *fall*.

*cssc apply* first tries each new or changed check where it would run now, also with *--dry-run*, and refuses one that fails on a node
without a fault. A check that has no result after about a minute counts as not tried. A dry run spares a check with _keepalived = true_. The
plan warns if the check of a unit names another node or the virtual IP, but cannot see that inside a script. That warning does not fail
*cssc doctor --strict*.

Each entry has a *name* and exactly one of *http*, *tcp*, *ping*, *link*, *command* and *stand_in*.

*name*
	Up to 64 letters, digits, '.', '\_' or '-'. Required.

*http*
	A URL with http:// or https://. The check sends GET on a new connection, uses no proxy and follows no redirect. A user and a
	password in the URL are sent as basic authentication. The status shows the URL without them and without its query.

*tcp*
	_host_:_port_. The check passes if a connection is accepted, even for a process that hangs.

*ping*
	An IP address or a host name. The check sends one ICMP echo request.

*link*
	The name of an interface, which must be up and have a carrier. The kernel reports a change at once, regardless of *interval*.

*command*
	A list of a program and its arguments, or a string for /bin/sh -c; at most 4096 bytes. The check passes with exit status 0. The
	status shows only the program.

*stand_in*
	"keepalived". See *THE DUMMY PROCESS* in *cssc-check*(8). It takes *interval*, by default "250ms", and *rise*, by default 1.

*keepalived*
	If true, *command* runs by the rules of keepalived, see *cssc-check*(8). Not with *unit*. Default: false.

*counts*
	If false, a check with *keepalived* passes whatever its command returns, and also after the timeout. Default: true.

*unit*
	The unit that the check belongs to. The check of a unit of a level runs only where and while that unit must run. That of any
	other unit runs on all eligible nodes, is idle while the unit is inactive, and fails if the unit has failed or does not exist.
	Default: none, so that the check belongs to the node and runs on all eligible nodes.

*interval*
	The time between the starts of two attempts, which do not overlap, from "100ms" to "1h". Default: "1s".

*timeout*
	The time after which an attempt has failed, from "10ms" to "1h". Default: "1s".

*fall*
	The number of failed attempts in a row after which the check is failing, 1 to 100. Default: 2, and 1 for *link*.

*rise*
	The number of passed attempts in a row after which a failing check is passing again, 1 to 100. A new check, and one whose unit has
	just started, passes with its first success. Default: 2, and 1 for *link*.

*start_period*
	The time after each start of *unit* in which failures do not count, unless the check has passed since. Default: the time limit
	of the unit's level or "90s", and "10s" for a check that has never passed on any node, or that has *wait* and so has passed in
	the start. By default, a unit that works without pause also has the _TimeoutStartSec=_ that it sets, and a dormant one has
	only "10s", see *cssc-check*(8).

*wait*
	If true, the start of *unit*, which must be a service, ends only when the check passes. Its level waits for that, at most for the level's
	*timeout* and the unit's _TimeoutStartSec=_. The check must not need anything that starts later, such as the virtual IP. Default: false.

*probe*
	Whether an *http* or *tcp* check of a loopback address gets the *TCP PORT TESTS* of *cssc-recovery*(7). A process does not count as stray
	if its unit has *Conflicts=* and *Before=* on *unit*. Default: true.

*minor*
	If true, a failure counts less than any service. It causes a failover only to a node that is otherwise as healthy, and only within
	*flap_limit*. It restarts nothing, and the check gets no TCP port test. If only the master runs *unit*, it is only reported. False makes
	a check without *unit* count as a service. Default: true for *http*, *tcp* and *command* without *unit*, and otherwise false.

*one_node*
	If true, the check is meant to pass on one node only, such as the primary of a database. While it does not fail on the master, its
	failure on a standby needs no attention, and that standby counts as able to take over. The role follows the check as it does without this
	key. Only for *http*, *tcp* and *command* without *unit*. Adding such a check needs *cssc apply --force*, because its trial fails on them.
	Default: false.

*user*
	The user of *command*, from /etc/passwd. Default: "nobody".

*status*
	The HTTP status that the response must have. Default: any from 200 to 399.

*body*
	A text that the first MiB of the response must contain.

*host*
	The name of the site, with an optional port, for the Host header, SNI and the certificate. The connection still goes to the host of the
	URL, which is also the default.

*ca_file*
	The absolute path of a PEM file with the certificate authorities for https://. Default: those of the system. A change of
	either applies to the next attempt.

*insecure*
	If true, any certificate is accepted. Default: false.

# [[alert]]

A command or a unit that runs when the master changes, a node is lost or returns, or a problem begins or ends; see _monitoring.md_. It runs
for one event at a time, and no sequence waits for it. It runs at most 10 times in a row and then once a minute. One _summary_ replaces the
events that were suppressed or have failed. A failure is the problem _alert-failed_, which causes no alert.

*name*
	The name of the alert. Its command runs as cssc-alert-_NAME_.service. Required.

*command*
	A list with the program and its arguments, or a string for *sh -c*. Exactly one of *command* and *unit* is required.

*user*
	The user of the command. Default: "nobody".

*unit*
	A service to start. It must end after each event, and gets the variables with EnvironmentFile=/run/cssc/alerts/_NAME_.env.

*events*
	A list of _master-changed_, _master-lost_, _node-lost_, _node-left_, _node-returned_, _problem-began_ and _problem-ended_. The events
	_summary_ and _test_ are always selected. Default: all.

*severity*
	The lowest severity of the selected problems: _warning_ or _error_. Default: _warning_.

*delay*
	How long a change must last to be an event, from "1s" to "1h". A new master is reported when it is ready, and at the latest after
	this time. Default: "5s".

*timeout*
	The time after which the command or unit is stopped and has failed, from "1s" to "1h". Default: "30s".

The environment has these variables. One that does not apply is empty.

```
CSSC_ALERT            the name of the alert
CSSC_EVENT            the event
CSSC_TEXT             one line that describes it
CSSC_TIME             when it happened, as in 2026-03-01T12:00:00Z
CSSC_CLUSTER          the name of the cluster
CSSC_GROUP            the group of the event, if the cluster has groups
CSSC_REPORTER         the node that runs the alert
CSSC_NODE             the node that the event concerns
CSSC_MASTER           the master at the event
CSSC_TERM             the term at the event
CSSC_PREVIOUS_MASTER  the master before, if the reporter knows it
CSSC_PLANNED          yes for a handover or an orderly leave, else no
CSSC_PROBLEM          the kind of the problem
CSSC_SEVERITY         warning or error
CSSC_UNIT             the unit that the problem concerns
CSSC_MISSED           how many events a summary replaces, else 0
CSSC_MISSED_EVENTS    the newest 20 of them, one on each line
CSSC_STATUS           master, absent nodes and problems now, one on each line
```

# [[hook]]

Commands that a node runs when its own state changes, like the notify scripts of keepalived. Nothing waits for a hook, and its failure
moves no role, so the next master may start before it has ended. What must not run twice belongs in a _[[service]]_.

cssc-hooks.service runs the hooks one after another, in the order of the files, and its journal has their output, up to 1000 lines a
minute for each command. A command that takes
more than 10 s keeps running, and the next one starts. A command starts only while the node is in its state, so a state that comes and goes
during another command is skipped. Processes that a command leaves behind last until the node stops. A new or changed
entry runs for the present state, on the master once the units of the same change have started. So do all entries after a restart of that
service.

A failed command is the problem _hook-failed_, which every node shows until the command succeeds, the state ends or the entry changes. A
command that cannot start, as for a missing program, is tried again every second. One that has run may have done a part of its work, so only
*systemctl reload cssc-hooks.service* repeats it.

*name*
	The name of the hook. Required.

*master*, *backup*, *fault*, *stop*
	The command for a state: a list with the program and its arguments, or a string for *sh -c*. At least one is
	required. The node is in the first state that applies:

	- _master_: it has started the master's services and addresses. The command runs again in each new term.
	- _stop_: it is locked, or shuts down.
	- _fault_: a check fails that is not *minor*, or the node has lost the role while its agent does not answer.
	- _backup_: otherwise, also during a boot.

*user*
	The user of the commands, from /etc/passwd. Default: "nobody".

*keepalived*
	If true, the commands get the environment and the umask of a check with that key, and their exit status counts only for _master_.
	A node whose *stand_in* has been stopped is in the state _stop_ instead of _fault_. Default: false.

*node*
	The only node that runs the hook. Default: every eligible node.

*address*
	An IP address, such as one of the vice. The state is then _master_ while the node has that address, whatever its role. A change
	is noticed within a second. On the master, the command runs again in each new term. Default: none.

# [mastership]

These settings have no effect in a cluster of one. *cssc-safety*(7) has the guarantee, and the times of the profiles.

*profile*
	_default_, _fast_, _floor_ or _wide_.

*lease*
	The time for which the master may act without a response from a majority, instead of the profile's; "250ms" to "10m".

*clock_error_permille*
	The maximum error of the rate of any node's clock, in permille, 0 to 100. A larger error may cause two masters. Default: 10.

*restart_grace*
	The longer promise that the agent requests before its planned restart. At least
	the lease, or "0s" for none. Default: "10s", or the lease when that is longer.

*formation_timeout*
	No effect, but the nodes compare it.

*flap_limit*
	How often a node hands over for the faults of one unit or check within flap_window; 0 to 16, 0 for no limit. See *cssc-recovery*(7). The
	election after a lost master is never delayed. Default: 3.

*flap_window*
	The time window of flap_limit, and the time, at least 90 s, before a node that has failed as master gets another try while
	some service works. Default: "10m".

*failback*
	The master hands over to a node that precedes it in the node table when that node has been healthy for this long. That
	excludes a node from which an operator has moved the role with *cssc switchover*, and a node that has reached flap_limit or whose
	promote has failed within flap_window. To allow such a node again, boot it or run *cssc sequence retry promote* on it. A node on which
	a service of the master did not start needs that command even after a boot. Default: "0s", never.

*two_node*
	What happens if exactly two nodes have a vote, see _two-nodes.md_.

	_hold_, the default, is manual failover. _fence_ needs a _[[fence]]_ entry for both nodes. _available_ *risks split brain*; it needs an
	_[[address]]_ of the master before any service, and is refused with a third node, a witness, or data that cssc knows of.

*require_stopped*
	If true, a new master starts its services only after a proof that those of the previous one have stopped, see *cssc-safety*(7). Turning it off
	does not end a wait in progress. By default it is on in a group whose master has a file system on a disk, a volume group, a RAID array
	or a ZFS pool, or a resource that may hold data and works outside its unit. Network and cluster file systems, bind mounts, NFS exports,
	cloud addresses, ext4 with multi-mount protection, and DRBD with what lies on it do not count. False accepts the risk of two writers.

*watchdog*
	The hardware watchdog that resets a master whose services outlast its lease, such as "/dev/watchdog0", see
	*cssc-guard*(8). Default: none.

*watchdog_timeout*
	The timeout to request from the driver of the watchdog, in whole seconds from "1s" to "10m". Default: "10s".

*self_fence*
	_off_ or _reboot_: what a node does if it cannot stop the services of a lost role.
	Default: _off_.

*stray*
	_stop_ or _report_: what the agent does with a unit or a resource that runs on this node without its role. Every node shows it as a
	problem in both cases. While it knows no master, it stops nothing unless it was master itself and has given up the role. Default: _stop_.

Four times are derived from the lease and seldom need to be set:

*renew_every*
	The base of the renewals: by default the next one follows 1.6 times this interval after an answered one. At least two intervals must fit
	into cease_after. Default: an eighth of the lease.

*cease_after*
	After this time without a response from a majority, the master begins to release the role. It must end before kill_margin begins.
	Default: six tenths of the lease.

*kill_margin*
	Services that still run this long before the end of the lease are killed. Default: a tenth of the lease, at least 50 ms and at most a fifth
	of the lease.

*stagger*
	The delay between two candidates; with too little, they split the votes. Default: a sixteenth of the lease, at least 15 ms.

# [fencing]

*window*
	With two_node = "fence", the time for which the vice may fence the master and take over, counted from the master's last
	renewal; "1s" to "1h". It must cover restart_grace and the fence devices. The vice may lack the writes of this time.
	Default: "1m", or the time to try every method once if that is longer.

*power_on*
	Switch a fenced node on again after the takeover. A failure is only reported. *cssc-safety*(7) has the exceptions. Default: true.

# [[fence]]

A device that switches the power of a node (STONITH), see _fencing.md_. The name n1/2 stands for the second entry of n1.

*node*
	The node that the device switches. Required.

*agent*
	A standard fence agent in /usr/sbin or /usr/local/sbin, as in "fence_ipmilan", or its absolute path. Agents that leave
	the node running, such as fence_scsi, are refused. Required.

*options*
	A table with the options of the agent. Its man page lists them under "STDIN PARAMETERS". A number is passed as written.
	false omits the option, unless its default is true. Passwords are refused here.

*secrets*
	A file with more options, such as password = 'value', like a resource's *secrets_file*. It is read at each run of the agent.

*method*
	1 to 9. The methods of a node are tried in ascending order until one confirms. Entries with the same number run in parallel and must all
	confirm. Default: 1.

*timeout*
	The time after which the agent is killed and has not confirmed, from "1s" to "10m". It must exceed the options delay
	and power_wait. Default: "30s".

# [role.NAME]

NAME is master or vice. Nodes may have different values.

*on_member_failure*
	What the node does when a unit of a level fails or is stopped after its start, its check fails, or a component reports that it is
	unhealthy. The failure is always reported. The value of the vice applies to every node but the master. A failing check of the node can
	cause a failover whatever the value is.

	_switchover_
		The master hands over to a node that serves better. If there is none, it acts as for _restart_. Only for the master,
		where it is the default.

	_restart_
		The node restarts the unit: at once, then after 1, 2 and 4 s, and then every 5 s; see *cssc-recovery*(7). Default for the vice.

	_report_
		The failure is only reported.

# [security]

*keyring*
	The absolute path of the file with the cluster's keys, identical on every node and readable only by root. Outside /etc/cssc,
	*cssc keys rotate* needs ReadWritePaths= for its directory in cssc-agent.service. Required with several nodes, unless *insecure* is set.

*insecure*
	Run without a key. Every host that reaches the port can then read and forge the messages
	of the nodes. Default: false.

*remote_operations*
	What the users of other nodes can request on this one. Elections, takeovers and reading need no entry. Default: all.

	- disqualify, qualify, shutdown, switchover, start: the operations. *cssc merge* needs shutdown and start.
	- cluster-shutdown, rolling-reboot: asked of the master, which then requests shutdown on every node. A rolling reboot with *--run* also
	  needs apply, disqualify and qualify there.
	- apply: replace cssc.toml here, and try its checks and resources first. Start and restart a service.
	- pause, failover: asked of the master, by *cssc pause* and *cssc resume*, and by *cssc failover --fenced* while it waits for a stop.
	- keys: *cssc keys rotate* and *cssc keys remove*, which every other node must allow.
	- fence: check the devices for *cssc fence check*.

# [shutdown]

*timeout*
	The time limit of all sequences of one shutdown together. Default: "55m", which ends no stop of a unit. See also *OPERATIONS* in
	*cssc*(1).

*emergency*
	The time limit for the callbacks of *cssc-leave.service* if the operating system shuts down
	without logind. Must be shorter than its TimeoutStopSec=. Default: "45s".

*margin*
	The part of InhibitDelayMaxSec= that remains when the agent releases the shutdown. Default: "5s".

Each time must fit into the next: a participant's *timeout* in shut, demote and disqualify; all
levels of those three sequences together; *shutdown.timeout*; InhibitDelayMaxSec=
of *logind.conf*(5). The same goes for *shutdown.emergency*, TimeoutStopSec= of cssc-leave.service,
and InhibitDelayMaxSec=. *cssc verify* reports a time that does not fit.

# [limits]

*registrations*
	The maximum number of callbacks on the node. Default: 4096.

*registrations_per_client*
	The maximum number of callbacks of one connection. Default: 1024.

*arp_rate*
	The maximum number of ARP packets per second that the addresses and the network check send on one interface, from 4 to 1000. Neighbor
	discovery has the same limit. A change applies to each address from its next start. Default: 12.

*port_check*
	If false, the node does not ask other machines whether the port of an address works, see *cssc-check*(8). Default: true.

*history_runs*
	The number of finished runs in the history. Default: 200. The newest 4 MiB of runs keep their
	per-level detail; older runs may lose it. A run of more than 1 MiB, with thousands of units, has none.

# [endpoints]

HTTP endpoints for load balancers and monitoring, see *cssc-agent*(8) and *cssc-metrics*(7).

*listen*
	_ip:port_, like "127.0.0.1:7947" or "[::1]:7947"; 0.0.0.0 and [::] are all addresses of
	the node. The port is 1024 or higher. Default: "", nothing listens.

*exposed*
	Must be true if *listen* is not a loopback address. Every host that reaches it gets answers,
	without a password and unencrypted. Default: false.

# [compat]

Any key is accepted in this table, and all but one are ignored. The journal names the ignored keys; see _upgrade.md_.

*convert_numbers*
	If true, a resource agent gets an unquoted number in its shortest decimal form: 1.10, 4.0, 0x1F and 0o750 as 1.1, 4, 31 and 488.
	Default: false.

# [local]

*node*
	The name of this node. Default: the host's name. *cssc init* and *cssc join* set it if only the part before the first dot is listed.

*log_level*
	_debug_, _info_, _warn_ or _error_. Default: _info_.

# NAMES

Each node looks for the names that it would use: the programs and users of checks, hooks and alerts, and whether that user may run the
program; the *node* and *address* of a hook; the *unit* of an alert; the *link* and *ca_file* of a check; and the interfaces, sources and
tables of _[routing]_. Of a string for *sh -c*, only an absolute path at its beginning counts. A voting-only node uses only the alerts.

*cssc apply* and *cssc migrate* refuse a new name that a reachable eligible node lacks, and warn of any other. Use *--force* for one that
comes with the role, such as the interface of a tunnel. *cssc verify*, *cssc doctor* and *cssc join* warn of those that this node lacks. None of
these keeps an agent from loading a file.

*--force* does not apply to the interface of an address, the unit of a service, a resource or fence agent, or a secrets file.

# LIMITS

[[ *What*
:< *Limit*
|  nodes
:  1024, of which 29 vote
|  services
:  256
|  checks
:  64
|  hooks
:  256
|  alerts
:  16
|  fence devices
:  128, and 9 for one node
|  parameters of a resource, options of a fence device
:  256
|  files in conf.d
:  256
|  size of a file
:  1 MiB
|  the agreed cssc.toml
:  180 KiB; for *cssc apply* and *cssc config rollback*, also 15 KiB after *gzip*(1), together with the reason

# FILES

/etc/cssc/cssc.toml, /etc/cssc/conf.d/\*.toml
	When the agent first sees such a file or a copy, and every user can read it, it sets mode 0600. It lists the file in
	/etc/cssc/.seen-files, and obeys a later *chmod*(1). A package can install a file in conf.d.

/etc/cssc/compat-0.6.toml, compat-0.5.toml, compat-0.4.toml, compat.toml
	Left by upgrades to earlier releases. They are read in this order, before cssc.toml, which overrides them.

/etc/cssc/keyring
	The default keyring file.

# EXAMPLES

Three nodes, with more time for one level:

```
[cluster]
name = "plant-7"

[[node]]
name = "n1"
address = "192.0.2.1"
[[node]]
name = "n2"
address = "192.0.2.2"
[[node]]
name = "n3"
address = "192.0.2.3"

[security]
keyring = "/etc/cssc/keyring"

[sequence.init.level.3]
timeout = "5m"
```

# SEE ALSO

*cssc*(1), *cssc-safety*(7), *cssc-agent*(8), *cssc-address*(8), *cssc-resource*(8), *cssc-units*(7), *cssc-metrics*(7), *systemd.time*(7)
