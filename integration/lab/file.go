package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// path returns the host's path of a file in the node: in the file system of its processes while it runs,
// otherwise on its disk. It bypasses the faults of the state disk.
func (n *Node) path(path string) string {
	isOnStateDisk := n.disk != nil && strings.HasPrefix(path, stateDirectory+"/")
	if run := n.current(); !run.ended() && run.pid != 0 && !isOnStateDisk {
		return filepath.Join(fmt.Sprintf("/proc/%d/root", run.pid), path)
	}

	return filepath.Join(n.Root(), path)
}

// WriteFile writes a file of the node and creates its folders. The path must not cross absolute symbolic
// links.
func (n *Node) WriteFile(t TB, path, text string) {
	t.Helper()
	n.writeFile(t, path, []byte(text), 0o644)
}

// WriteScript is WriteFile for an executable file.
func (n *Node) WriteScript(t TB, path, text string) {
	t.Helper()
	n.writeFile(t, path, []byte(text), 0o755)
}

// WriteFiles writes those files whose name is an absolute path. One that begins with "#!" is executable.
func (n *Node) WriteFiles(t TB, files map[string]string) {
	t.Helper()
	for path, text := range files {
		switch {
		case path[0] != '/':
		case strings.HasPrefix(text, "#!"):
			n.WriteScript(t, path, text)
		default:
			n.WriteFile(t, path, text)
		}
	}
}

func (n *Node) writeFile(t TB, path string, text []byte, mode os.FileMode) {
	t.Helper()
	name := n.path(path)
	err := os.MkdirAll(filepath.Dir(name), 0o755)
	if err == nil {
		err = os.WriteFile(name, text, mode)
	}
	if err == nil {
		err = os.Chmod(name, mode)
	}
	if err != nil {
		t.Fatalf("node %s: write file: %v", n.Name, err)
	}
}

// ReadFile returns the content of a file of the node, or "" if it does not exist.
func (n *Node) ReadFile(t TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(n.path(path))
	if err != nil && !os.IsNotExist(err) {
		t.Fatalf("node %s: read file: %v", n.Name, err)
	}

	return string(text)
}

// Copy copies a file of the host into the node with its mode.
func (n *Node) Copy(t TB, hostPath, nodePath string) {
	t.Helper()
	text, err := os.ReadFile(hostPath)
	if err != nil {
		t.Fatalf("node %s: copy: %v", n.Name, err)
	}
	info, err := os.Stat(hostPath)
	if err != nil {
		t.Fatalf("node %s: copy: %v", n.Name, err)
	}
	n.writeFile(t, nodePath, text, info.Mode().Perm())
}

// Journal returns the output of journalctl in the node, after the journal has received all messages sent so
// far. If the node is off, it reads the journal files.
func (n *Node) Journal(t TB, args ...string) string {
	t.Helper()
	if n.Running() {
		n.Run(t, "journalctl", "--sync")

		return n.Run(t, append([]string{"journalctl", "--no-pager"}, args...)...)
	}
	output, err := n.diskJournal(args...)
	if err != nil {
		t.Fatalf("node %s: journal: %v", n.Name, err)
	}

	return output
}

// lastJournal returns the end of the journal in any state of the node.
func (n *Node) lastJournal() string {
	args := []string{"-o", "short-monotonic", "-n", "80"}
	if n.Running() {
		output, _, err := n.Exec(append([]string{"journalctl", "--no-pager"}, args...)...)
		if err == nil {
			return output
		}
	}
	output, err := n.diskJournal(args...)
	if err != nil {
		return strings.TrimSpace(output + err.Error())
	}

	return output
}
