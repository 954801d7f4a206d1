package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
)

// isParameterSetting reports whether a key of Config.Settings is a parameter of a resource.
func isParameterSetting(key string) bool {
	rest, found := strings.CutPrefix(key, "resource.")

	return found && strings.Contains(rest, ".parameters.")
}

// isCommandSetting reports whether a key of Config.Settings is the command of a check, an alert or a hook.
func isCommandSetting(key string) bool {
	last := key[strings.LastIndexByte(key, '.')+1:]

	return strings.HasSuffix(key, ".command") ||
		strings.HasPrefix(key, "hook.") && slices.Contains([]string{HookMaster, HookBackup, HookFault, HookStop}, last)
}

// isURLSetting reports whether a key of Config.Settings is the URL of a check.
func isURLSetting(key string) bool {
	return strings.HasPrefix(key, "check.") && strings.HasSuffix(key, ".http")
}

// secretPattern matches what may have a secret: a resource or a fence device, also in a misspelled or misplaced table,
// a command and a URL.
func secretPattern() *regexp.Regexp {
	return regexp.MustCompile(`(?i)resource|param|options|passw|(\[\s*|^)(fence|hook)|\bhook\s*=|\b(command|http)(["']?\s*=|$|\[)`)
}

// syntaxText describes an error of the TOML parser. The parser quotes the text that it rejects, so its message is not used
// where that may be a secret.
func syntaxText(err toml.ParseError) string {
	if secretPattern().MatchString(err.LastKey) {
		return "not valid TOML; check that text is in quotes (single ones if it has a backslash), brackets are closed, no key is repeated " +
			"and the file is saved as UTF-8"
	}

	return "not valid TOML: " + err.Message
}

// RedactFile returns the text of a configuration file without resource parameters, commands and URLs, including those that are
// commented out. The line numbers stay. If the text is not TOML, all values from the first of these on are left out.
func RedactFile(text string) string {
	secret := secretPattern()
	first := secret.FindStringIndex(text)
	if first == nil {
		return text
	}
	begin := strings.LastIndexByte(text[:first[0]], '\n') + 1
	var file *tomltext.Layout
	if decodes(text, new(map[string]any)) {
		file = tomltext.Scan(text)
	}
	if file == nil || file.End < len(text) {
		return text[:begin] + redactLines(text[begin:])
	}
	public := regexp.MustCompile(`^fence\[\d+]\.(node|agent|method|timeout)$|^hook\[\d+]\.(name|user|node|address)$|` +
		`^resource\[\d+]\.(name|agent|role|level|\w+_timeout|monitor_(interval|depth)|secrets_file|exclusive_disk|data)$`)
	isPublic := func(v tomltext.Span) bool { return !secret.MatchString(v.Path) || public.MatchString(v.Path) }
	hidden := slices.DeleteFunc(file.Values, isPublic)
	for _, comment := range file.Comments {
		if at := strings.IndexAny(text[comment.Start:comment.End], `="`); at >= 0 && comment.Start >= begin {
			hidden = append(hidden, tomltext.Span{Start: comment.Start + at + 1, End: comment.End})
		}
	}
	slices.SortFunc(hidden, func(a, b tomltext.Span) int { return cmp.Compare(a.Start, b.Start) })
	var out strings.Builder
	from := 0
	for _, part := range hidden {
		out.WriteString(text[from:part.Start] + `"` + hiddenValue + `"` + strings.Repeat("\n", strings.Count(text[part.Start:part.End], "\n")))
		from = part.End
	}

	return out.String() + text[from:]
}

// redactLines keeps only table headers and the first key of each line.
func redactLines(text string) string {
	header := regexp.MustCompile(`^\s*(\[+[a-z.]+]+)?\s*$`)
	key := regexp.MustCompile(`^\s*[\w.-]+\s+=\s*`)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if !header.MatchString(line) {
			lines[i] = key.FindString(line) + hiddenValue
		}
	}

	return strings.Join(lines, "\n")
}

// RedactJSON removes resource parameters, commands and the secrets of URLs from a document that contains a [Config] or the text of a file.
func RedactJSON(data []byte) ([]byte, error) {
	var document any
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}

	return json.Marshal(redactValue(document, false))
}

func redactValue(value any, isParameter bool) any {
	switch value := value.(type) {
	case map[string]any:
		for key, inner := range value {
			if url, isText := inner.(string); isText && (isURLSetting(key) || key == "Target" && value["Kind"] == CheckHTTP) {
				inner = plaintext.PublicURL(strings.Trim(url, `"`))
			}
			isSecret := key == "Parameters" || key == "Options" || key == "Decimals" || key == "Command" ||
				isParameterSetting(key) || isCommandSetting(key)
			value[key] = redactValue(inner, isParameter || isSecret)
		}
	case []any:
		for i, inner := range value {
			value[i] = redactValue(inner, isParameter)
		}
	case string:
		if isParameter {
			return hiddenValue
		}
		if strings.Contains(value, "\n") {
			return RedactFile(value)
		}
	}

	return value
}
