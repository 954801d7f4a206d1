package drbd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	sector          = 512
	replicatedState = "cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate"
)

// DRBD returns the kernel's state of the server's resource, such as "cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----".
func (s *Server) DRBD() (string, error) {
	text, err := s.Exec(`while read -r minor state; do case $state in cs:*) echo "$state"; esac; done </proc/drbd`)

	return strings.TrimSpace(text), err
}

func (s *Server) checkReplicated() error {
	state, err := s.DRBD()
	if !strings.HasPrefix(state, replicatedState) {
		return errors.Join(fmt.Errorf("%s has %q", s.Name, state), err)
	}

	return nil
}

// AwaitReplicated waits until a server writes, and its kernel calls both disks up to date. It returns that server.
func (m *Machines) AwaitReplicated(when string) (primary *Server) {
	m.t.Helper()
	m.Await("both disks up to date "+when, func() error {
		primary = m.AwaitWrites(when, nil)

		return primary.checkReplicated()
	})

	return primary
}

// Verify freezes the file system on the primary for a moment, and examines both disks from the host. It ends the test unless they
// are equal, e2fsck finds no fault, and every acknowledged file is there with its content. It returns false without a verdict if
// the disks were not connected and up to date meanwhile.
func (m *Machines) Verify(when string, primary *Server) (isDone bool) {
	m.t.Helper()
	const replicated = "grep -q '" + replicatedState + "' /proc/drbd\n"
	var writes []Write
	if m.Writer != nil {
		writes = m.Writer.Since(time.Time{})
	}
	// Without the file system, fsfreeze would freeze the root.
	sectors, err := primary.Exec(replicated + "cd " + Mount + "; test -d lost+found; fsfreeze -f .; cat /sys/class/block/drbd*/size")
	own, other := primary.Disk.Content(), m.Other(primary).Disk.Content()
	_, thawErr := primary.Exec("fsfreeze -u " + Mount + "\n" + replicated)
	size, sizeErr := strconv.Atoi(strings.TrimSpace(sectors))
	if err = errors.Join(err, thawErr, sizeErr); err != nil {
		m.Logf("cannot examine the disks %s: %v", when, err)

		return false
	}
	size *= sector
	if err = errors.Join(m.compare(own[:size], other[:size]), m.examine(own[:size], writes)); err != nil {
		m.t.Fatalf("%s, with %s as primary: %v", when, primary.Name, err)
	}

	return true
}

// GrowDisk enlarges the disk of a server.
func (m *Machines) GrowDisk(server *Server, by int) {
	m.t.Helper()
	m.formerSizes = append(m.formerSizes, len(server.Disk.Content()))
	server.Disk.Grow(m.t, by)
}

// compare skips where each disk had its own metadata before it grew. New space is not copied.
func (m *Machines) compare(one, other []byte) error {
	const metadataSize = 44 << 10
	var different []int
	for start := 0; start < len(one); start += sector {
		wasMetadata := func(size int) bool { return start < size && start >= size-metadataSize }
		if !bytes.Equal(one[start:start+sector], other[start:start+sector]) && !slices.ContainsFunc(m.formerSizes, wasMetadata) {
			different = append(different, start/sector)
		}
	}
	if len(different) > 0 {
		return fmt.Errorf("the disks differ in %d sectors, first in %v", len(different), different[:min(len(different), 32)])
	}

	return nil
}

// examine checks the image of a file system.
func (m *Machines) examine(content []byte, writes []Write) error {
	folder, err := os.MkdirTemp(m.Shared(), "examined")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	image := filepath.Join(folder, "image")
	if err = os.WriteFile(image, content, 0o600); err != nil {
		return err
	}
	for _, argv := range [][]string{{"e2fsck", "-fn", image}, {"debugfs", "-R", "rdump /" + m.Files + " " + folder, image}} {
		if output, err := exec.CommandContext(context.Background(), argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", argv[0], err, output)
		}
	}
	var lost []Write
	for _, write := range writes {
		if text, _ := os.ReadFile(filepath.Join(folder, filepath.Base(m.Files), write.name())); string(text) != write.text() {
			lost = append(lost, write)
		}
	}
	if len(lost) > 0 {
		return fmt.Errorf("%d of %d acknowledged files are missing or wrong, first number %d, which %s acknowledged at %s",
			len(lost), len(writes), lost[0].Number, lost[0].By.Name, lost[0].At.Format(lab.ConsoleTime))
	}

	return nil
}
