package lab

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// Hang blocks the current processes of a unit until resume is called, like a deadlock. They handle no signal, but a fatal one
// ends them. Processes that systemd starts later, such as ExecStop=, run normally.
func (n *Node) Hang(t TB, unit string) (resume func()) {
	t.Helper()
	resume, err := n.TryHang(unit)
	if err != nil {
		t.Fatalf("hang %s: %v", unit, err)
	}

	return resume
}

// TryHang is Hang for a unit that may not run.
func (n *Node) TryHang(unit string) (resume func(), err error) {
	processes, err := n.UnitProcesses(unit)
	if err != nil {
		return nil, err
	}
	group, err := n.unitGroup(unit)
	if err != nil {
		return nil, err
	}
	// SIGSTOP would not last, because systemd sends SIGCONT after SIGTERM. The guard uses the freezer of the unit's own group.
	hung, err := os.MkdirTemp(group, "hung")
	if err != nil {
		return nil, err
	}
	resume = func() { // the group is gone if the unit has stopped
		_ = moveProcesses(groupProcesses(hung, 0), group)
		_ = os.Remove(hung)
	}
	if err = errors.Join(setFreezer(hung, "1"), moveProcesses(processes, hung)); err != nil {
		resume()

		return nil, err
	}

	return resume, nil
}

func moveProcesses(processes []int, group string) (all error) {
	for _, process := range processes {
		err := os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(strconv.Itoa(process)), 0)
		if !errors.Is(err, syscall.ESRCH) {
			all = errors.Join(all, err)
		}
	}

	return all
}

// EditConfig changes cssc.toml and runs "systemctl daemon-reload", without telling the agent. restore undoes that in the same
// way, unless the file has been replaced since. The node may be off.
func (n *Node) EditConfig(t TB, edit func(text string) string) (restore func()) {
	t.Helper()
	write := func(text string) {
		n.WriteFile(t, configFile, text)
		if n.Running() {
			n.Run(t, "systemctl", "daemon-reload")
		}
	}
	original := n.ReadFile(t, configFile)
	edited := edit(original)
	write(edited)

	return func() {
		if n.ReadFile(t, configFile) == edited {
			write(original)
		}
	}
}

// BreakConfig is EditConfig with an unknown key.
func (n *Node) BreakConfig(t TB) (restore func()) {
	t.Helper()

	return n.EditConfig(t, func(text string) string { return text + "\nbogus = 1\n" })
}
