//go:build integration && trials

package fencing_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/contrib/examples/tally/pair"
	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	siteLease  = 2 * time.Second
	siteWindow = 12 * time.Second
	// answerGap is the longest time between two answers of a node that serves.
	answerGap = time.Second

	siteWebUnit = "/etc/systemd/system/web.service"
	siteWebText = "[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 " + fixture.WebBrokenFile + "\nTimeoutStopSec=2s\n"
	// siteTables has the resource above the recorder, which a failed stop then keeps. The history allows one start in a term.
	siteTables = `
[sequence.demote]
timeout = "5s"

[[resource]]
name = "data"
agent = "ocf:cssc:Odd"
parameters = { place = "/run/data" }
level = 1
start_timeout = "20s"
stop_timeout = "5s"
monitor_timeout = "10s"

[[service]]
unit = "web"
level = 2

[[address]]
ip = "` + harness.ClientAddress + `/24"
`
)

// siteActions make fixture.OddAgent mount a file system. An action fails while that has a file with its name.
var siteActions = map[string]string{
	"start":   "mountpoint -q /mnt/data || mount --mkdir -t tmpfs none /mnt/data || exit 1\n",
	"monitor": "test ! -e /mnt/data/monitor || exit 1\n",
	"stop":    "test ! -e /mnt/data/stop || exit 1\n! mountpoint -q /mnt/data || umount /mnt/data || exit 1\n",
}

type siteConfig struct {
	size int
	// hasTally adds the example with an in-sync set, and its client on each node.
	hasTally, requiresStopped bool
}

// site is a cluster with boards. Its master has a mount, a web server and an address, through which a client requests a page. The
// test fails if one of them is on two nodes, or if a board cuts the power of a serving master for a node that cannot serve.
type site struct {
	*harness.Cluster
	siteConfig

	machines []*machine
	client   *lab.WebClient
	// isCut reports a fault of the links between the nodes.
	isCut bool
	// commands counts those of the operator that were accepted, refusals the others.
	commands, refusals int

	mutex sync.Mutex // of what the boards read: silencedAt, and machine.unableSince
	// silencedAt is the time of the first fault that may have begun a power-off, or 0.
	silencedAt time.Duration
}

// machine is a node with its lasting faults. Its board and the test both switch it.
type machine struct {
	*lab.Node

	site  *site
	board *lab.Board

	power sync.Mutex
	// declaredBy is the node on which the operator has stated that this one stays off. No board switches it on then.
	declaredBy *machine

	isUnplugged, lacksUnit, isRemoved bool
	// unableSince is the time from which one of these three holds, or 0.
	unableSince time.Duration

	isWiped, isDiskFull, isDiskFrozen, isWebBroken, isAgentStopped, isBoardHung bool
}

func newSite(t *testing.T, config siteConfig) *site {
	t.Helper()
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: config.size, StateDisk: true, ClientNetwork: true, More: fmt.Sprintf("[fencing]\nwindow = %q\n%s", siteWindow, siteTables),
		Mastership: fmt.Sprintf("lease = %q\nrestart_grace = \"5s\"\nflap_limit = 0\ntwo_node = \"fence\"\nrequire_stopped = %t\n",
			siteLease, config.requiresStopped),
	})
	s := &site{Cluster: harness.WithRecorders(t, cluster, siteLease), siteConfig: config}
	for i, node := range s.Members() {
		s.machines = append(s.machines, &machine{Node: node, site: s, board: boards[i]})
		boards[i].WireTo(s.machines[i])
		node.WriteFile(t, siteWebUnit, siteWebText)
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/Odd", fixture.OddAgent)
		for action, text := range siteActions {
			node.WriteFile(t, "/etc/odd/"+action, text)
		}
	}
	if config.hasTally {
		(&fixture.PairCluster{Cluster: cluster, T: t}).Install(lab.BuildProgram(t, "./"+fixture.PairFolder))
	}
	s.Boot(t)
	s.WatchMounts()
	addresses := &fixture.AddressCluster{Cluster: s.Cluster}
	addresses.WatchAddress(harness.ClientAddress)
	s.client = s.StartWebClient(context.Background(), t, "http://"+harness.ClientAddress+":8080/", 4*harness.ClientInterval)
	t.Cleanup(func() {
		for _, m := range s.machines {
			m.board.WireTo(m.Machine())
			if t.Failed() && m.Running() {
				output, _ := m.run("cssc explain")
				s.note("cssc explain on %s:\n%s", m.Name, output)
			}
			m.HealDisk(t)
		}
		addresses.CheckAnswers(harness.ClientAddress)
		if violations := history.CheckAnswers(s.client.Answers(), s.Records()); len(violations) > 0 {
			t.Errorf("%d impossible answers, first %s", len(violations), violations[0])
		}
	})
	s.awaitWithOperator("a complete cluster", s.checkComplete) // on a busy machine, tally may fail its first start
	s.commands, s.refusals = 0, 0

	return s
}

