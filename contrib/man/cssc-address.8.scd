cssc-address(8)

# NAME

cssc-address, cssc-address@.service, cssc-address-early.service - an IP address that ends with the lease of the master or the vice

# SYNOPSIS

*cssc-address* [*--force*] [*--role* _ROLE_] [*--record* _FILE_] [*--interface* _NAME_] _IP/LENGTH_

*cssc-address* *--early*

cssc-address@_IP_.service

cssc-address-early.service

# DESCRIPTION

Clients reach the master at one address. Each _[[address]]_ in *cssc.toml*(5) has its own unit, such as
cssc-address@192.0.2.100.service. *cssc-generator*(8) makes the unit a member of the master's targets, so it starts
and stops at its level and is shown like every other unit. With _role = "vice"_ it is a member of the vice's targets, and the
master gives the vice a lease for it, of 2 s or more. On this page, "the lease" means that of the address's role. The
unit's start waits up to 10 s for that lease; after that, the address is added as soon as the lease is granted.

The program adds the address with a lifetime of one second, and renews it four times a second while the
lease lasts. If the program, the agent and the guard are killed, stopped or starved of CPU time, the kernel itself
removes the address, 1.0 to 1.25 seconds after the last renewal. With a lease of 1.8 s or more, that happens before another node can
become master. With a shorter lease, this program and *cssc-guard*(8) remove the address before the lease ends. *cssc-safety*(7) has the
exceptions.

Before it adds the address, the program probes by ARP or neighbor discovery whether another machine uses it. This
takes 10 ms, or 2 ms if a known neighbor answers at once. It waits as long as another machine answers, which the previous master may do
for a second after its process was killed. If one still answers after 3 s, the unit fails, and *cssc status* shows its hardware address.

A switch may answer from its cache, so the program confirms an answer by unicast, and ignores it after 0.1 s if the machine is silent.
If the switch answers unicast probes too, conflicts cannot be detected. The program then waits 2 s, logs a warning and adds the address.

The program announces the address five times within a second, and then every 2 s. For IPv6, announcements have the router flag if the
interface forwards packets, and the interface needs no link-local address. Only Ethernet interfaces, including bonds, bridges and VLANs, get
probes and announcements.

It listens for other machines that claim the address, and probes every 10 s. In a conflict the address stays, because clients use it. The
program announces it five more times, at most once in 10 s. *cssc status* and the journal name the other machine until it no longer answers.

Clients would wait while *systemd*(1) starts the process of the unit, which takes 15 to 40 ms. So in a cluster of several
nodes, cssc-address-early.service runs all the time, and adds the address when the agent requests the start of the unit. It reads the lease
and probes in the same way. The unit's process then keeps the address; if that process does not start, the kernel removes the address
within 1.25 s. If After= orders the unit after another one of its level, only the unit adds the address.

The address is added again at once if it is deleted, if *networkctl reload* or NetworkManager removes it, and when
the interface comes back up. If that fails for 5 s, for example because the interface was removed, the unit fails. By default the
master then hands over to another node, see _on_member_failure_ in *cssc.toml*(5). Loss of carrier does not fail the unit.

The address is added with prefix length 32 or 128, and uses the network that the interface already has. An IPv6 address is marked as
deprecated, so that the node's outgoing connections use its own address.

# OPTIONS

*--early*
	Add each address that the agent names, until SIGTERM. cssc-address-early.service runs this.

*--force*
	Add the address after 2 s even if another machine still answers for it. This is for networks that answer in place of a machine
	that is gone. The lease still keeps the address on one node of the cluster.

*--interface* _NAME_
	The interface of the address. By default it is the one that has an address in the same network. Required for the
	prefix lengths 32 and 128.

*--record* _FILE_
	Read the lease from this file instead of that of the role.

*--role* _ROLE_
	The role that has the address, _master_ or _vice_. Default: _master_.

*--version*
	Print the version.

# EXIT STATUS

*0*
	Stopped as requested. The address was removed.

*1*
	The address could not be added or kept.

*2*
	The command line is wrong.

# ENVIRONMENT

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd. The program reports readiness once the address is added, sends watchdog pings, and gives the reason for a failure.

# FILES

/run/cssc/lease, /run/cssc/vice-lease
	The lease of the master and of the vice, written by *cssc-agent*(8), readable by root.

/run/cssc/address.socket
	The socket on which the agent tells cssc-address-early.service which address unit is starting.

# DIAGNOSTICS

*cssc status* shows why an address could not be added. *journalctl -u 'cssc-address@\*'* also shows each repair.

# EXAMPLES

An address for the clients of a database, which is added when all services of the master run:

```
[[address]]
ip = "192.0.2.100/24"
```

Show where it is:

	$ *ip address show to 192.0.2.100*

Set *--force* for all addresses, with *systemctl edit cssc-address@.service* on every node:

```
[Service]
Environment=OPTIONS=--force
```

# SEE ALSO

*cssc.toml*(5), *cssc-safety*(7), *cssc-units*(7), *cssc-guard*(8), *ip-address*(8)
