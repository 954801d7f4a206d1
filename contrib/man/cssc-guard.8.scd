cssc-guard(8)

# NAME

cssc-guard, cssc-guard.service - kill the master's services when the lease ends

# SYNOPSIS

*cssc-guard* [*--record* _FILE_] [*--groups* _DIR_]

cssc-guard.service

# DESCRIPTION

The agent stops the master's services before its lease ends. The guard does so if the agent cannot, because it was killed, stopped, or
starved of CPU time. It reads the end of the lease from shared memory, where the agent writes each renewal before it acts on it. Half a
kill margin before that end, the guard

. removes /run/cssc/role/master, without which systemd starts no unit of the master;
. kills the control groups of all units that cssc-master-\*.target and
  cssc-master.target want or stop along with themselves, and of the units that their sockets, timers
  and paths have started;
. removes the addresses of *cssc-address*(8);
. asks systemd to stop those units and targets, so that Restart= starts none of them again and
  units without a process, such as mounts and addresses, are stopped too;
. asks systemd to kill what it cannot kill itself;
. reports a unit that survives (see SURVIVORS), and with
  *self_fence = "reboot"* in *cssc.toml*(5) reboots the node by force.

If the agent shortens or ends the lease, for example because it has learned of a newer term, the guard acts on the new end at once.

Units that another role also wants are killed, too. So is every unit that has belonged to those targets since this node became master,
even after a *systemctl daemon-reload* and a restart of the guard. Only a unit that has moved to _init_ is spared.

The stop command of a resource (*cssc-resource*(8)) and its children are spared, so that a stop in progress does not start
over; the other processes of the resource are killed. The stop commands of other units (ExecStop=, ExecStopPost=) are
killed only if they run at the time of the first kill.
A process that systemd starts between the kill and the stop is paused until the guard knows
whether it is the service or a stop command. The pause begins after its exec, because systemd 257 would otherwise wait for it.
Units that are started again without a lease are killed again. Stop requests are repeated at growing intervals.

The guard talks to systemd over systemd's own socket, not over the message bus, and needs neither
to kill. It requests a real-time priority and locked memory, and continues
if it does not get them; *systemctl status* shows the result. The slower the machine, the longer the guard
pauses between its checks and requests, so that systemd has CPU time for the stop jobs.

On every eligible node of a cluster of several nodes, the guard starts with the agent, and is idle while the node has no lease. At
shutdown it stops after all units of the master.

systemd restarts a guard that is stopped or hangs, and the new one checks the lease immediately. WatchdogSec= is a third of the lease
(at least 250 ms), and TimeoutAbortSec= a sixteenth (at least 50 ms). With a lease below 1.6 s, the new guard may be too late if the
agent was stopped at the same moment. When the lease changes, the watchdog timeout follows at once unless WatchdogSec= is 0, and
TimeoutAbortSec= at the next daemon-reload. The guard ignores WatchdogSignal=, so that it can do its work after a pause of the machine.

# SURVIVORS

A unit counts as a survivor in these cases. Here "a lease" is limited to between 1 s and 30 s.

- A killed process is still blocked in a system call at the end of the lease, usually by a disk or a network file
  system. If the agent has ended the lease early, it gets a twentieth of the lease, but at least 250 ms.
- A killed process is blocked during its exit for a lease, or has not exited after two minutes. Until then it may
  free its memory or wait for a CPU: it no longer executes its program.
- A stop command still runs, or a unit that holds something without a process, such as a mount or a resource, is still
  active, and no unit has made progress in stopping for a lease. Targets, timers and finished services without a stop
  command do not count.
- systemd has been silent for a lease while the guard needs an answer. A systemd that is only slow gets 30 s more.
- A unit has been started again more than 20 times.

The next master does not wait for these times. A mount whose stop job waits for a slow exit stays mounted that long, also
with *self_fence*.

Before a forced reboot, the guard saves the reason, and logs it after the next boot. The reboot waits for the disk
for at most a quarter of the lease (100 ms to 1 s); with a frozen or full disk the reason may be lost.

# HARDWARE WATCHDOG

With *watchdog* in *cssc.toml*(5), the guard holds that device open, arms it while the node is master, and stops it when the
agent has given up the role. It feeds an armed device only while the lease is valid, or while no unit of the master runs or is mounted and
systemd refuses to start them. Otherwise the device resets the node. *Stopping agent and guard on a master therefore resets the node.*
A restart of the guard does not: the descriptor stays in systemd's file descriptor store.

The guard refuses a device that RuntimeWatchdogSec=, RebootWatchdogSec= or KExecWatchdogSec= in *systemd-system.conf*(5) would
use. RebootWatchdogSec= does so by default. A device that cannot be stopped is fed on every node until the guard stops; unless it
is armed, its timeout is then raised to at most 10 minutes.

The guard clears the driver's pretimeout, which would panic the kernel before the timeout. If the driver keeps it, the guard refuses
the device unless two feeds fit before it. It also refuses ipmi_watchdog with action=none. That driver has only /dev/watchdog.

*cssc-generator* gives the guard access to watchdog devices only if one is configured. A guard that was started earlier
restarts itself.

# WHAT IS NOT GUARANTEED

*cssc-safety*(7) has the general limits, such as paused machines and processes outside the control groups. In addition:

- The guard lists the units about 200 ms after a lease begins or the units change (later on a slow machine), and every five
  minutes while the lease is held. It may miss new units while systemd does not answer.
- The guard stops at most 4096 units; *cssc verify* warns if there are more.
- If the guard is killed while it keeps a process paused, a few milliseconds after the end of a lease, systemd 257 may keep waiting
  for that process. Stopping the guard does not have this effect.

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

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd. The guard reports readiness and sends watchdog pings.

*LISTEN_PID*, *LISTEN_FDNAMES*
	Set by systemd if it passes the descriptor of the hardware watchdog.

*CSSC_WATCHDOG*
	Set by *cssc-generator* together with the access to watchdog devices.

# FILES

/run/cssc/lease
	The lease, written by *cssc-agent*(8), readable by root.

/run/cssc/guard-members
	The last list of units and their control groups, for a restarted guard that has no time
	to request a new one.

/run/cssc/guard.socket, /run/cssc/guard-watchdog
	The socket for the agent's requests about the hardware watchdog, and the state of that device for a restarted guard.

/var/lib/cssc/watchdog-armed, /var/lib/cssc/watchdog-resets.json
	The mark of an armed watchdog, and the agent's count of the boots in a row that have found it.

/var/lib/cssc/forced-reboot
	The reason of a forced reboot, until the guard has logged it. /run/cssc/forced-reboot marks the reboot as
	pending.

# DIAGNOSTICS

*journalctl -x -u cssc-guard* explains each message. "lease expires" includes how late the guard
was, in microseconds. "all members of the master have ended" includes how long the kill took and how
much of the lease was left. "a member still runs without a lease" includes the age of the last unit
list from systemd, and what systemd refused.

# EXAMPLES

Check that the guard runs, and its priority:

	# *systemctl status cssc-guard.service*

After a forced reboot, find the unit that caused it:

	# *journalctl -b -x -u cssc-guard*

# SEE ALSO

*cssc-safety*(7), *cssc-agent*(8), *cssc-address*(8), *cssc-generator*(8), *cssc.toml*(5), *cssc-units*(7), *systemd.service*(5)
