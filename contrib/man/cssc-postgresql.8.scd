cssc-postgresql(8)

# NAME

cssc-postgresql, cssc-postgresql.service, cssc-postgresql-spare.service - run PostgreSQL with standbys in a cluster

# SYNOPSIS

*cssc-postgresql* *init* [_OPTIONS_]

*cssc-postgresql* *join* [*--token* _TOKEN_] [_OPTIONS_]

*cssc-postgresql* *leave*

*cssc-postgresql* *adopt* [_OPTIONS_]

*cssc-postgresql* *copy*

*cssc-postgresql* *token*

*cssc-postgresql* *reload*

*cssc-postgresql* *serve* [*--spare*]

# DESCRIPTION

cssc-postgresql runs one PostgreSQL database cluster on the eligible nodes, and keeps the in-sync set _postgresql_. It needs PostgreSQL 15
or later, with the system user and superuser _postgres_. /usr/share/doc/cssc/docs/postgresql.md describes the set-up and the guarantees.

# COMMANDS

All commands need root. *init*, *join* and *leave* can be repeated after an interruption.

*init*
	Lets the cluster run the database of this node, which must be the master. It stops and disables the server of the distribution or of the
	script pg-cssc, and starts it again in cssc-postgresql.service. Stop and disable any other server first.

*join*
	Runs a standby on this node, and waits until that is in sync. It changes nothing unless the primary accepts the token. A standby
	of the same database is restarted and stays in use. Another database is moved to _DIRECTORY_.kept-_TIME_.

*leave*
	Undoes *init* or *join*, and keeps the data. Run it on each standby, and then on the master; in the strict mode, commits wait in
	between. On the master it deletes the in-sync set, and
	starts the database in the distribution's unit; postgresql.conf gets listen_addresses = '\*' unless it has that setting.
	On any other node, also one without an agent, that unit stays disabled, because the data
	become outdated. To start them all the same, delete standby.signal, and enable that unit; on Debian, write _auto_ to start.conf.

*adopt*
	Continues with data that you have restored or upgraded on the master, while its unit was stopped. This node becomes the only one in
	sync, and each standby makes a new copy. See _postgresql-backups.md_.

*copy*
	Replaces the data of this standby by a new copy, and waits until it is in sync. The old data are deleted when that is complete,
	unless they may have transactions that the primary lacks.

*token*
	Prints the token. It contains the shared settings and the password of the database role _cssc_.

*reload*
	Checks by a trial start that the server of this node would start with its files, and makes it load them. *systemctl reload* runs it for the two units, and on
	Debian also for postgresql.service.

*serve*
	Only for cssc-postgresql.service on the master and the vice, and cssc-postgresql-spare.service on the other nodes.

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
	What *init* has printed. By default or with *-*, it is read from standard input.

*--excluded*, *--max-read-lag* _TIME_
	The values of these keys. A repeated *join* keeps those that it does not name.

Without a command, *--help* lists the commands and *--version* prints the version.

# CONFIGURATION

*init* and *join* write /etc/cssc-postgresql/config.toml. Keep all keys but the paths, *excluded* and *max_read_lag* the same on all nodes.
A change takes effect when the unit restarts.

*mode*
	_synchronous_ (default), _strict_ or _asynchronous_; _postgresql.md_ has the guarantees of each.

*max_lag*
	The lag in bytes beyond which an asynchronous standby leaves the set. Default: 16777216.

*standby_timeout*
	How long a standby may lag without any progress before it leaves the set. It leaves at once if its connection closes. Default: "2s".

*hang_timeout*
	How long the primary may confirm no commit before its node is unhealthy, so that a standby in sync takes over. A server that for
	this time neither answers nor computes nor waits for a disk is killed and started again, or only killed in its shutdown; a primary with a
	standby in sync gets twice as long to answer, so that the failover comes first. Default: "15s".

*max_read_lag*
	The age beyond which the data of this standby are too old for readers, at least "2s". It serves them again at half the age. Default: "5s".

*excluded*
	If true, this standby never joins the in-sync set. So it does not count for the strict mode, and is promoted only if you accept a loss of
	data.

*sslmode*, *sslrootcert*
	_require_, _verify-ca_ or _verify-full_, as in libpq. The servers then connect to each other only with TLS, and reject the role
	_cssc_ without it. The last two check the primary's certificate against the authority in the file *sslrootcert*. *init* sets _require_.
	_disable_ chooses clear text. Without the key, TLS is used if the primary offers it, and the status fails if it does not.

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

