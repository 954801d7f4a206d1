package main

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// wrapToken matches a command after a colon, up to the end of its clause, or else a word.
var wrapToken = regexp.MustCompile(`\S+: (cssc|systemctl|journalctl|hostnamectl|firewall-cmd) [^;]*;?|\S+`)

// wrapped breaks each line of a text that is longer than width columns; 0 = no line breaks. The text follows indent columns, and its
// further lines get as many. It does not break within a command, which must stay fit to be copied.
func wrapped(text string, indent, width int) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if width > indent && indent+utf8.RuneCountInString(line) > width {
			lines[i] = wrappedLine(line, indent, width)
		}
	}

	return strings.Join(lines, "\n")
}

func wrappedLine(line string, indent, width int) string {
	var out strings.Builder
	column := indent
	for _, token := range wrapToken.FindAllString(line, -1) {
		for _, word := range strings.SplitN(token, " ", 2) {
			length := utf8.RuneCountInString(word)
			switch {
			case out.Len() == 0:
			case column+1+length > width:
				out.WriteString("\n" + strings.Repeat(" ", indent))
				column = indent
			default:
				out.WriteString(" ")
				column++
			}
			out.WriteString(word)
			column += length
		}
	}

	return out.String()
}
