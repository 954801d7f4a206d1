cssc-resource(8)

# NAME

cssc-resource, cssc-resource@.service, cssc-monitor@.service, cssc-probe@.service, cssc-evict@.service - run an OCF resource agent

# SYNOPSIS

*cssc-resource* [_options_] *start*|*stop*|*clean-up*|*recover*|*monitor*|*probe*|*evict*|*relay* _NAME_

cssc-resource@_NAME_.service, cssc-monitor@_NAME_.service, cssc-probe@_NAME_.service, cssc-evict@_NAME_.service

# DESCRIPTION

Each _[[resource]]_ in *cssc.toml*(5) has two units in the targets of its role. cssc-resource@_NAME_.service starts and stops it with its
OCF resource agent in /usr/lib/ocf/resource.d, and holds its daemons. cssc-monitor@_NAME_.service fails if the agent reports that it does
not run.

A stop that fails is repeated until it succeeds or a resource probe returns "not running". Until then the unit is _deactivating_, and the
node counts as serving. Only in a shutdown of the operating system does the first failure end the stop.

An agent that exceeds its time limit gets SIGTERM, and two seconds later SIGKILL, together with its process group. The same
happens to processes that remain in the unit after a stop or a failed start.

On every node, *cssc-agent*(8) starts cssc-probe@_NAME_.service to find a resource that runs outside its unit: at its own start, when
the resource is added, before another node starts it, and at least every two minutes. If the resource runs without its role, or its
state is unknown, every node shows a problem, and cssc-evict@_NAME_.service stops it; see _stray_ in *cssc.toml*(5). Until then no
node that reaches this one starts the resource. Mask cssc-probe@_NAME_.service to exempt a resource on one node. A resource
with the role _all_ is probed only at its start.

## Results of the monitor

The resource has failed as soon as the monitor reports "not running" or a failure. A monitor that times out, is killed, or returns an
undefined status says less about the resource, so that must happen twice in a row. If the monitor reports "degraded" (190 or 191) or cannot
be executed, the resource keeps running, and *cssc status* on that node shows why.

## Results of a probe

- If the resource is not running or not usable on this node, or its agent is not installed, nothing happens.
- An error or a timeout counts like "running", because the resource may run. A start on another node waits for the stop, within the timeout
  of its level.
- If the agent rejects the probe or cannot be executed, the node reports that, and the previous result counts.
- If a probe takes over 5 s, the previous result counts too, so that a slow node does not hold up a takeover.

With _stray = "report"_, a start on another node waits until you run *systemctl start cssc-evict@*_NAME_ on the node that runs the resource.

## Resources of all nodes

A resource with the role _all_ starts in _init_, before the master's resources of its level. While it is down, later levels and addresses do
not start on that node, because they may need it. To let them start, give cssc-resource@_NAME_.service and cssc-monitor@_NAME_.service each
a _[[component]]_ with _on_failure = "continue"_. Unlike other units, the resource is then still restarted.

## Resources with two_node = "available"

Such a pair can have two masters, so a resource of a role must keep no data. It may use ocf:pacemaker:Dummy, and these agents of the
provider heartbeat: apache, nginx, haproxy, pound, varnish, Squid, ldirectord, mysql-proxy, MailTo, Delay, Dummy, IPaddr, IPaddr2, IPv6addr,
IPsrcaddr, Route, SendArp, portblock, iface-bridge, iface-macvlan and iface-vlan. A resource of all nodes runs twice anyway, and may use any
agent.

## Limits

The actions promote and notify are never called. The end of a lease kills the processes in the resource's unit, including those started by
*su -* and *runuser -*. *cssc-safety*(7) lists the processes that it does not kill.

# FENCE AGENTS

This program also runs the agent of each _[[fence]]_ entry. *cssc apply* refuses wrong options, and warns if the agent may leave the node
running.

## Options and time limits

If an option is false, but true by default, the agent gets 0, which only some agents obey. With ssl_insecure = false, the certificate is
verified. With verbose = true, the agent logs more.

The entry's _timeout_ replaces the agent's own time limits, unless you set one of those limits or retry_on. fence_ldom and fence_raritan_px3
keep their own limits.

## Checks of the devices

Each eligible node checks the devices of the other nodes at its start, after a change, and hourly. A device that fails is first checked
again after 30 s. It is still tried when it is needed, because it may have recovered.

