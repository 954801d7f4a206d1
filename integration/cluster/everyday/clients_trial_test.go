//go:build integration && trials

package everyday_test

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// siteMoveLimit bounds a recovery that waits for nothing, on a busy machine.
	siteMoveLimit = 10 * time.Second
	// siteRetryLimit bounds a recovery that waits for the next retry.
	siteRetryLimit = 30 * time.Second
	// siteMaxGap is the longest time between two answers that does not count as an outage.
	siteMaxGap = 2 * time.Second

	addNginxTypo    = "echo 'gzipp on;' >/etc/nginx/conf.d/typo.conf"
	removeNginxTypo = "rm /etc/nginx/conf.d/typo.conf"
)

// serveNginx types the commands of the README, and waits until n1 serves and nothing needs attention.
func (s *site) serveNginx(role string) {
	s.T.Helper()
	s.run(s.n1, "cssc service add nginx --role "+role+" --check http://localhost/", addSiteAddress)
	s.awaitPage(siteMoveLimit, s.n1)
	s.WaitCheck(0, "")
}

// applyTables appends tables to the configuration of the cluster.
func (s *site) applyTables(text string) {
	s.T.Helper()
	s.n1.WriteFile(s.T, "/var/tmp/cssc.toml", s.n1.ReadFile(s.T, harness.ConfigPath)+text)
	s.run(s.n1, "cssc apply --yes /var/tmp/cssc.toml")
}

// observeClient repeats a request for the given time, and returns the outages. The request returns the answering node, or "".
func (s *site) observeClient(length time.Duration, request func() string) []history.Span {
	s.T.Helper()
	watched := history.Span{From: lab.Now(), To: lab.Now() + length}
	var answers []history.Answer
	for ticks := time.Tick(harness.ClientInterval); lab.Now() < watched.To; <-ticks {
		if node := request(); node != "" {
			answers = append(answers, history.Answer{Received: lab.Now(), Node: node})
		}
	}

	return history.Outages(watched, answers, siteMaxGap)
}

// awaitAnswerOf repeats a request until the node answers it.
func (s *site) awaitAnswerOf(node *lab.Node, request func() string) {
	s.T.Helper()
	lab.Eventually(s.T, siteMoveLimit, "an answer of "+node.Name, func() error {
		if answer := request(); answer != node.Name {
			return fmt.Errorf("the answer is %q", answer)
		}

		return nil
	})
}

// requireMasterships fails unless that many masterships have begun since the count was before.
func (s *site) requireMasterships(before, want int) {
	s.T.Helper()
	if got := s.CountMasterships() - before; got != want {
		s.T.Errorf("%d masterships have begun, want %d", got, want)
	}
}

// askNginx returns the node that serves siteURL, or "".
func (s *site) askNginx() string {
	if node, ok := s.Get(s.T.Context(), siteURL); ok {
		return node
	}

	return ""
}
