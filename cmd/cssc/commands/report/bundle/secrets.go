package bundle

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Secrets finds the secrets that must not get into a bundle.
type Secrets struct {
	encodings [][]byte
	replacers []*strings.Replacer
	patterns  []*regexp.Regexp
	// name matches a name in JSON whose value is secret.
	name *regexp.Regexp
}

const (
	redactedText = "[left out]"
	// secretNames match names whose values are secret.
	secretNames = `(?:[\w-]*(?:password|passwd|passphrase|secret|token|api[_-]?key|private[_-]?key|credential)[\w-]*` +
		`|(?:[\w-]*[_-])?(?:pass|pwd|community|hexadecimal[_-]kg|access[_-]key))`
	// secretValue matches a value: quoted text within quoted text, a list, or joined parts as in a shell. A
	// comma or semicolon at the end does not belong to it.
	secretValue = `(\\"(?:[^"\\\n]|\\[^"\n])*\\"|\[[^\]\n]+\]|(?:"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\\.|[^\s"',;\\]|[,;]+[^\s"',;\\])+)`
	// shortestKey is the minimum length of a key; shorter ones would also match harmless text.
	shortestKey = 8
)

// NewSecrets returns a Secrets that finds the keys in common encodings, and values after words such
// as "password".
func NewSecrets(keys ...[]byte) Secrets {
	s := Secrets{name: regexp.MustCompile(`(?i)^` + secretNames + `$`), patterns: []*regexp.Regexp{
		// Resource parameters, as a stored journal may have them in changes and syntax errors.
		regexp.MustCompile(`(\bresource\.(?:\S+\.)?parameters\.[\w-]+: (?:default → |not valid TOML: ))([^\[\n].*)`),
		regexp.MustCompile(`(\bresource\.\S+\.parameters\.[\w-]+: )((?:["'\\0-9+-]|true|false).*)`),
		// Settings whose whole value is secret, also in a comment.
		regexp.MustCompile(`(?m)^(\s*[#;]?\s*(?:Environment|PassEnvironment|SetCredential|SetCredentialEncrypted)\s*=)(.+)$`),
		// The arguments of a unit's command, in its file and in its properties.
		regexp.MustCompile(`(?m)^(\s*[#;]?\s*Exec(?:Condition|Start|Reload|Stop)\w*[ \t]*=[ \t]*\S+[ \t]+)(.+)$`),
		regexp.MustCompile(`(?i)(\bauthorization["']?[ \t]*[:=][ \t]*["']?(?:(?:basic|bearer|digest)[ \t]+)?)(\[left out\]|[^\s"']+)`),
		// A secret name with its value: password=x, "api_token": "x".
		regexp.MustCompile(`(?i)((?:^|[^\w-])` + secretNames + `\\?["']?[ \t]*[:=][ \t]*)` + secretValue),
		// The same after a known secret, such as "password", was removed from the name.
		regexp.MustCompile(`(\[left out\][\w-]*\\?["']?[ \t]*[:=][ \t]*)` + secretValue),
		// The same as a command-line option: --password x.
		regexp.MustCompile(`(?i)((?:^|[\s"'\[=])--?` + secretNames + `["']?,?[ \t]+)` + secretValue),
		// Before the host of a web address, the name may be a token: https://TOKEN@host, https://TOKEN:x-oauth-basic@host.
		regexp.MustCompile(`(?i)(\bhttps?://)([^\s/?#"'<>]+)(@)`),
		// The query of a web address, whatever its names.
		regexp.MustCompile(`(?i)(\bhttps?://(?:\[left out\])?[^\s?"'<>]*\?)(\[left out\]|[^\s"'<>]+)`),
		// The token of cssc join, which contains the keys.
		regexp.MustCompile(`(?i)(csscw?\d+_)([a-z2-7]{20,})`),
		// Passwords in other URLs.
		regexp.MustCompile(`(://[^\s/:@]*:)([^\s"'<>]+)(@)`),
		regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----)(.*?)(-----END [A-Z ]*PRIVATE KEY-----|\z)`),
	}}
	for _, key := range keys {
		if len(key) < shortestKey {
			continue
		}
		s.encodings = append(s.encodings, key,
			[]byte(base64.StdEncoding.EncodeToString(key)), []byte(base64.RawStdEncoding.EncodeToString(key)),
			[]byte(base64.URLEncoding.EncodeToString(key)), []byte(base64.RawURLEncoding.EncodeToString(key)),
			[]byte(hex.EncodeToString(key)), []byte(strings.ToUpper(hex.EncodeToString(key))),
			[]byte(decimalForm(key, " ")), []byte(decimalForm(key, ",")), []byte(decimalForm(key, ", ")),
		)
	}

	return s
}

// With returns a Secrets that also applies a replacer, which replaces known values by "[left out]".
func (s Secrets) With(replacer *strings.Replacer) Secrets {
	s.replacers = append(slices.Clone(s.replacers), replacer)

	return s
}

// decimalForm formats the bytes as a list of decimal numbers.
func decimalForm(key []byte, between string) string {
	return strings.Join(lists.Map(key, func(b byte) string { return strconv.Itoa(int(b)) }), between)
}

// Redact replaces all known secrets and returns their number. JSON stays valid. In other text, it joins
// the continued lines of unit files and scripts first, because a secret may be on any of them.
func (s Secrets) Redact(data []byte) (clean []byte, count int) {
	if json.Valid(data) {
		return s.redactJSON(data)
	}

	return s.redactText(joinContinuedLines(data))
}

func (s Secrets) redactText(data []byte) (clean []byte, count int) {
	data, count = s.redactKeys(data, redactedText)
	for _, replacer := range s.replacers {
		before := bytes.Count(data, []byte(redactedText))
		data = []byte(replacer.Replace(string(data)))
		count += bytes.Count(data, []byte(redactedText)) - before
	}
	for _, pattern := range s.patterns {
		data = pattern.ReplaceAllFunc(data, func(match []byte) []byte {
			groups := pattern.FindSubmatch(match)
			if value := string(groups[2]); strings.Trim(value, `"'[]`) == "" || strings.Trim(value, `"'`) == redactedText {
				return match
			}
			count++
			quote := groups[2][:0]
			if first := groups[2][:1]; bytes.ContainsAny(first, `"'`) {
				quote = first
			}
			out := slices.Concat(groups[1], quote, []byte(redactedText), quote)
			if len(groups) > 3 {
				out = append(out, groups[3]...)
			}

			return out
		})
	}

	return data, count
}

