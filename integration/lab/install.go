package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// Install installs the files of "make install" in the node and enables the agent's unit. If the node runs,
// the caller reloads systemd.
func (n *Node) Install(t TB) {
	t.Helper()
	tree, err := InstallTree()
	if err != nil {
		t.Fatalf("install cssc into node %s: %v", n.Name, err)
	}
	n.InstallFrom(t, tree)
	err = command(context.Background(), "chroot", n.Root(), "/bin/sh", "-c",
		"systemctl --quiet enable cssc-agent.service && journalctl --update-catalog")
	if err != nil {
		t.Fatalf("install cssc into node %s: %v", n.Name, err)
	}
}

// InstallFrom copies a tree of [InstallTree] or [CommitTree] into the node. Running programs continue.
func (n *Node) InstallFrom(t TB, tree string) {
	t.Helper()
	if err := command(context.Background(), "cp", "-a", "--remove-destination", tree+"/.", n.Root()+"/"); err != nil {
		t.Fatalf("install cssc into node %s: %v", n.Name, err)
	}
}

// Enable does what "systemctl enable" does, for a node in any state.
func Enable(n *Node, units ...string) error {
	argv := append([]string{n.Root(), "systemctl", "--quiet", "enable"}, units...)

	return command(context.Background(), "chroot", argv...)
}

// InstallTree runs "make build install install-python" into a folder of build/, once for all processes with the same sources, and
// returns the folder. CSSC_TREE names one to use instead.
func InstallTree() (string, error) {
	if tree := os.Getenv("CSSC_TREE"); tree != "" {
		return tree, nil
	}

	return buildWorkTree("cssc", func(source, into string) []string {
		// Processes with other sources use build/bin too.
		return []string{
			"flock", filepath.Join(source, "build", "install.lock"),
			"make", "-s", "-C", source, "build", "install", "install-python", "DESTDIR=" + into,
		}
	})
}

// The commits of released versions, for [CommitTree] and [Packages].
const (
	// FirstRelease is 0.1, whose stored files must still open. Its nodes need [NodeConfig.DBusDaemon].
	FirstRelease = "e0a7443"
	// SixthRelease is 0.6, the newest release that is too old to run beside this one.
	SixthRelease = "9a996ca8"
	// LastRelease is 0.7, the only one that "make test" builds.
	LastRelease = "95210172"
)

// CommitTree is InstallTree for another commit of this repository. The tree is kept in the cache. Its programs have the version of
// the packages, by which an agent knows a node that is too old.
func CommitTree(commit string) (string, error) {
	return buildCommit(commit, "tree", func(source, into string) []string {
		return []string{"make", "-s", "-C", source, "build", "install", "VERSION=" + PackageVersion(commit), "DESTDIR=" + into}
	})
}

// CommitProgram is BuildProgram for another commit of this repository. The program is kept in the cache.
func CommitProgram(commit, pkg string) (string, error) {
	name := filepath.Base(pkg)
	folder, err := buildCommit(commit, name, func(source, into string) []string {
		return []string{"env", "CGO_ENABLED=0", "go", "build", "-C", source, "-trimpath", "-o", filepath.Join(into, name), pkg}
	})

	return filepath.Join(folder, name), err
}

// buildCommit returns the folder in the cache that a command has made from the source of a commit.
func buildCommit(commit, name string, build func(source, into string) []string) (string, error) {
	top, err := Repository()
	if err != nil {
		return "", err
	}
	ctx := context.Background()

	return cached(ctx, name+"-"+commit, func(into string) error {
		source := into + ".source"
		defer func() { _ = os.RemoveAll(source) }()
		if err := os.MkdirAll(source, 0o755); err != nil {
			return err
		}
		// The checkout may belong to another user.
		if err := command(ctx, "git", "-c", "safe.directory=*", "-C", top, "archive", "-o", source+"/source.tar", commit); err != nil {
			return fmt.Errorf("%w\nif the clone has no history: git fetch --unshallow", err)
		}
		if err := command(ctx, "tar", "-C", source, "-xf", source+"/source.tar"); err != nil {
			return err
		}
		argv := build(source, into)

		return command(ctx, argv[0], argv[1:]...)
	})
}

// Repository returns the top folder of the source tree from which the process was started.
func Repository() (string, error) {
	folder, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; ; folder = filepath.Dir(folder) {
		if _, err = os.Stat(filepath.Join(folder, "go.mod")); err == nil {
			return folder, nil
		}
		if folder == "/" {
			return "", errors.New("no go.mod here or above: run this inside the source tree")
		}
	}
}

// BuildProgram compiles a package of this module statically into build/, once a process, and returns the
// program's path.
func BuildProgram(t TB, pkg string) string {
	t.Helper()
	top, err := Repository()
	if err != nil {
		t.Fatalf("build %s: %v", pkg, err)
	}
	program := filepath.Join(top, "build", "test", filepath.Base(pkg))
	if _, isBuilt := builtPrograms.Load(pkg); isBuilt {
		return program
	}
	unlock, err := lock(context.Background(), filepath.Join(top, "build", "program.lock"))
	if err != nil {
		t.Fatalf("build %s: %v", pkg, err)
	}
	defer unlock()
	process := exec.CommandContext(context.Background(), "go", "build", "-trimpath", "-o", program, pkg)
	process.Dir, process.Env = top, append(os.Environ(), "CGO_ENABLED=0")
	if output, err := process.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", pkg, err, output)
	}
	builtPrograms.Store(pkg, true)

	return program
}

//nolint:gochecknoglobals // one build per process is the purpose
var builtPrograms sync.Map

// diskJournal reads the journal files of a node that is off.
func (n *Node) diskJournal(args ...string) (string, error) {
	all := append([]string{"--no-pager", "-D", filepath.Join(n.Root(), "var/log/journal")}, args...)
	output, err := exec.CommandContext(context.Background(), "journalctl", all...).CombinedOutput()
	if err != nil {
		return string(output), fmt.Errorf("journalctl %s: %w", strings.Join(args, " "), err)
	}

	return string(output), nil
}
