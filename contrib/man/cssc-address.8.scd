cssc-address(8)

# NAME

cssc-address, cssc-address@.service, cssc-addresses@.service, cssc-address.service - IP addresses that end with the lease of the master or the vice

# SYNOPSIS

cssc-address@_IP_.service

cssc-addresses@_NAME_.service

cssc-address.service

*cssc-address* *--serve*

*cssc-address* [*--start*] [*--force*] [*--role* _ROLE_] [*--record* _FILE_] [*--interface* _NAME_] _IP/LENGTH_

*cssc-address* *--stop* _IP_

*cssc-address* *--list* _NAME_ *--start*|*--reload*|*--stop* [_ADDRESS_...]

*cssc-address* *--probe* [*--interface* _NAME_] _IP/LENGTH_

# DESCRIPTION

Each virtual IP address with _ip_ in *cssc.toml*(5) has its own unit, such as cssc-address@192.0.2.100.service, which can be masked, ordered
and given drop-ins like any other. The guide is /usr/share/doc/cssc/docs/addresses.md.

## Lists

All _ips_ of one role and level share a unit, such as cssc-addresses@master.service, cssc-addresses@master-0.service or
cssc-addresses@vice-fallback.service. It starts when all its addresses are there, and fails with the first one that fails. Drop-ins of
cssc-address@.service do not apply to it, and it cannot have a process of its own.

A change of the list reloads the unit, and does not disturb the other addresses. An address that cannot be added then does not fail the
unit: *cssc status* shows it as failed, and the program tries again after 10 s. An address that changes only its unit stays on the
interface.

## The lease

An address has a lifetime of 1 s, which the program renews every 250 ms while the lease lasts. So the kernel removes the address even if all
processes are frozen. In a pair without a witness, whose lease has no end, the lifetime is 5 s, and is renewed every 4 s.

- The kernel counts lifetimes in whole seconds, so it cannot enforce a lease under 1.8 s, as in the profiles _fast_ and _floor_. The program
  then removes the address itself.
- An address can expire while its virtual machine is paused for a second. It returns when the lease is renewed, and its connections
  continue.

## The address of the vice

Two nodes may briefly both be vice after a network cut, since that role has no lease. So the vice's address has its own, as long as the
master's, but at least 2 s. The master grants it, so no node has the address while there is no master.

The start of a vice's address waits up to 10 s for the vice's lease, except with _fallback_. After that, the address is added as soon as the
lease is granted.

With _fallback_, each move waits for the previous lease to end, so that the address is never on two nodes:

- If the vice is lost, the address moves to the master after two leases.
- If the vice becomes less healthy than the master, the address moves after one lease. All addresses of the vice share that lease, so this
  happens only if all of them have _fallback_.
- When a vice can serve again, the address moves there after one lease, and is on no node for about a second.

Because of the shared lease, one address with _fallback_ makes all addresses of the vice wait for a whole lease in a switchover. Addresses
without _fallback_ then come after the vice's _init_, and delay it by 10 s for each level that has such an address.

## The service

One process, cssc-address.service, keeps the addresses of all active units. A unit has started when its address is on the interface, and has
stopped when it is gone, even if the service is dead or frozen.

No address is lost if the service restarts within 0.75 s. If it is not back after 5 s, or if the unit's request file is removed, the agent
counts the unit as failed, although systemd shows it as active. An address that is deleted is added again at once. If that fails for 5 s
outside a pause, the unit fails. Loss of carrier does not fail it.

## Connections

When an address is stopped, the program resets its TCP connections. With more than 1,000, it does so while the address still answers, for up
to 2 s. The reset needs a kernel with CONFIG_INET_DIAG_DESTROY, such as Debian's. To
let requests finish instead, give the address a lower _level_ than the service.

If the node also has the address on lo, as for direct routing, its connections to the address outlast its role. Its checks of the address
then reach only the node itself.

## Conflicts and announcements

Before it adds the address, the program asks by ARP or neighbor discovery whether another machine uses it. If one still answers after 3 s,
the unit fails. Once the address is added, the program announces it (gratuitous ARP) every 2 s, and keeps testing for a conflict, in which
the address stays.

An entry that another program has set on this node is a conflict too. The exception is one without a network on lo, for IPv4 only with
arp_ignore 1 or 2.

Only Ethernet interfaces, including bonds, bridges and VLANs, get tests and announcements.

A stale answer from the cache of a switch, as in EVPN, delays the address by 0.1 s. If the switch answers every request, conflicts cannot be
detected. The address is then added after 2 s, when it has expired on the previous master.

The master tests for a conflict before a switchover too. While another machine answers, the next master could not add the address. So the
master keeps its role, unless clients cannot reach it.

Tests and announcements stay within _limits.arp_rate_, which does not count the kernel's own packets. The default is enough for a switchover
to move five addresses at once, and the next five a second later. After a power cut the network check has sent more, so fewer may move at
once. Further addresses are added after 2 s without a test for conflicts, and about ten are announced each second.

## Prefix and source

If the interface has an address of its own in the network, that one stays the source of outgoing connections. The virtual IP then has prefix
length 32, and acts as a secondary address would. So does one on lo.

Any other IPv4 address has its prefix, and a route with metric 4096. The first one of a network in *cssc.toml*(5) is the source for that
network, also for masquerading.

