package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
)

const (
	// hiddenValue stands for a value that must not be shown.
	hiddenValue = "[left out]"
	// minSecretSize is the size of the shortest secret that is searched for in text. Shorter ones match harmless text.
	minSecretSize = 4
)

// WithSecrets returns the resource with the parameters of its secrets file added. An error never quotes the file. It wraps
// [fs.ErrPermission] if this process may not read the file.
func (r Resource) WithSecrets() (Resource, error) {
	if r.SecretsFile == "" || len(r.SecretNames) > 0 {
		return r, nil
	}
	secrets, err := readPrivateSecrets(r.SecretsFile, "on every node that can have the role")
	if err != nil {
		return r, err
	}
	names := sortedKeys(secrets)
	for _, name := range names {
		if _, twice := r.Parameters[name]; twice {
			return r, fmt.Errorf("secrets file %s: %s is also set in the resource's parameters; remove it there", r.SecretsFile, name)
		}
	}
	maps.Copy(secrets, r.Parameters)
	r.Parameters = secrets
	r.SecretNames = names

	return r, nil
}

// readPrivateSecrets reads a secrets file that only root has access to. where names the nodes that need the file.
func readPrivateSecrets(path, where string) (map[string]string, error) {
	secrets, info, err := readSecrets(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; create it with mode 0600 %s", err, where)
	}
	if err != nil {
		return nil, fmt.Errorf("secrets file %s: %w", path, err)
	}
	if !isPrivate(info) {
		return nil, fmt.Errorf("secrets file %s: users other than root have access to it; run: chown root %[2]s; chmod 600 %[2]s",
			path, shell.Quote(path))
	}

	return secrets, nil
}

// isPrivate reports whether only root and the user of this process have access to a file.
func isPrivate(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)

	return ok && (stat.Uid == 0 || int(stat.Uid) == os.Geteuid()) && info.Mode().Perm()&0o077 == 0
}

func readSecrets(path string) (map[string]string, fs.FileInfo, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return nil, nil, errors.Unwrap(err)
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, nil, err
	case !info.Mode().IsRegular():
		return nil, nil, errors.New("not a regular file")
	case info.Size() > MaxSize/2:
		return nil, nil, fmt.Errorf("it has %d bytes, limit %d", info.Size(), MaxSize/2)
	}
	data, err := io.ReadAll(io.LimitReader(file, MaxSize))
	if err != nil {
		return nil, nil, err
	}
	secrets, err := parseSecrets(data)

	return secrets, info, err
}

// parseSecrets reads lines of the form name = "value". Errors name only the line: in a malformed file, even what looks
// like a name may be the secret.
func parseSecrets(data []byte) (map[string]string, error) {
	text, err := Normalize(data)
	if err != nil {
		return nil, err
	}
	file := &source{text: text}
	malformed := func(offset int) error {
		line, _ := file.place(offset)

		return fmt.Errorf("line %d is not valid; want name = 'value' in UTF-8 with straight quotes and plain spaces, "+
			"each name once, no [table]", line)
	}
	if offset, deep := tomltext.FindDeepKey(text); deep {
		return nil, malformed(offset)
	}
	var values map[string]any
	if _, err := toml.Decode(text, &values); err != nil {
		syntax, _ := errors.AsType[toml.ParseError](err)

		return nil, malformed(syntax.Position.Start)
	}
	if len(values) == 0 || len(values) > maxParameters {
		return nil, fmt.Errorf("it has %d parameters; want 1 to %d lines of the form name = 'value'", len(values), maxParameters)
	}
	secrets := map[string]string{}
	places := tomltext.Scan(text).Places
	for _, name := range sortedKeys(values) {
		value, isText := values[name].(string)
		if !isText {
			return nil, malformed(places[tomltext.KeyPath("", name)])
		}
		if err := checkParameter(name, value); err != nil {
			line, _ := file.place(places[tomltext.KeyPath("", name)])

			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		secrets[name] = value
	}

	return secrets, nil
}

// IsSecret reports whether a parameter comes from the secrets file, or has a name like "password".
func (r Resource) IsSecret(name string) bool {
	return slices.Contains(r.SecretNames, name) || isSecretName(name)
}

// isSecretName also knows the secrets of SNMP and IPMI, and names with dashes.
func isSecretName(name string) bool {
	word := strings.NewReplacer("_", "", "-", "").Replace(strings.ToLower(name))

	return isPasswordName(word) || strings.HasSuffix(word, "community") || word == "hexadecimalkg"
}

func isPasswordName(name string) bool {
	word := strings.ReplaceAll(strings.ToLower(name), "_", "")
	endings := []string{"password", "passwd", "passphrase", "pass", "pwd", "pw", "secret", "token", "apikey", "accesskey", "secretkey"}

	return slices.ContainsFunc(endings, func(end string) bool { return strings.HasSuffix(word, end) })
}

// Redactor returns a replacer that removes the values of secret parameters from any text.
func (r Resource) Redactor() *strings.Replacer {
	r.Parameters = maps.Clone(r.Parameters)
	maps.DeleteFunc(r.Parameters, func(name, _ string) bool { return !r.IsSecret(name) })

	return r.OutputRedactor()
}

// OutputRedactor returns a replacer for the output of the agent, which reaches the status. It removes the value of every parameter,
// because any may contain a password, as mount options do. It finds each line of a value by itself, so text can be passed line by line.
func (r Resource) OutputRedactor() *strings.Replacer {
	labels := map[string]string{}
	for _, name := range sortedKeys(r.Parameters) {
		for _, line := range secretLines(r.Parameters[name]) {
			if r.IsSecret(name) {
				labels[line] = hiddenValue
			} else if line != "true" && line != "false" {
				labels[line] = cmp.Or(labels[line], "[parameter "+name+"]")
			}
		}
	}
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) } // one may begin with another
	for _, line := range slices.SortedFunc(maps.Keys(labels), longestFirst) {
		pairs = append(pairs, line, labels[line])
	}

	return strings.NewReplacer(pairs...)
}

// secretLines returns the lines of a value that are long enough to be searched for.
func secretLines(value string) []string {
	lines := lists.Map(strings.Split(value, "\n"), strings.TrimSpace)

	return lists.Filter(lines, func(line string) bool { return len(line) >= minSecretSize })
}
