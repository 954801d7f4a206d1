package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// downgradeMarker, in the run directory, makes the running agent convert its state when it exits. The package's restart
// then starts version 0.2 within restart_grace, so that no role changes. The package scripts read the marker, too.
const downgradeMarker = "downgrade"

// prepareFor02 converts the state directory: at once, or at the exit of the agent that runs.
func prepareFor02(ctx context.Context, s settings, out io.Writer) error {
	const failed = "prepare the downgrade"
	if _, err := prepareAddresses(ctx, s, "--detach"); err != nil { // version 0.2 has no holder
		return err
	}
	lock, err := lockState(s, syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w; a node without state needs no preparation", failed, err)
	case errors.Is(err, syscall.EWOULDBLOCK):
		if err := keepConfigUnit(s); err != nil {
			return fmt.Errorf("%s: %w", failed, err)
		}
		marker := filepath.Join(s.runDir, downgradeMarker)
		if err := os.WriteFile(marker, nil, 0o600); err != nil {
			return fmt.Errorf("%s: %w", failed, err)
		}
		_, _ = fmt.Fprintf(out, "The agent drops its copy of the cluster state when it next stops.\n"+
			"Install version 0.2 now, or cancel: rm %s\n", shell.Quote(marker))

		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", failed, err)
	}
	defer func() { _ = lock.Close() }()
	if err := convertState(s); err != nil {
		return err
	}
	_, _ = fmt.Fprintln(out, "This node has no copy of the cluster state any more. Install version 0.2 before you start the agent.")

	return nil
}

// keepConfigUnit writes the unit by which the running agent knows that systemd has its configuration. The generator of 0.2 does not, so
// a vice would give up its role if the installation took more than a few seconds. The empty unit stays until the next boot.
func keepConfigUnit(s settings) error {
	if !isSystemAgent(s) {
		return nil
	}
	c, err := activeconfig.Load(s.runDir, s.configDir)
	if err != nil {
		return err
	}

	return os.WriteFile("/run/systemd/system/"+activeconfig.Marker(&c), []byte("[Unit]\nDefaultDependencies=no\n"), 0o644)
}

func convertState(s settings) error {
	if err := store.New(store.Options{RunDir: s.runDir, StateDir: s.stateDir}).DropClusterState(); err != nil {
		return fmt.Errorf("prepare the downgrade: %w", err)
	}

	return nil
}

// isSystemAgent reports whether this agent is the one whose addresses the node's systemd runs.
func isSystemAgent(s settings) bool { return s.runDir == names.RunDir }

// prepareAddresses runs cssc-address with an option that gives the addresses the form of an earlier release, and returns its output.
func prepareAddresses(ctx context.Context, s settings, option string) (string, error) {
	if !isSystemAgent(s) {
		return "", nil
	}
	program := filepath.Join(names.ProgramDir, names.AddressProgram)
	output, err := exec.CommandContext(ctx, program, option).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("prepare the addresses for the downgrade: %w: %s", err, strings.TrimSpace(string(output)))
	}

	return string(output), nil
}

// cancelPreparation lets addresses have their prefixes again, and use the holder after systemd's next reload.
func cancelPreparation(s settings) {
	if isSystemAgent(s) {
		_ = os.Remove(addressunit.DetachMarker) // they rarely exist
		_ = os.Remove(addressunit.NoPrefixMarker)
	}
}
