package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestHashIsComparedWithTheCompatFilesOfTheMember(t *testing.T) {
	t.Parallel()
	const (
		text       = "[[resource]]\nname = 'db'\nagent = 'ocf:heartbeat:Dummy'\nparameters = { version = 1.10 }\n"
		converting = "[compat]\nconvert_numbers = true\n"
	)
	dirWith := func(compat string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "compat.toml"), []byte(compat), 0o600); err != nil {
			t.Fatal(err)
		}

		return dir
	}
	for _, c := range []struct{ member, own string }{{member: converting}, {own: converting}} {
		member, err := config.Check(dirWith(c.member), text)
		if err != nil {
			t.Fatal(err)
		}
		e := &enrollment{Setup: &Setup{Machine: Machine{ConfigDir: dirWith(c.own)}}, text: text}
		e.compat = map[string]string{"compat.toml": c.member}
		if err := e.checkHash(member.Hash); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
		dropIns := filepath.Join(e.Machine.ConfigDir, names.DropInName)
		setting := []byte("[cluster]\nname = 'other'\n")
		if err := errors.Join(os.Mkdir(dropIns, 0o700), os.WriteFile(filepath.Join(dropIns, "own.toml"), setting, 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := e.checkHash(member.Hash); err == nil || !strings.Contains(err.Error(), "other settings") {
			t.Errorf("%+v: got %v, want a refusal for the setting in conf.d", c, err)
		}
	}
}
