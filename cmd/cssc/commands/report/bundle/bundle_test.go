package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// unpacked returns the contents of an archive by name, and the manifest.
func unpacked(t *testing.T, data []byte) (map[string]string, Manifest) {
	t.Helper()
	packed, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		name, inside := strings.CutPrefix(header.Name, "report/")
		if !inside || header.Mode != 0o600 {
			t.Errorf("%s has mode %o", header.Name, header.Mode)
		}
		files[name] = string(text)
	}
	var manifest Manifest
	if err := json.Unmarshal([]byte(files["manifest.json"]), &manifest); err != nil {
		t.Fatal(err)
	}

	return files, manifest
}

func said(text string, err error) func(context.Context) ([]byte, error) {
	return func(context.Context) ([]byte, error) { return []byte(text), err }
}

// TestBundleSurvivesFailedParts adds complete parts and parts that fail at once, fail half way, hang, exceed
// a limit, or get no space or no time. A failure affects no other part, and the manifest reports it.
func TestBundleSurvivesFailedParts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		b := New(&out, Options{Directory: "report", Limits: Limits{Part: 20, Total: 90}, Secrets: NewSecrets(), Now: time.Now})
		ctx, cancel := context.WithCancel(t.Context())
		release := make(chan struct{})
		add := func(name string, newest bool, collect func(context.Context) ([]byte, error)) {
			b.Add(ctx, Part{Name: name, Source: "a test", Limit: time.Second, Newest: newest, Collect: collect})
		}
		add("well.txt", false, said("all is well\n", nil))
		add("empty.txt", false, said("", nil))
		add("failed.txt", false, said("", errors.New("permission denied")))
		add("half.txt", false, said("half\n", errors.New("the rest is lost")))
		add("hangs.txt", false, func(context.Context) ([]byte, error) { <-release; return nil, nil })
		add("begin.txt", false, said("one\ntwo\n"+strings.Repeat("x", 30), nil))
		add("end.txt", true, said(strings.Repeat("x", 30)+"\nlast\n", nil))
		add("../../escape", false, said("inside\n", nil))
		for i := range 6 {
			add(fmt.Sprintf("more%d.txt", i), false, said("0123456789\n", nil))
		}
		cancel()
		add("late.txt", false, said("late\n", nil))
		close(release)
		if err := b.Close(map[string]string{"node": "n1"}); err != nil {
			t.Fatal(err)
		}
		files, manifest := unpacked(t, out.Bytes())
		for name, want := range map[string]string{
			"well.txt": "all is well\n", "empty.txt": "", "half.txt": "half\n", "begin.txt": "one\ntwo\n", "end.txt": "last\n", "escape": "inside\n",
		} {
			if got, there := files[name]; !there || got != want {
				t.Errorf("%s: %q, want %q", name, got, want)
			}
		}
		want := map[string]string{
			"failed.txt": "permission denied", "half.txt": "the rest is lost", "hangs.txt": "not collected within 1s", "more5.txt": ErrNoRoom.Error(), "late.txt": "not collected, no time was left",
		}
		total := 0
		for _, entry := range manifest.Parts {
			total += entry.Bytes
			if !strings.HasPrefix(entry.Error, want[entry.Name]) || (want[entry.Name] == "" && entry.Error != "" && !strings.HasPrefix(entry.Name, "more")) {
				t.Errorf("%s: error %q, want %q", entry.Name, entry.Error, want[entry.Name])
			}
			if cut := entry.Name == "begin.txt" || entry.Name == "end.txt"; cut && !entry.Truncated {
				t.Errorf("%s: it is not said that it was longer", entry.Name)
			}
		}
		if len(manifest.Parts) != 15 || total > 90 {
			t.Errorf("%d parts with %d bytes", len(manifest.Parts), total)
		}
	})
}

// TestKeysAreRedactedInEveryEncoding adds a key in every encoding to a part and to an error.
func TestKeysAreRedactedInEveryEncoding(t *testing.T) {
	t.Parallel()
	key := make([]byte, 32)
	if _, err := rand.Read(key); err != nil {
		t.Fatal(err)
	}
	forms := []string{
		string(key), base64.StdEncoding.EncodeToString(key), base64.RawStdEncoding.EncodeToString(key), base64.URLEncoding.EncodeToString(key),
		hex.EncodeToString(key), strings.ToUpper(hex.EncodeToString(key)), fmt.Sprintf("%d", key),
	}
	var out bytes.Buffer
	b := New(&out, Options{Directory: "report", Limits: Limits{1 << 20, 1 << 20}, Secrets: NewSecrets(key), Now: time.Now})
	for i, form := range forms {
		b.Add(t.Context(), Part{Name: fmt.Sprint(i), Source: form, Limit: time.Minute, Collect: said("before "+form+" after\n", errors.New("cannot read "+form))})
	}
	if err := b.Close("about " + forms[1]); err != nil {
		t.Fatal(err)
	}
	files, _ := unpacked(t, out.Bytes())
	for name, text := range files {
		for _, form := range forms {
			if strings.Contains(text, strings.Trim(form, "[]")) {
				t.Errorf("%s has the key as %q", name, form)
			}
		}
		if name != "manifest.json" && text != "before [left out] after\n" && text != "before [[left out]] after\n" {
			t.Errorf("%s: %q", name, text)
		}
	}
}