- fence_ipmilan reports a wrong password as a wrong plug.
- Only *cssc fence test* finds an outlet that is missing in the entries, or a device that switches another machine. Until then, such a
  method *confirms a power-off that has not happened*. If the test switches a third node off, it switches that node on again.
- A method also counts as _miswired_ if its devices report "off" while their node runs, because they would confirm any power-off.
- If *virsh* shows a machine as "in shutdown" or "pmsuspended", *fence_virsh confirms although it has stopped nothing*. No check finds that.

## Passwords

The agent gets the _secrets_ on standard input. They are removed from its output, like all options but address, user and plug. The
agent has no access to syslog, where it could log them. Passwords can still leak in three ways:

- An agent writes its debug_file itself, with the passwords.
- The output of a password_script is not removed if it changes with each run.
- fence_ipmilan passes its password to *ipmitool* as an argument. Mount /proc with hidepid=invisible to hide it from other users.

# COMMANDS

systemd calls these.

*start*
	Start the resource with the parameters that *cssc-agent*(8) has loaded.
	If it already runs, stop it first, so that its daemons end up in the
	unit. These agents of the provider heartbeat have no daemon and are not stopped: Filesystem, LVM, LVM-activate, Raid1, mdraid,
	crypt, ZFS, iscsi, exportfs, IPaddr, IPaddr2, IPv6addr, IPsrcaddr, Route, iface-bridge, iface-vlan, portblock and symlink.

*stop*
	Stop it, with the parameters that it was started with.

*clean-up*
	The same after a failed start or a killed stop, if anything was started.

*recover*
	Stop it and start it again. *systemctl reload* of the unit does this, as does the monitor when it is started after a
	failure.

*monitor*
	Monitor it until SIGTERM or a failure.

*probe*
	Record whether it runs outside its unit.

*evict*
	Try once to stop it, unless its unit has started it.

*relay*
	Copy a daemon's output to the journal, without secrets.

*validate*, *disks*, *fence*
	For *cssc-agent*(8), in transient units: run validate-all of resources, look for shared disks, or run a fence agent. Their input is
	internal. The journal of cssc-fence-\*.service has the fence agent's output, without secrets.

# OPTIONS

*--config-dir* _DIR_
	Read the configuration in this directory instead of /etc/cssc, if *cssc-agent*(8) has not loaded one.

*--ocf-root* _DIR_
	Find the agents in this directory instead of /usr/lib/ocf.

*--run-dir* _DIR_
	Record what was started in this directory instead of /run/cssc.

*--version*
	Print the version.

# ENVIRONMENT

*NOTIFY_SOCKET*, *WATCHDOG_USEC*
	Set by systemd.

An agent gets PATH, *OCF_ROOT*, *OCF_RESOURCE_INSTANCE* (the name), *OCF_RESOURCE_PROVIDER*, *OCF_RESOURCE_TYPE*,
*OCF_RA_VERSION_MAJOR*, *OCF_RA_VERSION_MINOR*, *OCF_CHECK_LEVEL* (_monitor_depth_), a variable with the prefix *OCF_RESKEY_* for each
parameter, and those with the prefix *OCF_RESKEY_CRM_meta_* for name, interval, timeout and on_node. With the role _all_, it
also gets clone (the node's number among the eligible ones, from 0), clone_max (their count at the start), clone_node_max (1), and
globally_unique and notify (false). It gets none of Pacemaker's tools.

Before systemd 258, pam_systemd logs a failure for *su* and *runuser* in an agent, because of XDG_SESSION_CLASS=none. That is harmless
while the module is _optional_ in /etc/pam.d, as by default.

# EXIT STATUS

*0*
	Success.

*1*
	The resource cannot be started or has failed.

*2*
	The command line is wrong.

# FILES

/run/cssc/resources
	What was started and what the last probe found. Only root can read it.

# DIAGNOSTICS

*journalctl -u 'cssc-\*@NAME.service'* has the agent's output.

# EXAMPLES

Repair a file system by hand while nothing monitors it. The pause also keeps the role in place if the node has another fault:

	# *cssc pause*++
# *systemctl stop cssc-monitor@data*++
# *mount -o remount,rw /srv/data*++
# *cssc sync*++
# *cssc resume*

# SEE ALSO

*cssc.toml*(5), *cssc-safety*(7), *cssc-units*(7), *cssc*(1)
