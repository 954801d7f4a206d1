package config

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func resourceWithFile(t *testing.T, text string) Resource {
	t.Helper()
	r := Resource{Parameters: map[string]string{"user": "admin"}, SecretsFile: filepath.Join(t.TempDir(), "db.toml")}
	if err := os.WriteFile(r.SecretsFile, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	return r
}

// TestSecretsAsEditorsSaveThem checks that each encoding gives the same value, and that the configuration does not get it.
func TestSecretsAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	const value = ` Hünter\t#"$2`
	const text = "# db\nauth = '" + value + "'\n"
	for _, saved := range []string{
		text, strings.TrimSpace(text), "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"),
		utf16Text(text, false), utf16Text(text, true),
	} {
		r := resourceWithFile(t, saved)
		got, err := r.WithSecrets()
		if err != nil || got.Parameters["auth"] != value || len(got.Parameters) != 2 || len(r.Parameters) != 1 {
			t.Errorf("%q: got %q, %v", saved, got.Parameters, err)
		}
		if line := got.Redactor().Replace("admin" + value); line != "admin [left out]" {
			t.Errorf("redacted: %s", line)
		}
	}
}

// TestUnusableSecretsFiles checks that each error names the cause, and never the content.
func TestUnusableSecretsFiles(t *testing.T) {
	t.Parallel()
	refused := func(r Resource, want string) {
		t.Helper()
		if _, err := r.WithSecrets(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "Hunter") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	for text, want := range map[string]string{
		"Hunter2\n": "line 1 is not valid", "\nauth=Hunter2\n": "line 2 is not valid", "auth = “Hunter2”": "straight quotes",
		"\n\npin = 1234": "line 3 is not valid", "[db]\nauth = 'Hunter2'": "line 1 is not valid", "": "it has 0 parameters",
		"user = 'Hunter2'": "user is also set", "auth = 'Hunter\xfc'": "line 1 is not valid; want name = 'value' in UTF-8", `auth = "Hunter\u0000"`: "NUL character",
	} {
		refused(resourceWithFile(t, text), want)
	}
	r := resourceWithFile(t, "auth = 'Hunter2'")
	if err := os.Chmod(r.SecretsFile, 0o640); err != nil {
		t.Fatal(err)
	}
	refused(r, "chmod 600")
	r.SecretsFile += ".other"
	refused(r, "create it with mode 0600")
	if err := syscall.Mkfifo(r.SecretsFile, 0o600); err != nil {
		t.Fatal(err)
	}
	refused(r, "not a regular file")
}

func filesWithASecret() []string {
	return []string{
		"parameters = { auth = 'Hunter2', password = \"Hunter2\" }\n", "[resource.parameters]\nname = '''\nHunter2\n[x]\nHunter2=\n'''\n",
		"parameters.auth = 'x' # was = 'Hunter2'\n", "# parameters = { auth = 'Hunter2' }\n", "parameters = 'auth=Hunter2'\n",
		"parameters = { auth = Hunter2 }\n", "[resource.parameters]\nauth = Hunter2\n", "parameters.auth = \"\\uHunter2\"\n",
		"parameters.auth = '''\nHunter2=\n", "auth = 'Hunter2'\n", "[parameters]\nauth = 'Hunter2'\n", "parameters.auth = ['Hunter2']\n",
	}
}

// TestParametersStayOutOfTexts checks errors, warnings, changes and the redacted forms of valid and invalid files.
func TestParametersStayOutOfTexts(t *testing.T) {
	t.Parallel()
	for _, text := range filesWithASecret() {
		text = "[cluster]\nname = 'plant'\n" + dummyResource + text
		c, problem := load(write(t, "cssc.toml", text), "n1")
		state, err := json.Marshal(c)
		if err == nil {
			state, err = RedactJSON(state)
		}
		redacted := RedactFile(text)
		all := fmt.Sprint(problem, c.Warnings, Changes(Config{}, c), Changes(c, Config{}), redacted, string(state))
		if err != nil || strings.Contains(all, "Hunt") {
			t.Errorf("%q: %v: %.400s", text, err, all)
		}
		if !strings.Contains(redacted, "plant") || problem == nil && !strings.Contains(redacted, dummyResource) {
			t.Errorf("too much is left out:\n%s", redacted)
		}
	}
}

// FuzzRewrittenFiles checks that any text keeps its line numbers, and that nothing but [local] is split off.
func FuzzRewrittenFiles(f *testing.F) {
	for _, text := range filesWithASecret() {
		f.Add(dummyResource + text)
		f.Add(JoinLocal(text, "node = 'n1'\n"))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := RedactFile(text); strings.Count(got, "\n") != strings.Count(text, "\n") {
			t.Errorf("RedactFile = %q", got)
		}
		if shared, _ := SplitLocal(text); shared != text && !strings.Contains(text, "lo") && !strings.Contains(text, `\`) {
			t.Errorf("SplitLocal = %q", shared)
		}
	})
}
