package units

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/cssc-ha/cssc/internal/decide/migration"
)

// Processes returns the processes of a program in a unit; "-.slice" has all, also those in containers. It asks systemd, because the
// agent's sandbox hides them. The name of the program may end in a number, such as keepalived-500 in its snap.
func (f Foreign) Processes(ctx context.Context, within, program string) (found []migration.Process, _ error) {
	s, err := f.System.link.session(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.listProcesses(ctx, within)
	if err != nil {
		return nil, fmt.Errorf("look for processes of %s: %w", program, err)
	}
	for _, one := range all {
		words := strings.Fields(one.Command)
		if len(words) == 0 || strings.TrimRight(path.Base(words[0]), "-0123456789") != program {
			continue
		}
		process := migration.Process{PID: one.PID, Group: one.Group, Arguments: words[1:]}
		if unit := process.Service(); unit != "" {
			if err := callManager(ctx, s, "GetUnitFileState", unit).Store(&process.UnitFileState); s.broken(err) {
				return nil, fmt.Errorf("read %s: %w", unit, err)
			}
			process.IsMain = canEnableAgain(unit, process.UnitFileState) &&
				serviceValue[uint32](ctx, s, unit, "MainPID") == one.PID
		}
		found = append(found, process)
	}

	return found, nil
}

// canEnableAgain is false for a file that is linked from elsewhere, because disabling it removes that link too.
func canEnableAgain(unit, state string) bool {
	_, notLinked := os.Readlink(path.Join(systemFolder, unit))

	return notLinked != nil && (state == "enabled" || state == "disabled")
}