To move the database, wait until all servers are in sync, and make the primary's node the master of both groups. Run *leave* on
all servers, that one last. Then run *init --group* on that node, *join* on the others, and move the address.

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
During a switchover, archive_command is empty.

The program keeps marked lines at the top of pg_hba.conf, which admit the role _cssc_ from the IP addresses of the eligible nodes, and
postgres on the local socket. The user postgres must be able to replace that file. It restores those lines
2 s after your last change, so that it never replaces a file that you are still writing. The role _cssc_ and slots whose names begin with cssc\_
belong to the program. Once a second the primary writes an empty logical message with the prefix _cssc_ in the database postgres.

# DIFFERENCES BETWEEN THE SERVERS

Replication carries neither the configuration nor the programs. So each standby compares itself with its primary every 5 s. The status and
the plan of a switchover name each difference, but no value, since that may be a password. These would lock clients out or endanger data:

- a client that pg_hba.conf or pg_ident.conf of the primary admits, and that of the standby does not, or by another method; or one that
  only the primary rejects;
- a library that a database needs, and another version of a collation, as from another C library. Finding these takes up to 30 s for every
  ten databases;
- a library that only the primary preloads, and listen_addresses without the primary's '\*';
- a weaker ssl, ssl_ca_file, wal_level, archive_mode, archive_command, synchronous_commit or *mode*, and
  default_transaction_read_only.

Such a difference refuses a switchover without *--force*. *cssc status --check* fails when it has lasted for 100 s, so that a change may
reach the nodes a minute apart. A failover prefers another standby, but otherwise goes ahead. The new primary then reports what its clients
lack, until you add that or delete /var/lib/cssc-postgresql/primary.json.

A rule for a group or a host name may match any client, for all that cssc knows. A rule may name the other server on each side. Any other
setting that differs is only named, except for paths. A server of 0.7 is not compared.

# FAULTS

In the synchronous and strict modes, no acknowledged transaction is lost by the faults below, or by one emptied data directory while all
servers are in sync.

*The master is lost*
	A standby in sync takes over, however long it needs to replay its log. It ends the transactions of readers that hold up the replay.

*A standby is slow*
	The standby leaves the set if commits wait for it for *standby_timeout* while another standby has them, or if its replay stalls
	under remote_apply. A switchover to a standby whose replay is 5 s behind is refused, because clients would wait for that replay.

*An asynchronous standby lags*
	The standby also leaves the set when it stays *standby_timeout* behind another one in the set. A failover can lose more than *max_lag*,
	because the lag is measured only five times a second, and a master without a quorum cannot change the set.

*The master shuts down, or its unit is stopped*
	No mode loses a transaction: the primary sends its whole log to the standbys in the set, however slow the link is. One that has not
	confirmed the end 5 s later leaves the set. If the primary does not stop and is killed, an asynchronous standby stays in the set if it
	has all the log on the primary's disk.

*The primary crashes*
	The server is restarted. After a second failure within a minute, or if the data are gone, cssc fails over.

*A file system of the data is full or read-only, or a tablespace loses its files*
	The master hands over to a healthy node. A tablespace with only temporary files is merely reported. A standby or a former primary
	without room waits for it, and makes no new copy. A standby that has lost files makes a new copy. A standby that lacks the directory of a new
	tablespace stops until you create it, so create that directory on all servers first.

*The server would not start again*
	A trial start finds an error in a file, a missing library or an unreadable TLS key within 30 s. The running server keeps its last valid
	settings, and can still take over from a lost master. A switchover to it is refused, as is one to a standby that lacks the locale of a
	database.

*config.toml cannot be read*
	The node is unhealthy until you have repaired the file.

*A former primary returns*
	pg_rewind discards what the server has never acknowledged. If that fails for half a minute, or if the log is gone, the node makes a
	new copy.

*A returning node may have the only copy of acknowledged transactions*
	A rewind would destroy these transactions, so the node moves its data to _DIRECTORY_.kept-_TIME_ and makes a new copy. This applies
	to a crashed asynchronous primary, to a server that was started or promoted by hand, to one whose timeline is not in the primary's
	history, to a primary whose node was restored or has lost /var/lib/cssc, and to every other server after
	*cssc failover --accept-data-loss*. Then follow _postgresql.md_.

