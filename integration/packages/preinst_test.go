package packages_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestUpgradeWritesOnlyTheCompatFilesThatTheReleaseLacks runs the script as dpkg does for an image. A file that the old release has
// read belongs to the operator, who may have deleted it.
func TestUpgradeWritesOnlyTheCompatFilesThatTheReleaseLacks(t *testing.T) {
	t.Parallel()
	script, err := exec.CommandContext(t.Context(), "../../contrib/packages/include.sh", "../../contrib/packages/debian/preinst.in").Output()
	if err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string][]string{
		"0.3.0-1~cssc1":                          {"compat-0.4.toml", "compat-0.5.toml", "compat-0.6.toml", "compat.toml", "cssc.toml"},
		"0.4.0-1~cssc1":                          {"compat-0.4.toml", "compat-0.5.toml", "compat-0.6.toml", "cssc.toml"},
		"0.5.0-1~cssc1":                          {"compat-0.5.toml", "compat-0.6.toml", "cssc.toml"},
		"0.5.0~20270101.124037.g74ed70d-1~cssc1": {"compat-0.5.toml", "compat-0.6.toml", "cssc.toml"},
		"0.6.0-1~cssc1":                          {"compat-0.6.toml", "cssc.toml"},
		"0.6.0~20270103.144507.g9a996ca-1~cssc1": {"compat-0.6.toml", "cssc.toml"},
		"0.7.0-1~cssc1":                          {"cssc.toml"},
	} {
		root := t.TempDir()
		upgrade := exec.CommandContext(t.Context(), "sh", "-ec", `mkdir -p etc/cssc; touch etc/cssc/cssc.toml; sh -s upgrade "$0"; ls etc/cssc`, version)
		upgrade.Dir, upgrade.Stdin = root, strings.NewReader(string(script))
		upgrade.Env = append(os.Environ(), "LC_ALL=C", "DPKG_ROOT="+root)
		if output, err := upgrade.CombinedOutput(); err != nil || !slices.Equal(strings.Fields(string(output)), want) {
			t.Errorf("upgrade from %s: got %q (%v), want the files %q", version, output, err, want)
		}
	}
}
