// Package textfile decodes the files that people save: the configuration, secrets, keys and tokens. It is the only code that knows
// about byte-order marks, UTF-16 and the line ends of other systems.
package textfile

import (
	"bytes"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader decodes UTF-8 or UTF-16 by its byte-order mark, and drops the mark. Other bytes pass unchanged, because a guess at their
// encoding could change a name. The parser of the text reports them.
func NewReader(in io.Reader) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// Decode returns the text of a file that may be written back, so it keeps "\r\n". A line end of "\r" alone becomes "\n".
func Decode(data []byte) string {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(data))) // the decoder replaces what it cannot read

	return strings.NewReplacer("\r\n", "\r\n", "\r", "\n").Replace(string(text))
}

// Normalize is [Decode] with "\n" for each line end.
func Normalize(data []byte) string { return strings.ReplaceAll(Decode(data), "\r\n", "\n") }
