cssc-postgresql(8)

# NAME

cssc-postgresql, cssc-postgresql.service, cssc-postgresql-spare.service - run PostgreSQL with standbys in a cluster

# SYNOPSIS

*cssc-postgresql* *init* [_OPTIONS_]

*cssc-postgresql* *join* [*--token* _TOKEN_] [_OPTIONS_]

*cssc-postgresql* *adopt* [_OPTIONS_]

*cssc-postgresql* *copy*

*cssc-postgresql* *token*

*cssc-postgresql* *reload*

*cssc-postgresql* *serve* [*--spare*]

# DESCRIPTION

cssc-postgresql runs the primary of one PostgreSQL database cluster on the master, and a standby on each other eligible node. It keeps the
in-sync set of the component _postgresql_. It needs PostgreSQL 15 or later, with the system user and
superuser _postgres_. /usr/share/doc/cssc/docs/postgresql.md describes the set-up, the guarantees and the limits.

# COMMANDS

All commands need root. *init* and *join* can be repeated after an interruption.

*init*
	Lets the cluster run the database of this node, which must be the master. It creates the in-sync set, stops and disables the
	server of the distribution or of the script pg-cssc, and starts it again in cssc-postgresql.service. Stop and disable any other
	server first. It prints the token for the standbys.

*join*
	Runs a standby on this node, and waits until that is in sync. It changes nothing unless the primary accepts the token. A standby
	of the same database stays in use. Another database is moved to _DIRECTORY_.kept-_TIME_.

*adopt*
	Continues with data that you have restored or upgraded on the master, while its unit was stopped. This node becomes the only one in
	sync, and each standby makes a new copy. /usr/share/doc/cssc/docs/postgresql-backups.md has both procedures.

*copy*
	Replaces the data of this standby by a new copy, and waits until it is in sync. The old data are deleted when that is complete.

*token*
	Prints the token. It contains the shared settings and the password of the database role _cssc_.

*reload*
	Checks by a trial start that the server of this node would start with its files, and makes it load them. *systemctl reload* runs it for the two units, and on
	Debian also for postgresql.service.

*serve*
	Runs the server. Only the two units can run this command: cssc-postgresql.service on the master and the vice, and
	cssc-postgresql-spare.service, with *--spare*, on the other nodes.

# OPTIONS

For *init*, *join* and *adopt*; without any, *adopt* keeps the present paths:

*--name* _NAME_
	The name of Debian's database cluster. Default: main.

*--data-directory* _DIRECTORY_
	The data directory. Default: that of Debian's database cluster, or else PGDATA of postgresql.service or
	postgresql-_VERSION_.service, the units of RPM packages. The user postgres must be able to write to its parent.

*--config-file* _FILE_
	postgresql.conf, if it is not in the directory of *--data-directory*.

*--bin-directory* _DIRECTORY_
	The directory of postgres and pg_rewind. Default: /usr/lib/postgresql/_VERSION_/bin, /usr/pgsql-_VERSION_/bin or /usr/bin.

For *init*:

*--pg-version* _VERSION_
	The major version, if several are installed. *adopt* takes it, too.

*--group* _GROUP_
	The group whose master runs the primary. Default: that of an earlier set-up, or *CSSC_GROUP*, or the default group.

*--port* _PORT_
	The port on all nodes. Default: that of postgresql.conf.

*--mode* _MODE_, *--max-lag* _BYTES_, *--sslmode* _MODE_, *--sslrootcert* _FILE_, *--sslcert* _FILE_, *--sslkey* _FILE_
	The first values of these keys. The token carries the paths, but not the files.

For *join*:

*--token* _TOKEN_
	What *init* has printed. Without this option, *join* reads it from standard input.

*--excluded*, *--max-read-lag* _TIME_
	The values of *excluded* and *max_read_lag*, see below. A repeated *join* keeps those that it does not name.

Without a command, *--help* lists the commands and *--version* prints the version.

# CONFIGURATION

*init* and *join* write /etc/cssc-postgresql/config.toml. Keep all keys but the paths, *excluded* and *max_read_lag* the same on all nodes.
A change takes effect when the unit restarts. Version 0.3 does not start with *max_read_lag*, *excluded* or the TLS keys.

*mode*
	_synchronous_ (default): commits wait for all standbys in the set, and continue alone without them. _strict_: no commit is
	acknowledged unless a standby has it. _asynchronous_: commits wait for no standby.

*max_lag*
	The lag in bytes beyond which an asynchronous standby leaves the set. Default: 16777216.

*standby_timeout*
	How long a standby may lag without any progress before it leaves the set. Default: "2s".

*hang_timeout*
	How long the primary may confirm no commit before its node is unhealthy, so that a standby in sync takes over. A server that for
	this time neither answers nor computes nor waits for a disk is killed, also in its shutdown; a primary with a standby in sync
	gets twice as long to answer. Default: "15s".

*max_read_lag*
	The age beyond which the data of this standby are too old for readers, at least "2s". It serves them again at half the age. Default: "5s".

*excluded*
	If true, this standby never joins the in-sync set.

*sslmode*, *sslrootcert*
	_require_, _verify-ca_ or _verify-full_, as in libpq. The servers then connect to each other only with TLS, and reject the role
	_cssc_ without it. The last two check the primary's certificate against the authority in the file *sslrootcert*. By default, TLS
	is used if the primary offers it.

