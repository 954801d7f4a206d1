//go:build integration

package clients_test

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// porterNote is the file that keeps the doors of a node closed.
const porterNote = "/etc/porter/closed"

func porterLanguages() []string { return []string{"c", "go", "python", "shell"} }

// porters is a cluster with nodes of each suite. All run the example service in every language.
type porters struct {
	*lab.Cluster

	t *testing.T
	// want has the expected log of each porter of a node, the same in every language.
	want map[string][]string
}

func newPorters(t *testing.T, size int, extra lab.Extra) *porters {
	t.Helper()
	p := &porters{lab.NewCluster(t, lab.ClusterConfig{Size: size, Extra: extra, Mastership: fmt.Sprintf("lease = %q\n", harness.CalmLease)}), t, map[string][]string{}}
	inC := harness.SourcePath(t, fixture.PorterFolder, "c")
	// Parallel tests build into the same folder.
	if output, err := exec.CommandContext(t.Context(), "flock", inC, "make", "-s", "-C", inC).CombinedOutput(); err != nil {
		t.Fatalf("make -C %s: %v\n%s", inC, err, output)
	}
	programs := map[string]string{
		"porter-c":      harness.SourcePath(t, "build/porter/porter-c"),
		"porter-go":     lab.BuildProgram(t, "./"+fixture.PorterFolder+"/go"),
		"porter-python": harness.SourcePath(t, fixture.PorterFolder, "python/porter-python"),
		"porter-shell":  harness.SourcePath(t, fixture.PorterFolder, "shell/porter-shell"),
	}
	for _, node := range p.Members() {
		node.Copy(t, harness.SourcePath(t, "build/porter/libcssc/libcssc.so.0"), "/usr/lib/libcssc.so.0")
		for name, program := range programs {
			node.Copy(t, program, "/usr/local/bin/"+name)
		}
		for _, language := range porterLanguages() {
			unit := "porter-" + language + ".service"
			node.Copy(t, harness.SourcePath(t, fixture.PorterFolder, language, unit), "/etc/systemd/system/"+unit)
			if err := lab.Enable(node, unit); err != nil {
				t.Fatal(err)
			}
		}
	}

	return p
}

// waitLog waits until every porter of a node has appended exactly these lines. It checks that the doors are
// open with the term, or closed if it is 0.
func (p *porters) waitLog(node *lab.Node, open int, lines ...string) {
	p.t.Helper()
	p.want[node.Name] = append(p.want[node.Name], lines...)
	want, wantDoor := strings.Join(p.want[node.Name], "\n")+"\n", ""
	if open != 0 {
		wantDoor = fmt.Sprintf("term %d\n", open)
	}
	for _, language := range porterLanguages() {
		lab.Eventually(p.t, harness.SettleLimit, node.Name+": the porter in "+language, func() error {
			story := node.ReadFile(p.t, "/var/lib/porter-"+language+"/story")
			door := node.ReadFile(p.t, "/run/porter-"+language+"/open")
			if story != want || door != wantDoor {
				return fmt.Errorf("got door %q and story\n%swant door %q and story\n%s", door, story, wantDoor, want)
			}

			return nil
		})
	}
}

// waitView waits until the view of the node's agent meets the condition.
func (p *porters) waitView(node *lab.Node, what string, is func(lab.View) bool) {
	p.t.Helper()
	lab.Eventually(p.t, harness.SettleLimit, node.Name+" "+what, func() error {
		view, err := node.View(p.t.Context())
		if err == nil && !is(view) {
			err = fmt.Errorf("it is %+v", view)
		}

		return err
	})
}

// waitSettled waits until the master and the vice are up, and the master has received that.
func (p *porters) waitSettled(master, vice *lab.Node) {
	p.t.Helper()
	for node, role := range map[*lab.Node]string{master: "master", vice: "vice"} {
		p.waitView(node, "is up as the "+role, func(view lab.View) bool {
			return view.Role == role && view.State == "up" && view.Sequence == ""
		})
	}
	lab.Eventually(p.t, harness.SettleLimit, master.Name+" to receive it", func() error { return harness.CheckMasterView(p.t.Context(), master, p.Members()) })
}

// kill kills the porters of a node, which systemd restarts.
func (p *porters) kill(node *lab.Node) {
	p.t.Helper()
	node.Run(p.t, "systemctl", "kill", "--signal=KILL", "porter-*.service")
}

