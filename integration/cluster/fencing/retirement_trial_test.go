//go:build integration && trials

package fencing_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// soleVoterWait exceeds the 35 s after which a sole voter leads without an answer.
	soleVoterWait = 45 * time.Second
	caseLimit     = time.Minute
)

// TestTrialRetirement plays the cases in which the last master is broken but answers, or is silent but not gone.
func TestTrialRetirement(t *testing.T) {
	two, three := siteConfig{size: 2}, siteConfig{size: 3}
	for _, c := range []struct {
		name   string
		config siteConfig
		play   func(s *site, master, vice *machine)
	}{
		{"removed sole voter returns", siteConfig{size: 2, requiresStopped: true}, removedSoleVoterReturns},
		{"vice without a cable", two, viceWithoutCable},
		{"vice without the unit", two, viceWithoutUnit},
		{"disk of the master dies", two, diskOfMasterDies},
		{"stop fails on two nodes", siteConfig{size: 2, requiresStopped: true}, stopFails},
		{"stop fails on three nodes", siteConfig{size: 3, requiresStopped: true}, stopFails},
		{"pause loses the only member", three, pauseLosesOnlyMember},
		{"pause with a wiped master", three, pauseWithWipedMaster},
		{"pause with a dead disk", three, pauseWithDeadDisk},
		{"pause with reinstalled standbys", three, pauseWithReinstalledStandbys},
		{"pause without standbys", three, pauseWithoutStandbys},
		{"last resort", siteConfig{size: 3, requiresStopped: true}, lastResort},
		{"only member of two is wiped", siteConfig{size: 2, hasTally: true}, onlyMemberIsWiped},
		{"only member of three is wiped", siteConfig{size: 3, hasTally: true}, onlyMemberIsWiped},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.config)
			roles := s.WaitRoles()
			c.play(s, s.named(roles.Master.Name), s.named(roles.Vice.Name))
		})
	}
}

// must runs a command that must succeed at once.
func (m *machine) must(line string) {
	m.site.T.Helper()
	m.site.fault("on %s: %s", m.Name, line)
	if _, err := m.run(line); err != nil {
		m.site.T.Fatal(err)
	}
}

// awaitServer waits until one of the nodes serves, without an operator.
func (s *site) awaitServer(nodes ...*machine) {
	s.T.Helper()
	since := time.Now()
	lab.Eventually(s.T, caseLimit, "service", func() error {
		if server := s.client.Last().Node; !slices.ContainsFunc(nodes, func(m *machine) bool { return m.Name == server }) {
			return fmt.Errorf("the last page came from %s", server)
		}

		return s.checkServed(since)
	})
	s.note("served by %s", s.client.Last().Node)
}

// requireUndisturbed fails unless only this node serves for that long, without a gap and without a power-off.
func (m *machine) requireUndisturbed(length time.Duration) {
	s, from, masterships := m.site, lab.Now(), m.site.CountMasterships()
	s.T.Helper()
	s.SleepLeases(float64(length) / float64(s.Lease))
	if since := s.client.ServedSince(2 * answerGap); since > from || s.client.Last().Node != m.Name || s.CountMasterships() != masterships {
		s.T.Errorf("want %s to serve from %v on; the client is served since %v, last by %s", m.Name, from, since, s.client.Last().Node)
	}
	if m.powerOffs() > 0 {
		s.T.Errorf("the board has cut the power of %s", m.Name)
	}
}

func (m *machine) shutDown() {
	m.site.T.Helper()
	m.site.fault("%s shuts down", m.Name)
	m.try("cssc shutdown --poweroff --yes") // the command may end with the node
	m.WaitExit(m.site.T)
}

func (m *machine) awaitStatus(pattern string) {
	m.site.T.Helper()
	lab.Eventually(m.site.T, caseLimit, fmt.Sprintf("%q in the status of %s", pattern, m.Name), func() error {
		if output, err := m.run("cssc status"); !regexp.MustCompile(pattern).MatchString(output) {
			return errors.Join(errors.New(output), err)
		}

		return nil
	})
}

func (m *machine) awaitNoSuccession() {
	m.site.T.Helper()
	lab.Eventually(m.site.T, siteWindow, m.Name+" to promise no failover", func() error {
		succession, err := harness.Succession(m.Node)
		if err == nil && succession.Ready {
			err = fmt.Errorf("it says %+v", succession)
		}

		return err
	})
}

// A node that was removed while it was off learns so, and does nothing in the cluster's name.
func removedSoleVoterReturns(s *site, first, second *machine) {
	first.shutDown()
	s.awaitServer(second)
	second.awaitStatus("voters=1 ")
	second.cutPower()
	first.Boot(s.T)
	harness.AwaitSuccess(s.T, first.Node, "cssc failover --yes --fenced "+second.Name)
	s.awaitServer(first)
	first.must("cssc node remove --yes " + second.Name)
	first.requireUndisturbed(20 * time.Second) // until gossip has forgotten the node
	second.switchOn()
	first.requireUndisturbed(soleVoterWait)
	second.awaitStatus("removed")
}

