package main

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
)

func TestRebootReasonIsReportedOnceAfterBoot(t *testing.T) {
	t.Parallel()
	var sent []string
	send := func(e entry) { sent = append(sent, e.text()) }
	s := rebootStore{stateDir: t.TempDir(), runDir: t.TempDir()}
	if err := s.save(rebootReason{Time: time.Unix(0, 0).UTC(), Term: 7, Unit: "db.service", Reason: "it hangs"}); err != nil {
		t.Fatal(err)
	}
	if s.report(send); len(sent) != 0 {
		t.Fatalf("before the reboot: %q", sent)
	}
	s.runDir = t.TempDir()
	s.report(send)
	s.report(send)
	if len(sent) != 1 || !strings.HasSuffix(sent[0], `time=1970-01-01T00:00:00Z term=7 unit=db.service reason="it hangs"`) {
		t.Fatalf("after the reboot: %q", sent)
	}
	writeFile(t, filepath.Join(s.stateDir, rebootFile), "")
	if s.report(send); len(sent) != 2 || !strings.Contains(sent[1], "is incomplete") {
		t.Errorf("after a reboot with a full disk: %q", sent)
	}
}

// TestDiskDoesNotDelayReboot stops the guard, as PID 1 does for the reboot, while the reason is being saved.
func TestDiskDoesNotDelayReboot(t *testing.T) {
	t.Parallel()
	for _, write := range []time.Duration{time.Millisecond, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			begin := time.Now()
			waitForReboot(ctx, time.Second, func() { async.Sleep(t.Context(), write) })
			if got, want := time.Since(begin), min(write, time.Second); got != want {
				t.Errorf("with a write of %v the reboot came after %v, want %v", write, got, want)
			}
		})
	}
}
