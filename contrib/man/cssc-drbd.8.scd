cssc-drbd(8)

# NAME

cssc-drbd, cssc-drbd@.service - replicate a file system between two nodes of a cluster

# SYNOPSIS

*cssc-drbd* *setup* _NAME_ _DEVICE_ *--mount* _DIRECTORY_ [_OPTIONS_]

*cssc-drbd* *join* _DEVICE_ [*--token* _TOKEN_] [_OPTIONS_]

*cssc-drbd* *adopt* _RESOURCE_ *--mount* _DIRECTORY_ [_OPTIONS_]

*cssc-drbd* *replace* _NAME_ _DEVICE_ [_OPTIONS_]

*cssc-drbd* *grow* _NAME_

*cssc-drbd* *relink* _NAME_ [_OPTIONS_]

*cssc-drbd* *salvage* _NAME_

*cssc-drbd* *token* _NAME_

*cssc-drbd* *remove* _NAME_

*cssc-drbd* *serve* _NAME_

# DESCRIPTION

cssc-drbd keeps a file system on two nodes, with the DRBD 8.4 of the Linux kernel, and mounts it on the master at level 0. The disk _NAME_
is the DRBD resource _NAME_, the unit cssc-drbd@_NAME_.service and the in-sync set drbd-_NAME_. The directory beneath the mount is
immutable. /usr/share/doc/cssc/docs/drbd.md describes the set-up, the guarantees and the limits.

# COMMANDS

All commands need root. If *setup*, *join* or *adopt* is interrupted while it waits, the work continues, and the command can be repeated.

*setup*
	Replicates _DEVICE_ of this node, which must be the master, and mounts it. It keeps an ext4 or XFS file system if DRBD's metadata fit
	behind it, and otherwise prints the command that shrinks it. The device must be neither mounted nor in /etc/fstab, and _DIRECTORY_ must be
	empty, and neither below nor above that of another disk.

*join*
	Keeps the second copy on _DEVICE_, and waits until it is in sync. The mount point must be empty. By default, it reads the token from
	standard input.

*adopt*
	Lets the cluster run an existing resource, without a new copy. Stop the other cluster manager, and leave the resource up. Run it first
	on the master, whose copy must be UpToDate, and primary or connected. Then run it on the other node. The resource must have one
	volume, protocol C, one primary and a file of its own. That file gets the settings below, and loses its comments, Pacemaker's
	handlers and pri-on-incon-degr; the old one is kept with the suffix .before-cssc. Delete those handlers from the section common
	yourself.

*replace*
	Makes a new copy on _DEVICE_, and waits until it is in sync. The node must not be the master. It changes nothing before the master has
	confirmed that this node has left the in-sync set.

*grow*
	Grows the resource and its mounted ext4 or XFS file system to the smaller of the two devices. Run it on the master. The new space is not
	copied, so that the standby stays in sync; *drbdadm verify* may report blocks of it that were never used.

*relink*
	Changes the addresses of the link, or the name of the other node. Run it on both nodes, also after *cssc apply* has changed an
	address that the link uses. The standby is out of sync in between. A new peer is refused while the old one is in sync.

*salvage*
	Continues with a copy whose resync has not ended, when the other copy is gone for good. It needs *cssc failover --accept-data-loss* on
	this node first, and runs *e2fsck -fy* or *xfs_repair -L*. Such a copy mixes old and new blocks, so *any file may be damaged*. Prefer a
	backup, and save an image of the device first.

*token*
	Prints the token, which contains the secret of the replication link.

*remove*
	Takes the disk out of the cluster, and keeps the device and DRBD's configuration. First remove the services that use it. Run it on
	the standby, and then on the master, where it unmounts the file system, deletes the in-sync set, and prints how to mount the device
	without DRBD. It also works on a removed node, once its agent is stopped. Before you use the resource without
	the cluster, delete *fencing* and *fence-peer* from its file, or its writes wait for ever when the link is lost.

*serve*
	For the unit, which an upgrade restarts. A stop takes the resource down, except on a master. There the writes wait from the next loss of
	the link until the unit runs again.

