package lab

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// Backup is the root disk of a node at one moment.
type Backup struct{ folder string }

// BackUp copies the disk of a running node, which is frozen meanwhile.
func (n *Node) BackUp(t TB) Backup {
	t.Helper()
	folder, err := os.MkdirTemp(n.folder, "backup")
	if err == nil {
		n.Freeze(t)
		err = copyDisk(filepath.Join(n.folder, "upper"), folder)
		n.Thaw(t)
	}
	if err != nil {
		t.Fatalf("back node %s up: %v", n.Name, err)
	}

	return Backup{folder}
}

// Restore replaces the disk of a node that is off. The backup of another node makes it a clone, with the same address. The files in
// inPlace keep their birth times, as after the rollback of a snapshot.
func (n *Node) Restore(t TB, backup Backup, inPlace ...string) {
	t.Helper()
	upper, next := filepath.Join(n.folder, "upper"), filepath.Join(n.folder, "restored")
	err := errors.Join(syscall.Unmount(n.Root(), 0), copyDisk(backup.folder, next))
	for _, path := range inPlace {
		present, restored := filepath.Join(upper, path), filepath.Join(next, path)
		text, readErr := os.ReadFile(restored)
		err = errors.Join(err, readErr, os.WriteFile(present, text, 0o600), os.Rename(present, restored))
	}
	if err == nil {
		err = errors.Join(os.RemoveAll(upper), os.Rename(next, upper), syscall.Mount("overlay", n.Root(), "overlay", 0, n.layers))
	}
	if err != nil {
		t.Fatalf("restore node %s: %v", n.Name, err)
	}
}

// Snapshot saves all disks of a running machine, which is paused meanwhile. The result cuts its power, and rolls the disks back.
func (v *VM) Snapshot(t TB, data *DataDisk) (rollBack func()) {
	t.Helper()
	v.Pause(t)
	content, err := data.Content(), copyDisk(v.file("disk"), v.file("snapshot"))
	if v.Resume(t); err != nil {
		t.Fatalf("take a snapshot of node %s: %v", v.node.Name, err)
	}

	return func() {
		v.Kill()
		data.file.update(func() { data.file.content = content })
		if err := os.Rename(v.file("snapshot"), v.file("disk")); err != nil {
			t.Fatalf("roll node %s back: %v", v.node.Name, err)
		}
	}
}

func copyDisk(from, to string) error {
	return exec.CommandContext(context.Background(), "cp", "--archive", "--no-target-directory", from, to).Run()
}
