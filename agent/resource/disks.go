package resource

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

const (
	// exclusiveOption is exclusive_disk for a mount unit. mount(8) does not pass options with x- to the kernel.
	exclusiveOption = "x-cssc.exclusive"
	// diskTimeout limits the reading of all superblocks. A disk without a path to its storage blocks the reader.
	diskTimeout = 2 * time.Second

	sharedDiskText = "if its disk is shared, two nodes can write to it after a lost lease and destroy the data; " +
		"set require_stopped = true in [mastership], or %s; if each node has its own disk, or only one can write to it, %s; see cssc-safety(7)"
	storageAdvice = "restrict the storage to one node at a time"
)

// Mount is a file system that a unit of a role mounts.
type Mount struct{ Unit, What, Type, Options string }

// SharedDisks returns a warning for each resource and mount whose disk may be shared and has no known protection against a
// second node. A node cannot tell whether others see the same disk, so every disk counts as shared. require_stopped
// protects all of them.
func SharedDisks(ctx context.Context, c config.Config, mounts []Mount) []config.Problem {
	eligible := slices.DeleteFunc(slices.Clone(c.Nodes), func(n config.Node) bool { return !n.Eligible })
	if !c.Levels.Eligible || len(eligible) < 2 || c.Mastership.RequireStopped {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, diskTimeout, errors.New("the disk is not responding"))
	defer cancel()
	var warnings []config.Problem
	for _, r := range c.Resources {
		if advice := diskAdvice(ctx, r); advice != "" {
			warnings = append(warnings, problem(r, "disk", sharedDiskText, advice, "set exclusive_disk = true"))
		}
	}
	for _, m := range mounts {
		if advice := m.advice(ctx); advice != "" {
			text := fmt.Sprintf(sharedDiskText, advice, "add the mount option "+exclusiveOption)
			warnings = append(warnings, config.Problem{Key: m.Unit, Text: text})
		}
	}

	return warnings
}

// sharesDiskWithAllNodes reports whether every node would use a disk that may be shared. require_stopped does not prevent that.
func sharesDiskWithAllNodes(ctx context.Context, r config.Resource) bool {
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()

	return r.IsOfAllNodes() && diskAdvice(ctx, r) != ""
}

// diskAdvice says how to protect the disk of a resource, or returns "" if that is not needed.
func diskAdvice(ctx context.Context, r config.Resource) string {
	if r.ExclusiveDisk {
		return ""
	}
	switch agentKind(r) {
	case "Filesystem":
		return Mount{What: r.Parameters["device"], Type: r.Parameters["fstype"], Options: r.Parameters["options"]}.advice(ctx)
	case "LVM", "LVM-activate", "Raid1", "mdraid", "ZFS":
		return storageAdvice
	default:
		return ""
	}
}

// advice says how to protect the disk of a mount, or returns "" if that is not needed.
func (m Mount) advice(ctx context.Context) string {
	device, options := devicePath(m.What), strings.Split(m.Options, ",")
	switch {
	case slices.Contains(options, "bind"), slices.Contains(options, "rbind"), slices.Contains(options, exclusiveOption):
		return ""
	case m.Type == "zfs": // its source is a dataset, not a path
		return storageAdvice
	case !strings.HasPrefix(device, "/"), strings.HasPrefix(device, "//"): // a server, or no storage at all
		return ""
	case strings.HasPrefix(device, "/dev/drbd"): // each node has its own copy
		return ""
	case slices.Contains([]string{"gfs2", "ocfs2", "gpfs", "cvfs", "iso9660", "squashfs", "erofs", "tmpfs"}, m.Type):
		return ""
	case !slices.Contains([]string{"", "auto", "ext4"}, m.Type):
		return storageAdvice
	}
	const advice = storageAdvice + ", or enable ext4's multi-mount protection (tune2fs -O mmp)"
	switch isProtected, err := hasMMP(ctx, device); {
	case err != nil:
		return fmt.Sprintf("%s, which cannot be checked here: %v", advice, causeOf(err))
	case isProtected:
		return ""
	default:
		return advice
	}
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
	block, done := make([]byte, incompatOffset+4), make(chan error, 1)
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
