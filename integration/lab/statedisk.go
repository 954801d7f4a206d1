package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// stateDirectory is where a node mounts its state disk.
const stateDirectory = "/var/lib/cssc"

// SlowDisk delays each fsync on the state disk until HealDisk.
func (n *Node) SlowDisk(t TB, delay time.Duration) {
	t.Helper()
	n.setDiskFault(t, diskFault{syncDelay: delay})
}

// FillDisk makes writes to the state disk fail with ENOSPC until HealDisk. Files can still be created, renamed and removed.
func (n *Node) FillDisk(t TB) {
	t.Helper()
	n.setDiskFault(t, diskFault{isFull: true})
}

// FreezeDisk blocks changes to the state disk until HealDisk. As with fsfreeze, not even SIGKILL ends a blocked process. A power
// cut discards the blocked changes and ends this fault.
func (n *Node) FreezeDisk(t TB) {
	t.Helper()
	n.setDiskFault(t, diskFault{isFrozen: true})
}

// HealDisk ends the fault of the state disk, which has one fault at a time.
func (n *Node) HealDisk(t TB) {
	t.Helper()
	n.setDiskFault(t, diskFault{})
}

func (n *Node) setDiskFault(t TB, fault diskFault) {
	t.Helper()
	if n.disk == nil {
		t.Fatalf("node %s has no state disk; set StateDisk in its configuration", n.Name)
	}
	n.disk.update(func() { n.disk.fault = fault })
}

type diskFault struct {
	syncDelay        time.Duration
	isFull, isFrozen bool
	// blocksReads extends isFrozen to the reads that reach the disk.
	blocksReads bool
}

// stateDisk is a FUSE file system that passes operations to the state directory in the node's root file system. This process
// serves it, so no fault outlasts a crash: the kernel then fails all blocked operations. This process must not open files in
// the mount, because a thread that waits for its own process would keep it from exiting.
type stateDisk struct {
	fuse.RawFileSystem

	files, mountPoint string
	// isUncached lets every read reach the disk.
	isUncached bool

	mutex   sync.Mutex
	changed chan struct{} // closed and replaced at each change of the fields below
	fault   diskFault
	isOff   bool
}

// mountStateDisk mounts the node's state disk on the host.
func (n *Node) mountStateDisk() error {
	n.disk = &stateDisk{
		files: filepath.Join(n.Root(), stateDirectory), mountPoint: filepath.Join(n.folder, "state"), changed: make(chan struct{}),
	}

	return n.disk.mount()
}

func (d *stateDisk) mount() error {
	if err := errors.Join(d.powerOn(), os.Mkdir(d.mountPoint, 0o755)); err != nil {
		return err
	}
	root, err := fs.NewLoopbackRoot(d.files)
	if err != nil {
		return err
	}
	// With passthrough the kernel would write to the files directly.
	options := &fs.Options{DisabledCapabilities: fuse.CAP_PASSTHROUGH}
	d.RawFileSystem = fs.NewNodeFS(root, options)

	return serveFUSE(d.mountPoint, d, &options.MountOptions)
}

// serveFUSE mounts a file system, and serves it until the lab unmounts it.
func serveFUSE(mountPoint string, files fuse.RawFileSystem, options *fuse.MountOptions) error {
	// The library would open the device without O_CLOEXEC, and a child process would keep it open after a crash.
	device, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/fuse: %w", err)
	}
	data := fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other,default_permissions", device)
	if err = syscall.Mount("cssc-lab", mountPoint, "fuse", 0, data); err != nil {
		return errors.Join(fmt.Errorf("mount %s: %w", mountPoint, err), syscall.Close(device))
	}
	server, err := fuse.NewServer(files, fmt.Sprintf("/dev/fd/%d", device), options)
	if err != nil {
		return fmt.Errorf("serve %s: %w", mountPoint, err)
	}
	go server.Serve()

	return nil
}

func (d *stateDisk) update(change func()) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	change()
	close(d.changed)
	d.changed = make(chan struct{})
}

func (d *stateDisk) state() (fault diskFault, isOff bool, changed <-chan struct{}) {
	d.mutex.Lock()
	defer d.mutex.Unlock()

	return d.fault, d.isOff, d.changed
}

// powerOn also creates the directory, which tests remove to replace the disk.
func (d *stateDisk) powerOn() error {
	d.update(func() { d.isOff = false })

	return os.MkdirAll(d.files, 0o755)
}