An IPv6 address has prefix length 128, and such a route if the interface lacks its network. It is deprecated, and so no preferred source, if it
is written with /128 or if the node has an address of its own in the network.

With _source_, the node's own address has no such precedence, as after *ip address add*. An IPv4 address then has its prefix unless the
interface has exactly that network, so it is the source in a network that is narrower than the node's. An IPv6 address is not deprecated, so
the kernel prefers it as the newer one.

## Virtual MAC

An address with _mac_ is on a macvlan, such as cssc2.000133. While it has an IPv4 address, the program sets arp_ignore=1 and arp_announce=2
on the parent interface, so /proc/sys/net must be writable.

The parent then answers ARP only for its own addresses, and no longer for addresses on lo. Packets arrive on the macvlan, so a routing rule
with _iif_ and the name of the parent does not match them.

## Programs that bind or follow addresses

The plan of a change and *cssc verify* warn about Postfix, and about a service that binds the address where cssc does not enable
ip_nonlocal_bind for it. They search only the unit file and the service's usual files in /etc, and do not resolve host names.

Each renewal is a netlink notification. A program that follows addresses and stalls for seconds can miss some notifications; BIND then stops
scanning for new addresses. With 20 addresses or more, raise net.core.rmem_default, or route a network to one address.

ntpd listens on a new address only after a few seconds in which no address has changed, and each renewal counts as a change. In a pair
without a witness, renewals are rare enough, and ntpd answers within about 5 s. It never answers with three voters, or if the node also has
an address of the vice or an address with its own process. This hook restarts ntpd when the address arrives:

```
[[hook]]
name = "ntpd"
address = "192.0.2.100"
user = "root"
master = "systemctl try-restart ntpsec.service"
```

ntpd must then synchronize again before clients accept its time, so give its servers _iburst_.

# DROP-INS

*cssc-generator*(8) gives an address a process of its own, in a service with Type=notify, if a drop-in of the template or the instance

- replaces ExecStart=, or uses $MAINPID;
- sets Type=, Restart=, RemainAfterExit=, RuntimeMaxSec=, a watchdog, a slice or a network namespace;
- or sets a priority, an affinity or a resource limit, such as Nice=, CPUWeight= or MemoryMax=.

The unit stays a oneshot service if a drop-in sets Type=oneshot, adds a second ExecStart=, or runs *--start*, also by a script.
A full copy of the unit file stays as it is.

# OPTIONS

Without an action such as *--start*, the program keeps one address itself until SIGTERM.

*--arp-rate* _NUMBER_
	As _arp_rate_ in *cssc.toml*(5), or 0 for no limit.

*--force*
	Add the address after 2 s even if another machine answers for it, as some networks do for one that is gone. The lease still keeps the
	address on one node, and the ARP probe of _two_node = "available"_ is not affected.

*--interface* _NAME_
	As _interface_ in *cssc.toml*(5).

*--label* _LABEL_
	The label of an IPv4 address.

*--list* _NAME_
	Act for cssc-addresses@_NAME_.service. Each _ADDRESS_ is _IP/LENGTH_[,_INTERFACE_[,_LABEL_[,_MAC_]]].

*--mac* _MAC_
	The virtual MAC of the address.

*--probe*
	Only find out whether another machine, or another program on this node, has the address.

*--ready-fd* _NUMBER_
	When the address is added, write a line to this file descriptor instead of notifying systemd.

*--record* _FILE_
	Read the lease from this file instead of that of the role.

*--reload*
	With *--list*, remove the addresses that are no longer listed, and add the new ones.

*--role* _ROLE_
	The role that has the address, _master_, _vice_, or _vice-or-master_ for an address with fallback. Default: _master_.

*--serve*
	Keep the addresses that are requested with *--start*.

*--start*
	Request the address from cssc-address.service, and exit when it has been added.

*--stop*
	Withdraw the request, reset the TCP connections to the address, and remove it.
	If cssc-address.service has given the address up, report why and exit with status 1.

*--version*
	Print the version.

# EXIT STATUS

*0*
	The address was added with *--start*, or removed as requested. With *--probe*, it is not in use.

*1*
	The address could not be added or kept. With *--probe*, it is not known whether it is in use.

*2*
	The command line is wrong.

*3*
	With *--probe*, the address is in use.

# ENVIRONMENT

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd.

*CSSC_ARP_RATE*, *CSSC_LABEL*, *CSSC_MAC*, *CSSC_CONNECTIONS*
	Set by *cssc-generator*(8): the defaults of these options, and whether a stop is to _reset_ or _keep_ the TCP connections.

# FILES

/run/cssc/lease, /run/cssc/vice-lease, /run/cssc/pause
	The ends of the leases and of a pause, written by *cssc-agent*(8).

/run/cssc-address
	The state of the service, and the request file of each active unit.

# DIAGNOSTICS

*journalctl -u 'cssc-address\*'* shows each failure and each repair.

# EXAMPLES

Set *--force* for all addresses, with *systemctl edit cssc-address@.service* and *cssc-addresses@.service* on every node:

```
[Service]
Environment=OPTIONS=--force
```

# SEE ALSO

*cssc.toml*(5), *cssc-safety*(7), *cssc-units*(7), *cssc-guard*(8), *ip-address*(8)
