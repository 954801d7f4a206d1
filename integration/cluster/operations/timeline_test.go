//go:build integration

package operations_test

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

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// installSlowServices gives a node that is off ten slow services: some at levels, some with the role, and two
// components with callbacks. One of these registers late, so that init waits for it.
func installSlowServices(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	n := harness.NodeOf(c.T, node)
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
		n.InstallUnit(name+".service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep "+unit.start+
			"\nExecStop=/bin/sleep "+unit.stop+"\n[Install]\nWantedBy="+unit.target+"\n")
	}
	n.WriteScript(c.T, "/usr/lib/story/turn", "#!/bin/sh\nif test -e /run/fail-$CSSC_COMPONENT-$CSSC_SEQUENCE; then echo 'no space left' >&2; exit 1; fi\nexec sleep 0.25\n")
	for name, positions := range map[string]string{
		"naming": "--init 0 --init last --promote 0 --promote last --demote 0 --demote last --shut last",
		"config": "--init 1 --promote 2 --demote 0 --shut 1",
	} {
		delay := "0"
		if name == "config" {
			delay = "2"
		}
		n.InstallUnit(name+".service", "[Unit]\nAfter=cssc-agent.service\n[Service]\nType=notify\nExecStartPre=/bin/sleep "+delay+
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
func plotRun(c *harness.Cluster, node *lab.Node, sequence levels.Sequence, name string) drawing {
	c.T.Helper()
	var runs []levels.RunRecord
	decode(c, node.Run(c.T, "cssc", "history", "-n", "0", "--json"), &runs)
	index := slices.IndexFunc(runs, func(run levels.RunRecord) bool { return run.Sequence == sequence })
	if index < 0 {
		c.T.Fatalf("%s has no run of %v in its history", node.Name, sequence)
	}
	number := strconv.FormatUint(uint64(runs[index].Run), 10)
	var document drawing
	decode(c, node.Run(c.T, "cssc", "plot", number, "--json"), &document)
	picture := node.Run(c.T, "cssc", "plot", number)
	for decoder := xml.NewDecoder(strings.NewReader(picture)); ; {
		if _, err := decoder.Token(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			c.T.Fatalf("%s drew what is no XML: %v\n%s", node.Name, err, picture)
		}
	}
	file := filepath.Join(c.T.ArtifactDir(), name+"-by-"+node.Name+".svg")
	if err := os.WriteFile(file, []byte(picture), 0o644); err != nil {
		c.T.Fatal(err)
	}

	return document
}

func decode(c *harness.Cluster, text string, into any) {
	c.T.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		c.T.Fatalf("%v: %s", err, text)
	}
}

// TestTransitionsAreDrawnByEveryNode draws the init of a cluster, a switchover, and a takeover whose first
// candidate fails, on every running node. All drawings are equal, have the runs of all nodes that took part,
// and name the node that is off.
func TestTransitionsAreDrawnByEveryNode(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{
		Size: 3, More: "\n[[component]]\nname = \"config\"\nrequired = [\"init:1\"]\n",
	}, 2*time.Second)
	for _, node := range f.Members() {
		installSlowServices(f, node)
	}
	f.Boot(t)
	first := f.WaitStable()
	for _, node := range f.Members() {
		picture := plotRun(f, node, levels.Init, "init")
		if !picture.has(first.Master, levels.Init) || !picture.has(first.Vice, levels.Init) || len(picture.NotShown) > 0 {
			t.Errorf("init, drawn by %s: got %s", node.Name, picture.text())
		}
	}

	f.Fault("switchover")
	first.Master.Run(t, "cssc", "switchover", "--yes")
	second := f.WaitStable()
	want := ""
	for _, node := range []*lab.Node{first.Master, first.Vice} {
		sequence := levels.Demote
		if node == first.Vice {
			sequence = levels.Promote
		}
		picture := plotRun(f, node, sequence, "switchover")
		if want = cmp.Or(want, picture.text()); picture.text() != want {
			t.Errorf("switchover, drawn by %s: got %s, want as the other: %s", node.Name, picture.text(), want)
		}
		if picture.Title != fmt.Sprintf("switchover from %s to %s", first.Master.Name, second.Master.Name) ||
			!picture.has(first.Master, levels.Demote) || !picture.has(second.Master, levels.Promote) || !picture.has(second.Vice, levels.Promote) ||
			picture.has(first.Master, levels.Init) || picture.has(first.Vice, levels.Init) {
			t.Errorf("switchover, drawn by %s: got %s", node.Name, picture.text())
		}
	}
	if blamed := second.Master.Run(t, "cssc", "blame", "--all"); !strings.Contains(blamed, "postgresql.service") {
		t.Errorf("blame of the switchover: got\n%s", blamed)
	}

	f.Fault("the master is lost and the vice fails")
	third := f.Spares(second)[0]
	second.Vice.Run(t, "touch", "/run/fail-naming-promote")
	second.Master.PowerCut(t)
	from := second.Vice
	if view := f.WaitView(third, "the master", func(v lab.View) bool { return v.Role == "master" && v.Sequence == "" }); view.Term == second.Term+1 {
		f.RequireVice(second, harness.Roles{Master: third}) // it was faster than the vice
		from = second.Master
	}
	picture := plotRun(f, third, levels.Promote, "failover")
	if picture.Title != fmt.Sprintf("failover from %s to %s", from.Name, third.Name) || len(picture.NotShown) != 1 {
		t.Errorf("failover, drawn by %s: got %s", third.Name, picture.text())
	}
}
