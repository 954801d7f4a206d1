package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	older "github.com/cssc-ha/cssc/internal/upgrade/downgrade"
)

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
	cancelPreparation(s)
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
	var changes string
	if !s.release.KeepsPrefixes() {
		var err error
		if changes, err = prepareAddresses(ctx, s, "--drop-prefixes"); err != nil {
			return err
		}
	}
	_, _ = io.WriteString(out, changes)
	switch {
	case s.release == older.V02:
		return prepareFor02(ctx, s, out)
	case changes == "":
		_, _ = fmt.Fprintf(out, "Version %s can run this node, and needs no preparation. Install it now.\n", s.release)
	default:
		_, _ = fmt.Fprintf(out, "Version %s can run this node. Install it now.\n", s.release)
	}

	return nil
}
