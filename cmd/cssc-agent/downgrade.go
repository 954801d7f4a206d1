package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/cssc-ha/cssc/agent/store"
	older "github.com/cssc-ha/cssc/internal/downgrade"
	"github.com/cssc-ha/cssc/internal/shell"
)

// downgradeMarker, in the run directory, makes the running agent convert its state when it exits. The package's restart
// then starts version 0.2 within restart_grace, so that no role changes. The package scripts read the marker, too.
const downgradeMarker = "downgrade"

// lockState locks the state directory until the returned file is closed. Agents share the lock; a conversion needs it alone.
func lockState(s settings, how int) (*os.File, error) {
	dir, err := os.Open(s.stateDir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), how); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", s.stateDir, err), dir.Close())
	}

	return dir, nil
}

// serveLocked is serve, followed by the conversion that downgrade has requested meanwhile.
func serveLocked(ctx context.Context, s settings, complaints io.Writer) error {
	marker := filepath.Join(s.runDir, downgradeMarker)
	_ = os.MkdirAll(s.stateDir, 0o711) // the agent reports a directory that it cannot use
	if lock, err := lockState(s, syscall.LOCK_SH); err == nil {
		defer func() { _ = lock.Close() }()
	}
	_ = os.Remove(marker) // it was meant for an earlier process
	cancelDetach(s)
	if err := serve(ctx, s, complaints); err != nil {
		return err
	}
	if os.Remove(marker) != nil {
		return nil
	}

	return convertState(s)
}

// downgrade prepares this node for an earlier release that can run it.
func downgrade(ctx context.Context, s settings, out io.Writer) error {
	if s.release == older.V01 {
		return errors.New("an upgraded cluster cannot go back to version 0.1")
	}
	if err := check(ctx, s, out); err != nil {
		return err
	}
	if s.release == older.V02 {
		return prepareFor02(ctx, s, out)
	}
	_, _ = fmt.Fprintf(out, "Version %s can run this node, and needs no preparation. Install it now.\n", s.release)

	return nil
}

// prepareFor02 converts the state directory: at once, or at the exit of the agent that runs.
func prepareFor02(ctx context.Context, s settings, out io.Writer) error {
	const failed = "prepare the downgrade"
	if err := detachAddresses(ctx, s); err != nil {
		return err
	}
	lock, err := lockState(s, syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w; a node without state needs no preparation", failed, err)
	case errors.Is(err, syscall.EWOULDBLOCK):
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

func convertState(s settings) error {
	if err := store.New(store.Options{RunDir: s.runDir, StateDir: s.stateDir}).DropClusterState(); err != nil {
		return fmt.Errorf("prepare the downgrade: %w", err)
	}

	return nil
}
