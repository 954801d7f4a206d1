package outdated

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// serverProgram is PostgreSQL's. Its packages restart only the distribution's unit.
const serverProgram = "postgres"

// Programs returns the patterns of the files whose replacement can outdate a service.
func Programs() []string {
	return []string{
		names.ProgramDir + "/cssc-*", "/usr/bin/cssc",
		"/usr/lib/postgresql/*/bin/" + serverProgram, "/usr/pgsql-*/bin/" + serverProgram, "/usr/bin/" + serverProgram,
	}
}

// Watch repeats a scan only when its result may have changed, so that an idle node starts no process. One goroutine at a time may use it.
type Watch struct {
	// Patterns is the result of [Programs].
	Patterns []string
	Scan     func(context.Context) ([]Service, error)

	// files describes the programs before the last scan that has succeeded.
	files string
	found []Service
}

// Outdated returns the services that are outdated now.
func (w *Watch) Outdated(ctx context.Context) ([]Service, error) {
	hasEnded := func(service Service) bool { return errors.Is(syscall.Kill(service.PID, 0), syscall.ESRCH) }
	if files := w.describeFiles(); files != w.files || slices.ContainsFunc(w.found, hasEnded) {
		found, err := w.Scan(ctx)
		if err != nil {
			return nil, err
		}
		w.files = files
		w.found = found
	}

	return w.found, nil
}

func (w *Watch) describeFiles() string {
	var text strings.Builder
	for _, pattern := range w.Patterns {
		fmt.Fprintln(&text, pattern)
		paths, _ := filepath.Glob(pattern) // the patterns are valid
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				stat, _ := info.Sys().(*syscall.Stat_t)
				fmt.Fprintln(&text, path, stat.Ino, stat.Ctim)
			}
		}
	}

	return text.String()
}
