package cli

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const wrapProgram = `(?:cssc|systemctl|journalctl|hostnamectl|firewall-cmd) `

// wrapToken matches a command up to the end of its clause, or else a word. A command follows a colon or sudo, or begins the line,
// unless it introduces a message as in "cssc log: ...". The first group is the word with the colon, and the second the command after it.
var wrapToken = regexp.MustCompile(`(\S+:) ((?:sudo )?` + wrapProgram + `[^;]*;?)|sudo ` + wrapProgram + `[^;]*;?|^` +
	wrapProgram + `(?:[^;:]|:[^ ;])*(?:;|$)|\S+`)

// Wrapped breaks each line of a text that is longer than width columns; 0 = no line breaks. The text follows indent columns, and its
// further lines get as many. It does not break within a command, which must stay fit to be copied.
func Wrapped(text string, indent, width int) string {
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
	for _, match := range wrapToken.FindAllStringSubmatch(line, -1) {
		words := match[:1]
		if match[1] != "" {
			words = match[1:]
		}
		for _, word := range words {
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
