package units

import (
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"
)

func TestOneshotWithRestartIsRefused(t *testing.T) {
	t.Parallel()
	for restart, want := range map[string]string{"no": "", "on-failure": "has Restart=on-failure", "on-abnormal": "has Restart=on-abnormal"} {
		f := newFakeLogin(t)
		f.set(func() {
			f.answer = func(method string, args []any) ([]any, bool, error) {
				if method != "GetAll" {
					return f.login(method, args)
				}

				return []any{map[string]dbus.Variant{
					"LoadState": dbus.MakeVariant("loaded"), "Type": dbus.MakeVariant("oneshot"), "Restart": dbus.MakeVariant(restart),
				}}, true, nil
			}
		})
		obstacle, err := newSystem(t, f).OneshotObstacle(limited(t), "patch.service")
		if got, _, _ := strings.Cut(obstacle, ","); got != want || err != nil {
			t.Errorf("Restart=%s: got %q, %v, want %q", restart, obstacle, err, want)
		}
	}
}
