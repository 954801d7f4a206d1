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

*cssc-address* *--detach* [_IP_]

*cssc-address* *--probe* [*--interface* _NAME_] _IP/LENGTH_

# DESCRIPTION

Each _[[address]]_ with _ip_ in *cssc.toml*(5) has its own unit, such as cssc-address@192.0.2.100.service. The unit belongs to the targets of the
address's role, and can be masked, ordered and given drop-ins like any other.

## Lists

All _ips_ of one role and level share a unit, such as cssc-addresses@master.service, cssc-addresses@master-0.service or
cssc-addresses@vice-fallback.service. It starts when all its addresses are there, and fails with the first one that fails, which it names.
Drop-ins of cssc-address@.service do not apply to it, and it cannot have a process of its own.

The agent reloads the unit when its list changes. An address that cannot be added then does not fail the unit: *cssc status* shows it as
failed, and the program tries again after 10 s. An address that changes only its unit stays on the interface.

## The lease

An address of the master ends with the master's lease. For an address of the vice, the master gives the vice a lease of 2 s or more. The
unit's start waits up to 10 s for the lease; after that, the address is added as soon as the lease is granted.

With _fallback = true_ the unit belongs to both roles, and its start does not wait. The master keeps the lease of the vice while no vice
is up, and only the node with that lease has the address.

The address has a lifetime of one second, and is renewed four times a second while the lease lasts. So the kernel removes it even if this
program, the agent and the guard all fail. *cssc-safety*(7) has the times and the exceptions.

## The service

One process, cssc-address.service, keeps the addresses of all active units, which have no process of their own. A unit has started when
its address is on the interface. It has stopped when the address is gone, even if the service is dead or frozen. A unit that is masked
while it is active loses its stop command, so its address may stay for 0.25 s after the stop.

systemd restarts the service while an address unit is active; no address is lost if it is back within 0.75 s. If it is not back after
5 s, or if the request file of an active unit is removed, the agent counts the unit as failed, although systemd shows it as active.

The address is added again at once if it is deleted, for example by *networkctl reload* or NetworkManager, and when the interface comes
back up. If that fails for 5 s, the unit fails; in a pause, the 5 s count from its end. Loss of carrier does not fail the unit.

## Conflicts and announcements

Before it adds the address, the program asks by ARP or neighbor discovery whether another machine uses it. This conflict test takes
10 ms, or 2 ms if a known neighbor answers at once. The program waits while another machine answers, as the previous master may for a
second. After 3 s the unit fails, and *cssc status* shows that machine's hardware address.

A switch may answer from its cache, so the program confirms an answer by unicast, and ignores it after 0.1 s of silence. If the switch
answers those requests too, conflicts cannot be detected. The program then waits 2 s, logs a warning and adds the address.

The program announces the address five times within a second, and then every 2 s. It listens for other machines that claim the address,
and repeats the conflict test every 10 s. In a conflict the address stays, and is announced five more times, at most once in 10 s.
*cssc status* and the journal name the other machine until it no longer answers.

All tests and announcements of an interface stay within _arp_rate_. The first announcement of each address has precedence. An address
that cannot be tested within 2 s is added without a test. Only Ethernet interfaces, including bonds, bridges and VLANs, get tests and
announcements. For IPv6 the interface needs no link-local address, and announcements have the router flag if it forwards packets.

## Probes for a takeover

With _two_node = "available"_, the agent asks cssc-address.service whether another machine answers for the master's addresses. It asks
repeatedly while the other node is silent, and once a minute otherwise. A probe covers at most three addresses, beginning with the
first of each network. It stays within _arp_rate_, and confirms an answer as above. A probe that fails, or that a switch answers in place of
any machine, permits no takeover. *--force* does not change that.

## Routes

The address is added with prefix length 32 or 128, and uses the network that the interface already has. If the interface has
no address in that network, the program also adds a route to it, with metric 4096. The kernel removes that
route with an IPv4 address, and 2 s after the last renewal of an IPv6 address. An IPv6 address is marked as
deprecated, so that the node's outgoing connections use its own address.

## Virtual MAC

An address with _mac_ is on a macvlan of its interface, such as cssc2.000133, which exists only while the node has such an address.
Meanwhile an IPv4 address needs arp_ignore=1 and arp_announce=2 on the interface. The program sets both, and restores them afterwards.
/proc/sys/net must be writable.

# DROP-INS

