cssc-check(8)

# NAME

cssc-check, cssc-check.service - run the checks of a node

# SYNOPSIS

*cssc-check* *serve*

*cssc-check* *wait* _NAME_

*cssc-check* *stand-in*

cssc-check.service, cssc-scripts.service, cssc-keepalived.service

# DESCRIPTION

cssc-check.service runs each _[[check]]_ of *cssc.toml*(5), watches the interface of each _[[address]]_, and reports to *cssc-agent*(8),
which starts it while the node has checks. If it exits or sends nothing for 4 seconds, the checks are _unknown_ and the node reports
_checker-failed_. That causes no failover, because it says nothing about the services. systemd kills the checker after 9 seconds.

A service is dormant, and gets only the short default of *start_period*, if it cannot be warming up: it has ended its start by
_Type=forking_ or _notify_, and waits without a time limit, a timer or a network socket. Any other unit may be waiting for another machine.

On the master it also runs without a check, to observe the files of the services; see _data_ in *cssc.toml*(5).

A command runs as its _user_ in /, with nice value 5, an empty standard input, and its own control group of at most 256 tasks. All of them
are killed when the command exits, reaches its timeout, or has written 1 MiB. Without cgroup v2 or before Linux 5.14, only its process group
is killed. Root can read the beginning of a failed command's output in /run/cssc/check-output/_NAME_.

A command of the user nobody has the capability CAP_NET_BROADCAST, as have hooks and alerts, so that other processes of that user cannot
read its variables or its memory.

# SCRIPTS OF KEEPALIVED

A command with _keepalived = true_ has other rules. It runs in cssc-scripts.service, where the processes that it leaves behind last until
that unit stops. Without cgroup v2 or before Linux 5.14, they end with cssc-check.service.

- Its umask is 077, its nice value is unchanged, and its output is discarded. It also gets systemd's default environment, and the
  variables in /etc/default/keepalived, /etc/sysconfig/keepalived and keepalived's unit with its drop-ins.
  Of the specifiers, only %H, %l, %n and %N are expanded.
- At the timeout its process group gets SIGTERM, and SIGKILL when the command has exited or after 2 seconds. The exit status of a command
  that catches the signal counts.
- All such commands share the _TasksMax=_ of the unit. While 128 runs of one check have processes left, it fails without a run.

# THE DUMMY PROCESS

While a check has _stand_in_, *cssc-generator*(8) keeps keepalived.service from running, and passes its start, stop and restart to
cssc-keepalived.service. The same holds for a unit of another name from which *cssc migrate* has moved the node.
The dummy process of cssc-keepalived.service is named keepalived and has /run/keepalived.pid. cssc-check.service holds /run/vrrp.pid, so the
real program exits if a script runs it without a PID file of its own.

The check starts the dummy process once per boot: after keepalived has stopped, and after multi-user.target or 30 seconds. Until then the
check is _unknown_. The check fails when the dummy process has ended or restarted, and the node then takes no role (_stand-in-stopped_).
Commands with _keepalived = true_ run only while the dummy process runs.

# THE NETWORK CHECK

/usr/share/doc/cssc/docs/networks.md explains the implicit check _port:INTERFACE_ or _port:NETWORK_, which uses ARP or neighbor discovery.
Its state is:

*passing*
	A machine answers, or the loss of one ordinary machine or of other nodes explains the missing answers. The check is _untested_ unless a
	machine outside the cluster answers, and always on an interface without ARP or without an address of the node. The status shows that, but
	it is no problem. _peer_lost_ adds that the only other node in that network has stopped answering.

*failing*
	The gateway, or two machines, no longer answer. The check also fails if it has lost all answers, while another node has had some from
	outside the cluster for 5 s. It passes again after at most four answers in a row. A failover goes only to a node whose check passes and is
	not _untested_, because any other node may have the same fault.

*unknown*
	Nobody has answered yet since the start or the new carrier.

*idle*
	The interface has no carrier.

The check sends a request every 0.6 s, and at most five a second while nobody answers, so it finds a dead port within 2.8 s.

- A port that loses some packets still serves clients, so the check fails only if more than three quarters are lost.
- A node that can reach only the gateway, as behind an isolated port, asks half as often, because the gateway may limit its answers. It
  finds a dead port within about 5 s.
- If all known machines disappear at once, that looks like a dead port. The check then fails until any machine answers.

# COMMANDS

systemd calls these.

*serve*
	Run the checks that the agent asks for.

*wait* _NAME_
	Repeat a check of the active configuration until it passes once. Fail if the main process of the service exits before that.
	*cssc-generator*(8) makes this the last _ExecStartPost=_ of the unit of a check with _wait = true_. The command of such a check
	runs in the control group of that unit.

*stand-in*
	Be the process of cssc-keepalived.service.

# OPTIONS

*--version*
	Print the version and exit.

# EXIT STATUS

*0*
	The agent has disconnected, the awaited check has passed, or systemd has stopped the program.

*1*
	The socket cannot be opened, the configuration cannot be read, or the service has exited before its check passed.

*2*
	The arguments are wrong.

# ENVIRONMENT

*MAINPID*
	The main process of the service that *wait* waits for. systemd sets it.

*SSL_CERT_FILE*, *SSL_CERT_DIR*
	The file, and the directories separated by colons, that replace the system's certificate authorities.

A command gets only *PATH*, *LANG*, *USER*, *LOGNAME*, *HOME* and these:

*CSSC_CHECK*
	The name of the check.

*CSSC_UNIT*
	The unit of the check, or empty.

*CSSC_GROUP*
	The group of the check, unless that is the default one.

# FILES

/run/cssc-check/socket
	The socket for the agent. Only root can connect.

# DIAGNOSTICS

The results of the checks are in the agent's journal. *wait* logs to the journal of its service.

# EXAMPLES

Show the checks that have failed in this boot:

```
journalctl -b -u cssc-agent.service --grep 'check fails'
```

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-agent*(8)
