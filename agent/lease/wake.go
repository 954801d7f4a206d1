package lease

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// isRenewalOf reports whether r keeps or extends what last has granted, so that readers need no notification.
func (r Record) isRenewalOf(last Record) bool {
	return r.Held == last.Held && r.Until >= last.Until && r.KillAt >= last.KillAt && r.StopAt == 0
}

// announce wakes the watchers. A store to shared memory causes no inotify event, but setting the file's mode does.
func (w *Writer) announce() {
	_ = w.file.Chmod(0o600) // readers also poll
}

// Watch calls changed when the lease at the path begins, is shortened or is released, and sometimes spuriously. Renewals
// are not reported. Watch calls changed once when it is ready, and returns nil when ctx ends.
func Watch(ctx context.Context, path string, changed func()) error {
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("watch lease record %s: %w", path, err)
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer func() { _ = events.Close() }()
	// The file may not exist yet, and may be replaced.
	if _, err = unix.InotifyAddWatch(fd, filepath.Dir(path), unix.IN_ATTRIB); err != nil {
		return fmt.Errorf("watch lease record %s: %w", path, err)
	}
	defer context.AfterFunc(ctx, func() { _ = events.Close() })()
	for buffer := make([]byte, pageSize); err == nil; _, err = events.Read(buffer) {
		changed()
	}
	if ctx.Err() == nil {
		return fmt.Errorf("watch lease record %s: %w", path, err)
	}

	return nil
}
