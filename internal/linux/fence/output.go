package fence

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

const (
	// minSecretSize is the size from which every value of a secrets file is removed. A shorter one is removed only if it is a password.
	minSecretSize = 4
	// maxExplanation bounds the part of an agent's output that the status shows.
	maxExplanation = 200
)

// isHarmless reports whether an option only names the device, the user or the outlet, or is a flag. Any other may contain a password.
func isHarmless(name, value string) bool {
	return slices.Contains([]string{"username", "login", "ip", "ipaddr", "ipport", "plug", "port"}, name) || isTrue(value) || isFalse(value)
}

// outputRedactor returns a function that removes from the output of an agent the values of its secrets file, and of its options.
func outputRedactor(ctx context.Context, agent metadata, options, secrets map[string]string) func(string) string {
	var values []string
	isVerbose := agent.given(options, "verbose")+agent.given(options, "verbose_level") != ""
	for name, value := range options {
		_, isInFile := secrets[name]
		if (config.Resource{}).IsSecret(name) || (isInFile || !isHarmless(name, value)) && len(strings.TrimSpace(value)) >= minSecretSize {
			values = append(values, value)
		}
		if script, isScript := strings.CutSuffix(canonical(name), "_script"); isScript && isVerbose && (config.Resource{}).IsSecret(script) {
			printed, _ := runProgram(ctx, "", "/bin/sh", "-c", value) // the agent reports a failure
			values = slices.AppendSeq(values, strings.Lines(printed.stdout))
		}
	}

	return func(output string) string {
		return newReplacer(values).Replace(regexp.MustCompile(`(?i)(authorization: *)[^\r\n]+`).ReplaceAllString(output, "${1}[left out]"))
	}
}

// Redactor returns a replacer that removes the secrets of a device from any text. Every value of the secrets file counts, except
// those that also name harmless things, such as the user "fence".
func Redactor(device config.Fence) *strings.Replacer {
	var values []string
	for name, value := range device.Options {
		if (config.Resource{}).IsSecret(name) {
			values = append(values, value)
		}
	}
	secrets, _ := device.ReadSecrets() // [Verify] reports the error
	for name, value := range secrets {
		if !isHarmless(name, value) {
			values = append(values, value)
		}
	}

	return newReplacer(slices.DeleteFunc(values, func(value string) bool { return len(strings.TrimSpace(value)) < minSecretSize }))
}

// newReplacer returns a replacer for values, also in the encodings of shells, Python and HTTP.
func newReplacer(values []string) *strings.Replacer {
	var forms []string
	for _, value := range values {
		if value = strings.TrimSpace(value); value == "" {
			continue
		}
		forms = append(forms, value, strings.ReplaceAll(value, "'", `'"'"'`), url.QueryEscape(value), url.PathEscape(value),
			strings.ReplaceAll(value, `\`, `\\`), strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(value),
			strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value))
		if len(value) >= minSecretSize {
			forms = append(forms, base64.StdEncoding.EncodeToString([]byte(value)))
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may begin with another
	var pairs []string
	for _, form := range forms {
		pairs = append(pairs, form, "[left out]")
	}

	return strings.NewReplacer(pairs...)
}

// explanation returns ": " and the line of an agent's output that most likely names the cause of a failure, or "".
func explanation(output string) string {
	lines := strings.FieldsFunc(strings.ToValidUTF8(output, "?"), func(r rune) bool { return r == '\n' })
	lines = slices.DeleteFunc(lines, regexp.MustCompile(`^\s*$|-h' for usage`).MatchString) // that hint follows each error in an option
	if len(lines) == 0 {
		return ""
	}
	line := lines[len(lines)-1]
	for _, candidate := range lines {
		if _, message, isError := strings.Cut(candidate, " ERROR: "); isError { // after a time stamp
			line = message
		}
	}
	line = strings.Join(strings.Fields(plaintext.Line(line)), " ")

	return ": " + plaintext.Cut(line, maxExplanation)
}
