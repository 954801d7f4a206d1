package units

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestMemberConditions(t *testing.T) {
	t.Parallel()
	const marker, condition = "cssc-config-1.target", "[Unit]\nConditionPathExists=/run/cssc/role/master\n"
	root := t.TempDir()
	for path, text := range map[string]string{
		normalOutput + "/" + marker:                            "[Unit]\n",
		normalOutput + "/web.service.d/" + roleDropIn:          condition,
		normalOutput + "/picky.service.d/" + roleDropIn:        condition,
		normalOutput + "/off.service.d/" + names.StoppedDropIn: condition,
		normalOutput + "/cssc-own.service.d/" + roleDropIn:     condition,
		"/etc/systemd/system/picky.service":                    "[Unit]\nConditionPathExists=|/a\n",
		"/etc/systemd/system/gone.service.d/" + MemberDropIn:   "[Unit]\n",
	} {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		name, marker string
		isAlone      bool
		want         string
	}{
		{"no output of the generator", "other.target", false, "gone.service"},
		{"cluster", marker, false, "off.service picky.service(assert) web.service"},
		{"restarted agent", marker, false, "off.service picky.service(assert) web.service"},
		{"single machine", marker, true, ""},
	} {
		m := RoleFiles{Root: root}
		_, err := m.KeepConditions(step.marker, step.isAlone, time.Time{})
		found := unitsWithDropIn(m.Root, "/etc/systemd/system", MemberDropIn)
		for i, name := range found {
			if text, _ := os.ReadFile(m.memberPath(name)); strings.Contains(string(text), "\nAssert") {
				found[i] += "(assert)"
			}
		}
		if got := strings.Join(found, " "); err != nil || got != step.want {
			t.Errorf("%s: got %q, %v; want %q", step.name, got, err, step.want)
		}
	}
}
