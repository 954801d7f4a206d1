// Package textfile decodes the files that people save: the configuration, secrets, keys and tokens. It is the only code that knows
// about byte-order marks, UTF-16 and the line ends of other systems.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The byte-order marks.
const (
	bomUTF8 = "\xEF\xBB\xBF"
	bomLE   = "\xFF\xFE"
	bomBE   = "\xFE\xFF"
)

// Text returns the text of a file with "\n" for each line end. The file is in UTF-8, or in UTF-16 with a byte-order mark. Other
// encodings are an error, because a guess could change a name. The result then has the undecoded bytes, for callers that need
// only the ASCII in them.
func Text(data []byte) (string, error) {
	text, err := Editable(data)

	return strings.ReplaceAll(text, "\r\n", "\n"), err
}

// Editable is [Text] for a file that may be written back. It keeps "\r\n".
func Editable(data []byte) (string, error) {
	text, err := decode(data)
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}

	return text, err
}

func decode(data []byte) (string, error) {
	switch {
	case bytes.HasPrefix(data, []byte(bomLE)):
		return decodeUTF16(data, binary.LittleEndian)
	case bytes.HasPrefix(data, []byte(bomBE)):
		return decodeUTF16(data, binary.BigEndian)
	}
	text := strings.TrimPrefix(string(data), bomUTF8)
	if strings.Contains(text, "\x00") {
		return text, errors.New("it is not UTF-8 text: it contains NUL bytes, like UTF-16 without a byte-order mark; save it as UTF-8")
	}
	for offset := 0; offset < len(text); {
		r, size := utf8.DecodeRuneInString(text[offset:])
		if r == utf8.RuneError && size == 1 {
			return text, fmt.Errorf("line %d is not UTF-8 (byte %#x): save the file as UTF-8", 1+strings.Count(text[:offset], "\n"), text[offset])
		}
		offset += size
	}

	return text, nil
}

// decodeUTF16 decodes data that begins with a byte-order mark.
func decodeUTF16(data []byte, order binary.ByteOrder) (string, error) {
	if len(data)%2 != 0 {
		return string(data), errors.New("it is UTF-16 with an incomplete last character; save it as UTF-8")
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}

	return string(utf16.Decode(units[1:])), nil
}
