package lab

import (
	"bytes"
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// DataDiskPath is the path of a [DataDisk] in its machine.
const DataDiskPath = "/dev/vda"

// diskBlock is the unit in which a data disk allocates space and loses writes.
const diskBlock = 4096

// DataDisk is a disk of one virtual machine, with a volatile write cache: a power cut loses some or all of the writes since the last
// flush. It can fail, hang, fill up, grow and be replaced. This process serves it by FUSE, like a [stateDisk].
type DataDisk struct {
	file diskFile
	path string
	vm   *VM
}

// NewDataDisk creates a disk of zeros.
func (n *Node) NewDataDisk(t TB, size int) *DataDisk {
	t.Helper()
	folder := filepath.Join(n.folder, "data")
	d := &DataDisk{path: filepath.Join(folder, "disk"), file: diskFile{content: make([]byte, size), flushed: map[int][]byte{}}}
	root := &fs.Inode{}
	options := &fs.Options{OnAdd: func(ctx context.Context) {
		root.AddChild("disk", root.NewPersistentInode(ctx, &d.file, fs.StableAttr{}), false)
	}}
	err := os.Mkdir(folder, 0o755)
	if err == nil {
		err = serveFUSE(folder, fs.NewNodeFS(root, options), &options.MountOptions)
	}
	if err != nil {
		t.Fatalf("make the data disk of node %s: %v", n.Name, err)
	}

	return d
}

// Device returns the disk as hardware for [Node.StartVM].
func (d *DataDisk) Device() VMDevice {
	return VMDevice{modules: []string{"virtio_blk"}, needsUdev: true, disk: d, options: []string{
		"-drive", "file=" + d.path + ",format=raw,if=none,id=data,cache=none,werror=report", "-device", "virtio-blk-pci,drive=data",
	}}
}

// Fail makes all reads, writes and flushes fail until Heal.
func (d *DataDisk) Fail() { d.file.update(func() { d.file.isBroken = true }) }

// Fill makes writes to blocks of zeros fail until Heal, as on a thin volume whose pool is full.
func (d *DataDisk) Fill() { d.file.update(func() { d.file.isFull = true }) }

// Heal ends Fail and Fill.
func (d *DataDisk) Heal() { d.file.update(func() { d.file.isBroken, d.file.isFull = false, false }) }

// Hang holds all writes back until the function is called. The machine cannot lose power meanwhile.
func (d *DataDisk) Hang() (release func()) {
	d.file.gate.Lock()

	return sync.OnceFunc(d.file.gate.Unlock)
}

// Throttle limits the writes of a running machine, until it loses power. 0 ends the limit.
func (d *DataDisk) Throttle(t TB, bytesPerSecond int) {
	t.Helper()
	limits := map[string]any{"device": "data", "bps": 0, "bps_rd": 0, "bps_wr": bytesPerSecond, "iops": 0, "iops_rd": 0, "iops_wr": 0}
	if err := d.vm.controlWith("block_set_io_throttle", limits); err != nil {
		t.Fatalf("throttle the data disk of node %s: %v", d.vm.node.Name, err)
	}
}

// Replace puts a sound disk of zeros in its place.
func (d *DataDisk) Replace() {
	d.file.update(func() {
		clear(d.file.content)
		clear(d.file.flushed)
		d.file.isBroken, d.file.isFull = false, false
	})
}

// Grow appends zeros. A running machine learns of the new size at once.
func (d *DataDisk) Grow(t TB, by int) {
	t.Helper()
	var size int
	d.file.update(func() {
		d.file.content = append(d.file.content, make([]byte, by)...)
		size = len(d.file.content)
	})
	if d.vm != nil && d.vm.IsOn() {
		if err := d.vm.controlWith("block_resize", map[string]any{"device": "data", "size": size}); err != nil {
			t.Fatalf("grow the data disk of node %s: %v", d.vm.node.Name, err)
		}
	}
}

// Content returns a copy of what a reader would get from the sound disk.
func (d *DataDisk) Content() (content []byte) {
	d.file.update(func() { content = slices.Clone(d.file.content) })

	return content
}

// losePower drops the whole cache, or each block of it by chance.
func (d *DataDisk) losePower() {
	d.file.update(func() {
		losesAll := rand.N(2) == 0
		for start, old := range d.file.flushed {
			if losesAll || rand.N(2) == 0 {
				copy(d.file.content[start:], old)
			}
		}
		clear(d.file.flushed)
	})
}

// diskFile is the image that QEMU opens.
type diskFile struct {
	fs.Inode

	gate    sync.RWMutex
	mutex   sync.Mutex
	content []byte
	// flushed has what the blocks that were written since the last flush held before, by offset.
	flushed          map[int][]byte
	isBroken, isFull bool
}

func (f *diskFile) update(change func()) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	change()
}

// Open bypasses the host's page cache.
func (*diskFile) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

// Getattr reports the size.
func (f *diskFile) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	f.update(func() { out.Mode, out.Size = 0o600, uint64(len(f.content)) })

	return 0
}

// Setattr changes nothing. QEMU sets the size that the disk has grown to.
func (f *diskFile) Setattr(ctx context.Context, handle fs.FileHandle, _ *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	return f.Getattr(ctx, handle, out)
}

// Read fails on a broken disk, but not for the first sector, without which QEMU would not start.
func (f *diskFile) Read(_ context.Context, _ fs.FileHandle, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.isBroken && offset > 0 {
		return nil, syscall.EIO
	}

	return fuse.ReadResultData(into[:copy(into, f.content[min(int(offset), len(f.content)):])]), 0
}

// Write writes to the cache.
func (f *diskFile) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	f.gate.RLock()
	defer f.gate.RUnlock()
	f.mutex.Lock()
	defer f.mutex.Unlock()
	end := int(offset) + len(data)
	if f.isBroken || end > len(f.content) {
		return 0, syscall.EIO
	}
	for start := int(offset) / diskBlock * diskBlock; start < end; start += diskBlock {
		block := f.content[start : start+diskBlock]
		if f.isFull && bytes.Count(block, []byte{0}) == diskBlock {
			return 0, syscall.ENOSPC
		}
		if f.flushed[start] == nil {
			f.flushed[start] = slices.Clone(block)
		}
	}

	return uint32(copy(f.content[offset:], data)), 0
}

// Fsync is the flush of the cache.
func (f *diskFile) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.isBroken {
		return syscall.EIO
	}
	clear(f.flushed)

	return 0
}
