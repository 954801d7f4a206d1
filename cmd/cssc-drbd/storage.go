package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
)

const (
	// edge is how much of each end of a device is examined, and wiped.
	edge    = 1 << 20
	minSize = 16 << 20
	block   = 4096
)

// storage is where a node keeps its copy. Without a device for the metadata, they take the end of the device for the data.
type storage struct {
	device, metadata string
	mayOverwrite     bool
}

func (s *storage) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.metadata, "metadata", "", "keep DRBD's metadata on this `DEVICE`, instead of at the end of the other")
	flags.BoolVar(&s.mayOverwrite, "overwrite", false, "destroy what the devices hold")
}

func (s *storage) metaDisk() string {
	if s.metadata == "" {
		return "internal"
	}

	return `"` + s.metadata + `"`
}

// metadataSize is that of DRBD 8.4: a superblock, the activity log, and one bit for each block.
func metadataSize(size int64) int64 {
	const fixed, covered = 36 << 10, block * 8 * block

	return fixed + (size+covered-1)/covered*block
}

// content is what a device holds.
type content struct {
	size int64
	// kind is "" for an empty device. fileSystemSize is 0 unless it is ext2, ext3, ext4 or XFS.
	kind           string
	fileSystemSize int64
}

// examine returns the content of the device for the data, and the room for a file system. It refuses a metadata device with data.
func (s *storage) examine(ctx context.Context) (data content, room int64, err error) {
	if data, err = examineDevice(ctx, s.device); err != nil {
		return data, 0, err
	}
	if data.size < minSize {
		return data, 0, fmt.Errorf("%s has %d bytes; want at least 16 MiB", s.device, data.size)
	}
	room = data.size / block * block
	if s.metadata == "" {
		return data, room - metadataSize(data.size), nil
	}
	meta, err := examineDevice(ctx, s.metadata)
	switch needed := metadataSize(data.size) + edge; {
	case err != nil:
	case isSameDevice(s.device, s.metadata):
		err = fmt.Errorf("--metadata needs another device than %s", s.device)
	case meta.size < needed:
		err = fmt.Errorf("%s has %d bytes, but the metadata need %d", s.metadata, meta.size, needed)
	default:
		err = s.checkDisposable(s.metadata, meta)
	}

	return data, room, err
}

func (s *storage) checkDisposable(device string, c content) error {
	if c.kind == "" || s.mayOverwrite {
		return nil
	}

	return fmt.Errorf("%s holds %s; to destroy that, add --overwrite", device, c.kind)
}

// checkTarget refuses devices that cannot take a copy of that size.
func (s *storage) checkTarget(ctx context.Context, size int64) error {
	data, room, err := s.examine(ctx)
	if err != nil {
		return err
	}
	if room < size {
		return fmt.Errorf("%s has room for %d bytes, but the disk has %d", s.device, room, size)
	}

	return s.checkDisposable(s.device, data)
}

func isSameDevice(a, b string) bool {
	var first, second syscall.Stat_t

	return statDevice(a, &first) == nil && statDevice(b, &second) == nil && first.Rdev == second.Rdev
}

// hasVolatileCache is true also if the kernel does not tell. A partition has the queue of its disk.
func hasVolatileCache(device string) bool {
	var s syscall.Stat_t
	if statDevice(device, &s) != nil {
		return true
	}
	folder := rootDir + fmt.Sprintf("/sys/dev/block/%d:%d/", unix.Major(s.Rdev), unix.Minor(s.Rdev))
	if mayExist(folder + "partition") {
		folder += "../"
	}
	mode, _ := os.ReadFile(folder + "queue/write_cache")

	return string(mode) != "write through\n"
}

// devicePattern has the characters that need no escape in DRBD's configuration.
var devicePattern = regexp.MustCompile(`^/[\w/.:+@=,-]{1,126}$`)

// openDevice fails if the device is mounted, or otherwise used by the kernel.
func openDevice(path string, flag int) (*os.File, int64, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, 0, err
	} else if info.Mode().Type() != deviceMode || !devicePattern.MatchString(path) {
		return nil, 0, fmt.Errorf("%.200q is not the plain, absolute path of a block device; see: lsblk --paths", path)
	}
	file, err := os.OpenFile(path, flag|os.O_EXCL, 0)
	if errors.Is(err, syscall.EBUSY) {
		return nil, 0, fmt.Errorf("%s is in use; unmount it, and remove it from /etc/fstab; see: lsblk %[1]s", path)
	} else if err != nil {
		return nil, 0, err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}

	return file, size, nil
}

func examineDevice(ctx context.Context, path string) (content, error) {
	file, size, err := openDevice(path, os.O_RDONLY)
	if err != nil {
		return content{}, err
	}
	head := make([]byte, min(edge, size))
	tail := make([]byte, min(edge, size))
	_, headErr := file.ReadAt(head, 0)
	_, tailErr := file.ReadAt(tail, size-int64(len(tail)))
	if err = errors.Join(headErr, tailErr, file.Close()); err != nil {
		return content{}, err
	}
	if execute(ctx, []string{"findmnt", "--fstab", "--source", path}) == nil {
		return content{}, fmt.Errorf("%s is in /etc/fstab, so the next boot would mount it without DRBD; remove its line", path)
	}
	signatures, err := output(ctx, "wipefs", "--no-act", "--noheadings", "--output", "TYPE", path)

	return contentOf(size, head, tail, strings.Fields(signatures)), err
}

// contentOf takes anything but zeros for data, because an encrypted device or a database may have no signature.
func contentOf(size int64, head, tail []byte, signatures []string) content {
	c := content{size: size, kind: strings.Join(signatures, " and ")}
	switch {
	case c.kind == "" && len(bytes.Trim(head, "\x00"))+len(bytes.Trim(tail, "\x00")) > 0:
		c.kind = "unknown data"
	case len(head) < block:
	case c.kind == "xfs":
		c.fileSystemSize = int64(binary.BigEndian.Uint32(head[4:])) * int64(binary.BigEndian.Uint64(head[8:]))
	case c.kind == "ext2", c.kind == "ext3", c.kind == "ext4":
		const blocksLow, logBlockSize, features, blocksHigh, has64Bits = 0x4, 0x18, 0x60, 0x150, 0x80
		field := func(offset int) int64 { return int64(binary.LittleEndian.Uint32(head[1024+offset:])) }
		blocks := field(blocksLow)
		if field(features)&has64Bits != 0 {
			blocks |= field(blocksHigh) << 32
		}
		c.fileSystemSize = blocks * 1024 << field(logBlockSize)
	}

	return c
}

// initialize writes new metadata, by which the copy is incomplete. It also wipes the start of the data, unless those are kept.
func (s *storage) initialize(ctx context.Context, name diskName, keepsData bool) error {
	if s.metadata != "" {
		if err := wipe(s.metadata); err != nil {
			return err
		}
	}
	if !keepsData {
		if err := wipe(s.device); err != nil {
			return err
		}
	}
	if err := execute(ctx, drbdadm("create-md", "--force", name.String())); err != nil {
		return err
	}

	return name.removeMarks()
}

func wipe(path string) error {
	file, size, err := openDevice(path, os.O_WRONLY)
	if err != nil {
		return err
	}
	zeros := make([]byte, min(edge, size))
	_, headErr := file.WriteAt(zeros, 0)
	_, tailErr := file.WriteAt(zeros, size-int64(len(zeros)))

	return errors.Join(headErr, tailErr, file.Sync(), file.Close())
}
