package units

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/cssc-ha/cssc/internal/migration"
)

// Processes returns the node's processes of a program, also those in containers. It asks systemd, because the agent's sandbox hides them.
func (f Foreign) Processes(ctx context.Context, program string) (found []migration.Process, _ error) {
	s, err := f.System.link.session(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.listProcesses(ctx, "-.slice")
	if err != nil {
		return nil, fmt.Errorf("look for processes of %s: %w", program, err)
	}
	for _, one := range all {
		words := strings.Fields(one.Command)
		if len(words) == 0 || path.Base(words[0]) != program {
			continue
		}
		process := migration.Process{PID: one.PID, Group: one.Group, Arguments: words[1:]}
		if unit := process.Service(); unit != "" {
			if err := s.call(ctx, managerObject(), systemdManager+".GetUnitFileState", unit).Store(&process.UnitFileState); s.broken(err) {
				return nil, fmt.Errorf("read %s: %w", unit, err)
			}
		}
		found = append(found, process)
	}

	return found, nil
}
