package lab

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// labsFolder has one folder for each lab, with the lab's name.
const labsFolder = "/var/tmp/cssc-lab"

// Lab is a set of nodes on a separate network.
type Lab struct {
	name   string
	folder string
	groups string

	mutex            sync.Mutex
	nodes            []*Node
	hasClientNetwork bool
	hasSecondNetwork bool
}

// New creates an empty lab that ends with the test. It first removes labs whose owner has ended.
func New(t TB) *Lab {
	t.Helper()
	l, err := Make(context.Background())
	if err != nil {
		t.Fatalf("make lab: %v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			l.logJournalEnds(t)
		}
		if err := l.Close(); err != nil {
			t.Logf("close lab %s: %v", l.name, err)
		}
	})

	return l
}

// Make is New without a test. The caller closes the lab.
func Make(ctx context.Context) (*Lab, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("a lab needs root: run as root (sudo)")
	}
	if err := os.MkdirAll(labsFolder, 0o755); err != nil {
		return nil, err
	}
	unlock, err := lock(ctx, filepath.Join(labsFolder, "lock"))
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err = Sweep(); err != nil {
		return nil, fmt.Errorf("remove labs left behind: %w", err)
	}
	if err = raiseWatchers(); err != nil {
		return nil, fmt.Errorf("allow for many nodes: %w", err)
	}
	groups, err := groupsFolder()
	if err != nil {
		return nil, err
	}
	random := make([]byte, 3)
	if _, err = rand.Read(random); err != nil {
		return nil, err
	}
	name := "cl" + hex.EncodeToString(random)
	l := &Lab{name: name, folder: filepath.Join(labsFolder, name), groups: filepath.Join(groups, name)}
	if err = l.build(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}

	return l, nil
}

func (l *Lab) build(ctx context.Context) error {
	for _, folder := range []string{l.folder, l.groups} {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return err
		}
	}
	if err := syscall.Mount("cssc-lab", l.folder, "tmpfs", 0, "size=4g,mode=0755"); err != nil {
		return fmt.Errorf("mount tmpfs: %w; nodes need a machine, a virtual machine or a privileged container", err)
	}
	if err := os.Mkdir(l.Shared(), 0o755); err != nil {
		return err
	}
	owner, err := processID(os.Getpid())
	if err != nil {
		return err
	}
	if err = os.WriteFile(filepath.Join(l.folder, "owner"), []byte(owner), 0o644); err != nil {
		return err
	}

	return l.buildNetwork(ctx)
}

// Name returns the lab's name, which its folder, namespace and control groups have too.
func (l *Lab) Name() string { return l.name }

// Shared returns the folder that every node of the lab has as /lab.
func (l *Lab) Shared() string { return filepath.Join(l.folder, "shared") }

// Nodes returns the nodes in the order of their creation.
func (l *Lab) Nodes() []*Node {
	l.mutex.Lock()
	defer l.mutex.Unlock()

	return append([]*Node(nil), l.nodes...)
}

// Close ends all nodes and removes everything of the lab. It is idempotent.
func (l *Lab) Close() error {
	for _, node := range l.Nodes() {
		node.kill()
	}

	return remove(l.name, l.groups)
}

// LogJournals logs the whole journal of each node, in any state of the node.
func (l *Lab) LogJournals(t TB) {
	for _, node := range l.Nodes() {
		output, _ := node.diskJournal("-o", "short-precise") // the output has the error
		t.Logf("journal of %s:\n%s", node.Name, output)
	}
}

func (l *Lab) logJournalEnds(t TB) {
	for _, node := range l.Nodes() {
		t.Logf("node %s (%s): end of its journal:\n%s", node.Name, node.Suite, node.lastJournal())
	}
}

// Sweep removes every lab whose owner process has ended.
func Sweep() error {
	entries, err := os.ReadDir(labsFolder)
	if err != nil {
		return err
	}
	groups, err := groupsFolder()
	if err != nil {
		return err
	}
	var all error
	for _, entry := range entries {
		if !entry.IsDir() || owned(entry.Name()) {
			continue
		}
		all = errors.Join(all, remove(entry.Name(), filepath.Join(groups, entry.Name())))
	}

	return all
}

// owned reports whether the process that created the lab still runs.
func owned(name string) bool {
	owner, err := os.ReadFile(filepath.Join(labsFolder, name, "owner"))
	if err != nil {
		return false
	}
	number, err := strconv.Atoi(strings.Fields(string(owner) + " 0")[0])
	if err != nil {
		return false
	}
	now, err := processID(number)

	return err == nil && now == string(owner)
}

// processID returns the process's ID with its start time, because IDs are reused.
func processID(number int) (string, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", number))
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 20 {
		return "", fmt.Errorf("read /proc/%d/stat: %d fields", number, len(fields))
	}

	return fmt.Sprintf("%d %s", number, fields[19]), nil
}

// remove ends the processes of a lab and removes its parts. It ignores missing parts, because the lab's own
// process may remove them at the same time.
func remove(name, groups string) error {
	all := removeGroups(groups)
	_ = os.Remove(priorityGroup(name)) // few labs have one
	ctx := context.Background()
	namespace := filepath.Join("/run/netns", name)
	if _, err := os.Stat(namespace); err == nil {
		err = command(ctx, "ip", "netns", "del", name)
		if _, gone := os.Stat(namespace); !errors.Is(gone, fs.ErrNotExist) {
			all = errors.Join(all, err)
		}
	}
	folder := filepath.Join(labsFolder, name)
	mounts, err := mountsUnder(folder)
	all = errors.Join(all, err)
	for _, mount := range slices.Backward(mounts) { // the newest first
		err := syscall.Unmount(mount, syscall.MNT_DETACH)
		if err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, syscall.ENOENT) {
			all = errors.Join(all, fmt.Errorf("unmount %s: %w", mount, err))
		}
	}
	if err := os.Remove(folder); err != nil && !errors.Is(err, fs.ErrNotExist) {
		all = errors.Join(all, err)
	}

	return all
}

func mountsUnder(folder string) ([]string, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	var found []string
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) > 4 && (fields[4] == folder || strings.HasPrefix(fields[4], folder+"/")) {
			found = append(found, fields[4])
		}
	}

	return found, nil
}
