package keepalivedconf

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// maxLine is the size of keepalived's line buffer.
	maxLine = 1024
	// maxLines bounds the lines that are read or generated for one node.
	maxLines = 100_000
)

var (
	includePattern    = regexp.MustCompile(`^include[rmwba]?\s+(.+)`)
	definitionPattern = regexp.MustCompile(`^\$([A-Za-z_]\w*)=[ \t]*(.*)`)
	variablePattern   = regexp.MustCompile(`\$(?:\{([A-Za-z_]\w*)([ \t][\w \t]*)?\}|([A-Za-z_]\w*)([ \t,)]|$))`)
	loopPattern       = regexp.MustCompile(`^~(SEQx?|LST)\s*\(([^)]*)\)\s*(.*)`)
	tuplePattern      = regexp.MustCompile(`\{([^}]*)\}`)
	quotedPattern     = regexp.MustCompile(`"[^"]*"`)
	templatePattern   = regexp.MustCompile(`\{\{|\{%|<%|\$\{`)
	// secretPattern matches the password of VRRP. Its groups are what precedes one with and without quotes.
	secretPattern = regexp.MustCompile(`(\bauth_pass\s+")[^"]*|(\bauth_pass\s+)[^\s}"]+(?:\}+[^\s}"]+)*`)
	// quotedTemplatePattern spares the formats of docker inspect, which begin with a dot or a function.
	quotedTemplatePattern = regexp.MustCompile(`\{\{ +[A-Za-z_][\w.]* *(\||\}\})|\{% |<%=`)
)

// expander turns the files of one node into lines.
type expander struct {
	*Files
	Config

	// id is what conditional lines compare with.
	id string

	variables map[string]string
	// continued is the variable whose definition goes on in the next line.
	continued string
	including []string
	count     int
}

func (e *expander) note(kind NoteKind, at Place, subject string) {
	if note := (Note{at, kind, subject}); len(e.Notes) == 0 || e.Notes[len(e.Notes)-1] != note {
		e.Notes = append(e.Notes, note)
	}
}

func (e *expander) file(path string) error {
	text, err := e.text(path)
	if err != nil {
		return err
	}
	e.including = append(e.including, path)
	if e.isMarked[path] {
		e.note(ByteOrderMark, Place{File: path, Line: 1}, "")
	}
	at := Place{File: path}
	for raw := range strings.Lines(text) {
		at.Line++
		if len(raw) >= maxLine && !strings.ContainsAny(raw[:maxLine], "#!") {
			return at.errorf("the line has more than the %d bytes that keepalived reads", maxLine-1)
		}
		if err := e.line(at, withoutComment(strings.TrimRight(raw, "\r\n")), 0); err != nil {
			return err
		}
	}
	e.including = e.including[:len(e.including)-1]

	return nil
}

// withoutComment keeps the backslash of \# and \!, because a line passes here again after each substitution.
func withoutComment(text string) string {
	isQuoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case !isQuoted && (c == '#' || c == '!'):
			text = text[:i]
		}
	}

	return strings.Trim(text, " \t")
}

func (e *expander) line(at Place, text string, depth int) error {
	e.count++
	switch {
	case e.count > maxLines:
		return at.errorf("the configuration exceeds %d lines here; check the file, its loops and its includes", maxLines)
	case depth > MaxDepth || len(text) >= maxLine:
		return at.errorf("the line is too long or nested too deeply; check whether a variable contains itself")
	case e.continued != "":
		e.define(e.continued, e.variables[e.continued]+"\n", text)

		return nil
	case text == "":
		return nil
	case text[0] == '@' && strings.ContainsAny(text, " \t") && !placeholderPattern.MatchString(strings.Fields(text)[0]):
		return e.condition(at, text, depth)
	case text[0] == '~':
		return e.loop(at, text, depth)
	}
	if match := definitionPattern.FindStringSubmatch(text); match != nil {
		e.define(match[1], "", match[2])

		return nil
	}
	replaced, err := e.substitute(at, text)
	if err != nil || replaced == text {
		return cmp.Or(err, e.emit(at, text))
	}
	for part := range strings.SplitSeq(replaced, "\n") {
		if err := e.line(at, withoutComment(part), depth+1); err != nil {
			return err
		}
	}

	return nil
}

func (e *expander) emit(at Place, text string) error {
	if templatePattern.MatchString(quotedPattern.ReplaceAllString(text, `""`)) || quotedTemplatePattern.MatchString(text) {
		return at.errorf(RenderHint)
	}
	if match := includePattern.FindStringSubmatch(text); match != nil {
		return e.include(at, match[1])
	}
	text = secretPattern.ReplaceAllString(strings.NewReplacer(`\#`, "#", `\!`, "!").Replace(text), "${1}${2}hidden")
	e.Lines = append(e.Lines, Line{at, []byte(text)})

	return nil
}

