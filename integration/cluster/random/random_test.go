//go:build integration

package random_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/internal/settings"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// randomTime is for how long "make test-all" begins sequences.
	randomTime  = 20 * time.Second
	randomSteps = 5 // of a sequence
)

// nextClientAddress is the other address that settings.Values draws in the client network.
const nextClientAddress = "198.51.100.101"

// randomChanges plays random faults and changes of the configuration on a cluster.
type randomChanges struct {
	*fixture.AddressCluster

	settings settings.Choice
	// unchanged are the Values that changeSettings has yet to draw.
	unchanged map[string]string
	lasting   []lastingFault
}

// newRandomChanges boots three of four nodes and starts the observers.
func newRandomChanges(t *testing.T) *randomChanges {
	cluster := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 4, StateDisk: true, ClientNetwork: true, SecondNetwork: lab.IPv4}, 2*time.Second)
	r := &randomChanges{AddressCluster: &fixture.AddressCluster{Cluster: cluster}, settings: settings.Initial()}
	r.SetMembers(r.Nodes()[:3]...)
	for _, node := range r.Nodes() {
		r.installFiles(node)
		r.configure(node)
	}
	r.WatchMounts()
	r.Boot(t)
	r.HostAddress(t)
	// Linux answers ARP on any interface, so the observers also see the address of a node that has lost its carrier.
	for _, address := range watchedAddresses {
		r.WatchAddress(address)
	}
	r.waitService()

	return r
}

var watchedAddresses = []string{harness.SharedAddress, harness.ViceAddress, settings.FallbackAddress, harness.ClientAddress, nextClientAddress}

// TestRandomChanges plays random sequences of all faults of the lab, added, removed and replaced nodes, changed settings, and
// commands of an operator. The master's service, its resource and the addresses are never on two nodes. After each sequence
// they run again, and each node has its vote. CSSC_TRIALS is the number of sequences; one stands for as many as fit into
// randomTime.
func TestRandomChanges(t *testing.T) {
	t.Parallel()
	r := newRandomChanges(t)
	steps := []func(){
		r.powerCut, r.powerCut, r.reboot, r.shutDown, r.cutLink, r.cutLink, r.bootAll, r.remove, r.add, r.replace,
		r.operate, r.operate, r.operate, r.operate, r.killProgram, r.killProgram, r.freeze,
		r.disturbDisk, r.disturbDisk, r.disturbDisk, r.cutCarrier, r.hangService, r.hangService, r.editConfig, r.editConfig,
		r.changeSettings, r.changeSettings, r.changeSettings, r.changeTiming,
	}
	var report history.Report
	played, begin := 0, time.Now()
	defer func() {
		t.Logf("%d sequences passed in %v; %d starts of the resource, %d of them before an unreachable node had stopped it",
			played, time.Since(begin).Round(time.Second), report.Mounts, report.LateStops)
	}()
	for ; played < harness.Trials() || harness.Trials() == 1 && time.Since(begin) < randomTime; played++ {
		r.Fault("sequence %d", played+1)
		for range randomSteps {
			steps[r.Random.IntN(len(steps))]()
			r.SleepLeases(2 * r.Random.Float64())
		}
		r.moveMaster()
		r.addAll()
		r.waitWhole()
		r.waitService()
		for _, address := range watchedAddresses {
			if r.CheckAnswers(address); address != nextClientAddress && !r.wasAnswered(address) {
				t.Errorf("the observer has never seen %s", address)
			}
		}
		if report = history.Check(r.Records(), r.Rules()); report.Mounts == 0 {
			t.Error("the observer has never seen the resource")
		}
		if t.Failed() || len(report.Violations) > 0 { // checkHistory reports them
			return
		}
	}
}

// wasAnswered reports whether the observer of an address has recorded a hardware address.
func (r *randomChanges) wasAnswered(address string) bool {
	text, err := os.ReadFile(r.AnswersOf(address))

	return err == nil && strings.Contains(string(text), ":")
}

// running returns the listed nodes that are on.
func (r *randomChanges) running() []*lab.Node {
	return slices.DeleteFunc(r.Members(), func(n *lab.Node) bool { return !n.Running() })
}

// pick returns one of the nodes; nil when there is none.
func (r *randomChanges) pick(nodes []*lab.Node) *lab.Node {
	if len(nodes) == 0 {
		return nil
	}

	return nodes[r.Random.IntN(len(nodes))]
}

// target returns a running node, half of the time the last master; nil when there is none.
func (r *randomChanges) target() *lab.Node {
	running := r.running()
	last := r.LastMaster(r.Records()).Node
	if i := slices.IndexFunc(running, func(n *lab.Node) bool { return n.Name == last }); i >= 0 && r.Random.IntN(2) == 0 {
		return running[i]
	}

	return r.pick(running)
}

// bootedTarget is target for steps that run commands on the node.
func (r *randomChanges) bootedTarget() *lab.Node {
	node := r.target()
	if node != nil {
		node.WaitBoot(r.T)
	}

	return node
}

func (r *randomChanges) powerCut() {
	if node := r.target(); node != nil {
		r.Fault("power cut of %s", node.Name)
		node.PowerCut(r.T)
	}
}

func (r *randomChanges) reboot() {
	if node := r.target(); node != nil {
		r.Fault("reboot of %s", node.Name)
		r.end(node, "systemctl", "--no-block", "reboot")
		node.PowerOn(r.T)
	}
}

func (r *randomChanges) shutDown() {
	if node := r.target(); node != nil {
		r.Fault("shutdown of %s", node.Name)
		r.end(node, "systemctl", "--no-block", "poweroff")
	}
}

// end waits until the node is off.
func (r *randomChanges) end(node *lab.Node, argv ...string) {
	r.T.Helper()
	r.thawDisk(node)
	node.WaitBoot(r.T)
	node.Run(r.T, argv...)
	node.WaitExit(r.T)
}

