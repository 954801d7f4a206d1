package secretarg

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "child" {
		os.Exit(m.Run())
	}
	Hide("token", "check")
	shown, _ := os.ReadFile("/proc/self/cmdline")
	_, _ = fmt.Fprintln(os.Stdout, os.Args[2:], strings.Split(strings.TrimSuffix(string(shown), "\x00"), "\x00")[2:])
}

func TestHideChangesOnlyWhatTheKernelShows(t *testing.T) {
	t.Parallel()
	for line, shown := range map[string]string{
		"join a --token abc --yes": "join a --token xxx --yes",
		"--token=a=c -token d":     "--token=xxx -token x",
		"--check ab --check c":     "--check xx --check x",
		"--token - token a":        "--token - token a",
		"--check --json --token":   "--check --json --token",
		"--token= --token-file f":  "--token= --token-file f",
	} {
		got, err := exec.CommandContext(t.Context(), "/proc/self/exe", strings.Fields("child "+line)...).Output()
		if want := "[" + line + "] [" + shown + "]\n"; err != nil || string(got) != want {
			t.Errorf("got %q (%v), want %q", got, err, want)
		}
	}
}

func TestOnlyATerminalGetsTheLineThatPrompts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line       string
		isTerminal bool
		want       string
	}{
		{"cssc join a --token abc", false, " cssc join a --token abc"},
		{"cssc join a --token abc", true, " cssc join a --token -\n\nIt asks for this token:\n\n abc"},
		{"cssc join a --keyring ''", true, " cssc join a --keyring ''"},
	} {
		if got := Show(c.line, " ", c.isTerminal); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestOnlyANewOutputFileBecomesPrivate(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]os.FileMode{"": 0o600, "a log": 0o644} {
		file, err := os.Create(filepath.Join(t.TempDir(), "output"))
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteString(content)
		if err = errors.Join(err, file.Chmod(0o644)); err != nil {
			t.Fatal(err)
		}
		ProtectOutput(file)
		if info, err := file.Stat(); errors.Join(err, file.Close()) != nil || info.Mode().Perm() != want {
			t.Errorf("with %q: got %v, %v; want the mode %v", content, info, err, want)
		}
	}
}
