package lab

import (
	"context"
	"path/filepath"
)

// Paths of the devices in a virtual machine.
const (
	SharedDiskPath = "/dev/vda"
	WatchdogPath   = "/dev/watchdog0"
)

// VMDevice is additional hardware of a virtual machine.
type VMDevice struct {
	options []string // of QEMU
	modules []string
	// needsUdev reports that mount units wait for the device's unit.
	needsUdev bool
	disk      *DataDisk // or nil
}

// Watchdog is an i6300esb at [WatchdogPath], which resets the machine. See [VM.WatchdogResets].
func Watchdog() VMDevice {
	return VMDevice{options: []string{"-device", "i6300esb"}, modules: []string{"i6300esb"}}
}

// SharedDisk is the image at [SharedDiskPath]. Any number of machines may write to it at the same time.
func SharedDisk(image string) VMDevice {
	return VMDevice{modules: []string{"virtio_blk"}, needsUdev: true, options: []string{
		"-drive", "file=" + image + ",format=raw,if=none,id=shared", "-device", "virtio-blk-pci,drive=shared,share-rw=on",
	}}
}

// NewDisk creates an image of 64 MiB with an empty ext4 file system, and returns its path.
func (l *Lab) NewDisk(t TB, name string) string {
	t.Helper()
	image := filepath.Join(l.folder, name+".img")
	if err := command(context.Background(), "mke2fs", "-q", "-t", "ext4", "-L", name, image, "64M"); err != nil {
		t.Fatalf("make disk %s: %v", name, err)
	}

	return image
}
