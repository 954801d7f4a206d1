package plaintext_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

func TestCleaning(t *testing.T) {
	t.Parallel()
	for i, c := range [][2]string{
		{plaintext.Line("a\r\nb\x1b[0m\u0085é\xff"), "a  b [0m é\ufffd"},
		{plaintext.ForTerminal("a\u202eb\né"), "a b é"},
		{plaintext.ASCII("a ~\x7f\né\xff"), "a ~????"},
		{plaintext.PublicURL("https://me:x@host:8/a?auth=x#x"), "https://host:8/a"},
		{plaintext.PublicURL("http://host:x?auth=x"), "[left out]"},
		{plaintext.Cut("aéb", 2), "a"},
		{plaintext.Cut("a\xffb", 9), "ab"},
		{plaintext.Shorten("0123456789", 10, "..."), "0123456789"},
		{plaintext.Shorten("0123456789a", 10, "..."), "0123456..."},
		{plaintext.Shorten("éééééé", 10, plaintext.Ellipsis), "ééé…"},
		{plaintext.Excerpt("abcd", 4), "abcd"},
		{plaintext.Excerpt("abcde", 4), "abcd…"},
		{plaintext.Excerpt("abcé", 4), "abc…"},
	} {
		if c[0] != c[1] {
			t.Errorf("case %d: got %q, want %q", i, c[0], c[1])
		}
	}
}

func TestDistance(t *testing.T) {
	t.Parallel()
	for words, want := range map[[2]string]int{
		{"", ""}: 0, {"", "abc"}: 3, {"force", "force"}: 0, {"force", "forse"}: 1, {"force", "fore"}: 1, {"force", "froce"}: 1,
		{"kitten", "sitting"}: 3, {strings.Repeat("a", 65), strings.Repeat("a", 64)}: 64,
	} {
		if there, back := plaintext.Distance(words[0], words[1]), plaintext.Distance(words[1], words[0]); there != want || back != want {
			t.Errorf("%q: got %d and %d, want %d", words, there, back, want)
		}
	}
}
