//go:build integration

package random_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	trialWebUnit   = "web.service"
	trialWebTables = "[endpoints]\nlisten = \"0.0.0.0:7947\"\nexposed = true\n[[address]]\nip = \"" + harness.ClientAddress + "/24\"\n" +
		"[[check]]\nname = \"web\"\nunit = \"web.service\"\nhttp = \"http://127.0.0.1:8080/\"\n" +
		"interval = \"500ms\"\ntimeout = \"500ms\"\nfall = 2\nrise = 1\nwait = true\n"
	// A monitor reads the health often during an outage, and seldom otherwise, because "cssc status" costs CPU time.
	outageReadInterval, servedReadInterval = 200 * time.Millisecond, 2 * time.Second
)

// The bounds of docs/internals/testing.md.
const (
	maxAnswerGap     = time.Second
	serviceDetection = 4 * time.Second
	serviceRecovery  = 20 * time.Second
)

// serviceTrial plays faults on two nodes and a witness, while a client requests a page through the master's address.
type serviceTrial struct {
	*randomChanges

	client *lab.WebClient
	// impaired has the nodes that faults of this sequence may keep from serving or voting.
	impaired map[*lab.Node]bool

	mutex    sync.Mutex // of observed.Readings
	observed history.Service
}

// newServiceTrial boots the cluster and starts client and monitors. The end of the test judges what they have observed.
func newServiceTrial(t *testing.T, recovery time.Duration) *serviceTrial {
	config := lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, ClientNetwork: true, More: trialWebTables}
	s := &serviceTrial{randomChanges: &randomChanges{AddressCluster: &fixture.AddressCluster{Cluster: harness.NewStoppedCluster(t, config, 2*time.Second)}}}
	for _, node := range s.Members() {
		harness.NodeOf(t, node).InstallUnit(trialWebUnit, "[Service]\nType=notify\nExecStart=/usr/bin/probe web :8080 "+fixture.WebBrokenFile+
			"\nTimeoutStartSec=10s\nTimeoutStopSec=2s\n[Install]\nWantedBy=cssc-master-0.target\n")
	}
	s.Boot(t)
	s.HostAddress(t)
	s.WaitVotes(s.WaitStable().Master)
	s.WatchAddress(harness.ClientAddress)
	s.observed.Watched.From = lab.Now()
	s.client = s.StartWebClient(context.Background(), t, "http://"+harness.ClientAddress+":8080/", harness.ClientInterval)
	var monitors sync.WaitGroup
	for _, node := range s.Members() {
		monitors.Go(func() { s.monitor("--check on "+node.Name, func() bool { return isCheckGreen(t.Context(), node) }) })
		monitors.Go(func() { s.monitor("/master on "+node.Name, func() bool { return s.isMasterGreen(node) }) })
	}
	t.Cleanup(func() {
		monitors.Wait()
		s.judge(history.ServiceRules{MaxGap: maxAnswerGap, Recovery: recovery, Detection: serviceDetection})
	})

	return s
}

func isCheckGreen(ctx context.Context, node *lab.Node) bool {
	if !node.Running() || node.PID() == 0 {
		return false
	}
	_, code, err := node.ExecContext(ctx, "timeout", "2", "cssc", "status", "--check")

	return err == nil && code == 0
}

func (s *serviceTrial) isMasterGreen(node *lab.Node) bool {
	_, ok := s.Get(s.T.Context(), "http://"+node.Address+":7947/master")

	return ok
}

// monitor records the readings of one source until the test ends.
func (s *serviceTrial) monitor(source string, isGreen func() bool) {
	var reading history.Reading
	for ticks := time.Tick(outageReadInterval); s.T.Context().Err() == nil; <-ticks {
		if now := lab.Now(); now-s.client.Last().Received < outageReadInterval && now-reading.Sent < servedReadInterval {
			continue
		}
		reading = history.Reading{Sent: lab.Now(), Source: source}
		reading.IsGreen = isGreen()
		reading.Received = lab.Now()
		s.mutex.Lock()
		s.observed.Readings = append(s.observed.Readings, reading)
		s.mutex.Unlock()
	}
}

func (s *serviceTrial) judge(rules history.ServiceRules) {
	s.observed.Watched.To, s.observed.Answers = lab.Now(), s.client.Answers()
	report := history.CheckService(s.observed, rules)
	for _, violation := range slices.Concat(report.Violations, history.CheckAnswers(s.observed.Answers, s.Records())) {
		s.T.Error(violation)
	}
	s.CheckAnswers(harness.ClientAddress)
	s.T.Logf("%d outages; served again at most %v after the last fault; green during an outage for at most %v",
		report.Outages, report.MaxRecovery.Round(time.Millisecond), report.MaxGreen.Round(time.Millisecond))
}

// play runs one sequence. If its faults impair one node at most, the client must be served while they last. Then their causes are
// removed without a command of cssc, and the client must be served in any case.
func (s *serviceTrial) play(steps ...func()) {
	s.impaired = map[*lab.Node]bool{}
	s.drawRestartPolicy()
	for i, step := range steps {
		if i > 0 {
			s.SleepLeases(s.Random.Float64())
		}
		step()
	}
	if len(s.impaired) <= 1 {
		s.requireService()
	} else {
		s.SleepLeases(1.25 * float64(serviceDetection) / float64(s.Lease)) // a false green must have the time to show
	}
	if len(s.impaired) > 0 {
		s.healLinks()
		s.bootAll()
		for _, node := range s.Members() {
			node.WaitBoot(s.T)
		}
		s.endFaults(func(lastingFault) bool { return true })
		s.requireService()
	}
	s.WaitRolesAndVotes()
}

// requireService begins a calm period, which lasts until the client is served steadily.
func (s *serviceTrial) requireService() {
	s.T.Helper()
	from := lab.Now()
	defer func() { s.observed.Calm = append(s.observed.Calm, history.Span{From: from, To: lab.Now()}) }()
	lab.Eventually(s.T, harness.SettleLimit, "service for the client", func() error {
		if last := s.client.Last(); last.Received-max(from, s.client.ServedSince(maxAnswerGap)) < maxAnswerGap {
			return fmt.Errorf("the last was %v", last)
		}

		return nil
	})
	s.Printf("served by %s after %v", s.client.Last().Node, max(s.client.ServedSince(maxAnswerGap)-from, 0).Round(time.Millisecond))
}

// requireGreen waits until every monitor has reported a healthy cluster again, so that none passes by being always red.
func (s *serviceTrial) requireGreen() {
	s.T.Helper()
	s.WaitCheck(0, "")
	if master := s.WaitRoles().Master; !isCheckGreen(s.T.Context(), master) || !s.isMasterGreen(master) {
		s.T.Errorf("--check or /master on the master %s is not green after all faults", master.Name)
	}
}

// TestRandomServiceFaults plays each fault of a service once. The client is served again in time without an
// operator, and neither "cssc status --check" nor /master hides an outage.
func TestRandomServiceFaults(t *testing.T) {
	t.Parallel()
	s := newServiceTrial(t, serviceRecovery)
	s.play(s.breakWeb) // first, because for a minute no failed service moves to a node that has just handed over for one
	steps := s.otherFaults()
	s.Random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	for _, step := range steps {
		s.play(step)
	}
	s.requireGreen()
}