*cssc-generator*(8) gives an address a process of its own, in a service with Type=notify, if a drop-in of the template or the instance

- replaces ExecStart=, or uses $MAINPID;
- sets Type=, Restart=, RemainAfterExit=, RuntimeMaxSec=, a watchdog, a slice or a network namespace;
- or sets a priority, an affinity or a resource limit, such as Nice=, CPUWeight= or MemoryMax=.

The unit stays a oneshot service if a drop-in sets Type=oneshot, adds a second ExecStart=, or runs *--start*, also by a script.
A full copy of the unit file stays as it is.

cssc-address-early.service is deprecated. It does nothing, and is active with the agent for the units that name it.

# OPTIONS

Without *--serve*, *--start*, *--reload*, *--stop*, *--probe* or *--detach*, the program keeps one address itself until SIGTERM.

*--arp-rate* _NUMBER_
	The packets per second on the interface, shared with all other addresses of the node, or 0 for no limit. Default:
	_arp_rate_ in *cssc.toml*(5) in a unit, otherwise 12.

*--detach*
	Give each address a process of its own, without removing it or restarting its unit, and stop cssc-address.service. Units keep that form
	until the agent has restarted and systemd has reloaded. *cssc-agent downgrade* runs this. Each unit then runs it with its _IP_.

*--early*
	Deprecated. Do nothing until SIGTERM.

*--force*
	Add the address after 2 s even if another machine still answers for it. This is for networks that answer in place of a machine
	that is gone. The lease still keeps the address on one node of the cluster.

*--interface* _NAME_
	The interface of the address. By default it is the one that has an address in the same network. Required for the
	prefix lengths 32 and 128.

*--label* _LABEL_
	The label of an IPv4 address.

*--list* _NAME_
	Act for cssc-addresses@_NAME_.service. Each _ADDRESS_ is _IP/LENGTH_[,_INTERFACE_[,_LABEL_[,_MAC_]]].

*--mac* _MAC_
	The virtual MAC of the address.

*--probe*
	Find out whether another machine, or another program on this node, has the address. Change nothing. *cssc apply* runs this on the
	master for each new address.

*--ready-fd* _NUMBER_
	When the address is added, write a line to this file descriptor instead of notifying systemd.

*--record* _FILE_
	Read the lease from this file instead of that of the role.

*--reload*
	With *--list*, remove the addresses that are no longer listed, and add the new ones.

*--role* _ROLE_
	The role that has the address, _master_, _vice_, or _vice-or-master_ for an address with fallback. Default: _master_.

*--serve*
	Keep the addresses that are requested with *--start*. cssc-address.service runs this.

*--start*
	Request the address from cssc-address.service, and exit when it has been added. The unit of the address runs this.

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
	Set by systemd. The program reports readiness, sends watchdog pings, and gives the reason for a failure.

*CSSC_ARP_RATE*, *CSSC_CONNECTIONS*
	Set by *cssc-generator*(8): the default of *--arp-rate*, and whether a stop is to _reset_ or _keep_ the TCP connections.

*CSSC_LABEL*, *CSSC_MAC*
	Set by *cssc-generator*(8): the defaults of *--label* and *--mac*.

# FILES

/run/cssc/lease, /run/cssc/vice-lease
	The lease of the master and of the vice, written by *cssc-agent*(8), readable by root.

/run/cssc/pause
	The end of a pause, in the same format.

/run/cssc-address/socket
	The socket on which *--start* waits for cssc-address.service, and the agent asks for probes.

/run/cssc-address/rate-\*
	The recent packets of all addresses on an interface.

/run/cssc-address/saved-\*
	The settings of an interface before it got a macvlan.

/run/cssc-address/_IP_/request, /run/cssc-address/_NAME_/request
	The request of an active unit. cssc-address.service reads these files after a restart.

# DIAGNOSTICS

*cssc status* shows why an address could not be added. *journalctl -u 'cssc-address\*'* also shows each repair.

# EXAMPLES

An address on an interface that has no address of its own:

```
[[address]]
ip = "198.51.100.100/24"
interface = "eth1"
```

Show where an address is:

	$ *ip address show to 192.0.2.100*

Set *--force* for all addresses, with *systemctl edit cssc-address@.service* and *cssc-addresses@.service* on every node:

```
[Service]
Environment=OPTIONS=--force
```

# SEE ALSO

*cssc.toml*(5), *cssc-safety*(7), *cssc-units*(7), *cssc-guard*(8), *ip-address*(8)
