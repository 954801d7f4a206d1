//go:build integration

package random_test

import (
	"errors"
	"strings"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// operate runs a random command of an operator on a node. In the middle of other faults it may be refused or fail.
func (r *randomChanges) operate() {
	commands := [][]string{
		{"cssc", "switchover", "--yes"},
		{"cssc", "switchover", "--yes"},
		{"cssc", "lock", "--yes"},
		{"cssc", "lock", "--yes", "--force"},
		{"cssc", "unlock"},
		{"cssc", "shutdown", "--noboot", "--yes"},
		{"cssc", "start"},
		{"cssc", "reload"},
		{"systemctl", "restart", harness.AgentUnit},
		{"systemctl", "reload", harness.AgentUnit},
		{"systemctl", "daemon-reload"},
		{"systemctl", "daemon-reexec"},
	}
	if node := r.bootedTarget(); node != nil {
		r.try(node, commands[r.Random.IntN(len(commands))]...)
	}
}

// try runs a command that may be refused, fail or take too long.
func (r *randomChanges) try(node *lab.Node, command ...string) {
	r.Fault("%s on %s", strings.Join(command, " "), node.Name)
	output, code, err := node.Exec(append([]string{"timeout", "10"}, command...)...)
	if err != nil || code == 2 || code > 128 { // a wrong command line, or a signal
		r.T.Errorf("%s on %s: status %d (%v): %s", strings.Join(command, " "), node.Name, code, err, output)
	}
}

// moveMaster asks or forces the master to give up its role. Many faults do harm only then.
func (r *randomChanges) moveMaster() {
	master := r.Member(r.T, r.LastMaster(r.Records()).Node)
	if !master.Running() {
		return
	}
	if r.Random.IntN(2) == 0 {
		master.WaitBoot(r.T)
		r.try(master, "cssc", "switchover", "--yes")

		return
	}
	r.healLinks()
	r.isolate(master)
	r.SleepLeases(1 + r.Random.Float64())
}

// killProgram ends or stops the agent, or ends the guard.
func (r *randomChanges) killProgram() {
	node := r.bootedTarget()
	if node == nil {
		return
	}
	switch r.Random.IntN(3) {
	case 0:
		r.Fault("agent of %s killed", node.Name)
		defer r.markUnreachable(node)()
		r.signal(node, harness.AgentUnit, "KILL")
	case 1:
		r.Fault("guard of %s killed", node.Name)
		r.signal(node, harness.GuardUnit, "KILL")
	default:
		r.Fault("agent of %s stopped", node.Name)
		defer r.markUnreachable(node)()
		r.signal(node, harness.AgentUnit, "STOP")
		r.SleepLeases(3 * r.Random.Float64())
		r.signal(node, harness.AgentUnit, "CONT")
	}
}

// signal is Signal for a unit that may not run.
func (r *randomChanges) signal(node *lab.Node, unit, signal string) {
	r.T.Helper()
	if _, _, err := node.Exec("systemctl", "kill", "--kill-whom=main", "--signal="+signal, unit); err != nil {
		r.T.Fatal(err)
	}
}

// freeze pauses all of a node.
func (r *randomChanges) freeze() {
	node := r.target()
	if node == nil {
		return
	}
	r.Fault("%s is frozen", node.Name)
	r.thawDisk(node)
	node.Freeze(r.T)
	r.WriteRecord(history.Pause, node.Name, "")
	r.SleepLeases(3 * r.Random.Float64())
	r.WriteRecord(history.Resume, node.Name, "")
	node.Thaw(r.T)
}

// release lets a node take part again that an operator has locked or shut down.
func (r *randomChanges) release(node *lab.Node) {
	r.T.Helper()
	lab.Eventually(r.T, harness.SettleLimit, "cssc unlock on "+node.Name, func() error {
		_, _, started := node.Exec("cssc", "start")
		output, code, err := node.Exec("cssc", "unlock")
		ready := code == 0 || strings.Contains(output, "not locked") && !strings.Contains(output, "the node is down") && !strings.Contains(output, "wait until")
		if strings.Contains(output, "not eligible") {
			view, _ := node.View(r.T.Context())
			ready = view.State == "up"
		}
		if err == nil && !ready {
			err = errors.New(output)
		}

		return errors.Join(started, err)
	})
}
