//go:build integration

package random_test

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// otherFaults returns the faults of the service except breakWeb.
func (s *serviceTrial) otherFaults() []func() {
	return []func(){s.hangWeb, s.killWeb, s.killWebTwice, s.pullCable, s.stopWebByHand}
}

// drawRestartPolicy lets systemd restart the web server never, up to its start limit, or without a limit.
func (s *serviceTrial) drawRestartPolicy() {
	policies := []string{"[Service]\nRestart=no\n", "[Service]\nRestart=always\n", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\n"}
	policy := policies[s.Random.IntN(len(policies))]
	s.Fault("a sequence with %q", policy)
	for _, node := range s.Members()[:2] {
		node.WriteFile(s.T, "/etc/systemd/system/"+trialWebUnit+".d/restart.conf", policy)
		node.Run(s.T, "systemctl", "daemon-reload")
	}
}

// server returns the node that runs the web server, or else the one that answered last.
func (s *serviceTrial) server() *lab.Node {
	for _, node := range s.running() {
		if processes, _ := node.UnitProcesses(trialWebUnit); len(processes) > 0 {
			return node
		}
	}

	return s.Member(s.T, s.LastMaster(s.Records()).Node)
}

// hangWeb hangs the web server for good: only its end helps.
func (s *serviceTrial) hangWeb() {
	node := s.server()
	if _, err := node.TryHang(trialWebUnit); err == nil {
		s.Fault("the web server hangs on %s", node.Name)
	}
}

func (s *serviceTrial) killWeb() {
	node := s.server()
	s.Fault("the web server is killed on %s", node.Name)
	harness.KillUnit(node, trialWebUnit)
}

// killWebTwice kills the web server, and again where it serves next, which is the other node unless systemd restarts it.
func (s *serviceTrial) killWebTwice() {
	s.killWeb()
	if len(s.impaired) <= 1 {
		s.requireService()
	}
	s.killWeb()
}

// pullCable pulls the client cable of the server.
func (s *serviceTrial) pullCable() {
	node := s.server()
	s.Fault("%s has no carrier on the client network", node.Name)
	node.CutCarrier(s.T)
	s.impair(node, func() { node.RestoreCarrier(s.T) })
}

// breakWeb makes the web server crash now and after each start on that node.
func (s *serviceTrial) breakWeb() {
	node := s.server()
	s.Fault("the web server crashes in a loop on %s", node.Name)
	node.WriteFile(s.T, fixture.WebBrokenFile, "")
	harness.KillUnit(node, trialWebUnit)
	s.impair(node, func() { _ = os.Remove(filepath.Join(node.Root(), fixture.WebBrokenFile)) })
}

// stopWebByHand stops the web server. cssc leaves it stopped, so no node is sure to serve.
func (s *serviceTrial) stopWebByHand() {
	node := s.server()
	if !slices.Contains(s.running(), node) {
		return
	}
	node.WaitBoot(s.T)
	s.try(node, "systemctl", "stop", trialWebUnit)
	s.impair(node, func() { s.try(node, "systemctl", "start", trialWebUnit) })
	for _, other := range s.Members() {
		s.impaired[other] = true
	}
}

// impair records a fault of the node that lasts until the end of the sequence.
func (s *serviceTrial) impair(node *lab.Node, end func()) {
	s.impaired[node] = true
	s.lasting = append(s.lasting, lastingFault{node: node, end: end})
}