// TestSecretWordsRedactTheirValues uses lines from units, journals and files.
func TestSecretWordsRedactTheirValues(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"Environment=PGPASSWORD=hunter2 LANG=C":                                                              "Environment=[left out]",
		"pasted cssc1_aaur6cravyq7ns5yx5ybi53e5acar6 here":                                                   "pasted cssc1_[left out] here",
		"SetCredential=a:b":                                                                                  "SetCredential=[left out]",
		"ExecStartPre = -/usr/bin/x -phunter2 \\\n  y\nExecStop=x\nExecMainPID=1":                            "ExecStartPre = -/usr/bin/x [left out]\nExecStop=x\nExecMainPID=1",
		"Command=/usr/bin/x --password hunter2 --fast":                                                       "Command=/usr/bin/x --password [left out] --fast",
		"Command=/usr/bin/x --db-password=hunter2":                                                           "Command=/usr/bin/x --db-password=[left out]",
		`{"api_token": "hunter2", "node": "n1"}`:                                                             `{"api_token": "[left out]", "node": "n1"}`,
		"connect to postgres://app:hunter2@db/x":                                                             "connect to postgres://app:[left out]@db/x",
		"-----BEGIN PRIVATE KEY-----\nabc\n-----END PRIVATE KEY-----":                                        "-----BEGIN PRIVATE KEY-----[left out]-----END PRIVATE KEY-----",
		"Environment=LANG=C \\\n  # a comment\n  DB=hunter2 \\\r\n\tX=hunter3\nUser=x":                       "  # a comment\nEnvironment=[left out]\nUser=x",
		"# no continuation \\\n#Environment=DB=hunter2":                                                      "# no continuation \\\n#Environment=[left out]",
		"Command=/usr/bin/x --password \\\n  'hunter2 3' --fast":                                             "Command=/usr/bin/x --password  '[left out]' --fast",
		`Command=[[/usr/bin/x ["/usr/bin/x" --password "hunter 2" --fast]]]`:                                 `Command=[[/usr/bin/x ["/usr/bin/x" --password "[left out]" --fast]]]`,
		"x -token 'hunter2' --pass=hunter2,3; y":                                                             "x -token '[left out]' --pass=[left out]; y",
		"community=hunter2 --hexadecimal-kg hunter2":                                                         "community=[left out] --hexadecimal-kg [left out]",
		`MYSQL_PWD="hunter\"2"hunter3 x`:                                                                     `MYSQL_PWD="[left out]" x`,
		"curl 'http://192.0.2.1:8080/a?auth=hunter2&b=c' https://me@host/?x=hunter2":                         "curl 'http://192.0.2.1:8080/a?[left out]' https://[left out]@host/?[left out]",
		"git clone https://ghp_hunter2@git.example/x and HTTP://hunter2:x-oauth-basic@git.example:8443/x@v1": "git clone https://[left out]@git.example/x and HTTP://[left out]@git.example:8443/x@v1",
		"connect to redis://:hunter2@db or amqp://u:hun/ter@2@db/x":                                          "connect to redis://:[left out]@db or amqp://u:[left out]@db/x",
		"Authorization: Bearer hunter2":                                                                      "Authorization: Bearer [left out]",
		`n1 x[1]: {"reason":"x --password \"hunter 2\" y","token":"hunter2","n":1}`:                          `n1 x[1]: {"reason":"x --password [left out] y","token":"[left out]","n":1}`,
		`{"reason": "x --password \"hunter 2\" at redis://:hunter2@db", "n": 1}`:                             `{"reason": "x --password \"[left out]\" at redis://:[left out]@db", "n": 1}`,
		`{"tokens": ["hunter2", 42, true], "term": 42}`:                                                      `{"tokens": ["[left out]", "[left out]", true], "term": 42}`,
		"-----BEGIN PRIVATE KEY-----\nhunter2":                                                               "-----BEGIN PRIVATE KEY-----[left out]",
		"password=\"\" LoadCredential=[] bypass: 3 and passed: 4":                                            "password=\"\" LoadCredential=[] bypass: 3 and passed: 4",
		"the term is the fencing token of services":                                                          "the term is the fencing token of services",
		"keyring = \"/etc/cssc/keyring\"":                                                                    "keyring = \"/etc/cssc/keyring\"",
		"Wants=secrets.service":                                                                              "Wants=secrets.service",
		"level 3 reached: run=1 sequence=init":                                                               "level 3 reached: run=1 sequence=init",
	} {
		got, count := NewSecrets().Redact([]byte(line))
		if string(got) != want || (count > 0) != (line != want) {
			t.Errorf("%q became %q (%d), want %q", line, got, count, want)
		}
		if json.Valid([]byte(line)) && !json.Valid(got) {
			t.Errorf("%q became invalid JSON: %q", line, got)
		}
		if again, count := NewSecrets().Redact(got); !bytes.Equal(again, got) || count != 0 {
			t.Errorf("%q became %q the second time", got, again)
		}
	}
}
