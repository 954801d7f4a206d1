package serviceunit

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Writer is what systemd knows about where a unit and its parts may write.
type Writer struct {
	// Groups are the folders of their control groups, which exist only while they run.
	Groups []string
	// Folders are those of WorkingDirectory=, StateDirectory=, ReadWritePaths= and BindPaths=, and those with the name of a unit.
	Folders []string
	// Users are the values of User=. A service without one has "0".
	Users []string
	// Started is the earliest start of those that run, or else of all. It is zero if systemd knows of none.
	Started time.Time
	// IsPreparing means that one of them runs its ExecStartPre=, so that Started is not final.
	IsPreparing bool
	// IsClient means that the unit only starts its work in a slice of its own name, as Docker Compose does. Its folders have settings.
	IsClient bool
	// IsActive means that one of them runs. ReadsTerm means that one of them reads role.env.
	IsActive, ReadsTerm bool
}

// MayWrite reports whether a unit can have processes that keep running. The job of a timer or a path does not count.
func MayWrite(unit string) bool {
	return slices.Contains([]string{".service", ".socket", ".target", ".slice"}, unit[max(strings.LastIndexByte(unit, '.'), 0):])
}

// AddCommand returns the command that changes the settings of a service or the key data of a resource, or lists an attached unit.
func AddCommand(unit string, level levels.Level) string {
	command := advice.AddService + quotedName(unit)
	if level != levels.Last && !strings.HasPrefix(unit, names.ResourcePrefix) {
		command += " --level " + level.String()
	}

	return command
}
