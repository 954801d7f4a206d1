package resource

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// exclusiveOption is exclusive_disk for a mount unit. mount(8) does not pass options with x- to the kernel.
	exclusiveOption = "x-cssc.exclusive"
	// typeVolumes is the type of a volume group, a RAID array or a pool.
	typeVolumes = "volumes"
	// diskTimeout limits the reading of all superblocks. A disk without a path to its storage blocks the reader.
	diskTimeout = 2 * time.Second

	standbyText = "if its disk is shared, two nodes can write to it and destroy the data, because only the master waits for " +
		"the stop on another node; give it to the master alone; if each node has its own disk, or only one can write to it, %s"
)

// Mount is a file system that a unit of a level mounts.
type Mount struct {
	Unit, What, Type, Options string
	IsOfMaster, IsOfOthers    bool
}

// StandbyDisks returns the resources and mounts of standbys whose disk may be shared. require_stopped covers only the master's.
func StandbyDisks(ctx context.Context, c config.Config, mounts []Mount) (warnings []config.Problem) {
	if !c.Levels.Eligible || !c.CanFailOver() {
		return nil
	}
	for _, r := range c.Resources {
		if r.Role() == levels.RoleVice.String() && mayShareDisk(ctx, r) {
			warnings = append(warnings, problem(r, "disk", standbyText, "set exclusive_disk = true"))
		}
	}
	for _, m := range mounts {
		if m.IsOfOthers && m.mayBeShared(ctx) {
			warnings = append(warnings, config.Problem{Key: m.Unit, Text: fmt.Sprintf(standbyText, "add the mount option "+exclusiveOption)})
		}
	}

	return warnings
}

func mayShareDisk(ctx context.Context, r config.Resource) bool {
	m, isDisk := diskOf(r)

	return isDisk && !r.ExclusiveDisk && m.mayBeShared(ctx)
}

// diskOf describes the storage of a resource as a mount, if its agent manages any.
func diskOf(r config.Resource) (_ Mount, isDisk bool) {
	switch r.Kind() {
	case "Filesystem":
		return Mount{What: r.Parameters["device"], Type: r.Parameters["fstype"], Options: r.Parameters["options"]}, true
	case "LVM", "LVM-activate", "Raid1", "mdraid", "ZFS":
		return Mount{Type: typeVolumes}, true
	default:
		return Mount{}, false
	}
}

func (m Mount) mayBeShared(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	isOpen, _ := m.admitsTwoWriters(ctx)

	return isOpen
}

// admitsTwoWriters reports whether nothing is known to keep a second node from the disk. isKnown is false if the disk cannot be read.
func (m Mount) admitsTwoWriters(ctx context.Context) (isOpen, isKnown bool) {
	device := devicePath(m.What)
	options := strings.Split(m.Options, ",")
	switch {
	case slices.Contains(options, "bind"), slices.Contains(options, "rbind"), slices.Contains(options, exclusiveOption):
		return false, true
	case m.Type == "zfs", m.Type == typeVolumes: // the source is no path
		return true, true
	case !strings.HasPrefix(device, "/"), strings.HasPrefix(device, "//"): // a server, or no storage at all
		return false, true
	case strings.HasPrefix(device, drbdPrefix): // each node has its own copy
		return false, true
	case slices.Contains([]string{"gfs2", "ocfs2", "gpfs", "cvfs", "iso9660", "squashfs", "erofs", "tmpfs"}, m.Type):
		return false, true
	case !slices.Contains([]string{"", "auto", "ext4"}, m.Type):
		return true, true
	}
	isProtected, err := hasMMP(ctx, device)

	return !isProtected || err != nil, err == nil
}

// devicePath resolves the labels and UUIDs that mount(8) and Filesystem accept to the links of udev.
func devicePath(what string) string {
	match := regexp.MustCompile(`^(?:-([UL])|--(uuid|label)[= ]|((?:PART)?(?:UUID|LABEL)|ID)=)\s*"?([^"]+)"?$`).FindStringSubmatch(what)
	if match == nil {
		return what
	}
	kind := map[string]string{"U": "uuid", "L": "label"}[match[1]] + match[2] + strings.ToLower(match[3])

	return "/dev/disk/by-" + kind + "/" + strings.NewReplacer(" ", `\x20`, "/", `\x2f`).Replace(match[4])
}

// hasMMP reports whether the device has an ext4 file system with multi-mount protection.
func hasMMP(ctx context.Context, device string) (bool, error) {
	const (
		superblockOffset           = 1024
		magicOffset, magic         = 0x38, 0xEF53
		incompatOffset, featureMMP = 0x60, 0x100
	)
	block := make([]byte, incompatOffset+4)
	done := make(chan error, 1)
	go func() {
		file, err := os.OpenFile(device, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			_, err = file.ReadAt(block, superblockOffset)
			_ = file.Close()
		}
		done <- err
	}()
	select {
	case <-ctx.Done():
		return false, context.Cause(ctx)
	case err := <-done:
		order := binary.LittleEndian

		return order.Uint16(block[magicOffset:]) == magic && order.Uint32(block[incompatOffset:])&featureMMP != 0, err
	}
}
