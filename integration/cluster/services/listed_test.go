//go:build integration

package services_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// apply applies the cluster's file with more tables, and requires an exit status and parts of the output.
func apply(s fixture.ServiceCluster, node *lab.Node, tables string, status int, parts ...string) string {
	s.T.Helper()
	if err := os.WriteFile(filepath.Join(s.Shared(), "services.toml"), []byte(s.Text()+tables), 0o644); err != nil {
		s.T.Fatal(err)
	}

	return s.Require(node, "cssc apply --yes /lab/services.toml", status, parts...)
}

// requireBefore compares two time stamps of units, such as "web.service ActiveEnter".
func requireBefore(s fixture.ServiceCluster, node *lab.Node, earlier, later string) {
	s.T.Helper()
	stamp := func(text string) uint64 {
		unit, event, _ := strings.Cut(text, " ")
		at, _ := strconv.ParseUint(s.Show(node, unit, event+"TimestampMonotonic"), 10, 64)

		return at
	}
	if first, second := stamp(earlier), stamp(later); first == 0 || first > second {
		s.T.Errorf("%s: %s at %d µs, %s at %d µs; want this order", node.Name, earlier, first, later, second)
	}
}

// requireNoFailedRequest requests a page again and again while the action runs.
func requireNoFailedRequest(s fixture.ServiceCluster, url string, action func()) {
	s.T.Helper()
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	counts := make(chan map[bool]int, 1)
	go func() {
		answered := map[bool]int{}
		for ticks := time.Tick(harness.ClientInterval); ctx.Err() == nil; <-ticks {
			_, ok := s.Get(context.WithoutCancel(ctx), url)
			answered[ok]++
		}
		counts <- answered
	}()
	action()
	cancel()
	if answered := <-counts; answered[false] > 0 || answered[true] == 0 {
		s.T.Errorf("%d requests for %s failed and %d succeeded, want no failure", answered[false], url, answered[true])
	}
}

func reboot(s fixture.ServiceCluster, node *lab.Node) {
	s.T.Helper()
	harness.NodeOf(s.T, node).End("systemctl", "--no-block", "reboot")
	node.WaitExit(s.T)
	s.Boot(s.T, node)
}

// TestServiceIsAttachedOnEveryNode lists a web server that is enabled and runs on two nodes, with both versions of systemd. The
// witness lacks it. The master keeps its process, the role and the address move it, and its removal says what the next boot does.
func TestServiceIsAttachedOnEveryNode(t *testing.T) {
	t.Parallel()
	const (
		web     = "web.service"
		address = "cssc-address@" + harness.SharedAddress + ".service"
		service = "[[service]]\nunit = \"web\"\n[[check]]\nname = \"web\"\nunit = \"web.service\"\nhttp = \"http://127.0.0.1:8080/\"\n"
		shared  = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n"
	)
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}}, 4*time.Second)}
	for _, node := range s.Members()[:2] {
		node.WriteFile(t, "/etc/systemd/system/"+web, "[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 "+fixture.WebBrokenFile+
			"\n[Install]\nWantedBy=multi-user.target\n")
		if err := lab.Enable(node, web); err != nil {
			t.Fatal(err)
		}
	}
	s.Boot(t)
	s.HostAddress(t)
	roles := s.WaitRoles()
	first, second := roles.Master, roles.Vice
	s.WaitVotes(first)

	harness.Shell(t, second, "mv /etc/systemd/system/web.service /etc; systemctl daemon-reload")
	apply(s, first, service, 4, second.Name+": ", "service web.service: there is no such unit; install it")
	s.Require(first, "grep -c service /etc/cssc/cssc.toml", 1)
	harness.Shell(t, second, "mv /etc/web.service /etc/systemd/system; systemctl daemon-reload")

	process := s.Show(first, web, "MainPID", "InvocationID")
	requireNoFailedRequest(s, "http://"+first.Address+":8080/", func() {
		plan := apply(s, second, service+shared, 0, "web.service keeps running on "+first.Name+"; stops on "+second.Name, "check web passes on "+first.Name)
		if strings.Contains(plan, "warning") {
			t.Error("the plan must warn of nothing")
		}
	})
	if got := s.Show(first, web, "MainPID", "InvocationID"); got != process {
		t.Errorf("the master runs %s, want %s as before", got, process)
	}
	s.RequireRunning(web, first)
	s.AwaitOutput(first, "cat /run/cssc/guard-members", web)

	s.Require(first, "cssc switchover --yes", 0)
	s.RequireRunning(web, second)
	requireBefore(s, second, web+" ActiveEnter", address+" InactiveExit")
	reboot(s, first)
	s.WaitRoles()
	if got := s.Show(first, web, "ConditionTimestampMonotonic", "UnitFileState"); got != "0 enabled" {
		t.Errorf("after a boot: got %q, want no attempt to start it although it is enabled", got)
	}
	for _, node := range s.Members() {
		s.AwaitOutput(node, "cssc status --check && echo fine", "fine")
		if output := s.Require(node, "cssc verify", 0); strings.Contains(output, web) {
			t.Errorf("cssc verify on %s has a finding", node.Name)
		}
	}

	apply(s, first, shared, 0, "warning: web.service stops on "+second.Name, "is enabled on n1, n2, and starts there at the next boot")
	s.RequireRunning(web)
	s.Require(second, "systemctl show -P WantedBy web", 0, "multi-user.target")
}
