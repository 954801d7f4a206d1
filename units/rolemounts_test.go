package units

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// TestMountsOfSubunitsAreFound has a service between the member and the mount.
func TestMountsOfSubunitsAreFound(t *testing.T) {
	t.Parallel()
	for unit, want := range map[string][]string{"srv.mount": {"srv.mount"}, "srv.automount": {"srv.mount"}, "srv.service": nil} {
		root := t.TempDir()
		for name, text := range map[string]string{
			"cssc-master-0.target": "[Unit]\n", "app.service": "[Service]\n",
			"between.service": "[Unit]\nPartOf=app.service\n", unit: "[Unit]\nPartOf=between.service\n",
		} {
			path := filepath.Join(root, "etc/systemd/system", name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		wants := filepath.Join(root, "etc/systemd/system/cssc-master-0.target.wants")
		if err := errors.Join(os.Mkdir(wants, 0o755), os.Symlink("../app.service", wants+"/app.service")); err != nil {
			t.Fatal(err)
		}
		if got := lists.Map(Listed{}.RoleMounts(root), func(m RoleMount) string { return m.Unit }); !slices.Equal(got, want) {
			t.Errorf("with %s: got %q, want %q", unit, got, want)
		}
	}
}
