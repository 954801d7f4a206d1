package tomltext

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// itemEnd matches what belongs to an item after its value.
var itemEnd = regexp.MustCompile(`^[ \t]*,?[ \t]*`)

// withItems returns the text with a changed list of plain values. It can replace items, remove some, or append some, and keeps the
// layout and the comments of the others.
func (d *Document) withItems(path string, old, next []any) string {
	items := lists.Without(d.layout.Values, func(s Span) bool { return !strings.HasPrefix(s.Path, path+"[") })
	text := d.text
	switch {
	case len(items) != len(old) || len(old) == 0:
	case len(next) > len(old):
		return d.withMoreItems(items[len(items)-1], next[len(old):])
	default:
		for i, item := range slices.Backward(items) {
			if len(next) == len(old) && next[i] != old[i] {
				text = text[:item.Start] + literal(next[i]) + text[item.End:]
			} else if len(next) < len(old) && !slices.Contains(next, old[i]) {
				text = withoutItem(text, item)
			}
		}
	}

	return text
}

func (d *Document) withMoreItems(last Span, more []any) string {
	indent := d.text[lineStart(d.text, last.Start):last.Start]
	end := itemEnd.FindString(d.text[last.End:])
	if strings.TrimSpace(indent) != "" || strings.HasPrefix(d.text[last.End+len(end):], "]") {
		return d.text[:last.End] + ", " + strings.Join(lists.Map(more, literal), ", ") + d.text[last.End:]
	}
	text := d.withLines(d.lineEnd(last.End), lists.Map(more, func(item any) string { return indent + literal(item) + "," })...)
	if strings.Contains(end, ",") {
		return text
	}

	return text[:last.End] + "," + text[last.End:]
}

// withoutItem also removes the item's line, with its comment, if that has nothing else.
func withoutItem(text string, item Span) string {
	start := lineStart(text, item.Start)
	before := text[:item.Start]
	after := text[item.End+len(itemEnd.FindString(text[item.End:])):]
	switch line, rest, _ := strings.Cut(after, "\n"); {
	case strings.TrimSpace(text[start:item.Start]) == "" && (strings.TrimSpace(line) == "" || line[0] == '#'):
		return text[:start] + rest
	case strings.HasPrefix(after, "]"):
		return strings.TrimRight(before, ", ") + after
	default:
		return before + after
	}
}
