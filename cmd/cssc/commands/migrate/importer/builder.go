package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
)

// Base is the configuration that a translation extends. The zero value stands for a machine without a cluster.
type Base struct {
	// Dir has cssc.toml and conf.d.
	Dir string
	// Config is what Dir contains. Config.Main is the text of cssc.toml.
	Config config.Config
	// Interfaces are those of this machine, also without a cluster.
	Interfaces []config.Interface
}

// ReadBase returns the configuration in a directory, or the zero value if its cssc.toml lists no nodes.
func ReadBase(dir string) (Base, error) {
	loaded, err := config.Load(dir)
	if err != nil {
		return Base{}, fmt.Errorf("read this machine's configuration, which the translation extends: %w", err)
	}
	if len(config.NodeNames(loaded.Main)) == 0 {
		return Base{}, nil
	}

	return Base{Dir: dir, Config: loaded}, nil
}

// Exists reports whether the machine is a node of a cluster.
func (b Base) Exists() bool { return b.Dir != "" }

// NeedsSource reports whether an address needs the key source to act as it did with the old tool. isDeprecated means that the tool has
// kept an IPv6 address from being the source.
func (b Base) NeedsSource(ip netip.Prefix, isDeprecated bool) bool {
	if known, ok := lists.Find(b.Config.Merged().Addresses, func(a config.Address) bool { return a.IP == ip }); ok {
		return known.Source
	}
	if ip.Addr().Is6() {
		return !isDeprecated
	}
	isWider := func(own netip.Prefix) bool { return own.Bits() < ip.Bits() && own.Contains(ip.Addr()) }

	return !ip.IsSingleIP() && slices.ContainsFunc(b.Interfaces, func(one config.Interface) bool {
		return slices.ContainsFunc(one.Addresses, isWider)
	})
}

func hostName() string {
	name, _ := os.Hostname() // no node has the empty name

	return name
}

// NoDir has no conf.d.
const NoDir = "/nonexistent"

// Field is a key with a string, a bool, an int, an int64, a time.Duration, a []string or a map[string]string. A field with
// nil, or with an empty string, list or map, is left out.
type Field struct {
	Key   string
	Value any
}

// UnlessZero returns a field that is left out if it has the zero value.
func UnlessZero[T comparable](key string, value T) Field {
	if value == *new(T) {
		return Field{Key: key}
	}

	return Field{key, value}
}

// F returns a field.
func F(key string, value any) Field { return Field{key, value} }

// Node is a machine that the old configuration reveals.
type Node struct {
	Name, Address string
	// Comment stands above the entry.
	Comment string
	// IsVotingOnly means that the node never has a role.
	IsVotingOnly bool
}

// Builder writes a translation. Whatever its methods are given stays text.
type Builder struct {
	// Group is that of the entries that Add writes.
	Group string
	// HasGroups means that the translation has named groups, or will get some.
	HasGroups bool

	base        Base
	text, local string
	result      Result
	noted       map[Finding]bool
	groups      []string
	noGroups    string
}

// NewBuilder starts with the text of the base. Without a base, call Cluster first.
func NewBuilder(base Base) *Builder {
	b := &Builder{base: base, noted: map[Finding]bool{}}
	if base.Exists() {
		b.text, b.local = config.SplitLocal(strings.ReplaceAll(base.Config.Main, "\r\n", "\n"))
		b.text = strings.TrimRight(b.text, " \t\n") + "\n"
		if node := string(base.Config.Local.Node); b.local == "" && node != hostName() {
			b.local = assignments(F("node", node)) // conf.d names it, which cssc verify FILE does not read
		}
	}

	return b
}

// Cluster writes the name, the keyring and the nodes, in order of preference. It does nothing if there is a base.
func (b *Builder) Cluster(name string, nodes []Node) {
	if b.base.Exists() {
		return
	}
	b.text += "[cluster]\n" + assignments(F("name", name))
	if len(nodes) > 1 {
		b.text += "\n[security]\n" + assignments(F("keyring", names.ConfigDir+"/keyring"))
	}
	for _, node := range nodes {
		b.text += "\n" + commentLine(node.Comment) + "[[node]]\n" + assignments(F("name", node.Name), F("address", node.Address))
		if node.IsVotingOnly {
			b.text += assignments(F("eligible", false))
		}
	}
	if len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n Node) bool { return n.Name == hostName() }) {
		b.local = assignments(F("node", nodes[0].Name)) // a machine refuses a file that does not list it
	}
}