# OPTIONS

*--mount* _DIRECTORY_, *--options* _OPTIONS_
	For *setup* and *adopt*: where the master mounts the file system, and the options of *mount*(8).

*--peer* _NODE_
	For *setup*, *adopt* and *relink*: the node with the other copy. Needed only if more than two nodes are eligible.

*--group* _GROUP_
	For *setup* and both runs of *adopt*: the group whose master mounts it. Default: *CSSC_GROUP*, or the default group.

*--format*
	For *setup*: make a new ext4 file system. An empty device needs this option. Any other device also needs *--overwrite*
	to be formatted.

*--overwrite*
	Destroy what the devices hold. A device counts as empty if it has no signature, and only zeros in its first and last MiB. For the
	second *adopt*: discard the changes of this copy, if it is not connected.

*--metadata* _DEVICE_
	For *setup*, *join* and *replace*: keep DRBD's metadata on another device. It needs 2 MiB, plus 32 MiB for each TiB of data.

*--address* _IP_, *--peer-address* _IP_, *--port* _PORT_
	For *setup* and *relink*: the two ends of the replication link. Default: the addresses of the nodes in the cluster, and 7788 plus the
	number of the DRBD device; *relink* keeps the port.

# GROUPS

The master and the in-sync set of a disk are those of one group, which the token carries. *setup* and *adopt* need the master of every
other group to confirm that it has no disk _NAME_. A group cannot be removed while it has a disk.

To move a disk, wait until it is in sync, and make one node the master of both groups. Run *remove* and then *drbdadm up* _NAME_ on both
nodes, and *adopt* it with *--group*. A disk whose group was edited in one of its files is not served.

# SETTINGS OF DRBD

You may tune the resource in its file, and run *drbdadm adjust* _NAME_. *setup* derives *ping-timeout* and *ping-int* from the lease. These
settings must stay:

