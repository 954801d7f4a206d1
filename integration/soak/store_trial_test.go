//go:build integration && trials

package soak_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// callbacksFolder has the store: a program with the Go client, which callbacks make primary. It then answers with its node and term.
	callbacksFolder = "integration/cluster/callbacks"
	storeUnit       = "store.service"
	storeFile       = `[Unit]
After=dbus.service
[Service]
Type=notify
ExecStart=/usr/local/bin/store
Restart=on-failure
`
	requestInterval = 200 * time.Millisecond
)

func storePage(node *lab.Node) string { return "http://" + node.Address + ":8001/" }

// addStore adds the program to the group of the database, and starts a client for each node.
func (s *soak) addStore(program string) {
	s.t.Helper()
	for _, node := range s.Servers {
		node.Copy(s.t, program, "/usr/local/bin/store")
		node.Copy(s.t, harness.SourcePath(s.t, callbacksFolder, "testdata/work"), "/usr/local/bin/work")
		node.WriteFile(s.t, "/etc/systemd/system/"+storeUnit, storeFile)
		s.storeClients = append(s.storeClients, s.StartWebClient(s.t.Context(), s.t, storePage(node), requestInterval))
	}
	s.command("service add %s --role all --level 0 --group default", storeUnit)
}

// awaitStore waits until the store answers on the master with its term, and on no other node.
func (s *soak) awaitStore(when string, master mastership) {
	s.t.Helper()
	want := master.String()
	lab.Eventually(s.t, harness.SettleLimit, "the store "+when, func() error {
		var answers []string
		for _, node := range s.Servers {
			if !node.Running() {
				continue
			}
			if answer, ok := s.Get(s.t.Context(), storePage(node)); ok {
				answers = append(answers, answer)
			}
		}
		if got := strings.Join(answers, ", "); got != want {
			return fmt.Errorf("the primaries are %q, want %q", got, want)
		}

		return nil
	})
}

// requireOnePrimary fails if, since that time, the store has answered after its successor.
func (s *soak) requireOnePrimary(since time.Duration) {
	s.t.Helper()
	var recent []history.Answer
	for _, client := range s.storeClients {
		for _, answer := range client.Answers() {
			if answer.Received < since {
				continue
			}
			if _, err := fmt.Sscan(answer.Node, &answer.Node, &answer.Term); err != nil {
				s.t.Errorf("the store has answered %v: %v", answer, err)
			}
			recent = append(recent, answer)
		}
	}
	if len(recent) == 0 {
		s.t.Error("the clients of the store have got no answer")
	}
	if violations := history.CheckAnswers(recent, nil); len(violations) > 0 {
		s.t.Errorf("two primaries of the store, %d times; first %s", len(violations), violations[0])
	}
}
