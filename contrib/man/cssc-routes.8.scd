cssc-routes(8)

# NAME

cssc-routes, cssc-routes.service - keep the routes and rules of the master

# SYNOPSIS

*cssc-routes* *serve* | *flush* | *--version*

cssc-routes.service

# DESCRIPTION

cssc-routes.service is a service of the master while *cssc.toml*(5) has a table _[routing]_. It starts and stops together with the
addresses of the default level. Its routes and rules have the protocol number 201, so *ip route show table all proto 201* lists them.

A route never replaces one of the node's own. With the same network and metric, an IPv4 route takes precedence, and an IPv6 route shares
the traffic.

# COMMANDS

*serve*
	Adds the routes and rules. Once a second, it adds those again that have gone, and follows a new configuration.

*flush*
	Deletes all routes and rules of the protocol. systemd runs it whenever the service has ended.

# EXIT STATUS

*0*
	Success, or the end by SIGTERM.

*1*
	*flush* could not delete everything.

*2*
	The command line is invalid.

# ENVIRONMENT

*NOTIFY_SOCKET*
	Receives the entries that cannot be added, see *sd_notify*(3).

# FILES

/etc/iproute2/rt_tables
	The names of routing tables. Like *ip*(8), the program also reads rt_tables.d, and the files below /usr.

# DIAGNOSTICS

An entry that the kernel still refuses 3 seconds after the start is the problem _unit-warning_ on every node. That moves no role, and the
other entries stay.

# EXAMPLES

Watch a route come back:

	\# *ip route flush table all proto 201; ip monitor route*

# SEE ALSO

*cssc.toml*(5), *cssc-address*(8), *ip-route*(8), *ip-rule*(8)
