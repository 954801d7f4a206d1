//go:build integration

package integration_test

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// installSlowServices gives a node that is off ten slow services: some at levels, some with the role, and two
// components with callbacks. One of these registers late, so that init waits for it.
func (t *testCluster) installSlowServices(node *lab.Node) {
	t.t.Helper()
	n := &testNode{node, t.t}
	for name, unit := range map[string]struct {
		target      string
		start, stop string
	}{
		"clock":      {"cssc-init-0.target", "0.2", "0.1"},
		"logs":       {"cssc-init-0.target", "0.3", "0.1"},
		"storage":    {"cssc-init-2.target", "0.5", "0.3"},
		"web":        {"cssc-init-3.target", "0.4", "0.2"},
		"postgresql": {"cssc-master-3.target", "0.6", "0.4"},
		"billing":    {"cssc-master-5.target", "0.3", "0.2"},
		"reports":    {"cssc-master-5.target", "0.2", "0.1"},
		"standby":    {"cssc-vice-3.target", "0.3", "0.2"},
	} {
		n.unit(name+".service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep "+unit.start+
			"\nExecStop=/bin/sleep "+unit.stop+"\n[Install]\nWantedBy="+unit.target+"\n")
	}
	n.WriteScript(t.t, "/usr/lib/story/turn", "#!/bin/sh\nif test -e /run/fail-$CSSC_COMPONENT-$CSSC_SEQUENCE; then echo 'no space left' >&2; exit 1; fi\nexec sleep 0.25\n")
	for name, positions := range map[string]string{
		"naming": "--init 0 --init last --promote 0 --promote last --demote 0 --demote last --shut last",
		"config": "--init 1 --promote 2 --demote 0 --shut 1",
	} {
		delay := "0"
		if name == "config" {
			delay = "2"
		}
		n.unit(name+".service", "[Unit]\nAfter=cssc-agent.service\n[Service]\nType=notify\nExecStartPre=/bin/sleep "+delay+
			"\nExecStart=/usr/bin/cssc run-callback --component "+name+" "+positions+" -- /usr/lib/story/turn\n[Install]\nWantedBy=multi-user.target\n")
	}
}

type drawing struct {
	Title    string `json:"title"`
	NotShown []struct {
		Node string `json:"node"`
	} `json:"not_shown"`
	Runs []levels.RunRecord `json:"runs"`
}

// text returns the runs of the drawing as text.
func (d drawing) text() string {
	list := []string{d.Title}
	for _, run := range d.Runs {
		list = append(list, fmt.Sprintf("%s %v %s", run.Node, run.Sequence, run.Outcome))
	}
	for _, node := range d.NotShown {
		list = append(list, node.Node+" not shown")
	}

	return strings.Join(list, "; ")
}

// has reports whether the drawing has a run of the sequence on the node.
func (d drawing) has(node *lab.Node, sequence levels.Sequence) bool {
	return slices.ContainsFunc(d.Runs, func(run levels.RunRecord) bool {
		return string(run.Node) == node.Name && run.Sequence == sequence
	})
}

// plotRun runs cssc plot for the node's newest run of the sequence, and keeps the picture in the test's
// artifacts.
func (t *testCluster) plotRun(node *lab.Node, sequence levels.Sequence, name string) drawing {
	t.t.Helper()
	var runs []levels.RunRecord
	t.decode(node.Run(t.t, "cssc", "history", "-n", "0", "--json"), &runs)
	index := slices.IndexFunc(runs, func(run levels.RunRecord) bool { return run.Sequence == sequence })
	if index < 0 {
		t.t.Fatalf("%s has no run of %v in its history", node.Name, sequence)
	}
	number := strconv.FormatUint(uint64(runs[index].Run), 10)
	var document drawing
	t.decode(node.Run(t.t, "cssc", "plot", number, "--json"), &document)
	picture := node.Run(t.t, "cssc", "plot", number)
	for decoder := xml.NewDecoder(strings.NewReader(picture)); ; {
		if _, err := decoder.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.t.Fatalf("%s drew what is no XML: %v\n%s", node.Name, err, picture)
		}
	}
	file := filepath.Join(t.t.ArtifactDir(), name+"-by-"+node.Name+".svg")
	if err := os.WriteFile(file, []byte(picture), 0o644); err != nil {
		t.t.Fatal(err)
	}

	return document
}

func (t *testCluster) decode(text string, into any) {
	t.t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.t.Fatalf("%v: %s", err, text)
	}
}

// TestTransitionsAreDrawnByEveryNode draws the init of a cluster, a switchover, and a takeover whose first
// candidate fails, on every running node. All drawings are equal, have the runs of all nodes that took part,
// and name the node that is off.
func TestTransitionsAreDrawnByEveryNode(t *testing.T) {
	t.Parallel()
	f := newStoppedCluster(t, lab.ClusterConfig{
		Size: 3, More: "\n[[component]]\nname = \"config\"\nrequired = [\"init:1\"]\n",
	}, 2*time.Second)
	for _, node := range f.Members() {
		f.installSlowServices(node)
	}
	f.Boot(t)
	first := f.waitStable()
	for _, node := range f.Members() {
		picture := f.plotRun(node, levels.Init, "init")
		if !picture.has(first.master, levels.Init) || !picture.has(first.vice, levels.Init) || len(picture.NotShown) > 0 {
			t.Errorf("init, drawn by %s: got %s", node.Name, picture.text())
		}
	}

	f.fault("switchover")
	first.master.Run(t, "cssc", "switchover", "--yes")
	second := f.waitStable()
	want := ""
	for _, node := range []*lab.Node{first.master, first.vice} {
		sequence := levels.Demote
		if node == first.vice {
			sequence = levels.Promote
		}
		picture := f.plotRun(node, sequence, "switchover")
		if want = cmp.Or(want, picture.text()); picture.text() != want {
			t.Errorf("switchover, drawn by %s: got %s, want as the other: %s", node.Name, picture.text(), want)
		}
		if picture.Title != fmt.Sprintf("switchover from %s to %s", first.master.Name, second.master.Name) ||
			!picture.has(first.master, levels.Demote) || !picture.has(second.master, levels.Promote) || !picture.has(second.vice, levels.Promote) ||
			picture.has(first.master, levels.Init) || picture.has(first.vice, levels.Init) {
			t.Errorf("switchover, drawn by %s: got %s", node.Name, picture.text())
		}
	}
	if blamed := second.master.Run(t, "cssc", "blame", "--all"); !strings.Contains(blamed, "postgresql.service") {
		t.Errorf("blame of the switchover: got\n%s", blamed)
	}

	f.fault("the master is lost and the vice fails")
	third := f.spares(second)[0]
	second.vice.Run(t, "touch", "/run/fail-naming-promote")
	second.master.PowerCut(t)
	from := second.vice
	if view := f.waitView(third, "the master", func(v lab.View) bool { return v.Role == "master" && v.Sequence == "" }); view.Term == second.term+1 {
		f.requireVice(second, clusterRoles{master: third}) // it was faster than the vice
		from = second.master
	}
	picture := f.plotRun(third, levels.Promote, "failover")
	if picture.Title != fmt.Sprintf("failover from %s to %s", from.Name, third.Name) || len(picture.NotShown) != 1 {
		t.Errorf("failover, drawn by %s: got %s", third.Name, picture.text())
	}
}