// note writes to the output, with the clock of the journals.
func (s *site) note(format string, args ...any) {
	s.Printf("[%.2f] %s", lab.Now().Seconds(), fmt.Sprintf(format, args...))
}

func (s *site) fault(format string, args ...any) {
	s.note(format, args...)
	s.Fault(format, args...)
}

// silence is fault for one that may cost a node its power.
func (s *site) silence(format string, args ...any) {
	s.fault(format, args...)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.silencedAt == 0 {
		s.silencedAt = lab.Now()
	}
}

func (s *site) named(name string) *machine {
	return s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return m.Name == name })]
}

func (s *site) where(is func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return !is(m) })
}

func (s *site) has(is func(*machine) bool) bool { return slices.ContainsFunc(s.machines, is) }

func (s *site) others(m *machine) []*machine {
	return s.where(func(other *machine) bool { return other != m })
}

// master returns the node that has begun the newest mastership.
func (s *site) master() *machine { return s.named(s.LastMaster(s.Records()).Node) }

// checkServed returns an error unless the client has got the page since that time, and tally has acknowledged a write.
func (s *site) checkServed(since time.Time) error {
	if last := s.client.Last(); lab.Now()-last.Sent > min(time.Since(since), answerGap) {
		return fmt.Errorf("no page; the last was %v", last)
	}
	if s.hasTally && !s.has(func(m *machine) bool {
		info, err := os.Stat(filepath.Join(s.Shared(), m.Name))

		return err == nil && info.ModTime().After(since) && time.Since(info.ModTime()) < answerGap
	}) {
		return errors.New("no write is acknowledged")
	}

	return nil
}

// checkComplete returns an error unless all nodes take part, the clients are served, and the cluster could fail over.
func (s *site) checkComplete() error {
	roles, err := s.ReadRoles(s.Members())
	if err = errors.Join(err, s.checkServed(time.Now().Add(-answerGap))); err != nil {
		return err
	}
	if _, err = s.named(roles.Master.Name).run("cssc status --check >/dev/null || { cssc status | grep ^attention; false; }"); err == nil && s.size == 2 {
		_, err = (&twoNodes{Cluster: s.Cluster}).readReady()
	}

	return err
}

// requireData fails if the master lacks an acknowledged write.
func (s *site) requireData() {
	s.T.Helper()
	lab.Eventually(s.T, siteWindow, "all acknowledged writes on the master", func() error { return s.master().checkData() })
}

// checkData compares the node's copy on its disk with the records of all clients.
func (m *machine) checkData() error {
	var acknowledged []pair.Record
	for _, client := range m.site.machines {
		records, _ := pair.ReadRecords(filepath.Join(m.site.Shared(), client.Name)) // a client may not have started yet
		acknowledged = append(acknowledged, records...)
	}
	text, _ := os.ReadFile(filepath.Join(m.Root(), "var/lib/tally/numbers")) // likewise
	var entries []pair.Entry
	for decoder := json.NewDecoder(bytes.NewReader(text)); ; {
		var entry pair.Entry
		if decoder.Decode(&entry) != nil {
			break
		}
		entries = append(entries, entry)
	}
	if result := pair.Compare(acknowledged, entries, time.Now()); result.Lost+result.Disorder > 0 {
		return fmt.Errorf("%s: %v", m.Name, result)
	}

	return nil
}

// run runs a shell command on a node that may lose its power at any time.
func (m *machine) run(line string) (string, error) {
	if !m.Running() {
		return "", fmt.Errorf("%s is off", m.Name)
	}
	output, code, err := m.Exec("timeout", "20", "sh", "-c", line)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s on %s: status %d: %s", line, m.Name, code, strings.TrimSpace(output))
	}

	return output, err
}

// try is run for a command that may fail.
func (m *machine) try(line string) bool {
	_, err := m.run(line)
	if err != nil {
		m.site.note("%.400v", err)
	}

	return err == nil
}

func (m *machine) IsOn() bool { return m.Running() }

func (m *machine) Start(ctx context.Context) error {
	m.power.Lock()
	defer m.power.Unlock()
	if m.Running() || m.declaredBy != nil {
		return nil
	}

	return m.Node.Start(ctx)
}

// Kill is the power-off by the board, which does not know who has asked for it.
func (m *machine) Kill() {
	s, last := m.site, m.site.client.Last()
	s.note("the board cuts the power of %s", m.Name)
	s.mutex.Lock()
	// A node may have become unable during its attempt, which cannot be recalled.
	began := max(s.silencedAt, lab.Now()-siteWindow)
	running := slices.DeleteFunc(s.others(m), func(other *machine) bool { return !other.Running() })
	mayServe := func(other *machine) bool { return other.unableSince == 0 || other.unableSince > began }
	if last.Node == m.Name && lab.Now()-last.Received < answerGap && len(running) > 0 && !slices.ContainsFunc(running, mayServe) {
		s.T.Errorf("%s was serving, and is powered off although no other node can serve", m.Name)
	}
	s.mutex.Unlock()
	m.cutPower()
}

