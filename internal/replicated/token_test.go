package replicated

import (
	"strings"
	"testing"
)

// TestTokenIsReadAsSaved gives a token as editors and mail programs save it, on an input that stays open.
func TestTokenIsReadAsSaved(t *testing.T) {
	t.Parallel()
	const text = "eyJ2IjoxN30.0123abcd"
	for _, saved := range []string{
		text + "\n", "\ufeff\r\n" + text[:5] + "\r\n " + text[5:15] + "\r\n" + text[15:] + "\r\n",
		"\xff\xfe" + strings.Join(strings.Split(text+"\r\n", ""), "\x00") + "\x00",
	} {
		got := readToken(strings.NewReader(saved + "the next command\n"))
		if strings.Join(strings.Fields(got), "") != text {
			t.Errorf("readToken(%q) = %q", saved, got)
		}
	}
}
