#!/bin/sh
# Prints why nodes cannot run on this machine, or nothing if they can. It is a script, so that make knows before it installs or
# compiles anything. It changes nothing: its mounts end with their namespace.
set -u
refuse() {
	echo "$1"
	exit
}

test "$(id -u)" = 0 || refuse "you are not root"
unshare --mount --net --pid --fork --mount-proc true 2>/dev/null || refuse "root may not create namespaces, as in an ordinary container"
unshare --mount sh -c 'mount -t tmpfs probe /var/tmp && mknod /var/tmp/null c 1 3' 2>/dev/null ||
	refuse "root may not mount file systems or create devices, as in an ordinary container"
net_admin=12
test $((0x$(sed -n 's/^CapEff:\s*//p' /proc/self/status) >> net_admin & 1)) = 1 || refuse "root lacks the capability CAP_NET_ADMIN"
groups=$(findmnt --list --noheadings --types cgroup2 --output TARGET | grep -m 1 '^/sys/fs/cgroup') ||
	refuse "no cgroup2 file system is mounted under /sys/fs/cgroup"
test -w "$groups" || refuse "$groups is read-only"