func (m *machine) cutPower() { m.whileOff(func() {}) }

// whileOff cuts the power, and keeps the board from restoring it during the work.
func (m *machine) whileOff(work func()) {
	m.power.Lock()
	defer m.power.Unlock()
	m.Machine().Kill()
	work()
}

func (m *machine) switchOn() {
	if err := m.Start(context.Background()); err != nil {
		m.site.note("switch on %s: %v", m.Name, err)
	}
}

func (m *machine) powerOffs() int {
	return len(slices.DeleteFunc(m.board.Events(), func(event lab.PowerEvent) bool { return event.IsOn }))
}

// setUnable sets one of the faults by which a node knows that it cannot serve.
func (m *machine) setUnable(fault *bool, value bool) {
	m.site.mutex.Lock()
	defer m.site.mutex.Unlock()
	if *fault = value; !m.isUnplugged && !m.lacksUnit && !m.isRemoved {
		m.unableSince = 0
	} else if m.unableSince == 0 {
		m.unableSince = lab.Now()
	}
}

// isSound reports whether the node runs, and has no lasting fault.
func (m *machine) isSound() bool {
	_, err := os.Stat(fmt.Sprintf("/proc/%d/root/mnt/data/stop", m.PID()))

	return m.Running() && err != nil && m.unableSince == 0 && !m.isDiskFull && !m.isDiskFrozen && !m.isWebBroken && !m.isAgentStopped
}

// setFile writes a file of a node in any state, or removes it if the text is empty.
func (m *machine) setFile(path, text string) {
	err := os.RemoveAll(filepath.Join(m.Root(), path))
	if err == nil && text != "" {
		err = os.WriteFile(filepath.Join(m.Root(), path), []byte(text), 0o644)
	}
	if err != nil {
		m.site.T.Fatal(err)
	}
}

func (m *machine) pullCable() {
	m.site.fault("the client cable of %s is pulled", m.Name)
	m.whileStable(m.CutCarrier)
	m.setUnable(&m.isUnplugged, true)
}

// whileStable keeps the board from switching the node during a change.
func (m *machine) whileStable(change func(lab.TB)) {
	m.power.Lock()
	defer m.power.Unlock()
	change(m.site.T)
}

func (m *machine) removeUnit() {
	m.site.fault("%s lacks the unit of the web server", m.Name)
	m.setFile(siteWebUnit, "")
	m.try("systemctl daemon-reload")
	m.setUnable(&m.lacksUnit, true)
}

func (m *machine) isolate() {
	m.site.silence("the links of %s are cut", m.Name)
	m.site.Isolate(m.site.T, m.Node)
	m.site.isCut = true
}

func (s *site) healLinks() {
	if s.isCut {
		s.note("the links work")
		s.HealNetwork()
		s.isCut = false
	}
}

// loseDisk makes every write to /var/lib/cssc fail, and the web server with it.
func (m *machine) loseDisk() {
	m.site.silence("the disk of %s dies, and its web server", m.Name)
	m.FillDisk(m.site.T)
	m.setFile(fixture.WebBrokenFile, "yes")
	m.isDiskFull, m.isWebBroken = true, true
	harness.KillUnit(m.Node, "web.service")
}

// failActions lasts until the node loses its power, and needs the mount.
func (m *machine) failActions(actions string) {
	m.site.silence("these actions of the resource fail on %s: %s", m.Name, actions)
	m.try("mountpoint -q /mnt/data && cd /mnt/data && touch " + actions)
}

// wipe leaves the node off, with its configuration and the data of its services.
func (m *machine) wipe() {
	m.site.silence("%s loses its power and /var/lib/cssc", m.Name)
	m.whileOff(func() {
		files, _ := filepath.Glob(filepath.Join(m.Root(), "var/lib/cssc/*"))
		for _, file := range files {
			m.setFile(strings.TrimPrefix(file, m.Root()), "")
		}
	})
	m.isWiped = true
}

// repair ends the lasting faults of the node, and does not switch it on.
func (m *machine) repair() {
	s := m.site
	if m.isBoardHung {
		m.board.Recover(s.T)
	}
	m.HealDisk(s.T)
	m.setFile(fixture.WebBrokenFile, "")
	if m.isUnplugged {
		m.setUnable(&m.isUnplugged, false)
		m.whileStable(m.RestoreCarrier)
	}
	if m.lacksUnit {
		m.setUnable(&m.lacksUnit, false)
		m.setFile(siteWebUnit, siteWebText)
		m.try("systemctl daemon-reload")
	}
	if m.Running() {
		m.try("rm -f /mnt/data/stop /mnt/data/monitor")
	}
	if m.isAgentStopped {
		m.try("systemctl start --no-block cssc-agent")
	}
	m.isDiskFull, m.isDiskFrozen, m.isWebBroken, m.isAgentStopped, m.isBoardHung = false, false, false, false, false
}
