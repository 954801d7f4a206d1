package doctor

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/units"
)

// TestVerifyReadsTheKeyring covers a missing keyring, a valid one, and one that others may read.
func TestVerifyReadsTheKeyring(t *testing.T) {
	t.Parallel()
	if found := keyringFindings(""); found != nil {
		t.Errorf("without a keyring: %+v", found)
	}
	path := filepath.Join(t.TempDir(), "keyring")
	if err := setup.WriteNewKey(path, false); err != nil {
		t.Fatal(err)
	}
	if found := keyringFindings(path); found != nil {
		t.Errorf("a good keyring: %+v", found)
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	found := keyringFindings(path)
	if len(found) != 1 || found[0].Severity != "error" || !strings.Contains(found[0].line, "chmod 0600") {
		t.Errorf("a keyring for everybody: %+v", found)
	}
}

// TestVerifySystemChecksLimitsAndGraph covers the checks that need more than the file.
func TestVerifySystemChecksLimitsAndGraph(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(names.ConfigDir); err == nil {
		t.Logf("%s exists here; its findings are mixed with those of the test", names.ConfigDir)
	}
	var out, complaints bytes.Buffer
	sys := verifier{App: clitest.NewApp(&out, &complaints)}
	sys.limits = func(context.Context) systemLimits {
		return systemLimits{window: 5 * time.Second, stopTimeout: time.Second}
	}
	sys.find = func(context.Context, string, *config.Config, string) []serviceunit.Finding {
		return []serviceunit.Finding{{Kind: string(units.FindingCycle), Subject: "a.service", Text: "After=b.service, which is of level 5"}}
	}
	if code := clitest.Run(sys.App, []string{"verify"}, sys.verifyCommand()); code != cli.Failed {
		t.Errorf("exit status %d, want %d", code, cli.Failed)
	}
	for _, want := range []string{
		"error: InhibitDelayMaxSec: logind waits 5s", "error: TimeoutStopSec: ",
		"warning: cycle: a.service: After=b.service, which is of level 5\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("verify says\n%s\nwithout %q", out.String(), want)
		}
	}
	out.Reset()
	sys.limits = func(context.Context) systemLimits { return systemLimits{unknown: "no logind"} }
	if clitest.Run(sys.App, []string{"verify"}, sys.verifyCommand()); !strings.Contains(out.String(), "warning: not checked, no logind\n") {
		t.Errorf("verify is silent about what it could not check: %s", out.String())
	}
}

func TestVerifyWarnsOfAFileThatApplyRefuses(t *testing.T) {
	t.Parallel()
	var random strings.Builder
	for range 1200 {
		random.WriteString("# " + rand.Text() + "\n")
	}
	short := strings.Repeat("#\n", 50<<10)
	for text, isLarge := range map[string]bool{random.String(): true, short + short: true, short: false} {
		var out bytes.Buffer
		sys, path := verifier{App: clitest.NewApp(&out, &out)}, filepath.Join(t.TempDir(), "new.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		code := clitest.Run(sys.App, []string{"verify", path}, sys.verifyCommand())
		if code != 0 || strings.Contains(out.String(), "warning: the file has ") != isLarge {
			t.Errorf("%d bytes: exit status %d, and %s", len(text), code, &out)
		}
	}
}