// Add appends an entry such as [[address]] below a comment, unless the text has the same entry. If cssc refuses the entry,
// Add leaves it out and returns the reason.
func (b *Builder) Add(array, comment string, fields ...Field) error {
	entry := "[[" + tomltext.KeyPath("", array) + "]]\n" + assignments(fields...) + assignments(F("group", b.groupOf(array, fields)))
	own, err := tomltext.Parse(entry)
	if err != nil || slices.ContainsFunc(fields, func(f Field) bool { return !utf8.ValidString(fmt.Sprint(f.Value)) }) {
		return errors.New("it is not valid UTF-8 text")
	}
	if document, err := tomltext.Parse(b.text); err == nil &&
		slices.ContainsFunc(document.Entries(array), func(e tomltext.Entry) bool { return reflect.DeepEqual(e, own.Entries(array)[0]) }) {
		return nil
	}
	text := b.text + "\n" + commentLine(comment) + entry

	return b.accept(text, strings.Count(b.text, "\n")+1, strings.Count(text, "\n"))
}

// Set sets a key of a table such as [mastership]. If the text has another value or cssc refuses this one, Set changes nothing
// and returns the reason.
func (b *Builder) Set(table string, field Field) error {
	line := assignments(field)
	layout := tomltext.Scan(b.text)
	path := tomltext.KeyPath(table, field.Key)
	text := b.text + "\n[" + table + "]\n"
	at := -1
	for _, statement := range layout.Statements {
		written := b.text[statement.Start:statement.End]
		switch {
		case statement.Path == path && strings.HasSuffix(written, strings.TrimSpace(line[strings.Index(line, "=")+1:])):
			return nil
		case statement.Path == path:
			return fmt.Errorf("the cluster has %s already", written)
		case statement.Path == table && written[0] == '[':
			text = b.text
			at = statement.End + strings.IndexByte(b.text[statement.End:], '\n') + 1
		}
	}
	if at < 0 {
		at = len(text)
	}
	first := strings.Count(text[:at], "\n") + 1

	return b.accept(text[:at]+line+text[at:], first, first+strings.Count(line, "\n")-1)
}

// OrderNodes exchanges the [[node]] entries with these names, so that they are in this order. It reports whether the text allows that.
func (b *Builder) OrderNodes(order []string) bool {
	listed := config.NodeNames(b.text)
	statements := tomltext.Scan(b.text).Statements
	var slots []tomltext.Span
	entries := map[string]string{}
	for i, name := range listed {
		path := tomltext.EntryPath("node", i)
		own := lists.Filter(statements, func(s tomltext.Span) bool { return s.Path == path || strings.HasPrefix(s.Path, path+".") })
		if len(own) > 0 && slices.Contains(order, string(name)) {
			end := own[len(own)-1].End
			slot := tomltext.Span{Start: own[0].Start, End: end + strings.IndexByte(b.text[end:], '\n')}
			slots = append(slots, slot)
			entries[string(name)] = b.text[slot.Start:slot.End]
		}
	}
	if len(slots) != len(order) { // the entries are inline tables, or in conf.d
		return false
	}
	for i, slot := range slices.Backward(slots) {
		b.text = b.text[:slot.Start] + entries[order[i]] + b.text[slot.End:]
	}

	return true
}

// accept takes a text unless cssc refuses one of the given lines. A later entry may still mend another line.
func (b *Builder) accept(text string, firstLine, lastLine int) error {
	if len(text) > config.MaxSize {
		return fmt.Errorf("cssc.toml would exceed %d bytes", config.MaxSize)
	}
	if invalid, ok := errors.AsType[*config.InvalidError](b.check(text)); ok {
		for _, problem := range invalid.Problems {
			if problem.Line >= firstLine && problem.Line <= lastLine {
				return errors.New(strings.TrimPrefix(problem.Key+": "+problem.Text, ": "))
			}
		}
	}
	b.text = text

	return nil
}

