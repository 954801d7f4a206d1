// Package plaintext makes the texts of other programs and nodes safe to show and to send, and compares typed words.
package plaintext

import (
	"net/url"
	"strings"
	"unicode"
)

// Ellipsis is the usual mark of a shortened text.
const Ellipsis = "…"

// Replace replaces each unwanted character. A byte that is not UTF-8 counts as U+FFFD, so the result is valid.
func Replace(text string, isUnwanted func(rune) bool, with rune) string {
	return strings.Map(func(r rune) rune {
		if isUnwanted(r) {
			return with
		}

		return r
	}, text)
}

// Line replaces control characters, which include line breaks, with spaces.
func Line(text string) string { return Replace(text, unicode.IsControl, ' ') }

// ForTerminal is Line that also replaces the characters that change the text direction. Text from other processes could
// otherwise control the terminal.
func ForTerminal(text string) string {
	return Replace(text, func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }, ' ')
}

// ASCII replaces everything but printable ASCII with question marks.
func ASCII(text string) string {
	return Replace(text, func(r rune) bool { return r < ' ' || r > '~' }, '?')
}

// Cut returns the valid UTF-8 among the first limit bytes, so it splits no character.
func Cut(text string, limit int) string {
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}

// Shorten cuts a text that has more than limit bytes, so that it fits together with the mark.
func Shorten(text string, limit int, mark string) string {
	if len(text) <= limit {
		return text
	}

	return Cut(text, limit-len(mark)) + mark
}

// Excerpt cuts a text that has more than limit bytes, and then adds Ellipsis.
func Excerpt(text string, limit int) string {
	if len(text) <= limit {
		return text
	}

	return Cut(text, limit) + Ellipsis
}

// PublicURL returns a URL without the parts that may hold a secret: user, password, query and fragment.
func PublicURL(text string) string {
	parsed, err := url.Parse(text)
	if err != nil {
		return "[left out]"
	}

	return (&url.URL{Scheme: parsed.Scheme, Host: parsed.Host, Path: parsed.Path}).String()
}
