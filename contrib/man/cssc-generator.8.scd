cssc-generator(8)

# NAME

cssc-generator - create the targets of the levels

# SYNOPSIS

/usr/lib/systemd/system-generators/cssc-generator _NORMAL_ _EARLY_ _LATE_

/usr/lib/systemd/system-generators/cssc-generator *--version*

# DESCRIPTION

systemd runs the generator before anything else at boot, and at every *systemctl daemon-reload*. It reads
the active configuration and the unit files, and writes into the first of the three directories:

- a target for every level of every sequence, and the plain targets such as cssc-ready.target, see
  *cssc-units*(7); *cssc.toml*(5) sets the numbers of levels;
- for each of them the Before= and After= lines that let systemd, even without the agent, stop
  units in the reverse order of their levels;
- the dependencies that add the unit of each _[[service]]_ to its target; a node that is not eligible gets them only for
  the units of a role that it has installed;
- for each unit that only a role's targets start, the condition that keeps it from starting on a node
  without the role;
- on an eligible node, the dependencies that add the units of addresses (*cssc-address*(8)) and resources
  (*cssc-resource*(8)) to the targets of their role, and the one that starts cssc-address.service with the agent;
- on an eligible node of a larger cluster, the dependency that starts *cssc-guard*(8) with the agent, its
  WatchdogSec=, and its order;
- with *watchdog* in *cssc.toml*(5), the guard's access to watchdog devices;
- cssc-agent-order.target and cssc-guard-order.target, which make agent and guard stop after the levels at shutdown, but
  still let them restart while a unit is stopping;
- last, the empty unit cssc-config-_DIGEST_.target, whose name identifies the configuration.

Into the second directory, which takes precedence over /etc/systemd/system, it writes a link to /dev/null for each link that would
start the unit of a _[[service]]_ outside of its level, such as multi-user.target.wants/nginx.service.

The active configuration is the one that *cssc-agent*(8) has loaded. The generator reads /etc/cssc only before the first start of the
agent in a boot.

All generators run at the same time, so this one does not see units from the others, such as those for Podman's .container
files. The agent records these in /run/cssc/generated-members and reloads systemd once.

A configuration with an error does not block the boot. The generator then creates the targets for the
default numbers of levels and reports the error; *cssc-agent*(8) does not start. The units of the _[[service]]_ entries that
can still be read stay in their targets, and so do not start.

A unit of a low level that is ordered After= one of a higher level contradicts the levels. The generator omits the line
that would close the cycle, so that systemd drops no job, and names the two units. It reads at most 1024 unit files; if
the levels depend on more, it says how many it has not read.

# EXIT STATUS

*0*
	The targets are written, even if the configuration is invalid.

*1*
	A unit could not be written.

*2*
	The number of arguments is not three.

# ENVIRONMENT

None.

# FILES

/etc/cssc/cssc.toml, /etc/cssc/conf.d/\*.toml
	The configuration at boot.

/run/cssc/config.json
	The active configuration, written by the agent.

/run/systemd/generator/cssc-\*
	The generated units.

/run/systemd/generator.early/\*.wants/
	The masks of the links of _[[service]]_ units.

# DIAGNOSTICS

Generators cannot write to the journal directly. Messages go to standard error and, as warnings, to the
kernel log, from which the journal reads them:

	# *journalctl -b -t cssc-generator*

In a container without /dev/kmsg they appear only on its console.

*cssc verify* reports the same errors before a boot.

# EXAMPLES

Create the targets in another directory, to inspect them:

	# *mkdir /tmp/units && /usr/lib/systemd/system-generators/cssc-generator /tmp/units /tmp/units /tmp/units*

# SEE ALSO

*cssc-units*(7), *cssc.toml*(5), *cssc-agent*(8), *cssc-guard*(8), *systemd.generator*(7)
