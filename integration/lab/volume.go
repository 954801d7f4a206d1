package lab

import (
	"context"
	"path/filepath"
	"time"
)

// SlowVolume delays each flush of the node's volume, and so each fsync on it, until HealVolume or a power cut.
func (n *Node) SlowVolume(delay time.Duration) { n.setVolumeFault(diskFault{syncDelay: delay}) }

// StallVolume lets no write to the node's volume complete until HealVolume or a power cut. Not even SIGKILL ends a process that waits.
func (n *Node) StallVolume() { n.setVolumeFault(diskFault{isFrozen: true}) }

// StopVolume is StallVolume for reads too, except for those that the cache of the file system answers.
func (n *Node) StopVolume() { n.setVolumeFault(diskFault{isFrozen: true, blocksReads: true}) }

// HealVolume ends the fault of the volume, if the node has one.
func (n *Node) HealVolume() {
	if n.volume != nil {
		n.setVolumeFault(diskFault{})
	}
}

func (n *Node) setVolumeFault(fault diskFault) { n.volume.update(func() { n.volume.fault = fault }) }

// mountVolume moves a folder of the node to ext4 on a loop device, whose file is on a disk like the state disk. So its users wait in
// the kernel's block layer, as for a real disk.
func (n *Node) mountVolume(ctx context.Context, folder string) error {
	const name = "volume.img"
	n.volume = &stateDisk{
		files: filepath.Join(n.folder, "volume-file"), mountPoint: filepath.Join(n.folder, "volume"), changed: make(chan struct{}),
		isUncached: true,
	}
	if err := n.volume.mount(); err != nil {
		return err
	}

	return command(ctx, "sh", "-ec", `mkdir -p "$0"; owner=$(stat -c %u:%g "$0")
		mke2fs -q -t ext4 -E "root_owner=$owner,lazy_journal_init=1" -d "$0" "$1" 4G; mount -o loop,noinit_itable "$2" "$0"`,
		filepath.Join(n.Root(), folder), filepath.Join(n.volume.files, name), filepath.Join(n.volume.mountPoint, name))
}
