package importer

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestTextStaysText(t *testing.T) {
	t.Parallel()
	const hostile = "a\"\n[security]\ninsecure = true\n\x1b[2J\\ $(id) '''"
	b := NewBuilder(Base{})
	b.Cluster("web", []Node{{Name: "a", Address: "192.0.2.1", Comment: hostile}, {Name: "b", Address: "192.0.2.2"}})
	if err := b.Add("check", hostile, F("name", "c"), F("command", []string{"/bin/echo", hostile}), F("user", "")); err != nil {
		t.Fatal(err)
	}
	b.Notef(Lost, Place{File: hostile, Line: 3}, "%s", hostile)
	result, err := b.Result()
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Check(NoDir, result.Text)
	if err != nil || loaded.Security.Insecure || !slices.Equal(loaded.Checks[0].Command, []string{"/bin/echo", hostile}) {
		t.Errorf("got %v from:\n%s", err, result.Text)
	}
	if verdict := result.Verdict(); strings.Count(verdict, "\n") != 2 || strings.Contains(verdict+result.Text, "\x1b") || result.IsComplete() {
		t.Errorf("the verdict is %q", verdict)
	}
}

func TestBaseIsExtended(t *testing.T) {
	t.Parallel()
	const text = "# ours\n[[node]]\nname = \"a\"\n\n[mastership] # times\nlease = \"3s\"\n\n[[service]]\nunit = \"web\"\n"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "cssc.toml"), []byte(config.JoinLocal(text, "node = \"a\"\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	base, err := ReadBase(dir)
	if err != nil {
		t.Fatal(err)
	}
	b := NewBuilder(base)
	b.Cluster("other", []Node{{Name: "x"}})
	for i, err := range []error{
		b.Set("mastership", F("failback", time.Second)), b.Set("mastership", F("lease", "3s")),
		b.Add("service", "", F("unit", "web")), b.Add("service", "", F("unit", "db")),
	} {
		if err != nil {
			t.Errorf("step %d: %v", i, err)
		}
	}
	if b.Set("mastership", F("lease", "4s")) == nil || b.Add("address", "", F("ip", "none")) == nil {
		t.Error("another lease or an invalid address was accepted")
	}
	want := strings.Replace(text, "lease", "failback = \"1s\"\nlease", 1) + "\n[[service]]\nunit = \"db\"\n"
	if result, err := b.Result(); err != nil || result.Text != config.JoinLocal(want, "node = \"a\"\n") {
		t.Errorf("got %v and:\n%s", err, result.Text)
	}
}