// powerOff fails the blocked operations, so that their processes can exit. d may be nil.
func (d *stateDisk) powerOff() {
	if d != nil {
		d.update(func() { d.isOff, d.fault.isFrozen = true, false })
	}
}

// modify runs an operation as soon as the disk is not frozen.
func (d *stateDisk) modify(operation func() fuse.Status) fuse.Status {
	for {
		fault, isOff, changed := d.state()
		switch {
		case isOff:
			return fuse.EIO
		case !fault.isFrozen:
			return operation()
		}
		<-changed
	}
}

// allocate is modify for an operation that needs space.
func (d *stateDisk) allocate(operation func() fuse.Status) fuse.Status {
	if fault, _, _ := d.state(); fault.isFull {
		return fuse.Status(syscall.ENOSPC)
	}

	return d.modify(operation)
}

// sync only takes time, since the files are in memory.
func (d *stateDisk) sync() fuse.Status {
	if fault, isOff, changed := d.state(); !isOff && fault.syncDelay > 0 {
		select {
		case <-time.After(fault.syncDelay):
		case <-changed:
		}
	}

	return d.modify(func() fuse.Status { return fuse.OK })
}

// Fsync is subject to delays and freezes.
func (d *stateDisk) Fsync(<-chan struct{}, *fuse.FsyncIn) fuse.Status { return d.sync() }

// FsyncDir is subject to delays and freezes.
func (d *stateDisk) FsyncDir(<-chan struct{}, *fuse.FsyncIn) fuse.Status { return d.sync() }

// Open keeps the kernel from caching the files of an uncached disk.
func (d *stateDisk) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	status := d.RawFileSystem.Open(cancel, in, out)
	if d.isUncached {
		out.OpenFlags |= fuse.FOPEN_DIRECT_IO
	}

	return status
}

// Read blocks on a disk that is frozen for reads too.
func (d *stateDisk) Read(cancel <-chan struct{}, in *fuse.ReadIn, buffer []byte) (fuse.ReadResult, fuse.Status) {
	for fault, _, changed := d.state(); fault.isFrozen && fault.blocksReads; fault, _, changed = d.state() {
		<-changed
	}

	return d.RawFileSystem.Read(cancel, in, buffer)
}

// Writev needs space. The server calls it for every write.
func (d *stateDisk) Writev(cancel <-chan struct{}, in *fuse.WriteIn, data [][]byte) (written uint32, status fuse.Status) {
	status = d.allocate(func() fuse.Status {
		written, status = d.RawFileSystem.Writev(cancel, in, data)

		return status
	})

	return written, status
}

// CopyFileRange is not supported, so the kernel falls back to writes.
func (*stateDisk) CopyFileRange(<-chan struct{}, *fuse.CopyFileRangeIn) (uint32, fuse.Status) {
	return 0, fuse.ENOSYS
}

// StatFs reports no free space on a full disk.
func (d *stateDisk) StatFs(cancel <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	status := d.RawFileSystem.StatFs(cancel, in, out)
	if fault, _, _ := d.state(); fault.isFull {
		out.Bfree, out.Bavail = 0, 0
	}

	return status
}

// Fallocate needs space.
func (d *stateDisk) Fallocate(cancel <-chan struct{}, in *fuse.FallocateIn) fuse.Status {
	return d.allocate(func() fuse.Status { return d.RawFileSystem.Fallocate(cancel, in) })
}

// Mkdir needs space.
func (d *stateDisk) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return d.allocate(func() fuse.Status { return d.RawFileSystem.Mkdir(cancel, in, name, out) })
}

// Create blocks on a frozen disk.
func (d *stateDisk) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return d.modify(func() fuse.Status { return d.RawFileSystem.Create(cancel, in, name, out) })
}

// SetAttr blocks on a frozen disk.
func (d *stateDisk) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return d.modify(func() fuse.Status { return d.RawFileSystem.SetAttr(cancel, in, out) })
}

// Rename blocks on a frozen disk.
func (d *stateDisk) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return d.modify(func() fuse.Status { return d.RawFileSystem.Rename(cancel, in, from, to) })
}

// Unlink blocks on a frozen disk.
func (d *stateDisk) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return d.modify(func() fuse.Status { return d.RawFileSystem.Unlink(cancel, in, name) })
}
