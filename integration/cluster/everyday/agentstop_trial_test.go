//go:build integration && trials

package everyday_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	stopAgent, startAgent = "systemctl stop cssc-agent", "systemctl start cssc-agent"
	redisEntry            = "[[service]]\nunit = 'redis-server.service'\ndata = 'replicated'\n"
)

// newRedisSite has the default lease and no recorders.
func newRedisSite(t *testing.T, cluster *lab.Cluster) *dataSite {
	t.Helper()
	s := &dataSite{site: &site{n1: cluster.Member(t, "n1"), n2: cluster.Member(t, "n2")}, db: redis(), disk: cluster.NewStallingDisk(t, "disk")}
	s.ServiceCluster = fixture.ServiceCluster{Cluster: &harness.Cluster{Cluster: cluster, T: t, Lease: 2 * time.Second}}
	s.install()
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/redis-server.service.d/prepare.conf", "[Service]\nExecStartPre=+"+s.db.prepare+"\n")
	}
	s.Boot(t)

	return s
}

func (s *dataSite) awaitSuccession(node *lab.Node, isReady bool) {
	s.T.Helper()
	lab.Eventually(s.T, harness.SettleLimit, fmt.Sprintf("a succession with ready=%t on %s", isReady, node.Name), func() error {
		succession, err := harness.Succession(node)
		if err == nil && succession.Ready != isReady {
			err = fmt.Errorf("%+v", succession)
		}

		return err
	})
}

// writeAnywhere waits until the cluster could fail over, checks the last number, and stores the next one.
func (s *dataSite) writeAnywhere() (master *lab.Node) {
	s.T.Helper()
	s.WaitCheck(0, "")
	if len(s.Members()) == 2 {
		s.awaitSuccession(s.n1, true)
		s.awaitSuccession(s.n2, true)
	}
	if master = s.n1; s.mainProcess(master) == "" {
		master = s.n2
	}
	if s.number > 0 {
		s.requireNumber(master, s.number)
	}
	s.write(master)

	return master
}

// TestTrialRedisOutlastsTheLastAgent stops the agents of an available pair in turn and at once, while the disk stalls.
func TestTrialRedisOutlastsTheLastAgent(t *testing.T) {
	s := newRedisSite(t, lab.NewCluster(t, lab.ClusterConfig{
		Size: 2, Suite: lab.Trixie, Extra: lab.WithRivals, Mastership: "two_node = 'available'\n",
		More: redisEntry + "[[address]]\nip = '" + harness.SharedAddress + "/24'\n",
	}))
	for _, stopVice := range []string{stopAgent, stopAgent + " --no-block"} {
		master := s.writeAnywhere()
		wait := s.stall(shortJob)
		s.run(s.other(master), stopVice)
		s.run(master, stopAgent)
		wait()
		harness.AwaitSuccess(t, master, "test $(systemctl show --value -p MainPID redis-server) = 0 && ! ip address | grep "+harness.SharedAddress)
		s.run(master, startAgent)
		s.run(s.other(master), startAgent)
	}
	master := s.writeAnywhere()
	s.run(s.other(master), stopAgent)
	s.awaitSuccession(master, false)
	s.stopBriefly(master)
}

// stopBriefly requires that a stop and a start of the agent interrupt nothing, also when restart_grace has passed.
func (s *dataSite) stopBriefly(master *lab.Node) {
	process := s.mainProcess(master)
	s.run(master, stopAgent, startAgent)
	s.SleepLeases(6)
	if now := s.mainProcess(master); now != process {
		s.T.Fatalf("the server on %s is process %q, want still %s", master.Name, now, process)
	}
}

// TestTrialRedisOutlastsAStoppedAgent leaves the master's agent stopped until the vice has taken over.
func TestTrialRedisOutlastsAStoppedAgent(t *testing.T) {
	for name, config := range map[string]lab.ClusterConfig{
		"three": {Size: 3, Witnesses: []string{"n3"}, More: redisEntry},
		"group": {Size: 3, Witnesses: []string{"n3"}, More: redisEntry + "group = 'db'\n[[group]]\nname = 'db'\n"},
		"fence": {Size: 2, Mastership: "two_node = 'fence'\n", More: redisEntry},
	} {
		t.Run(name, func(t *testing.T) {
			var cluster *lab.Cluster
			if config.Suite, config.Extra = lab.Trixie, lab.WithRivals; name == "fence" {
				cluster, _ = lab.NewFencedCluster(t, config)
			} else {
				cluster = lab.NewCluster(t, config)
			}
			s := newRedisSite(t, cluster)
			s.stopBriefly(s.writeAnywhere())
			master := s.writeAnywhere()
			s.run(master, stopAgent)
			s.requireNumber(s.other(master), s.number)
		})
	}
}
