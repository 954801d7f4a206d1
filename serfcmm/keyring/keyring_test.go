package keyring_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// Goal: an invalid keyring file is rejected with file, line and cause. Method: one defect at a time.
func TestInvalidKeyringsAreRejected(t *testing.T) {
	t.Parallel()
	good := keyring.NewKey().Text()
	var many strings.Builder
	for range keyring.MaxKeys + 1 {
		many.WriteString(keyring.NewKey().Text() + "\n")
	}
	cases := map[string]struct {
		text string
		mode os.FileMode
		want string
	}{
		"empty":          {"", 0o600, "ring: keyring: it contains no key"},
		"only comments":  {"# nothing\n\n", 0o600, "ring: keyring: it contains no key"},
		"not base64":     {good + "\n!!\n", 0o600, "ring: line 2: keyring: not base64"},
		"big-endian":     {"\x00" + strings.Join(strings.Split(good, ""), "\x00"), 0o600, "save the file as UTF-8"},
		"short":          {"c2hvcnQ=\n", 0o600, "ring: line 1: keyring: a key of 5 bytes, want 32"},
		"twice":          {good + "\n\n" + good, 0o600, "ring: line 3: keyring: the same key twice"},
		"too many":       {many.String(), 0o600, "keyring: more than 8 keys"},
		"large":          {strings.Repeat("#", 5000), 0o600, "ring: keyring: 5000 bytes, want at most 4096"},
		"world-readable": {good, 0o604, "ring: keyring: others may read or change it (mode 0604); chmod 0600"},
		"group-writable": {good, 0o620, "mode 0620"},
	}
	for name, c := range cases {
		path := filepath.Join(t.TempDir(), "ring")
		if err := os.WriteFile(path, []byte(c.text), c.mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, c.mode); err != nil {
			t.Fatal(err)
		}
		ring, err := keyring.Load(path)
		if !errors.Is(err, keyring.ErrKeyring) || !strings.Contains(err.Error(), c.want) || ring != nil {
			t.Errorf("%s: Load = %v, %v; want %q", name, ring, err, c.want)
		}
		if strings.Contains(err.Error(), "generate") {
			t.Errorf("%s: %v suggests a new key, which would lock this node out", name, err)
		}
	}
	if _, err := keyring.Load(filepath.Join(t.TempDir(), "none")); !errors.Is(err, keyring.ErrKeyring) {
		t.Errorf("no file: %v", err)
	}
	if _, err := keyring.Load(t.TempDir()); !errors.Is(err, keyring.ErrKeyring) {
		t.Errorf("a folder: %v", err)
	}
}

// Goal: Load returns what Save has written, only the owner can read the file, and String reveals no key.
// Method: random keyrings of every key size.
func TestKeyringsAreSaved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ring")
	rapid.Check(t, func(t *rapid.T) {
		var ring keyring.Ring
		sizes := []int{16, 24, 32}
		for range rapid.IntRange(1, keyring.MaxKeys).Draw(t, "keys") {
			size := rapid.SampledFrom(sizes).Draw(t, "size")
			ring = append(ring, keyring.NewKey()[:size])
		}
		if err := ring.Save(path); err != nil {
			t.Fatal(err)
		}
		got, err := keyring.Load(path)
		if err != nil || got.Text() != ring.Text() {
			t.Fatalf("Load = %v, %v; want %v", got, err, ring)
		}
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("mode %v, %v; want 0600", info.Mode(), err)
		}
		if text := ring[0].String(); strings.Contains(ring.Text(), text) || len(text) != 12 {
			t.Fatalf("fingerprint %q of %q", text, ring.Text())
		}
	})
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil || len(entries) != 1 {
		t.Errorf("Save leaves %v behind", entries)
	}
}

// FuzzKeyring: Parse never panics, and parsing the text of its result returns the same keys.
func FuzzKeyring(f *testing.F) {
	f.Add("# comment\n" + strings.Repeat("A", 43) + "=\n")
	f.Add("AAAA")
	f.Fuzz(func(t *testing.T, text string) {
		ring, err := keyring.Parse(text)
		if err != nil {
			return
		}
		again, err := keyring.Parse(ring.Text())
		if err != nil || again.Text() != ring.Text() {
			t.Errorf("Parse(%q) = %v, and then %v, %v", text, ring, again, err)
		}
	})
}

// TestParseReadsWhatEditorsSave gives the same keys in several encodings and with other line ends.
func TestParseReadsWhatEditorsSave(t *testing.T) {
	t.Parallel()
	plain := keyring.Ring{make(keyring.Key, 32), keyring.Key(strings.Repeat("k", 32))}.Text()
	windows := strings.ReplaceAll(plain, "\n", "\r\n")
	for _, text := range []string{
		"\uFEFF" + windows, strings.ReplaceAll(plain, "\n", "\r"), "# Schl\xFCssel\n" + plain,
		"\xFF\xFE" + strings.Join(strings.Split(windows, ""), "\x00") + "\x00",
	} {
		if ring, err := keyring.Parse(text); err != nil || ring.Text() != plain {
			t.Errorf("Parse(%q) = %q, %v; want both keys", text, ring.Text(), err)
		}
	}
}
