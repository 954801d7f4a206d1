package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

const (
	auditInterval = 30 * time.Second
	// repairInterval separates the attempts of a node that cannot do its part.
	repairInterval = 5 * time.Second
)

// findings are what the last audit has found. Each is "" if all is well.
type findings struct {
	// unreadable is why drbdadm rejects its files, as after a change of the host name. The kernel's handlers then fail, which is safe.
	unreadable string
	unsafe     string
	// stale says that the address for replication is no longer one of this node.
	stale string
}

// prepare finds the resource. A primary that the last process has left is served and released also if drbdadm rejects its files.
func (s *supervisor) prepare(ctx context.Context) (err error) {
	if s.config, err = loadConfig(s.name.String()); err != nil {
		return err
	}
	if err = s.config.checkGroup(s.group); err != nil {
		return err
	}
	if err = errors.Join(atomicfile.Remove(s.name.permitPath()), os.MkdirAll(stateDir(), directoryMode)); err != nil {
		return err
	}
	if err = protect(s.config.Mount, true); err != nil && s.failure == "" {
		s.log.WarnContext(ctx, "programs can write to the mount point while the disk is not mounted", "error", err)
	}
	if err = loadModule(ctx); err != nil {
		return err
	}
	if s.resource, err = s.audit(ctx); err != nil {
		if s.resource = runningResource(ctx, s.name); s.resource == nil {
			return err
		}
	}

	return nil
}

func (s *supervisor) keepAuditing(ctx context.Context) {
	for auditedAt := time.Now(); async.Sleep(ctx, repairInterval); {
		if *s.found.Load() != (findings{}) || time.Since(auditedAt) >= auditInterval {
			_, _ = s.audit(ctx) // the findings have the error
			auditedAt = time.Now()
		}
	}
}

// audit reads DRBD's files, and saves what is wrong with them.
func (s *supervisor) audit(ctx context.Context) (*resource, error) {
	r, err := loadResource(ctx, s.name)
	found := *s.found.Load()
	if err != nil {
		err = fmt.Errorf("drbdadm rejects its files: %w", err)
		found.unreadable = err.Error()
	} else {
		found = findings{unsafe: r.findUnsafe(ctx)}
		if !isOwnAddress(ctx, r.local.Addr()) {
			found.stale = fmt.Sprintf("this node lacks its address for replication, %s; if that has changed, run on both nodes: cssc-drbd relink %s",
				r.local.Addr(), s.name)
		}
	}
	if last := s.found.Swap(&found); found.unsafe != "" && found.unsafe != last.unsafe {
		s.log.ErrorContext(ctx, "a setting is unsafe, so this node keeps no standby in sync", "reason", found.unsafe)
	}

	return r, err
}

func isOwnAddress(ctx context.Context, address netip.Addr) bool {
	listener, err := new(net.ListenConfig).ListenPacket(ctx, "udp", netip.AddrPortFrom(address, 0).String())
	if err == nil {
		_ = listener.Close()
	}

	return !errors.Is(err, syscall.EADDRNOTAVAIL)
}
