package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/upgrade/outdated"
	"github.com/cssc-ha/cssc/units"
)

const scanTimeout = 25 * time.Second

// printOutdated is the command "outdated".
func printOutdated(ctx context.Context, out io.Writer) error {
	versionOf := func(program string) (string, error) {
		text, err := exec.CommandContext(ctx, program, "--version").Output()
		if err != nil {
			return "", fmt.Errorf("%s --version: %w", program, err)
		}
		_, number, _ := strings.Cut(strings.TrimSpace(string(text)), " ")

		return number, nil
	}
	found, err := outdated.Scanner{Proc: "/proc", Version: version, VersionOf: versionOf}.Scan()
	if err != nil {
		return fmt.Errorf("look for outdated programs: %w", err)
	}

	return json.NewEncoder(out).Encode(found)
}

// scanInUnit runs that command outside the agent's sandbox, which hides the executables of other processes.
func scanInUnit(ctx context.Context, system *units.System) (found []outdated.Service, err error) {
	unit := names.UnitPrefix + "outdated-" + rand.Text()[:8] + ".service"
	conn, err := system.StartTransient(ctx, units.Transient{
		Unit: unit, Description: "Search for outdated programs of cssc", Timeout: scanTimeout,
		Command: []string{names.ProgramDir + "/cssc-agent", "outdated"},
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if err = json.NewDecoder(conn).Decode(&found); err != nil {
		return nil, fmt.Errorf("no result: %w; for the cause, run: cssc-agent outdated", err)
	}

	return found, nil
}

// watchPrograms returns the port of the agent. Only the agent of the system has the installed programs.
func watchPrograms(s settings, system *units.System) *outdated.Watch {
	return &outdated.Watch{Patterns: outdated.Programs(), Scan: func(ctx context.Context) ([]outdated.Service, error) {
		if s.runDir != names.RunDir {
			return nil, nil
		}

		return scanInUnit(ctx, system)
	}}
}
