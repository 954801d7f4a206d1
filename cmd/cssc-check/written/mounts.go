package written

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
)

const ownMounts = "/proc/self/mountinfo"

// MountTable has the mounts of this process. It is safe for concurrent use.
type MountTable struct {
	mu sync.Mutex
	// changes stays open for good. The kernel marks it when a mount has changed. It is no os.File, because Go's poller would take the mark.
	changes []unix.PollFd
	// mounts is empty if it must be read.
	mounts localdata.Mounts
}

func (t *MountTable) read() (localdata.Mounts, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changes == nil {
		fd, err := unix.Open(ownMounts, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", ownMounts, err)
		}
		t.changes = []unix.PollFd{{Fd: int32(fd), Events: unix.POLLPRI}} //nolint:gosec // a descriptor has 31 bits
	}
	if changed, _ := unix.Poll(t.changes, 0); changed == 0 && len(t.mounts) > 0 {
		return t.mounts, nil
	}
	text, err := os.ReadFile(ownMounts)
	t.mounts = parseMounts(text)

	return t.mounts, err
}

// parseMounts reads the text of /proc/PID/mountinfo.
func parseMounts(text []byte) localdata.Mounts {
	all, _ := mountinfo.GetMountsFromReader(bytes.NewReader(text), nil)

	return lists.Map(all, func(m *mountinfo.Info) localdata.Mount {
		return localdata.Mount{
			Device: fmt.Sprintf("%d:%d", m.Major, m.Minor), Root: m.Root, Folder: m.Mountpoint, Type: m.FSType, Source: m.Source,
			IsReadOnly: strings.HasPrefix(m.Options, "ro"),
		}
	})
}
