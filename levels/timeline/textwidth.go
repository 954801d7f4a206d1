package timeline

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// The font of the viewer is unknown. The widths below are those of the widest common sans-serif fonts, so
// that a text never needs more room than computed.

// width returns the maximum width of the text in pixels.
func width(text string, size float64) float64 {
	sum := 0
	for _, r := range text {
		sum += runeWidth(r)
	}

	return float64(sum) * size / 100
}

// runeWidth returns the width in hundredths of the font size.
func runeWidth(r rune) int {
	switch {
	case strings.ContainsRune(" .,:;|!'ijl`·", r):
		return 35
	case strings.ContainsRune("frt()[]{}-/\\\"I", r):
		return 44
	case strings.ContainsRune("mwMW@%—…→✗", r):
		return 100
	case r >= 'A' && r <= 'Z', r == '&', r == '+', r == '=', r == '<', r == '>', r == '~', r == '#':
		return 80
	case r < 0x1100:
		return 64
	default:
		return 110
	}
}

// fit shortens the text to the given width and adds an ellipsis. At least three characters remain.
func fit(text string, size, room float64) string {
	if width(text, size) <= room {
		return text
	}
	const least = 3
	room -= width("…", size)
	kept := 0
	sum := 0.0
	count := 0
	for at, r := range text {
		sum += float64(runeWidth(r)) * size / 100
		if sum > room && count >= least {
			break
		}
		count++
		kept = at + len(string(r))
	}
	if kept >= len(text) {
		return text
	}

	return strings.TrimRight(text[:kept], " ·") + "…"
}

// wrap splits the text into lines that fit between the margins. A word that is too long is shortened.
func wrap(text string, size float64) []string {
	const room = pageWidth - 2*margin
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == "":
			line = word
		case width(line+" "+word, size) <= room:
			line += " " + word
		default:
			lines = append(lines, fit(line, size, room))
			line = word
		}
	}

	return append(lines, fit(line, size, room))
}

// clean replaces characters that are invalid in XML or change the direction of the text.
func clean(text string) string {
	return plaintext.Replace(text, func(r rune) bool {
		isControl := r < 0x20 && r != '\n' || r >= 0x7f && r < 0xa0

		return isControl || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 || r == 0xfffe || r == 0xffff
	}, '\ufffd')
}

// oneLine applies clean and replaces line ends by spaces.
func oneLine(text string) string { return strings.ReplaceAll(clean(text), "\n", " ") }
