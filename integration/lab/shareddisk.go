package lab

import "path/filepath"

// StallingDisk is a folder in [Lab.Shared] whose changes can be blocked. Only nodes may open its files, see stateDisk.
type StallingDisk struct{ disk *stateDisk }

// NewStallingDisk must be called before the nodes boot.
func (l *Lab) NewStallingDisk(t TB, name string) *StallingDisk {
	t.Helper()
	d := &stateDisk{files: filepath.Join(l.folder, "files-"+name), mountPoint: filepath.Join(l.Shared(), name), changed: make(chan struct{})}
	if err := d.mount(); err != nil {
		t.Fatalf("mount the disk %s: %v", name, err)
	}
	t.Cleanup(d.powerOff)

	return &StallingDisk{d}
}

// Stall blocks all changes until resume is called. Not even SIGKILL ends a blocked process.
func (s *StallingDisk) Stall() (resume func()) {
	s.disk.update(func() { s.disk.fault.isFrozen = true })

	return func() { s.disk.update(func() { s.disk.fault.isFrozen = false }) }
}
