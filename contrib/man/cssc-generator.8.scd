cssc-generator(8)

# NAME

cssc-generator - create the targets of the levels

# SYNOPSIS

/usr/lib/systemd/system-generators/cssc-generator _NORMAL_ _EARLY_ _LATE_

/usr/lib/systemd/system-generators/cssc-generator *--version*

# DESCRIPTION

systemd runs the generator at boot and at every *systemctl daemon-reload*. It reads the unit files and the configuration that
*cssc-agent*(8) has loaded, or before the agent's first start /etc/cssc. It writes the targets and drop-ins of *cssc-units*(7).

An invalid configuration does not block the boot: the generator reports it and creates the default levels. The agent does not start then,
nor do the services whose entries can still be read.

If a unit is ordered After= one of a higher level, the generator omits the line that would close the cycle, and names both. It reads at most
1024 unit files, and says how many it has left out.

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

Messages go to standard error and to the kernel log, see *journalctl -b -t cssc-generator*. In a container without /dev/kmsg they appear
only on the console. *cssc verify* reports the same errors before a boot.

# EXAMPLES

Create the targets in another directory, to inspect them:

	# *mkdir /tmp/units && /usr/lib/systemd/system-generators/cssc-generator /tmp/units /tmp/units /tmp/units*

# SEE ALSO

*cssc-units*(7), *cssc.toml*(5), *cssc-agent*(8), *cssc-guard*(8), *systemd.generator*(7)
