package pacemaker

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

const (
	// maxSize leaves room for the status section, which is much larger than the configuration.
	maxSize     = 8 << 20
	maxElements = 50_000
	maxDepth    = 32

	exportAdvice = `export the CIB with "cibadmin --query" or "pcs cluster cib", or leave out FILE on a node of that cluster`
)

// The expressions of Jinja and ERB. A format of Go, such as Docker's {{.State}}, is a valid parameter.
var templatePattern = regexp.MustCompile(`\{\{-?\s*[A-Za-z_][\w.\[\]'"]*\s*(-?\}\}|\|)|\{%[-+ ]|<%`)

// parser builds the tree of a CIB.
type parser struct {
	file, text string
	decoder    *xml.Decoder
	elements   int
}

// parse returns the root of a CIB without its status. An error names the line, and never quotes the file: it has passwords.
func parse(file string, input io.Reader) (*element, error) {
	whole := importer.Place{File: file}
	data, err := io.ReadAll(io.LimitReader(input, maxSize+1))
	if err != nil {
		return nil, whole.Errorf("%w", err)
	}
	if len(data) > maxSize {
		whole.Line = bytes.Count(data, []byte("\n")) + 1

		return nil, whole.Errorf("the file exceeds %d MiB here; leave out the status: cibadmin --query --scope configuration", maxSize>>20)
	}
	p := &parser{file: file, text: textfile.Decode(data)}
	if err := p.refuseOtherFormats(); err != nil {
		return nil, err
	}
	p.decoder = xml.NewDecoder(strings.NewReader(p.text))
	p.decoder.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	document := new(element)
	if err := p.readChildren(document, 0); err != nil {
		return nil, err
	}
	switch roots := document.children; {
	case len(roots) == 0:
		return nil, p.place(1).Errorf("the file has no CIB; %s", exportAdvice)
	case len(roots) > 1:
		return nil, p.place(roots[1].line).Errorf("a second document begins here; want one CIB")
	case roots[0].name != "cib" && roots[0].name != "configuration":
		return nil, p.place(roots[0].line).Errorf("want <cib> or <configuration>, got <%.40s>; %s", roots[0].name, exportAdvice)
	default:
		return roots[0], p.expand(roots[0], roots[0].index(map[string]*element{}), 0)
	}
}

func (p *parser) place(line int) importer.Place { return importer.Place{File: p.file, Line: line} }

func (p *parser) placeOf(offset int) importer.Place {
	return p.place(strings.Count(p.text[:offset], "\n") + 1)
}

// refuseOtherFormats names what a file is that does not begin like XML.
func (p *parser) refuseOtherFormats() error {
	text := strings.TrimLeft(p.text, " \t\r\n")
	if text == "" || text[0] == '<' {
		return nil
	}
	head := p.text[:min(len(p.text), 64<<10)]
	if at := regexp.MustCompile(`(?m)^[ \t]*(sudo )?pcs\s`).FindStringIndex(head); at != nil {
		return p.placeOf(at[0]).Errorf("this is a script for pcs, not XML; %s", exportAdvice)
	}
	if at := regexp.MustCompile(`(?m)^[ \t]*(sudo )?(crm|primitive|node|property)\s`).FindStringIndex(head); at != nil {
		return p.placeOf(at[0]).Errorf("this is the syntax of crm, not XML; %s", exportAdvice)
	}
	if at := templatePattern.FindStringIndex(head); at != nil {
		return templateError(p.placeOf(at[0]))
	}

	return p.placeOf(len(p.text)-len(text)).Errorf("this is not XML; %s", exportAdvice)
}

func templateError(place importer.Place) error {
	return place.Errorf("this is a template that was never rendered; %s", exportAdvice)
}

