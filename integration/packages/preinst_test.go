package packages_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"
)

// runPreinst runs the script of cssc-agent as dpkg does for an image that has the files in /etc/cssc. It returns the script's output, and
// fails if the script fails or changes a file.
func runPreinst(t *testing.T, oldVersion string, files map[string]string) string {
	t.Helper()
	script, err := exec.CommandContext(t.Context(), "../../contrib/packages/include.sh", "../../contrib/packages/debian/cssc-agent.preinst.in").Output()
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	if err = os.MkdirAll(filepath.Join(root, "etc/cssc/conf.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err = os.WriteFile(filepath.Join(root, "etc/cssc", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const run = `sums() { find . -type f -exec cksum {} + | sort; }; before=$(sums); sh -s upgrade "$0"; test "$(sums)" = "$before"`
	upgrade := exec.CommandContext(t.Context(), "sh", "-ec", run, oldVersion)
	upgrade.Dir = root
	upgrade.Stdin = strings.NewReader(string(script))
	upgrade.Env = append(os.Environ(), "DPKG_ROOT="+root)
	output, err := upgrade.CombinedOutput()
	if err != nil {
		t.Fatalf("upgrade from %q: %v\n%s", oldVersion, err, output)
	}

	return string(output)
}

func inUTF16(text string) string {
	data := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		data = append(data, byte(unit), byte(unit>>8))
	}

	return string(data)
}

func TestPreinstNamesTheKeysThatEnd(t *testing.T) {
	t.Parallel()
	const links = "[compat]\nignore_links = true\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no file":      {nil, ""},
		"other tables": {map[string]string{"cssc.toml": "[compat]\n# delay_moves = true\n[cluster]\ngate_vice = true\n"}, ""},
		"all files": {map[string]string{
			"compat.toml": links + "[role.vice]\non_member_failure = \"report\"", "compat-0.6.toml": "[compat]\nignore_listeners = true # old",
			"cssc.toml": "[ compat ] # old\n\"delay_moves\"=true\n", "conf.d/a.toml": "[compat]\nunlimited_arp = true\n",
		}, "delay_moves ignore_links ignore_listeners unlimited_arp"},
		"overridden":       {map[string]string{"compat.toml": links, "cssc.toml": "[compat]\nignore_links = false\n"}, ""},
		"false has effect": {map[string]string{"cssc.toml": "[compat]\nkeep_stopped_units = false\n"}, "keep_stopped_units"},
		"a key that stays": {map[string]string{"compat.toml": "[compat]\nconvert_numbers = true\n"}, ""},
		"dotted":           {map[string]string{"compat.toml": "[cluster]\n", "cssc.toml": "compat.ignore_links = true\n"}, "ignore_links"},
		"inline":           {map[string]string{"cssc.toml": "compat = { delay_moves = true, ignore_links = true }\n"}, "delay_moves ignore_links"},
		"byte order mark":  {map[string]string{"cssc.toml": "\ufeff[compat]\r\nignore_links = true\r\n"}, "ignore_links"},
		"UTF-16":           {map[string]string{"cssc.toml": inUTF16(links)}, "ignore_links"},
	} {
		output := runPreinst(t, "0.7.0-1~cssc1", c.files)
		keys := strings.Fields(strings.Join(regexp.MustCompile(`(?m)^  \w+`).FindAllString(output, -1), ""))
		hasAdvice := strings.Contains(output, "upgrade.md") && strings.Contains(output, "cssc pause")
		if strings.Join(keys, " ") != c.want || hasAdvice != (c.want != "") {
			t.Errorf("%s: got\n%s\nwant the keys %q", name, output, c.want)
		}
	}
}

// TestPreinstNamesTheKeysOnce also shows that the stored files of an old release do not stop the installation.
func TestPreinstNamesTheKeysOnce(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]bool{
		"": true, "0.0~20261127.085908.e0a7443-1~cssc1": true, "0.6.0-1~cssc1": true, "0.7.0~20270104.214835.g9521017-1~cssc1": true,
		"0.8.0~20270105.120000.g1a2b3c4-1~cssc1": false, "0.10.0-1~cssc1": false, "1.0.0-1~cssc1": false,
	} {
		output := runPreinst(t, version, map[string]string{"compat.toml": "[compat]\nignore_links = true\n"})
		if strings.Contains(output, "ignore_links") != want {
			t.Errorf("upgrade from %q: got %q, want the key named: %t", version, output, want)
		}
	}
}
