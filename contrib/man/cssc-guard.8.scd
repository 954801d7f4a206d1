cssc-guard(8)

# NAME

cssc-guard, cssc-guard.service - kill the master's services when the lease ends

# SYNOPSIS

*cssc-guard* [*--record* _FILE_] [*--groups* _DIR_]

cssc-guard.service

# DESCRIPTION

The guard ends the master's services if the agent cannot. It runs on every eligible node of a cluster of several nodes. Half a kill margin
before the end of the lease, it

. keeps systemd from starting units of the master;
. kills the units of the master's targets, those that stop with them, and those that their sockets, timers and paths have started;
. removes the addresses of *cssc-address*(8);
. asks systemd to stop those units, including mounts;
. reports a unit that survives, and with *self_fence = "reboot"* in *cssc.toml*(5) reboots the node by force.

That includes units that another role also wants, and every unit that has belonged to those targets since this node became master, unless it
has moved to _init_. It also includes each service whose _demote_ callbacks have not succeeded yet, see *cssc-safety*(7). Units that start
again without a lease are killed again.

systemd restarts a guard that is stopped or hangs; WatchdogSec= and TimeoutAbortSec= follow the lease, and WatchdogSignal= is ignored.
With a lease below 1.6 s, the new guard may be too late if the agent was stopped at the same moment.

A unit _survives_ if a killed process stays blocked, if its stop makes no progress for about a lease, or if systemd does not answer or keeps
starting it. The next master does not wait until the guard has detected that, even with *self_fence*.

# HARDWARE WATCHDOG

With *watchdog* in *cssc.toml*(5), the guard arms that device while the node is master. It feeds it only while the lease is valid, or while
no unit of the master runs or can start. *Stopping agent and guard on a master therefore resets the node*, but a restart of the guard does
not. _fencing.md_ has the set-up.

*cssc status* and *cssc doctor* report a device that the guard refuses. The node can still become master, but the next master then needs
another proof that this node has stopped.

## Faults of the device

*The device does not exist, or is not a watchdog.*
	Load the driver, or correct *watchdog*. ipmi_watchdog provides only /dev/watchdog, and only if you blacklist the other drivers in
	/etc/modprobe.d.

*systemd or another program uses the device, or would in a reboot.*
	Turn off systemd's use of the watchdog, or set WatchdogDevice= to a second watchdog. Stop a program such as *watchdog* or *sbd*.

*The driver refuses or changes the timeout, or keeps a pretimeout.*
	Set *watchdog_timeout* as the message says.

*ipmi_watchdog has action=none.*
	Load the driver with action=reset.

*The driver stops when its device is closed, or only raises an alarm.*
	Use another device, because this device may never reset the machine.

*The device cannot be stopped (nowayout).*
	No fix is needed. The guard feeds the device on every node, and leaves a standby up to 10 minutes to shut down.

## Resets

After a lost lease, the machine is also reset if systemd does not answer, because the guard then cannot tell. The next master calculates its
wait from the timeout that the driver reports.

The guard clears a pretimeout, such as that of hpwdt, which would panic the kernel early. So a reset leaves no crash dump. If the pretimeout
cannot be cleared, the units have that much less time to stop.

A dead shared disk would reset one master after the other. So after two resets in a row, a node counts as unhealthy for 10 minutes, and is
elected only if no other node is better. That time doubles with each further reset, up to 24 hours. A master's loss of power looks the same,
and counts as a reset. *cssc unlock* or an hour as master clears the count.

A shutdown that bypasses the agent, such as *systemctl start reboot.target*, can leave the watchdog armed. The shutdown then has one timeout
to finish, and the next boot counts a reset.

A watchdog does not count while the machine is suspended. It resets nothing if the firmware has disabled it, or if it is softdog with
soft_noboot=1. The guard cannot detect these cases.

# WHAT IS NOT GUARANTEED

Beside the limits in *cssc-safety*(7):

- The guard learns of a new unit after about 200 ms, later on a slow machine, and not while systemd does not answer.
- The guard stops at most 4096 units; *cssc verify* warns if there are more.

# OPTIONS

*--record* _FILE_
	Read the lease from this file instead of /run/cssc/lease.

*--groups* _DIR_
	Use the control groups in this directory instead of /sys/fs/cgroup.

*--version*
	Print the version.

# EXIT STATUS

*0*
	Stopped as requested.

*1*
	The guard could not start.

*2*
	The command line is wrong.

# ENVIRONMENT

*CSSC_GROUP*
	The group whose lease and units it guards. _cssc-guard@.service_ sets it.

*NOTIFY_SOCKET*, *WATCHDOG_USEC*, *LISTEN_PID*, *LISTEN_FDNAMES*
	Set by systemd, which also stores the descriptor of the hardware watchdog.

*CSSC_WATCHDOG*
	Set by *cssc-generator*(8) together with the access to watchdog devices. A guard that needs it restarts itself.

# FILES

/run/cssc/lease, /run/cssc/primaries
	The lease, and the services that callbacks may have made primary.

# DIAGNOSTICS

*journalctl -x -u cssc-guard* explains each message.

# EXAMPLES

After a forced reboot, find the unit that caused it:

	# *journalctl -b -x -u cssc-guard*

# SEE ALSO

*cssc-safety*(7), *cssc-agent*(8), *cssc-address*(8), *cssc-generator*(8), *cssc.toml*(5), *cssc-units*(7), *systemd.service*(5)