// waitDoors returns the node whose doors are all open, once that is another one than former. No door may be open on two nodes.
func (p *porters) waitDoors(former *lab.Node) (master *lab.Node) {
	p.t.Helper()
	lab.Eventually(p.t, harness.SettleLimit, "the doors of a new master", func() (err error) {
		for _, language := range porterLanguages() {
			isOpen := func(node *lab.Node) bool { return node.ReadFile(p.t, "/run/porter-"+language+"/open") != "" }
			at := slices.IndexFunc(p.Members(), func(node *lab.Node) bool { return node != former && isOpen(node) })
			if at < 0 {
				err = errors.New("no door of the porter in " + language)

				continue
			}
			master = p.Members()[at]
			if slices.ContainsFunc(p.Members(), func(node *lab.Node) bool { return node != master && isOpen(node) }) {
				p.t.Fatalf("the door of the porter in %s is open on %s and on another node", language, master.Name)
			}
		}

		return err
	})

	return master
}

// waitHealthy waits until cssc status --check passes on all nodes.
func (p *porters) waitHealthy() {
	p.t.Helper()
	for _, node := range p.Members() {
		lab.Eventually(p.t, harness.SettleLimit, node.Name+" is healthy", func() error {
			output, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && code != 0 {
				err = errors.New(output)
			}

			return err
		})
	}
}

// keepClosed writes the file that keeps the doors of a node closed.
func (p *porters) keepClosed(node *lab.Node, reason string) {
	p.t.Helper()
	node.WriteFile(p.t, porterNote, reason+"\nand more\n")
}

// allowOpen removes the file.
func (p *porters) allowOpen(node *lab.Node) {
	p.t.Helper()
	node.Run(p.t, "rm", porterNote)
}

// registered waits until all porters of a node are registered at all their levels.
func (p *porters) registered(node *lab.Node) {
	p.t.Helper()
	lab.Eventually(p.t, harness.SettleLimit, node.Name+": registrations", func() error {
		output, _, err := node.Exec("cssc", "registrations")
		// A registration is one line that has the name twice, as component and as unit.
		if got := strings.Count(output, "\tporter-") / 2; err == nil && got < 6*len(porterLanguages()) {
			err = fmt.Errorf("only %d\n%s", got, output)
		}

		return err
	})
}

// TestPortersBehaveAlike runs the example service in C, Go, Python and shell at the same time on both suites,
// through init, a failure and its retry, restarts of agent, bus and service, switchovers, a failed promote
// and a shutdown. All write the same log.
func TestPortersBehaveAlike(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 2, lab.WithPython)
	n1, n2 := p.Members()[0], p.Members()[1]
	p.keepClosed(n1, "the floor is wet")
	p.Boot(t)
	p.waitLog(n2, 0, "init 0 vice 1 done", "init last vice 1 done") // a vice does not wait for the master
	p.initFails(n1)
	p.waitLog(n1, 1, "init 0 master 1 done", "init last master 1 done")
	p.waitSettled(n1, n2)

	// The agent restarts on one node, the bus on the other. All porters register again.
	n1.Run(t, "systemctl", "restart", harness.AgentUnit)
	n2.Run(t, "systemctl", "restart", "dbus.service")
	p.waitSettled(n1, n2)
	p.registered(n1)
	p.registered(n2)

	n1.Run(t, "cssc", "switchover", "--yes")
	p.waitLog(n2, 2, "promote 0 master 2 done", "promote last master 2 done")
	p.waitLog(n1, 0, "demote 0 master 1 done", "promote 0 vice 2 done", "promote last vice 2 done")
	p.waitSettled(n2, n1)

	// A killed porter opens its door again after the restart.
	p.kill(n2)
	p.waitLog(n2, 2, "catch-up init 0 master 2 done", "catch-up init last master 2 done",
		"catch-up promote 0 master 2 done", "catch-up promote last master 2 done")
	p.registered(n2)

	p.promoteFails(n2, n1)

	n1.Run(t, "cssc", "shutdown", "--noboot", "--yes")
	p.waitView(n1, "is down", func(view lab.View) bool { return view.State == "down" })
	p.requireSameLog(n1, false, "shut 0")
}

