package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/names"
)

// isSystemAgent reports whether this agent is the one whose addresses the node's systemd runs.
func isSystemAgent(s settings) bool { return s.runDir == names.RunDir }

// detachAddresses gives each address a process of its own, because version 0.2 has no holder. This version runs them as well.
func detachAddresses(ctx context.Context, s settings) error {
	if !isSystemAgent(s) {
		return nil
	}
	program := filepath.Join(names.ProgramDir, names.AddressProgram)
	if output, err := exec.CommandContext(ctx, program, "--detach").CombinedOutput(); err != nil {
		return fmt.Errorf("prepare the addresses for the downgrade: %w: %s", err, strings.TrimSpace(string(output)))
	}

	return nil
}

// cancelDetach lets addresses use the holder again after systemd's next reload.
func cancelDetach(s settings) {
	if isSystemAgent(s) {
		_ = os.Remove(addressunit.DetachMarker) // it rarely exists
	}
}