func (b *Builder) check(text string) error {
	_, err := config.Check(cmp.Or(b.base.Dir, NoDir), config.JoinLocal(text, b.local))

	return err
}

// UnitOf returns the unit of an address in the text, or "".
func (b *Builder) UnitOf(ip netip.Prefix) string {
	c, _ := config.Check(cmp.Or(b.base.Dir, NoDir), config.JoinLocal(b.text, b.local))
	if found, ok := lists.Find(c.Merged().Addresses, func(a config.Address) bool { return a.IP.Addr() == ip.Addr() }); ok {
		return found.Unit()
	}

	return ""
}

// Secret adds a secrets file.
func (b *Builder) Secret(path string, values map[string]string) {
	fields := lists.Map(slices.Sorted(maps.Keys(values)), func(key string) Field { return F(key, values[key]) })
	b.result.Secrets = append(b.result.Secrets, Secret{Path: path, Text: assignments(fields...)})
}

// Notef adds a finding, unless it is a repetition.
func (b *Builder) Notef(kind Kind, place Place, format string, args ...any) {
	finding := Finding{Kind: kind, Place: place, Text: fmt.Sprintf(format, args...)}
	if kind == Usual {
		finding.Kind = Differs
		finding.IsGeneral = true
	}
	if !b.noted[finding] {
		b.result.Findings = append(b.result.Findings, finding)
		b.noted[finding] = true
	}
}

// Samef notes what behaves as before.
func (b *Builder) Samef(place Place, format string, args ...any) {
	b.Notef(Same, place, format, args...)
}

// Differsf notes what behaves differently.
func (b *Builder) Differsf(place Place, format string, args ...any) {
	b.Notef(Differs, place, format, args...)
}

// Faultf notes a mistake in the old configuration.
func (b *Builder) Faultf(place Place, format string, args ...any) {
	b.Notef(Fault, place, format, args...)
}

// Lostf notes what the translation lacks.
func (b *Builder) Lostf(place Place, format string, args ...any) {
	b.Notef(Lost, place, format, args...)
}

// Todof notes what the operator must do.
func (b *Builder) Todof(place Place, format string, args ...any) {
	b.Notef(Todo, place, format, args...)
}

// Result returns the translation, or an error if cssc refuses it as a whole.
func (b *Builder) Result() (Result, error) {
	if err := b.check(b.text); err != nil {
		return Result{}, fmt.Errorf("the translation is not a valid configuration: %w", err)
	}
	b.result.Text = config.JoinLocal(b.text, b.local)
	slices.SortStableFunc(b.result.Findings, compareFindings)

	return b.result, nil
}

func commentLine(text string) string {
	if text == "" {
		return ""
	}

	return "# " + oneLine(text) + "\n"
}

func assignments(fields ...Field) string {
	var b strings.Builder
	for _, field := range fields {
		if text := literal(field.Value); text != "" && text != `""` {
			b.WriteString(tomltext.KeyPath("", field.Key) + " = " + text + "\n")
		}
	}

	return b.String()
}

// literal returns a value as TOML, or "" for nil and for an empty list or table.
func literal(value any) string {
	const longList = 100
	switch value := value.(type) {
	case nil:
		return ""
	case time.Duration:
		return literal(value.String())
	case []string:
		items := lists.Map(value, func(item string) string { return literal(item) })
		if line := strings.Join(items, ", "); len(line) > longList {
			return "[\n  " + strings.Join(items, ",\n  ") + ",\n]"
		} else if line != "" {
			return "[" + line + "]"
		}
	case map[string]string:
		var items []string
		for _, key := range slices.Sorted(maps.Keys(value)) {
			items = append(items, tomltext.KeyPath("", key)+" = "+literal(value[key]))
		}
		if len(items) > 0 {
			return "{ " + strings.Join(items, ", ") + " }"
		}
	default:
		text, _ := toml.Marshal(map[string]any{"v": value}) // fails only for types that Field excludes

		return strings.TrimSuffix(strings.TrimPrefix(string(text), "v = "), "\n")
	}

	return ""
}