*sslcert*, *sslkey*
	The files of a certificate and its key, which this node shows to the primary. As a primary, it then requires one that the
	server's ssl_ca_file has signed, beside the password.

*version*, *port*, *system_identifier*
	The database. Data with another system identifier are neither started nor changed.

*data_directory*, *config_file*, *bin_directory*
	The paths on this node.

*group*
	Absent for the default group. With another value than that of the set-up, the server does not start.

# GROUPS

The roles and the in-sync set are those of one group, which the token carries. *init* needs the master of every other group to confirm
that it has no such set. The group cannot be removed while /etc/cssc/conf.d/cssc-postgresql.toml names it on any node.

To move the database, wait until all servers are in sync, and make the primary's node the master of both groups. End the replication on
all servers as in EXAMPLES, with *--group* for *cssc*. Then run *init --group* on that node, *join* on the others, and move the address.

# SETTINGS OF THE SERVER

The server's main configuration file is generated, and includes *config_file*. That file may change these defaults:

```
listen_addresses = '*'
wal_keep_size = '256MB'
max_slot_wal_keep_size = '10GB'
wal_retrieve_retry_interval = '500ms'
wal_receiver_timeout = '5s'
hot_standby_feedback = on    # from version 17, with wal_level = logical
```

cssc-postgresql sets the following itself, and removes them from postgresql.auto.conf: data_directory, port, hot_standby,
wal_log_hints, full_page_writes, fsync, restart_after_crash, recovery_target_timeline, the recovery targets, synchronous_standby_names,
primary_conninfo, primary_slot_name, and from version 17 synchronized_standby_slots and sync_replication_slots.
The run that follows *adopt* keeps the recovery target. During a switchover, archive_command is empty.

While *config_file* has an error, the generated file holds the settings that were last valid.

It keeps marked lines at the top of pg_hba.conf, which admit the role _cssc_ from the IP addresses of the eligible nodes, and
postgres on the local socket. For a host name, these lines and the replication use its last known address.
The user postgres must be able to replace that file. The role _cssc_ and slots whose names begin with
cssc\_ belong to the program. Once a second the primary writes an empty logical message with the prefix _cssc_ in the database postgres.
With archive_timeout, it writes the message only while it suspects a fault of a standby or of the disk.

# EXIT STATUS

*0*
	The command has succeeded, or systemd has stopped the program.

*1*
	The command has failed or was refused.

*2*
	The arguments are wrong.

# ENVIRONMENT

The server gets the variables of the unit, such as *LANG*, and those of Debian's file environment beside postgresql.conf. Set others
in a drop-in of both units.

# FILES

/etc/cssc-postgresql/config.toml, /etc/cssc-postgresql/password
	The settings, and the password of the role _cssc_.

/etc/cssc/conf.d/cssc-postgresql.toml
	Makes the agent restart the unit at each demote. Delete it when the replication has ended for good.

/etc/systemd/system/cssc-postgresql\*.service.d/50-group.conf
	Makes *systemctl enable* link the units to the targets of their group.

/etc/systemd/system/cssc-postgresql\*.service.d/50-mounts.conf
	Makes the units wait for the file systems that held the data at *init* or *join*. Add later ones with *RequiresMountsFor=*.

/etc/systemd/system/cssc-postgresql\*.service.d/50-environment.conf
	*Environment=* and *EnvironmentFile=* of the distribution's unit at *init* or *join*.

/var/lib/cssc-postgresql/record.json
	Where the data came from, and whether a rewind or a copy is unfinished. It matches the file cssc_copy_id in the data
	directory.

_DIRECTORY_.archive
	The log files that this node has yet to archive from its time as primary.

/run/cssc-postgresql/postgresql.conf
	The generated configuration of the server.

/usr/lib/systemd/system-generators/cssc-postgresql-generator
	While cssc-postgresql.service is enabled, makes the distribution's unit of this server refuse a start and a stop, and Debian's
	postgresql.service a stop and a restart. Control other servers of the machine by their own units.

# DIAGNOSTICS

*journalctl -u 'cssc-postgresql\*'* shows the server's log, and each decision of the program with its reason.

The units set no time limit for a stop. To set one, give both a drop-in with *TimeoutStopSec=*.

cssc-postgresql-killed.scope exists while killed processes of the server wait for their disk. No server starts on the node meanwhile.

The trial start runs a second server, on a free port and without data. It omits TLS if
ssl_passphrase_command is set.

# EXAMPLES

Run the database of the master n1 in the strict mode, with a standby on n2:

	n1# *cssc-postgresql init --mode strict*++
n1# *cssc-postgresql token | ssh n2 cssc-postgresql join*

To change the password of the role _cssc_, write the new one to /etc/cssc-postgresql/password on all servers, and restart their
units. Earlier tokens are then invalid.

To end the replication, disable the units on all servers, the master last, and delete the in-sync set. The data stay. If the set
was deleted and the database is needed again, disable the units in the same way, and repeat *init* and *join*.

	all# *systemctl disable --now cssc-postgresql cssc-postgresql-spare*++
n1# *cssc insync delete postgresql*

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-safety*(7), *cssc-agent*(8)