func (p *parser) readChildren(parent *element, depth int) error {
	for {
		line, _ := p.decoder.InputPos()
		start := int(p.decoder.InputOffset())
		token, err := p.decoder.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return p.syntaxError(start, err)
		}
		if _, isComment := token.(xml.Comment); !isComment {
			if at := templatePattern.FindStringIndex(p.text[start:p.decoder.InputOffset()]); at != nil {
				return templateError(p.placeOf(start + at[0]))
			}
		}
		switch token := token.(type) {
		case xml.StartElement:
			err = p.readElement(parent, token, line, depth)
		case xml.EndElement:
			return nil
		case xml.Directive:
			err = p.place(line).Errorf("a CIB has no DOCTYPE, and entities are not expanded; remove it")
		case xml.CharData:
			if text := bytes.TrimLeft(token, " \t\r\n"); len(text) > 0 {
				err = p.place(line + bytes.Count(token[:len(token)-len(text)], []byte("\n"))).Errorf("a CIB has no text outside its tags; remove it")
			}
		}
		if err != nil {
			return err
		}
	}
}

func (p *parser) readElement(parent *element, tag xml.StartElement, line, depth int) error {
	e := &element{name: tag.Name.Local, line: line}
	for _, a := range tag.Attr {
		e.attributes = append(e.attributes, attribute{name: a.Name.Local, value: a.Value})
	}
	if err := p.adopt(parent, e, depth); err != nil {
		return err
	}
	if e.name != "status" || depth != 1 {
		return p.readChildren(e, depth+1)
	}
	if err := p.decoder.Skip(); err != nil {
		return p.syntaxError(int(p.decoder.InputOffset()), err)
	}

	return nil
}

func (p *parser) adopt(parent, e *element, depth int) error {
	const maxAttributes = 64
	p.elements++
	switch {
	case p.elements > maxElements:
		return p.place(e.line).Errorf("the configuration has more than %d elements", maxElements)
	case depth > maxDepth:
		return p.place(e.line).Errorf("elements are nested more than %d deep, or refer to themselves", maxDepth)
	case len(e.attributes) > maxAttributes:
		return p.place(e.line).Errorf("the element has more than %d attributes", maxAttributes)
	}
	parent.children = append(parent.children, e)

	return nil
}

func (p *parser) syntaxError(start int, err error) error {
	end := min(int(p.decoder.InputOffset()), len(p.text))
	rest, _, _ := strings.Cut(p.text[end:], "\n")
	if at := templatePattern.FindStringIndex(p.text[start : end+len(rest)]); at != nil {
		return templateError(p.placeOf(start + at[0]))
	}
	reason := err.Error()
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
		reason = syntax.Msg
	}
	if strings.Contains(reason, "entity") { // the message quotes a part of the value
		reason = "write & as &amp;"
	}

	return p.placeOf(end).Errorf("not valid XML: %.120s", reason)
}

// expand replaces each id-ref and each template of a primitive by a copy, so that every use is accounted for by itself.
func (p *parser) expand(e *element, byID map[string]*element, depth int) error {
	for _, key := range []string{"id-ref", "template"} {
		id := e.get(key)
		if id == "" {
			continue
		}
		e.remove(key)
		source := byID[id]
		if source == nil || source == e {
			return p.place(e.line).Errorf("%s refers to %.80q, which the file does not define", key, id)
		}
		for _, a := range source.attributes {
			if !e.has(a.name) {
				e.attributes = append(e.attributes, attribute{name: a.name, value: a.value})
			}
		}
		if key == "template" {
			e.template = id
		}
		if err := p.copyChildren(e, source, depth+1); err != nil {
			return err
		}
	}
	for _, child := range e.children {
		if err := p.expand(child, byID, depth+1); err != nil {
			return err
		}
	}

	return nil
}

func (p *parser) copyChildren(to, from *element, depth int) error {
	for _, child := range from.children {
		twin := &element{name: child.name, line: child.line, attributes: slices.Clone(child.attributes)}
		if err := p.adopt(to, twin, depth); err != nil {
			return err
		}
		if err := p.copyChildren(twin, child, depth+1); err != nil {
			return err
		}
	}

	return nil
}