// cutLink cuts one node off, or a link, or one direction of it. What was cut before works again.
func (r *randomChanges) cutLink() {
	r.healLinks()
	one := r.pick(r.Members())
	other := r.pick(r.Without(one))
	switch r.Random.IntN(4) {
	case 0:
		r.isolate(one)
	case 1:
		r.Fault("link of %s and %s", one.Name, other.Name)
		r.markCut(one, other)
		r.Disconnect(r.T, one, other)
	case 2:
		r.Fault("link from %s to %s", one.Name, other.Name)
		r.markCut(one, other)
		r.Cut(r.T, one, other)
	default:
		r.Fault("no link is cut any more")
	}
}

// bootAll switches the nodes on that are off.
func (r *randomChanges) bootAll() {
	r.Fault("all are on")
	for _, node := range r.Members() {
		if !node.Running() {
			node.PowerOn(r.T)
		}
	}
}

// apply gives the cluster the settings and a node table by "cssc apply", typed on a node that stays. Nodes that are off get it when
// they return. The keys stay, because a removed node is listed again without a join.
func (r *randomChanges) apply(nodes []*lab.Node) {
	r.T.Helper()
	r.SetMembers(nodes...)
	file := r.shareFile()
	lab.Eventually(r.T, 2*harness.SettleLimit, "cssc apply", func() error { // there may be no master for a while
		typed := r.pick(r.running())
		output, code, err := typed.Exec("cssc", "apply", file, "--yes", "--no-wait", "--keep-keys")
		if _, command, found := strings.Cut(strings.TrimSpace(output), "; first run: "); found { // the removed node has become master
			_, _, err = typed.Exec(append(strings.Fields(command), "--yes")...)
		}
		if err == nil && code != 0 {
			err = errors.New(output)
		}

		return err
	})
}

// waitFiles waits until every listed node has the current configuration. An apply during faults may have failed or been lost, so
// it is repeated.
func (r *randomChanges) waitFiles() {
	r.T.Helper()
	lab.Eventually(r.T, harness.SettleLimit, "the configuration on every node", func() error {
		for _, node := range r.Members() {
			if text := node.ReadFile(r.T, "/etc/cssc/cssc.toml"); text != r.file(r.settings) {
				output, _, err := node.Exec("timeout", "30", "cssc", "apply", r.shareFile(), "--yes", "--keep-keys")

				return errors.Join(err, fmt.Errorf("%s has another file, and cssc apply says: %s", node.Name, output))
			}
		}

		return nil
	})
}

// allOn ends all faults, so that there is a master soon.
func (r *randomChanges) allOn() {
	r.T.Helper()
	r.healLinks()
	r.endFaults(func(f lastingFault) bool { return f.kind == diskFault || f.kind == frozenDiskFault })
	r.bootAll()
	for _, node := range r.Members() {
		node.WaitBoot(r.T)
	}
	r.endFaults(func(lastingFault) bool { return true })
	for _, node := range r.Members() {
		r.release(node)
	}
	hadWitness := r.settings["node.eligible"]+r.settings["node.vote"] != ""
	r.resetSettings()
	r.waitFiles()
	if hadWitness { // it could not be unlocked
		r.allOn()
	}
}

// remove takes a node out of the cluster. If it is lost first, the others must be able to elect a master without it.
func (r *randomChanges) remove() {
	if len(r.Members()) < 3 {
		return
	}
	lost := r.Random.IntN(2) == 0
	if lost {
		r.waitWhole()
	} else {
		r.allOn()
	}
	node := r.pick(r.Members())
	r.Fault("%s is removed", node.Name)
	switch view, err := node.View(r.T.Context()); {
	case lost:
		node.PowerCut(r.T)
	case err != nil || view.Role == "master": // cssc apply shuts down others only
		r.end(node, "systemctl", "--no-block", "poweroff")
	}
	r.apply(r.Without(node))
	if node.Running() {
		node.PowerCut(r.T)
	}
}

// add brings a node in that was removed. It has its old disk or a new one.
func (r *randomChanges) add() {
	listed := r.Members()
	for _, node := range r.Nodes() {
		if slices.Contains(listed, node) {
			continue
		}
		if r.Random.IntN(2) == 0 {
			r.loseDisk(node)
		}
		r.allOn()
		r.Fault("%s is added", node.Name)
		nodes := slices.Concat(listed, []*lab.Node{node})
		slices.SortFunc(nodes, func(a, b *lab.Node) int { return strings.Compare(a.Name, b.Name) })
		r.apply(nodes)
		r.configure(node)
		node.PowerOn(r.T)

		return
	}
}

func (r *randomChanges) addAll() {
	for len(r.Members()) < len(r.Nodes()) {
		r.add()
	}
}

// replace gives a node a new disk. The others must be able to elect a master without it.
func (r *randomChanges) replace() {
	for len(r.Members()) < 3 { // of two, neither takes over
		r.add()
	}
	r.waitWhole()
	node := r.pick(r.Members())
	r.Fault("%s is replaced", node.Name)
	node.PowerCut(r.T)
	r.loseDisk(node)
	node.PowerOn(r.T)
}

func (r *randomChanges) loseDisk(node *lab.Node) {
	r.T.Helper()
	if err := os.RemoveAll(filepath.Join(node.Root(), "var/lib/cssc")); err != nil {
		r.T.Fatal(err)
	}
}

// waitWhole ends all faults, and waits until the listed nodes are one cluster in which each has its vote.
func (r *randomChanges) waitWhole() {
	r.T.Helper()
	r.allOn()
	r.WaitRolesAndVotes()
	r.WriteRecord(history.Heal, "-", "")
}
