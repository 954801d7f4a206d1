package localdata

import (
	"slices"
	"strconv"
	"strings"
)

// Storage says what becomes of a file in a failover.
type Storage uint8

// The kinds of storage.
const (
	// Volatile storage loses its files at a reboot or with its container, or cannot be written.
	Volatile Storage = iota
	// Local storage stays with its node.
	Local
	// Moving storage is the same for the next master.
	Moving
)

const (
	sharedTypes = "nfs nfs4 cifs smb3 ceph glusterfs sshfs lustre gpfs gfs2 ocfs2 beegfs afs ceph-fuse s3fs rclone juicefs mfs gcsfuse"
	// volatileTypes include autofs, because a look would mount what is behind it.
	volatileTypes = "tmpfs ramfs devtmpfs hugetlbfs mqueue proc sysfs cgroup2 devpts autofs squashfs"
	drbdMajor     = "147:"
)

// Mount is a line of /proc/PID/mountinfo.
type Mount struct {
	// Device is "MAJOR:MINOR". Root is the folder of its file system that appears at Folder.
	Device, Root, Folder, Type, Source string
	IsReadOnly                         bool
}

// Mounts is a mount table. A later mount hides an earlier one.
type Mounts []Mount

// Of returns the mount that has a path.
func (mounts Mounts) Of(path string) (found Mount) {
	for i := range mounts {
		if len(mounts[i].Folder) >= len(found.Folder) && IsBelow(path, mounts[i].Folder) {
			found = mounts[i]
		}
	}

	return found
}

// Outside returns the host's path for one in the mount table of a process. It is empty for the layer of a container, and for whatever
// else the host does not see.
func (mounts Mounts) Outside(host Mounts, path string) string {
	inner := mounts.Of(path)
	if inner.Folder == "/" && inner.Type == "overlay" && inner.Device != host.Of("/").Device {
		return ""
	}
	onDevice := rebase(path, inner.Folder, inner.Root)
	for _, outer := range host {
		if outer.Device == inner.Device && IsBelow(onDevice, outer.Root) {
			return rebase(onDevice, outer.Root, outer.Folder)
		}
	}

	return ""
}

func rebase(path, from, to string) string {
	rest := strings.TrimPrefix(path, strings.TrimSuffix(from, "/"))

	return "/" + strings.Trim(strings.TrimSuffix(to, "/")+rest, "/")
}

// Node is the storage of one machine.
type Node struct {
	Mounts Mounts
	// Folders and Pools are those of checkwire.DataOrder.
	Folders, Pools []string
}

// StorageOf judges a path without symbolic links.
func (n *Node) StorageOf(path string) Storage {
	mount := n.Mounts.Of(path)
	pool, _, _ := strings.Cut(mount.Source, "/")
	switch {
	case hasWord(volatileTypes, mount.Type):
		return Volatile
	case hasWord(sharedTypes, strings.TrimPrefix(mount.Type, "fuse.")), strings.HasPrefix(mount.Device, drbdMajor),
		mount.Type == "zfs" && slices.Contains(n.Pools, pool):
		return Moving
	case slices.ContainsFunc(n.Folders, func(folder string) bool { return n.isOnMastersMount(path, mount, folder) }):
		return Moving
	default:
		return Local
	}
}

// isOnMastersMount includes a bind mount of that storage, and the files that the mount will hide. A mount that only binds a folder of
// the root file system moves nothing.
func (n *Node) isOnMastersMount(path string, mount Mount, folder string) bool {
	masters := n.Mounts.Of(folder)
	if masters.Folder != folder {
		return IsBelow(path, folder)
	}

	return masters.Device == mount.Device && mount.Device != n.Mounts.Of("/").Device
}

// MountFolder returns the folder of a mount unit.
func MountFolder(unit string) (folder string, isMount bool) {
	name, isMount := strings.CutSuffix(unit, ".mount")
	folder, err := strconv.Unquote(`"/` + strings.ReplaceAll(name, "-", "/") + `"`) // systemd escapes a byte as Go does

	return folder, isMount && err == nil
}