// A vice that clients cannot reach powers off no master. Its one cable leads to them and to the master.
func viceWithoutCable(_ *site, master, vice *machine) {
	vice.pullCable()
	vice.isolate()
	vice.awaitNoSuccession()
	master.requireUndisturbed(siteWindow + siteLease)
}

func viceWithoutUnit(_ *site, master, vice *machine) {
	vice.removeUnit()
	vice.awaitNoSuccession()
	master.awaitNoSuccession()
	vice.isolate()
	master.requireUndisturbed(siteWindow + siteLease)
}

func diskOfMasterDies(s *site, master, vice *machine) {
	master.loseDisk()
	s.awaitServer(vice)
}

func stopFails(s *site, master, _ *machine) {
	master.failActions("stop monitor")
	s.awaitServer(s.others(master)...)
	if got := master.powerOffs(); got != 1 {
		s.T.Errorf("got %d power-offs of %s, want 1", got, master.Name)
	}
}

func pauseLosesOnlyMember(s *site, master, vice *machine) {
	const term = ". /run/cssc/role.env; export CSSC_TERM; "
	master.must(term + "cssc insync add db " + vice.Name)
	master.must("cssc pause --for 2h")
	master.must(term + "cssc insync remove db " + vice.Name)
	master.cutPower()
	vice.awaitStatus("cssc failover .*--fenced " + master.Name)
	vice.must("cssc failover --yes --accept-data-loss --fenced " + master.Name)
	s.awaitServer(vice)
}

// One command overcomes a lock, an in-sync set, a pause, a lost majority and the wait for the holder, but no master that answers.
func lastResort(s *site, master, vice *machine) {
	const command = "cssc failover --last-resort --yes"
	master.must(". /run/cssc/role.env; export CSSC_TERM; cssc insync add db")
	vice.must("cssc lock --yes")
	master.must("cssc pause --for 2h")
	if output, err := vice.run(command); err == nil || !strings.Contains(output, "answers as the master") {
		s.T.Fatalf("got %q and %v beside a master, want a refusal", output, err)
	}
	vice.awaitStatus("cssc unlock " + vice.Name)
	for _, m := range s.others(vice) {
		m.cutPower()
	}
	vice.awaitStatus("no master")
	vice.must(command)
	s.awaitServer(vice)
	for _, m := range s.others(vice) {
		m.switchOn()
	}
	vice.awaitStatus("voters=3 voters_heard=3")
	s.awaitServer(vice)
}

// requireOneCommand requires that the service returns by at most one of the commands that the status names, and that none is refused.
func (s *site) requireOneCommand() {
	s.T.Helper()
	since := time.Now()
	s.awaitWithOperator("service", func() error { return s.checkServed(since) })
	if s.commands > 1 || s.refusals > 0 {
		s.T.Errorf("the operator has needed %d commands, and %d more were refused; want one", s.commands, s.refusals)
	}
}

func pauseWithWipedMaster(s *site, master, _ *machine) {
	master.must("cssc pause --for 2h")
	master.wipe()
	master.Boot(s.T)
	s.requireOneCommand()
}

func pauseWithDeadDisk(s *site, master, vice *machine) {
	master.must("cssc pause --for 2h")
	master.loseDisk()
	vice.awaitStatus("cssc resume")
	vice.must("cssc resume --yes")
	s.awaitServer(s.others(master)...)
}

// Reinstalled nodes get their votes in a pause, so the master outlasts its end.
func pauseWithReinstalledStandbys(s *site, master, _ *machine) {
	master.must("cssc pause --for 2h")
	join := strings.TrimSpace(master.Run(s.T, "cssc", "token"))
	for _, m := range s.others(master) {
		m.wipe()
		fixture.Unconfigure(s.T, m.Node)
		m.Boot(s.T)
		m.must("cssc join --yes " + master.Address + " --token " + join[strings.LastIndexByte(join, ' ')+1:])
		master.awaitStatus("voters=3 voters_heard=3")
	}
	master.must("cssc resume --yes")
	master.requireUndisturbed(3 * siteLease)
}

// Nodes that shut down in a pause give up their votes, so the pause can be extended and ended.
func pauseWithoutStandbys(s *site, master, _ *machine) {
	master.must("cssc pause --for 2h")
	for _, m := range s.others(master) {
		m.shutDown()
	}
	master.must("cssc pause --for 3h")
	master.must("cssc resume --yes")
	master.requireUndisturbed(3 * siteLease)
}

// The node with the only complete copy can be promoted, although it has lost the cluster state.
func onlyMemberIsWiped(s *site, master, _ *machine) {
	for _, m := range s.others(master) {
		m.must("ip route add blackhole " + master.Address + " table 7 && ip rule add ipproto tcp dport 7474 table 7")
	}
	lab.Eventually(s.T, harness.SettleLimit, "writes that only the master has", func() error {
		if s.has(func(m *machine) bool { return m != master && m.checkData() == nil }) {
			return errors.New("another node has them all")
		}

		return nil
	})
	master.wipe()
	master.Boot(s.T)
	for _, m := range s.others(master) {
		m.must("ip rule del table 7")
	}
	master.awaitStatus(fmt.Sprint("voters_heard=", s.size, "|--last-resort"))
	master.must("cssc failover --yes --accept-data-loss")
	s.awaitServer(master)
	s.requireData()
}
