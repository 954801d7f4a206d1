package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/verdict"
	"github.com/cssc-ha/cssc/internal/linux/packagelock"
	"github.com/cssc-ha/cssc/internal/move/oldunits"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// standInFile exists once the stand-in has run in this boot, and is locked while it runs.
	standInFile = names.RunDir + "-stand-in"
	// keepalivedProgram is where the packages install it.
	keepalivedProgram = "/usr/sbin/keepalived"
	// mainPIDFile and vrrpPIDFile are keepalived's. It exits at once if a process has either of them.
	mainPIDFile = "/run/keepalived.pid"
	vrrpPIDFile = "/run/vrrp.pid"
	// bootTimeout bounds the wait for the end of the boot.
	bootTimeout = 30 * time.Second
	// standInPollInterval is the interval at which a script looks whether the stand-in runs.
	standInPollInterval = 100 * time.Millisecond

	stoppedText   = "a script or an operator has stopped keepalived; fix the cause, then run on this node: systemctl start keepalived"
	restartedText = "a script or an operator has restarted keepalived"
)

// runStandIn is the process that scripts find and stop in place of keepalived.
func runStandIn(ctx context.Context) error {
	signal.Ignore(syscall.SIGHUP) // a reload
	if err := os.WriteFile("/proc/self/comm", []byte("keepalived"), 0); err != nil {
		return err
	}
	for _, file := range []struct {
		path string
		mode fs.FileMode
	}{{mainPIDFile, 0o644}, {standInFile, 0o600}} {
		held, err := holdPIDFile(file.path, file.mode)
		if err != nil {
			return err
		}
		defer func() { _ = held.Close() }()
	}
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady) // without systemd there is no receiver
	<-ctx.Done()

	return nil
}

// holdPIDFile replaces a file with one that is locked from the start. keepalived 2.2 reads the number, and 2.3 tests the lock.
func holdPIDFile(path string, mode fs.FileMode) (*os.File, error) {
	file, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return nil, err
	}
	if err = unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err == nil {
		_, err = fmt.Fprintln(file, os.Getpid())
	}
	if err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", path, err), file.Close())
	}

	return file, nil
}

// standInState is what the file of the stand-in shows.
type standInState struct {
	// startedAt is zero before the first start.
	startedAt time.Time
	isRunning bool
}

func readStandIn(path string) (state standInState) {
	file, err := os.Open(path)
	if err != nil {
		return state
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err == nil {
		state.startedAt = info.ModTime()
	}
	state.isRunning = packagelock.IsLocked(file)

	return state
}

// failureAfter returns why the check fails, or "". A restart counts, because keepalived gives up the address for it.
func (s standInState) failureAfter(last standInState) string {
	switch {
	case !s.isRunning:
		return stoppedText
	case last.isRunning && !s.startedAt.Equal(last.startedAt):
		return restartedText
	default:
		return ""
	}
}

// watchStandIn starts the stand-in once in a boot, and reports whether it runs until ctx ends.
func (h *host) watchStandIn(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) {
	if order.IsTrial {
		forgetStandIn()
		report(checkwire.Result{ID: order.ID, State: levels.CheckPassing})
		<-ctx.Done()

		return
	}
	for began := time.Now(); readStandIn(standInFile).startedAt.IsZero(); {
		report(checkwire.Result{ID: order.ID, State: levels.CheckUnknown, Output: h.startStandIn(ctx, time.Since(began) < bootTimeout)})
		if !async.Sleep(ctx, standInPollInterval) {
			return
		}
	}
	// This keeps a script from starting the real program after it has stopped the stand-in.
	if held, err := holdPIDFile(vrrpPIDFile, 0o644); err == nil {
		defer releasePIDFile(held, vrrpPIDFile)
	}
	v := verdict.New(order)
	wasInstalled := false
	isStopMeant := false
	for last := (standInState{}); ctx.Err() == nil; async.Sleep(ctx, order.Check.Interval) {
		// The removal of its package stops keepalived too. That stop is undone, unless one was seen while no package was being changed.
		now := readStandIn(standInFile)
		isSettled := now.isRunning || packagelock.Activity("/") == levels.PackagesIdle
		if _, err := os.Stat(keepalivedProgram); err == nil {
			wasInstalled = true
			if isSettled {
				isStopMeant = !now.isRunning
			}
		} else if wasInstalled && !isStopMeant {
			wasInstalled = h.restoreStandIn(ctx) != nil
		}
		v.Step(verdict.Attempt{At: time.Now(), Failure: now.failureAfter(last)})
		result := v.Result()
		last = now
		if !now.isRunning { // it may have been restarted before
			result.Output = stoppedText
		}
		report(result)
	}
}

func (h *host) restoreStandIn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, unitQueryTimeout)
	defer cancel()

	return h.startUnit(ctx, names.StandInUnit)
}

// releasePIDFile removes the file, unless a changed check has replaced it.
func releasePIDFile(held *os.File, path string) {
	own, _ := held.Stat() // SameFile is false for nil
	if found, _ := os.Stat(path); os.SameFile(own, found) {
		_ = os.Remove(path)
	}
	_ = held.Close()
}

// forgetStandIn removes what a stand-in of an earlier configuration has left, so that a new one does not begin as stopped.
func forgetStandIn() {
	if loaded, err := activeconfig.LoadMerged(names.RunDir, names.ConfigDir); err == nil && !loaded.HasStandIn() {
		if !readStandIn(standInFile).isRunning {
			_ = os.Remove(standInFile) // usually there is none
		}
	}
}

// startStandIn asks for the start if it is due, and returns what the check waits for. During a boot, a script would find its service
// missing, and stop the stand-in for good.
func (h *host) startStandIn(ctx context.Context, awaitsBoot bool) string {
	ctx, cancel := context.WithTimeout(ctx, unitQueryTimeout)
	defer cancel()
	if boot, err := h.unit(ctx, "multi-user.target"); awaitsBoot && (err != nil || boot.ActiveState != "active") {
		return "waiting for the end of the boot"
	}
	for _, unit := range oldunits.OfKeepalived("/") {
		if old, err := h.unit(ctx, unit); err != nil {
			return plainText(err.Error())
		} else if old.ActiveState != "inactive" && old.ActiveState != "failed" {
			return "keepalived itself still runs; outside of cssc migrate, run: systemctl disable --now " + shell.Quote(unit)
		}
	}
	if readStandIn(standInFile).startedAt.IsZero() { // it may have started and been stopped meanwhile
		if err := h.startUnit(ctx, names.StandInUnit); err != nil {
			return plainText("cannot start " + names.StandInUnit + ": " + err.Error())
		}
	}

	return "waiting for " + names.StandInUnit
}

// awaitStandIn lets a script run only while the stand-in does, as under keepalived. It reports whether the script had to wait.
func awaitStandIn(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) (hasWaited bool) {
	for order.Check.NeedsStandIn && !order.IsTrial {
		state := readStandIn(standInFile)
		if state.isRunning {
			break
		}
		result := checkwire.Result{ID: order.ID, State: levels.CheckIdle, Output: "keepalived is stopped"}
		hasWaited = true
		if state.startedAt.IsZero() {
			result.State = levels.CheckUnknown
			result.Output = "waiting for " + names.StandInUnit
		}
		report(result)
		if !async.Sleep(ctx, standInPollInterval) {
			break
		}
	}

	return hasWaited
}