// redactKeys replaces the keys in every encoding.
func (s Secrets) redactKeys(data []byte, by string) (clean []byte, count int) {
	for _, form := range s.encodings {
		if found := bytes.Count(data, form); found > 0 {
			count += found
			data = bytes.ReplaceAll(data, form, []byte(by))
		}
	}

	return data, count
}

// joinContinuedLines joins each line that ends with a backslash and the next one. As systemd does, it
// continues after comments in between, and not after a comment.
func joinContinuedLines(data []byte) []byte {
	if !bytes.Contains(data, []byte("\\\n")) && !bytes.Contains(data, []byte("\\\r\n")) {
		return data
	}
	out := make([]byte, 0, len(data))
	joined := []byte(nil)
	for line := range bytes.Lines(data) {
		text := bytes.TrimSpace(line)
		if len(text) > 0 && (text[0] == '#' || text[0] == ';') {
			out = append(out, line...)

			continue
		}
		if joined != nil {
			line = bytes.TrimLeft(line, " \t")
		}
		if before, continued := bytes.CutSuffix(bytes.TrimRight(line, "\r\n"), []byte(`\`)); continued {
			joined = append(append(joined, before...), ' ')

			continue
		}
		out = append(append(out, joined...), line...)
		joined = nil
	}

	return append(out, joined...)
}

// redactJSON replaces secrets within the strings of valid JSON, and the values of secret names.
func (s Secrets) redactJSON(data []byte) (clean []byte, count int) {
	out := make([]byte, 0, len(data))
	isSecret := false // of the values after the last name
	for at := 0; at < len(data); {
		end := at + tokenSize(data[at:])
		token := data[at:end]
		at = end
		switch isName := bytes.HasPrefix(bytes.TrimLeft(data[end:], " \t\r\n"), []byte(":")); {
		case token[0] == '}':
			isSecret = false
		case token[0] == '"':
			var text string
			_ = json.Unmarshal(token, &text) // the JSON is valid
			if isName {
				isSecret = s.name.MatchString(text)
			}
			redacted, found := s.redactText([]byte(text))
			if isSecret && !isName && text != "" && text != redactedText {
				redacted = []byte(redactedText)
				found = 1
			}
			count += found
			if found > 0 {
				token, _ = json.Marshal(string(redacted)) // a string has no error
			}
		case isSecret && (token[0] == '-' || token[0] >= '0' && token[0] <= '9'):
			token = []byte(`"` + redactedText + `"`)
			count++
		}
		out = append(out, token...)
	}
	out, found := s.redactKeys(out, `"`+redactedText+`"`) // lists of numbers

	return out, count + found
}

// tokenSize returns the size of the string, the number or the single byte at the beginning of JSON text.
func tokenSize(data []byte) int {
	size := 1
	switch {
	case data[0] == '"':
		for ; data[size] != '"'; size++ {
			if data[size] == '\\' {
				size++
			}
		}
		size++
	case data[0] == '-' || data[0] >= '0' && data[0] <= '9':
		for size < len(data) && bytes.IndexByte([]byte("0123456789+-.eE"), data[size]) >= 0 {
			size++
		}
	}

	return size
}