*The in-sync set is lost*
	After *cssc voter reset*, for example, nobody knows which data are the newest, so no primary starts. *cssc failover --last-resort*
	chooses the data of the node on which you run it. The other servers keep theirs, and make a new copy.

*A standby returns*
	The standby catches up from its replication slot, which keeps up to max_slot_wal_keep_size. So that it cannot fill the primary's
	disk, the slot keeps the log only while a tenth of the file system is free (at least 128 MB, at most 2 GB). If the master has
	changed while the standby was out of sync, only wal_keep_size applies. A standby that has missed more uses restore_command, however slow
	that is. It makes a new copy when the archive lacks a file, or has given nothing for half an hour.

*You restore a standby from a backup*
	Stop its unit, restore the backup with standby.signal, as *pgbackrest --type=standby* does, and start the unit. The standby continues
	from the backup if that is of the primary's history, and if the node has left the in-sync set. Otherwise it makes a new copy.

*The servers cannot open new connections to each other*
	Replication goes on, as when a certificate has expired. The status shows the error, and a switchover is refused before the primary stops.

# SLOW AND HUNG SERVERS

If a test commit, or a test of a file system of the data, has not succeeded for *hang_timeout*, the node is unhealthy. No timer ends a
server that is still working, because a kill would only add a recovery to the wait:

- If a standby in sync takes over, the primary is killed. This is a failover, so the asynchronous mode loses the lag.
- If no standby takes over, a slow server is reported and left alone.
- A slow shutdown has no time limit, unless you give both units a *TimeoutStopSec=*.

If the last standby leaves during a long checkpoint, PostgreSQL lets commits wait until the checkpoint ends, and the status reports an
outage.

A lock on a system catalog, as during *vacuumdb --all --full*, can count as a hang only with update_process_title = off.

While a killed process waits for a dead disk, in cssc-postgresql-killed.scope, the node stays unhealthy and does not touch its data.

# READERS

A standby serves readers while its data are no older than *max_read_lag*. It also serves them while it is in sync with a synchronous primary
that does not answer, because it has every commit that has waited for a standby. It may then lack the last commits of a session with
synchronous_commit = off or local. Otherwise, and while a lock on a catalog keeps it from learning its lag, it gives up the vice's
addresses, and /replica answers 503. Sessions to the node's own address are not ended.

The age is measured against the primary that the standby knows. So it can be exceeded for one more *max_read_lag* after
*--accept-data-loss*, and while a former primary still answers because its guard is late.

A standby whose replay only waits for a reader keeps the addresses, so that a long query can finish. All its readers then get older data,
for up to max_standby_streaming_delay (30 s). hot_standby_feedback = on avoids most such waits.

A stale vice that is in sync stays vice, so its addresses do not move to a third server.

# ARCHIVING

Only a primary archives, and only its own log files. So a former primary archives its remaining files as a standby, from
_DIRECTORY_.archive. *cssc status --check* fails while the command fails, or takes more than 30 s for one file. A switchover to such a
standby is refused, unless the primary cannot archive either.

- A switchover gives the command up to 5 s to finish its present file, while clients are still served. The shutdown then kills a command
  that has run for 10 s.
- The program cannot suspend an archive_library, or a command that was set with ALTER SYSTEM. A switchover then waits for all files. If a
  library hangs for 15 s, its remaining files are not archived.
- Each promotion begins a timeline, and so do *--accept-data-loss* and *adopt*, after which you need a new backup. Set restore_command,
  which tells the primary the numbers that the archive has. The promotion waits up to 5 s for an answer. Without the command or an answer, it may reuse
  the number of a restored backup, and archiving fails.
- After a crash, the command may get a file again. It must then succeed if the archive has the same content.

A server with recovery.signal does not start without *adopt*, because its old data must not count as in sync. An interrupted recovery
continues by itself if the unit runs; otherwise repeat *adopt*.

# OPERATION

*pg_ctl*
	*pg_ctl stop* and *pg_ctlcluster stop* stop the unit too, so that no server starts on files on which you work. A smart shutdown
	becomes a fast one. *systemctl start cssc-postgresql* brings the server back. Do not use *pg_ctl start* or the single-user mode, because
	their commits are unprotected until a standby has received them.

