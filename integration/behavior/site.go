package behavior

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior/life"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	serverPackage = "./integration/behavior/server"
	serviceURL    = "http://" + address + ":8080/"
	// setUpLimit bounds each wait before the event.
	setUpLimit = 90 * time.Second
	// askLimit bounds a command of cssc that only reads.
	askLimit = 10 * time.Second
)

// site is the cluster of one cell.
type site struct {
	*lab.Cluster

	t    lab.TB
	kind kind
}

// newSite returns when a client is served, and the status passes on all nodes.
func newSite(ctx context.Context, t lab.TB, k kind, version Version) *site {
	t.Helper()
	config, err := version.install()
	if err != nil {
		t.Fatalf("build cssc: %v", err)
	}
	config.Size, config.Suite, config.Extra, config.More = 3, lab.Trixie, k.image(), k.config()
	s := &site{Cluster: lab.NewCluster(t, config), t: t, kind: k}
	s.HostAddress(t)
	s.fillShared()
	for _, node := range s.Nodes() {
		node.WriteFiles(t, k)
		node.RunInRoot(t, k.setUp())
	}
	t.Cleanup(func() { s.LogJournals(t) })
	for _, node := range s.Nodes() {
		node.PowerOn(t)
	}
	if k["import"] != "" {
		s.await(ctx, "the empty cluster", s.statusPasses)
		t.Logf("the import:\n%s", s.Nodes()[0].Run(t, "sh", "-ec", "exec 2>&1; { "+k["import"]+"} >/run/new.toml; cat /run/new.toml; cssc apply --yes /run/new.toml"))
	}
	s.awaitService(ctx)
	if k.hasGroup() && !slices.Equal(s.holders(address), s.holders(otherAddress)) {
		s.master().Run(t, "cssc", "switchover", "--to", s.master().Name, "--yes")
		s.awaitService(ctx)
	}
	if version.UpgradedTo != "" {
		for _, node := range s.Nodes() {
			node.InstallPackages(t, packagesOf(version.UpgradedTo), "cssc", "cssc-agent")
			s.awaitService(ctx)
		}
	}
	for command := range strings.Lines(k["past"]) {
		t.Logf("before the event, on %s: %s", s.master().Name, command)
		s.master().Run(t, "sh", "-ec", command)
		s.awaitService(ctx)
	}

	return s
}

func (s *site) fillShared() {
	program, err := os.ReadFile(lab.BuildProgram(s.t, serverPackage))
	err = errors.Join(err, os.WriteFile(filepath.Join(s.Shared(), "server"), program, 0o755))
	for _, folder := range []string{life.Folder, "faults", "jobs"} {
		err = errors.Join(err, os.Mkdir(filepath.Join(s.Shared(), folder), 0o755))
	}
	if err != nil {
		s.t.Fatalf("fill the shared folder: %v", err)
	}
}

// await pauses between its attempts, because other cells need the processor.
func (s *site) await(ctx context.Context, what string, check func(context.Context) error) {
	lab.Eventually(s.t, setUpLimit, what, func() error {
		err := check(ctx)
		if err != nil && !lab.Pause(ctx, time.Second) {
			s.t.Fatalf("%v", ctx.Err())
		}

		return err
	})
}

func (s *site) awaitService(ctx context.Context) {
	s.await(ctx, "the service", func(ctx context.Context) error {
		if answer, ok := s.Get(ctx, serviceURL); !ok {
			return fmt.Errorf("the client gets %q", answer)
		}

		return s.statusPasses(ctx)
	})
}

// ask runs a command of cssc that only reads.
func ask(ctx context.Context, node *lab.Node, args ...string) (output string, passes bool) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	output, code, err := node.ExecContext(ctx, append([]string{"cssc"}, args...)...)
	if err != nil {
		output += err.Error()
	}

	return output, code == 0
}

func (s *site) statusPasses(ctx context.Context) error {
	for _, node := range s.Nodes() {
		if output, passes := ask(ctx, node, "status", "--check"); !passes {
			return fmt.Errorf("the status fails on %s:\n%s", node.Name, output)
		}
	}

	return nil
}

// holders returns the names of the nodes that have the address.
func (s *site) holders(ip string) (names []string) {
	for _, node := range s.Nodes() {
		if node.HasAddress(ip) {
			names = append(names, node.Name)
		}
	}

	return names
}

// master returns the node with the service's address.
func (s *site) master() *lab.Node {
	holders := s.holders(address)
	if len(holders) != 1 {
		s.t.Fatalf("the address is on %v", holders)
	}

	return s.Member(s.t, holders[0])
}

func (s *site) lives() []life.Life {
	all, err := life.Read(filepath.Join(s.Shared(), life.Folder))
	if err != nil {
		s.t.Fatalf("read the processes: %v", err)
	}

	return all
}

// jobRuns returns for each node when the job of a timer has last succeeded there.
func (s *site) jobRuns() map[string]time.Time {
	runs := map[string]time.Time{}
	for _, node := range s.Nodes() {
		if info, err := os.Stat(filepath.Join(s.Shared(), "jobs", node.Name)); err == nil {
			runs[node.Name] = info.ModTime()
		}
	}

	return runs
}