func (e *expander) define(name, before, text string) {
	text, goesOn := strings.CutSuffix(text, `\`)
	e.continued = ""
	if goesOn && len(before) < 64*maxLine {
		e.continued = name
	}
	e.variables[name] = before + strings.TrimRight(text, " \t")
}

// condition handles "@ID text" and "@^ID text".
func (e *expander) condition(at Place, text string, depth int) error {
	end := strings.IndexAny(text, " \t")
	id, isNegated := strings.CutPrefix(text[1:end], "^")
	if len(e.IDs) <= MaxNodes {
		e.IDs = lists.AppendNew(e.IDs, id)
	}
	if (id == e.id) == isNegated {
		return nil
	}

	return e.line(at, strings.TrimLeft(text[end:], " \t"), depth+1)
}

// substitute replaces the defined variables once.
func (e *expander) substitute(at Place, text string) (_ string, err error) {
	if !strings.Contains(text, "$") {
		return text, nil
	}

	return variablePattern.ReplaceAllStringFunc(text, func(reference string) string {
		match := variablePattern.FindStringSubmatch(reference)
		name := match[1] + match[3]
		switch value, isDefined := e.variables[name]; {
		case name == "_INSTANCE" && value == "":
			e.note(NoName, at, "")

			return match[4]
		case isDefined && match[2] == "":
			return value + match[4]
		case name == "_PWD":
			dir, _ := filepath.Abs(filepath.Dir(at.File)) // without a working directory, the file could not have been opened

			return dir + match[4]
		case name == "_ENV" || name == "_RANDOM":
			err = at.errorf("only the running keepalived knows the value of $%s; write it into a copy of the file", name)
		}

		return reference
	}), err
}

// loop handles "~SEQ(NAME, FIRST, STEP, LAST) text" and "~LST(NAME, VALUE…) text".
func (e *expander) loop(at Place, text string, depth int) error {
	match := loopPattern.FindStringSubmatch(text)
	if match == nil {
		return at.errorf("want ~SEQ(NAME, FIRST, STEP, LAST) or ~LST(NAME, VALUE, …) before the line to repeat")
	}
	arguments, err := e.substitute(at, match[2])
	if err != nil {
		return err
	}
	rows := listRows(arguments)
	if match[1] != "LST" {
		if rows, err = sequenceRows(commaList(arguments), match[1] == "SEQx"); err != nil {
			return at.errorf("~%s: %w", match[1], err)
		}
	}
	for _, row := range rows[1:] {
		for i, name := range rows[0] {
			e.variables[name] = ""
			if i < len(row) {
				e.variables[name] = row[i]
			}
		}
		if err := e.line(at, match[3], depth+1); err != nil {
			return err
		}
	}

	return nil
}

func commaList(text string) []string { return lists.Map(strings.Split(text, ","), strings.TrimSpace) }

// listRows returns the names of the variables, and then their values for each round.
func listRows(arguments string) (rows [][]string) {
	for _, tuple := range tuplePattern.FindAllStringSubmatch(arguments, -1) {
		rows = append(rows, commaList(tuple[1]))
	}
	if rows == nil {
		rows = slices.Collect(slices.Chunk(commaList(arguments), 1))
	}

	return rows
}

// sequenceRows is listRows for ~SEQ.
func sequenceRows(arguments []string, isHex bool) ([][]string, error) {
	var numbers []int64
	for _, text := range arguments[1:] {
		number, err := strconv.ParseInt(text, 0, 32)
		if err != nil {
			return nil, errors.New("want whole numbers after the name")
		}
		numbers = append(numbers, number)
	}
	if len(numbers) == 0 || len(numbers) > 3 {
		return nil, errors.New("want one to three numbers after the name")
	}
	first := numbers[0]
	last := numbers[len(numbers)-1]
	base := 10
	if len(numbers) == 1 {
		first = int64(cmp.Compare(last, 0))
	}
	step := int64(cmp.Or(cmp.Compare(last, first), 1))
	if len(numbers) == 3 {
		step = numbers[1]
	}
	if step == 0 || (last-first)/step < 0 || (last-first)/step > maxLines {
		return nil, errors.New("the step does not reach the end, or takes too many rounds")
	}
	if isHex {
		base = 16
	}
	rows := [][]string{arguments[:1]}
	for i := range (last-first)/step + 1 {
		rows = append(rows, []string{strconv.FormatInt(first+i*step, base)})
	}

	return rows, nil
}

func (e *expander) include(at Place, pattern string) error {
	const cost = 100 // in lines
	isWildcard := strings.ContainsAny(pattern, "*?[{")
	e.count += cost
	if !filepath.IsAbs(pattern) {
		pattern = filepath.Join(strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(filepath.Dir(at.File)), pattern)
	}
	paths, err := e.matches(filepath.Clean(pattern))
	switch {
	case err != nil:
		return at.errorf("include %s: %w", pattern, err)
	case len(paths) == 0 && !isWildcard:
		return at.errorf("include %s: no such file; copy it from the node, or remove the line", pattern)
	case len(paths) == 0:
		e.note(NoMatch, at, pattern)
	}
	for _, path := range paths {
		e.note(Included, at, path)
		if slices.Contains(e.including, path) || len(e.including) > MaxDepth {
			return at.errorf("include %s: the file includes itself; remove the circle", path)
		}
		if _, err := e.text(path); err != nil {
			return at.errorf("include: %w", err)
		}
		if err := e.file(path); err != nil {
			return err
		}
	}

	return nil
}
