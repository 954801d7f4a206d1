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
	Monitor it until SIGTERM or a failure. A degraded resource (190 or 191) has not failed.

*probe*
	Record whether it runs outside its unit.

*evict*
	Try once to stop it, unless its unit has started it.

*relay*
	Copy a daemon's output to the journal, without secrets.

*validate*, *fence*
	For *cssc-agent*(8), in transient units: run validate-all of resources, or a fence agent. The format of the input is internal. The journal
	of cssc-fence-\*.service has the fence agent's output, without secrets.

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

*cssc status* shows why a resource has failed, with the exit status of the agent and its reason. *journalctl -u 'cssc-\*@NAME.service'*
has the agent's output; see _parameters_ in *cssc.toml*(5) for the secrets that are removed from it.

# EXAMPLES

Repair a file system by hand while nothing monitors it. The pause also keeps the role in place if the node has another fault:

	# *cssc pause*++
# *systemctl stop cssc-monitor@data*++
# *mount -o remount,rw /srv/data*++
# *cssc sync*++
# *cssc resume*

# SEE ALSO

*cssc.toml*(5), *cssc-safety*(7), *cssc-units*(7), *cssc*(1)
