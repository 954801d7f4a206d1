package watchdog

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// stateFile is in the runtime directory, the others are in the state directory.
	stateFile  = "guard-watchdog"
	markFile   = "watchdog-armed"
	budgetFile = "watchdog-resets.json"
)

// Node has the files and the socket that guard and agent share. Its methods block as long as the disk does.
type Node struct {
	RunDir, StateDir string
	// Boot is the result of [BootID].
	Boot string
}

// BootID returns the kernel's ID of this boot. A soft reboot keeps it, as it keeps the watchdog running.
func BootID() string {
	return readLine("/proc/sys/kernel/random/boot_id") // without it no reset is counted
}

// LoadState returns the state that a guard has saved in this boot, or zero.
func (n Node) LoadState() State { return load[State](filepath.Join(n.RunDir, stateFile)) }

// SaveState replaces the state. If that fails it removes the old one, which the next guard would misread.
func (n Node) SaveState(state State) error {
	path := filepath.Join(n.RunDir, stateFile)
	text, err := json.Marshal(state)
	if err == nil {
		err = replace(path, text)
	}
	if err != nil {
		_ = os.Remove(path)

		return fmt.Errorf("save the state of the watchdog: %w", err)
	}

	return nil
}

// Mark records on disk whether the watchdog is armed. It leaves the mark of an earlier boot to [Node.CountBoot].
func (n Node) Mark(isArmed bool) error {
	path := filepath.Join(n.StateDir, markFile)
	switch isMarked := n.armedIn() == n.Boot; {
	case isArmed == isMarked:
		return nil
	case isArmed:
		return replace(path, []byte(n.Boot))
	default:
		return atomicfile.Remove(path)
	}
}

func (n Node) armedIn() string { return readLine(filepath.Join(n.StateDir, markFile)) }

// CountBoot counts this boot once, and returns the budget even if it cannot be saved. isNew reports that this call has changed it.
func (n Node) CountBoot(now levels.Instant) (budget Budget, isNew bool, err error) {
	path := filepath.Join(n.StateDir, budgetFile)
	armedIn := n.armedIn()
	before := load[Budget](path)
	budget = before.Count(n.Boot, armedIn, now)
	if isNew = budget != before; isNew {
		var text []byte
		if text, err = json.Marshal(budget); err == nil {
			err = replace(path, text)
		}
	}
	if err == nil && armedIn != "" && armedIn != n.Boot {
		err = atomicfile.Remove(filepath.Join(n.StateDir, markFile))
	}

	return budget, isNew, err
}

// ClearBudget forgets the resets.
func (n Node) ClearBudget() error { return atomicfile.Remove(filepath.Join(n.StateDir, budgetFile)) }

// load returns zero for a file that is missing or damaged.
func load[T any](path string) T {
	var value, zero T
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &value) != nil {
		return zero
	}

	return value
}

func replace(path string, line []byte) error {
	return atomicfile.Write(path, append(line, '\n'), atomicfile.Options{Mode: 0o600, Durability: atomicfile.Durable})
}

// readLine returns the text of a file with one line, or "" if it cannot be read.
func readLine(path string) string {
	text, _ := os.ReadFile(path)

	return strings.TrimSpace(string(text))
}