[[ *section*
:[ *settings*
|  net
:  protocol C; allow-two-primaries no; on-congestion block; disconnect for after-sb-0pri, after-sb-1pri, after-sb-2pri and rr-conflict
|  disk
:  fencing resource-and-stonith; on-io-error call-local-io-error; yes for disk-flushes, disk-drain and md-flushes
|  options
:  on-no-data-accessible io-error
|  handlers
:  fence-peer and local-io-error, as written

The file and the kernel are checked every 30 s. A node with another value is refused as the target of a switchover. As master it keeps
serving, but removes the other node from the in-sync set.

A node that lacks the kernel module, or whose files *drbdadm* rejects, tries again every 5 s. It is unhealthy and gives up its role, unless
it already serves the disk. When you change the host name, also change it after *on* in the file of that node.

# SERVICES ON THE DISK

A _[[resource]]_ that uses the files needs _level = 1_, so that it starts after the mount.

A service of another group is refused if its unit depends on the mount, as by *RequiresMountsFor=*, because it could run on the other node.
The program cannot see a path in a service's own configuration.

# A HANDOVER

When its services have stopped, the master keeps its role until it has made the device secondary:

. Every process that still uses the file system gets SIGTERM, and SIGKILL after 5 s. That includes a container that has kept the mount.
. Bind mounts of the file system, and mounts below it, are unmounted in every namespace, because they keep the device open.
. The cache is written back, however long that takes, so that no write is lost. A shutdown is limited by _shutdown.timeout_.

If a user cannot be ended, such as a loop device, an overlay or a socket unit, the switchover fails after 20 to 40 s. The master then starts
its services again.

# FAULTS

*The standby or the replication link is lost*
	Writes wait until the standby has left the in-sync set, because until then it could be promoted. That takes about 1.5 leases. With
	_two\_node = "fence"_ it takes up to _window_, unless the fence device reports that the standby is off.

*A disk fails, or its backing storage is full*
	A standby leaves the set, and tries its disk again at least once a minute. A master continues on the standby's disk, and hands over.

*Both nodes lose power*
	The former master waits 15 s for the other copy, which may be newer, and then continues alone. The former standby may have lost its
	disk's write cache, so it is not promoted until it has met the other copy. If its disk has no volatile cache ("write through" in
	/sys/block/\*/queue/write_cache), it too continues after 15 s.

*A node was restored, has lost /var/lib/cssc, or has forgotten its cluster*
	The whole disk is copied from the master, because DRBD does not know which blocks differ. Never resume a snapshot that includes the
	memory, because DRBD then connects before cssc has noticed the restore.

*The in-sync set is lost or deleted*
	A new master does not mount the disk, because the other copy may be newer. To continue with its copy, run
	*cssc failover --last-resort* there, which accepts a loss of data.

# A COPY THAT IS KEPT

A standby is not overwritten if it may have acknowledged writes that the master lacks. That happens when both nodes have served alone, as
after an accepted loss of data, or when a restored node has become master. To save its data, run there:

	# *systemctl stop cssc-drbd@data*++
# *cp* _DEVICE_ */backup/data.img*++
# *systemctl start cssc-drbd@data*

Mount the image to take the files that you need. Then follow *cssc status* to let the master overwrite the standby.

# A DISK THAT HAS FAILED

After an I/O error, the node is unhealthy until it has attached the disk again and resynced it.

A copy that has failed may lack writes, so it is not promoted until DRBD has compared it with the other one. If that one is lost for good,
delete the mark:

	# *rm /var/lib/cssc-drbd/data.failed\**

Writes to a disk that hangs wait for the timeout of its driver, and *cssc status* says so after 30 s. With *disk-timeout* in the section
disk, DRBD gives the disk up sooner, but *the kernel panics* if the disk completes such a request after all. Set kernel.panic or use a
watchdog, so that the node reboots.

# EXIT STATUS

*0*
	Success, or stopped by systemd.

*1*
	The command has failed or was refused.

*2*
	The arguments are wrong.

# ENVIRONMENT

*PATH* must lead to *cssc*(1) and to the programs of drbd-utils, e2fsprogs and util-linux.

# FILES

/etc/drbd.d/_NAME_.res
	The resource. Each node has its own version.

/etc/cssc-drbd/_NAME_.toml, /etc/cssc/conf.d/cssc-drbd-_NAME_.toml
	The peer, the mount point and the group, and the component for which each promotion waits.

/etc/systemd/system/_DIRECTORY_.mount
	The mount, such as srv-data.mount, which cssc-master-0.target or its instance for the group wants. Keep its _TimeoutSec=_ finite.

/var/lib/cssc-drbd/_NAME_.failed
	The mark of a disk that has failed.

/var/lib/cssc-drbd/_NAME_.unflushed
	The mark of a standby that has lost power. Delete it to continue without the other copy.

/var/lib/cssc-drbd/_NAME_.unshared
	The mark of a node that has served alone, until the other has caught up.

/var/lib/cssc-drbd/_NAME_.keep-peer
	The mark of a restored master, which keeps it from overwriting the other copy.

/var/lib/cssc-drbd/_NAME_.voter
	The identity of the node's state in /var/lib/cssc, by whose change a restore is noticed. Keep this file when you delete that directory.

# DIAGNOSTICS

*journalctl -u 'cssc-drbd@\*'* shows each decision, and *journalctl -k -g drbd* the messages of DRBD.

The kernel's message "fence-peer helper broken, returned 1" is harmless: the handler fails on purpose, to keep the writes waiting.

# EXAMPLES

Replicate the file system on a logical volume of the master n1, over a direct cable to n2:

	n1# *cssc-drbd setup www /dev/vg0/www --mount /srv/www --metadata /dev/vg0/www-meta \\*++
*--address 203.0.113.1 --peer-address 203.0.113.2*++
n1# *cssc-drbd token www | ssh n2 cssc-drbd join /dev/vg0/www --metadata /dev/vg0/www-meta*

# SEE ALSO

*cssc*(1), *cssc-units*(7), *cssc-safety*(7), *drbd.conf*(5), *drbdadm*(8)