*Settings*
	Each change of the in-sync set reloads the server, and so also loads your edits. ALTER SYSTEM changes one node, and a rewind or a
	copy replaces the result with the primary's settings. An error in postgresql.auto.conf blocks every reload, so commits can wait
	until you repair it. A standby uses the primary's value of max_connections and similar limits if that is higher, because PostgreSQL
	requires it. If the nodes differ in *mode*, the primary's value applies.

*TLS*
	Only *sslmode* forces replication to use TLS, because the program's own rules in pg_hba.conf precede yours. To turn TLS on, give each
	server a certificate, set ssl = on in postgresql.conf, and run *cssc-postgresql reload*. Then restart cssc-postgresql.service on one
	standby at a time, so that it connects again.

*A new copy*
	The old data stay in _DIRECTORY_.old-_TIME_ until the copy is complete. While a rewind or a copy is unfinished, the node has no
	usable data. To use the old data again, pause the cluster, stop the unit, move the directories back, and delete
	/var/lib/cssc-postgresql/record.json.

*Replication slots*
	From PostgreSQL 17, a logical slot that was created with _failover_ moves with the primary. A new or returning standby has such a
	slot only after its consumer has read from the primary. Until then a switchover is refused, because it would lose the slot. All other
	slots are dropped when their server becomes a standby, and a stop of the primary waits only 1 s for their consumers.

*Subscriptions*
	A subscription in this database needs synchronous_commit = on, or it confirms rows to its publisher that a failover loses.
	*cssc status --check* fails until you set that.

*Package upgrades*
	A server restarts when the program postgres is replaced. In a pause the restart waits, and *cssc status --check* fails. If the new program
	would not start, the server keeps running. The upgrade of an extension causes no restart; follow its manual.

*RPM distributions*
	A standby needs no initdb. It gets the primary's configuration with each copy or rewind, because those files are in the data directory.
	This is tested with those units on Debian, and not with SELinux.

# LIMITS

- A failover, unlike a switchover, can lose a commit with synchronous_commit below on. The status shows that setting unless a session has
  made it. A commit whose wait the client cancels is unprotected too, and gets only a warning.
- Do not change synchronous_standby_names. The program undoes the change, but commits are unprotected until it has.
- A standby removes all other nodes from the set before its promotion, so that no two nodes begin the same timeline. If it is lost before a
  standby has caught up, or cannot replay its log, the cluster waits for it. That also holds in the strict mode, and with a third server.
- cssc does not fail over if the master's disk dies during the promotion. It also does not if the disk holds up cssc-postgresql itself, as a
  lost NFS server does, or holds up a process in its exit. The status reports the outage; power that node off.
- The status sees unlogged tables, libraries and locales only in databases to which the user postgres can connect on the local socket without
  a password.
- The in-sync set outlasts a removal of the package, and still limits which nodes become master. Run *leave* before.

# EXIT STATUS

*0*
	Success, or stopped by systemd.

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
	Makes the agent restart the unit at each demote.

/etc/systemd/system/cssc-postgresql\*.service.d/50-group.conf
	Links the units to their group.

/etc/systemd/system/cssc-postgresql\*.service.d/50-mounts.conf
	Makes the units wait for the file systems that held the data at *init* or *join*. Add later ones with *RequiresMountsFor=*.

/etc/systemd/system/cssc-postgresql\*.service.d/50-environment.conf
	*Environment=* and *EnvironmentFile=* of the distribution's unit at *init* or *join*.

/var/lib/cssc-postgresql/record.json
	The origin of the data, and an unfinished rewind or copy.

/var/lib/cssc-postgresql/primary.json
	The settings and rules of the last primary that this standby has followed.

/run/cssc-postgresql/postgresql.conf, /run/cssc-postgresql/restore_command
	The generated configuration of the server.

/usr/lib/systemd/system-generators/cssc-postgresql-generator
	While cssc-postgresql.service is enabled, makes the distribution's unit of this server refuse a start and a stop, and Debian's
	postgresql.service a stop and a restart. Control other servers of the machine by their own units.

# DIAGNOSTICS

*journalctl -u 'cssc-postgresql\*'* shows the server's log, and each decision of the program.

# EXAMPLES

To change the password of the role _cssc_, write the new one to /etc/cssc-postgresql/password on all servers, and restart their
units. Earlier tokens are then invalid.

If the in-sync set was deleted by mistake, disable both units on all servers, and repeat *init* and *join*.

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-safety*(7), *cssc-agent*(8)