// TestPortersKeepOneDoorOpen lets the master's porters refuse a catch-up, and then stops the agent of the next master.
func TestPortersKeepOneDoorOpen(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 3, lab.WithPython)
	p.Boot(t)
	first := p.waitDoors(nil)
	p.waitHealthy()

	p.keepClosed(first, "the key is lost")
	p.kill(first)
	second := p.waitDoors(first)
	p.allowOpen(first)
	p.waitHealthy()

	second.Signal(t, harness.AgentUnit, "STOP")
	p.waitDoors(second)
	second.Signal(t, harness.AgentUnit, "CONT")
	p.waitHealthy()
	p.registered(second)
	p.waitDoors(second)
}

// initFails makes all porters of a node fail, kills the agent, and retries.
func (p *porters) initFails(node *lab.Node) {
	p.t.Helper()
	p.waitLog(node, 0, "init 0 master 1 failed: the floor is wet")
	p.waitView(node, "is held", func(view lab.View) bool { return view.Phase == "held" })
	output := node.Run(p.t, "cssc", "status")
	for _, language := range porterLanguages() {
		if !strings.Contains(output, "porter-"+language) || !strings.Contains(output, "the floor is wet") {
			p.t.Errorf("cssc status does not say that porter-%s failed and why:\n%s", language, output)
		}
	}
	node.Signal(p.t, harness.AgentUnit, "KILL")
	p.allowOpen(node)
	lab.Eventually(p.t, harness.SettleLimit, "retry", func() error {
		output, code, err := node.Exec("cssc", "sequence", "retry")
		if err == nil && code != 0 {
			err = errors.New(output)
		}

		return err
	})
}

// promoteFails makes the promote of the next master fail, and the old one takes over again. The first failure
// cancels the other invocations, so not all porters record a failure.
func (p *porters) promoteFails(master, other *lab.Node) {
	p.t.Helper()
	p.keepClosed(other, "painting")
	output, code, err := master.Exec("cssc", "switchover", "--yes")
	if err != nil || code != 1 || !strings.Contains(output, "lost the role before it was ready") {
		p.t.Errorf("cssc switchover: status %d (%v), want a failure that says where:\n%s", code, err, output)
	}
	if output := master.Run(p.t, "cssc", "explain", other.Name); !strings.Contains(output, "painting") {
		p.t.Errorf("cssc explain %s does not say why:\n%s", other.Name, output)
	}
	p.waitView(master, "leads again", func(view lab.View) bool { return view.Role == "master" && view.Ready && view.Sequence == "" })
	p.requireSameLog(master, true, "demote 0 master ", "promote last master ")
	p.requireSameLog(other, false, "demote 0 master ")
	p.allowOpen(other)
}

// maybe matches the lines of a failed promote that only some porters write: those of a canceled level, and
// the vice's run after its new election.
var maybe = regexp.MustCompile(`(?m)^(.* failed: painting|promote (0|last) vice [34] done)\n`)

// requireSameLog waits until every porter of a node has written the same, with a new line for each prefix,
// and until all doors are open or all closed.
func (p *porters) requireSameLog(node *lab.Node, open bool, begins ...string) {
	p.t.Helper()
	lab.Eventually(p.t, harness.SettleLimit, node.Name+": the same in all languages", func() error {
		stories := map[string]string{}
		for _, language := range porterLanguages() {
			story := node.ReadFile(p.t, "/var/lib/porter-"+language+"/story")
			stories[maybe.ReplaceAllString(story, "")] = language
			if is := node.ReadFile(p.t, "/run/porter-"+language+"/open") != ""; is != open {
				return fmt.Errorf("the door of porter-%s is open: %v, want %v; stories by language: %v", language, is, open, stories)
			}
		}
		if len(stories) != 1 {
			return fmt.Errorf("the stories differ: %v", stories)
		}
		for story := range stories {
			lines := strings.Split(strings.TrimSuffix(story, "\n"), "\n")
			fresh := lines[min(len(p.want[node.Name]), len(lines)):]
			for _, begin := range begins {
				if harness.Find(fresh, strings.TrimSpace(begin), 0) < 0 {
					return fmt.Errorf("no line %q in %q", begin, fresh)
				}
			}
			p.t.Logf("%s: %q", node.Name, fresh)
			p.want[node.Name] = lines
		}

		return nil
	})
}
