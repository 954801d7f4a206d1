package keepalived

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

var (
	wordPattern = regexp.MustCompile(`"[^"]*"|[^\s"]+`)
	// bracePattern finds braces, and the quoted texts in which they do not count.
	bracePattern  = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\\"|["{}]`)
	escapePattern = regexp.MustCompile(`^\\(x[[:xdigit:]]{1,2}|[0-7]{1,3}|c.|.)`)
)

// statement is a keyword with its arguments, and the block that follows it.
type statement struct {
	line

	words    []string
	hasBlock bool
	block    []*statement
}

func (s *statement) keyword() string { return s.word(0) }

// word returns "" for a word that is missing.
func (s *statement) word(index int) string {
	if index < len(s.words) {
		return s.words[index]
	}

	return ""
}

// parse returns the statements at the top level. A brace ends a statement wherever it stands.
func (t *translation) parse(lines []line) ([]*statement, error) {
	open := []*statement{{}}
	add := func(at importer.Place, text string) {
		s := &statement{line: line{at, text}}
		for _, word := range wordPattern.FindAllString(text, -1) {
			s.words = append(s.words, strings.Trim(word, `"`))
		}
		if parent := open[len(open)-1]; len(s.words) > 0 {
			parent.block = append(parent.block, s)
		}
	}
	for _, l := range lines {
		from := 0
		for _, span := range bracePattern.FindAllStringIndex(l.text, -1) {
			mark := l.text[span[0]:span[1]]
			if len(mark) > 1 {
				continue
			}
			add(l.Place, l.text[from:span[0]])
			from = span[1]
			switch siblings := open[len(open)-1].block; {
			case mark == `"`:
				return nil, l.Errorf(`a quotation mark is not closed; add a "`)
			case mark == "}" && len(open) == 1:
				return nil, l.Errorf("this } closes no block; remove it, or add the missing {")
			case mark == "}":
				open = open[:len(open)-1]
			case len(siblings) == 0 || siblings[len(siblings)-1].hasBlock || len(open) > keepalivedconf.MaxDepth:
				return nil, l.Errorf("this { follows no keyword, or is nested too deeply; remove it")
			default:
				siblings[len(siblings)-1].hasBlock = true
				open = append(open, siblings[len(siblings)-1])
			}
		}
		add(l.Place, l.text[from:])
	}
	if last := open[len(open)-1]; len(open) > 2 || len(open) == 2 && slices.ContainsFunc(last.block, isTopLevelBlock) {
		return nil, last.Errorf("the block of %.40q is not closed; add the missing }", last.keyword())
	} else if len(open) == 2 {
		t.Faultf(last.Place, "the block of %.40q lacks its }, so it ends with the file", last.keyword())
	}

	return open[0].block, nil
}

// isTopLevelBlock finds what a missing brace in the middle of a file has put into another block.
func isTopLevelBlock(s *statement) bool {
	return s.hasBlock && (strings.HasPrefix(s.keyword(), "vrrp_") || s.keyword() == "virtual_server" || s.keyword() == "global_defs")
}

// splitQuoted splits a text at white space outside of quotes, which it removes. keepalived does so twice to a script: first to
// find it in the line, and then with escapes to find its arguments. No shell is involved.
func splitQuoted(text string, escapes bool) (words []string, isValid bool) {
	var (
		word   []byte
		quote  byte
		inWord bool
	)
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			escape := escapePattern.FindString(text[i:])
			if escape == "" {
				return nil, false
			}
			i += len(escape) - 1
			if escapes {
				escape = unescape(escape[1:])
			}
			word = append(word, escape...)
			inWord = true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
			inWord = true
		case quote != 0 || c != ' ' && c != '\t':
			word = append(word, c)
			inWord = true
		case inWord:
			words = append(words, string(word))
			word = nil
			inWord = false
		}
	}
	if inWord {
		words = append(words, string(word))
	}

	return words, quote == 0
}

func unescape(code string) string {
	digits := code
	base := 8
	if code[0] == 'x' {
		digits = code[1:]
		base = 16
	}
	if number, err := strconv.ParseUint(digits, base, 8); err == nil {
		return string([]byte{byte(number)})
	}
	if code[0] == 'c' && len(code) > 1 {
		return string([]byte{code[1] & 0x1f})
	}
	if i := strings.Index("abEfnrtv", code); i >= 0 {
		return "\a\b\x1b\f\n\r\t\v"[i : i+1]
	}

	return code
}
