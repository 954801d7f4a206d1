package cli

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// MaxMembers limits the units whose properties a command reads from systemd.
const MaxMembers = 500

// IsStandaloneBoot reports whether this boot was requested as stand-alone, and no agent has been started since.
func IsStandaloneBoot(runDir string) bool {
	return Exists(filepath.Join(runDir, "standalone")) && !Exists(filepath.Join(runDir, "config.json"))
}

// Exists reports whether this user can see the file.
func Exists(path string) bool {
	_, err := os.Stat(path)

	return err == nil
}

// configuredLevels returns the levels of this node's configuration, or the defaults if it is
// invalid.
func configuredLevels() levels.Config {
	loaded, err := config.Load(names.ConfigDir)
	if err != nil {
		return levels.DefaultConfig("")
	}

	return loaded.Levels
}

// SystemTimeout limits a request to systemd.
const SystemTimeout = 5 * time.Second

// ConnectSystemd opens a connection to systemd and logind, which lasts until ctx ends.
func ConnectSystemd(ctx context.Context) *units.System {
	systemd := units.NewSystem(units.Options{})
	go func() { _ = systemd.Run(ctx) }()

	return systemd
}
