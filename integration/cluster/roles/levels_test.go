//go:build integration

package roles_test

import (
	"fmt"
	"os"
	"strings"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// installParticipant adds a oneshot service to targets. It records its start and end at the level, such as "init:3".
// The lines are added to its [Service] section.
func installParticipant(n *harness.Node, name, position, targets, lines string) {
	n.T.Helper()
	write := func(word string) string {
		return fmt.Sprintf("/usr/bin/probe record %s %s %s %s unit=%s\n", harness.LevelsFile, n.Name, word, position, name)
	}
	n.InstallUnit(name+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
		"ExecStartPre="+write(history.Begin)+"ExecStartPre=/bin/sleep 0.03\n"+lines+"\nExecStart="+write(history.End)+"[Install]\nWantedBy="+targets+"\n")
}

// levels returns the recorded steps, one a line, without their times.
func levels(c *harness.Cluster) []string {
	c.T.Helper()
	text, err := os.ReadFile(c.HostPath(harness.LevelsFile))
	if err != nil && !os.IsNotExist(err) {
		c.T.Fatal(err)
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		_, words, _ := strings.Cut(strings.TrimSpace(line), " ")
		lines = append(lines, words)
	}

	return lines
}

// steps returns the recorded steps for package history.
func steps(c *harness.Cluster) []history.Step {
	c.T.Helper()
	file, err := os.Open(c.HostPath(harness.LevelsFile))
	if err != nil {
		c.T.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	steps, err := history.ReadSteps(file)
	if err != nil {
		c.T.Fatal(err)
	}

	return steps
}
