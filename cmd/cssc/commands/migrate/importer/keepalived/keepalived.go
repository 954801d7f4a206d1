// Package keepalived translates keepalived.conf. It expands the files of each node into lines, parses those into statements, reads
// them into a model, and writes the models of all nodes as one configuration. It runs nothing that the files name.
package keepalived

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

// DefaultFile is where keepalived looks for its configuration.
const DefaultFile = "/etc/keepalived/keepalived.conf"

// These limits are far above what one master can stand for, and keep a translation quick.
const (
	maxNodes     = 16
	maxBlocks    = 256
	maxAddresses = 1000
)

// Source is the file of one node.
type Source struct {
	// Node is the name of the node, or empty if it is unknown. Conditional lines compare with its part before the first dot.
	Node string
	Path string
}

// ParseSource reads FILE or NODE=FILE.
func ParseSource(argument string) Source {
	if node, path, found := strings.Cut(argument, "="); found && namePattern.MatchString(node) {
		return Source{Node: node, Path: path}
	}

	return Source{Path: argument}
}

// Translate returns the base with the translation of the files. Without sources, it reads DefaultFile. An error begins with
// the file and the line, if it has one.
func Translate(base importer.Base, sources ...Source) (importer.Result, error) {
	if len(sources) == 0 {
		host, _ := os.Hostname() // without one, the node gets a placeholder
		sources = []Source{{Node: cmp.Or(string(base.Config.Local.Node), host), Path: DefaultFile}}
	}

	return translate(realDisk{}, base, sources)
}

// translation writes the configuration of all machines.
type translation struct {
	*files

	base     importer.Base
	machines []*machine
	routers  []*router
	// nodeCount is the number of nodes that were written.
	nodeCount        int
	hasMasterAddress bool
	// entryNames are those of the checks and hooks.
	entryNames []string
}

func translate(from disk, base importer.Base, sources []Source) (importer.Result, error) {
	all := &files{disk: from, Builder: importer.NewBuilder(base), texts: map[string]string{}, includers: map[string]string{}}
	t := &translation{files: all, base: base}
	sources, err := t.perNode(sources)
	if err != nil {
		return importer.Result{}, err
	}
	for _, source := range sources {
		if err := t.load(source); err != nil {
			return importer.Result{}, err
		}
	}
	t.matchInstances()
	if err := t.nameMachines(); err != nil {
		return importer.Result{}, err
	}
	t.assignRoles()
	t.writeNodes()
	t.writeAddresses()
	t.writeRouting()
	t.writeMastership(t.writeChecks())
	t.writeHooks()
	t.writeMail()
	t.writeBalancer()

	return t.Result()
}

// perNode repeats a single file with conditional lines for each node that it describes.
func (t *translation) perNode(sources []Source) ([]Source, error) {
	if len(sources) > maxNodes {
		return nil, fmt.Errorf("%d files, limit %d; give one for each node that can be master", len(sources), maxNodes)
	}
	first := sources[0]
	e, err := expand(t.files, first.Path, shortName(first.Node))
	if err != nil || len(sources) > 1 || len(e.ids) == 0 {
		return sources, err
	}
	nodes := t.eligibleNodes()
	if !slices.ContainsFunc(nodes, func(node string) bool { return slices.Contains(e.ids, shortName(node)) }) {
		if t.base.Exists() {
			return nil, importer.Place{File: first.Path}.Errorf(
				"the conditional lines name %.80q, which is no node; write the names of the nodes into a copy of the file", e.ids)
		}
		if nodes = e.ids; len(nodes) == 1 {
			nodes = append(nodes, "") // for the lines with @^
		}
	}
	sources = nil
	for _, node := range nodes[:min(len(nodes), maxNodes)] {
		sources = append(sources, Source{Node: node, Path: first.Path})
	}

	return sources, nil
}

func (t *translation) load(source Source) error {
	e, err := expand(t.files, source.Path, shortName(source.Node))
	if err != nil {
		return err
	}
	if len(e.ids) > 0 && source.Node == "" && len(t.machines) == 0 {
		return importer.Place{File: source.Path}.Errorf("the file has conditional lines; name its node, as in NODE=%s", source.Path)
	}
	statements, err := parse(e.lines)
	if err != nil {
		return err
	}
	m, err := readMachine(t.Builder, source.Path, statements)
	m.name, m.isNamed = source.Node, source.Node != ""
	t.machines = append(t.machines, m)

	return err
}

func shortName(node string) string {
	name, _, _ := strings.Cut(node, ".")

	return name
}

// add writes an entry, or notes that its subject is lost.
func (t *translation) add(at importer.Place, subject, array string, fields ...importer.Field) bool {
	err := t.Add(array, subject+", from "+at.String(), fields...)
	if err != nil {
		t.Notef(importer.Lost, at, "%s: %v", subject, err)
	}

	return err == nil
}

// unique returns the name, with a number if another entry has it.
func (t *translation) unique(name string) string {
	unique := name
	for n := 2; slices.Contains(t.entryNames, unique); n++ {
		unique = fmt.Sprintf("%s-%d", name, n)
	}
	t.entryNames = append(t.entryNames, unique)

	return unique
}
