cssc-guard(8)

# NAME

cssc-guard, cssc-guard.service - kill the master's services when the lease ends

# SYNOPSIS

*cssc-guard* [*--record* _FILE_] [*--groups* _DIR_]

cssc-guard.service

# DESCRIPTION

The agent stops the master's services before its lease ends. The guard does so if the agent cannot, because it was killed, stopped, or
starved of CPU time. It runs on every eligible node of a cluster of several nodes, and needs neither the bus nor systemd to kill. Half a
kill margin before the end of the lease, it

. keeps systemd from starting units of the master;
. kills the units of the master's targets, those that stop with them, and those that their sockets, timers and paths have started;
. removes the addresses of *cssc-address*(8);
. asks systemd to stop those units, including mounts;
. reports a unit that survives, and with *self_fence = "reboot"* in *cssc.toml*(5) reboots the node by force.

That includes units that another role also wants, and every unit that has belonged to those targets since this node became master, unless it
has moved to _init_. Units that start again without a lease are killed again. The stop command of a resource is spared, and those of other
units are killed only if they run at the first kill.

The guard requests a real-time priority and locked memory, and continues without them; *systemctl status* shows the result.

systemd restarts a guard that is stopped or hangs. WatchdogSec= is a third of the lease (at least 250 ms), and TimeoutAbortSec= a sixteenth
(at least 50 ms). The former follows a new lease at once unless it is 0, the latter at the next daemon-reload. WatchdogSignal= is ignored.
With a lease below 1.6 s, the new guard may be too late if the agent was stopped at the same moment.

# SURVIVORS

A unit counts as a survivor in these cases. Here "a lease" is limited to between 1 s and 30 s.

- A killed process is still blocked in a system call at the end of the lease. If the agent has ended the lease early, it gets a twentieth of
  the lease, but at least 250 ms.
- A killed process is blocked during its exit for a lease, or has not exited after two minutes.
- A stop command still runs, or a mount, a resource or the like is still active, and no stop has made progress for a lease.
- systemd has been silent for a lease while the guard needs an answer. One that is only slow gets 30 s more.
- A unit has been started again more than 20 times.

The next master does not wait for these times, even with *self_fence*. The guard logs the reason for a forced reboot after the next boot,
unless saving it takes more than a quarter of the lease (100 ms to 1 s).

# HARDWARE WATCHDOG

With *watchdog* in *cssc.toml*(5), the guard arms that device while the node is master. It feeds it only while the lease is valid, or while
no unit of the master runs or can start.
*Stopping agent and guard on a master therefore resets the node*, but a restart of the guard does not. The set-up is in
/usr/share/doc/cssc/docs/fencing.md.

The guard refuses a device that RuntimeWatchdogSec=, RebootWatchdogSec= or KExecWatchdogSec= in *systemd-system.conf*(5) would use;
RebootWatchdogSec= does so by default. It also refuses ipmi_watchdog with action=none, and a pretimeout that it cannot clear, unless two
feeds fit before it. A device that cannot be stopped is fed on every node until the guard stops; unless it is armed, its timeout is then
raised to at most 10 minutes.

# WHAT IS NOT GUARANTEED

*cssc-safety*(7) has the general limits, such as paused machines and processes outside the control groups. In addition:

- The guard lists the units about 200 ms after a lease begins or the units change (later on a slow machine), and every five
  minutes while the lease is held. It may miss new units while systemd does not answer.
- The guard stops at most 4096 units; *cssc verify* warns if there are more.
- The guard briefly freezes a process that systemd starts between its kill and the stop. If the guard is killed just then, systemd 257 may
  keep waiting for that process.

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

*NOTIFY_SOCKET*, *WATCHDOG_USEC*, *LISTEN_PID*, *LISTEN_FDNAMES*
	Set by systemd, which also stores the descriptor of the hardware watchdog.

*CSSC_WATCHDOG*
	Set by *cssc-generator*(8) together with the access to watchdog devices. A guard that needs it restarts itself.

# FILES

/run/cssc/lease
	The lease, written by *cssc-agent*(8).

/run/cssc/guard-members, /run/cssc/guard-watchdog, /run/cssc/guard.socket
	The last list of units and the state of the watchdog, for a restarted guard; the socket for the agent.

/var/lib/cssc/watchdog-armed, /var/lib/cssc/watchdog-resets.json
	The mark of an armed watchdog, and the count of the boots in a row that have found it.

/var/lib/cssc/forced-reboot, /run/cssc/forced-reboot
	The reason of a forced reboot, until it is logged, and the mark of a pending one.

# DIAGNOSTICS

*journalctl -x -u cssc-guard* explains each message.

# EXAMPLES

After a forced reboot, find the unit that caused it:

	# *journalctl -b -x -u cssc-guard*

# SEE ALSO

*cssc-safety*(7), *cssc-agent*(8), *cssc-address*(8), *cssc-generator*(8), *cssc.toml*(5), *cssc-units*(7), *systemd.service*(5)
