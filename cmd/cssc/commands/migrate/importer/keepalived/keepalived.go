// Package keepalived translates keepalived.conf. It parses the lines of each node into statements, reads
// them into a model, and writes the models of all nodes as one configuration. It runs nothing that the files name.
package keepalived

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

// DefaultFile is where keepalived looks for its configuration.
const DefaultFile = keepalivedconf.DefaultFile

// These limits are far above what one master can stand for, and keep a translation quick.
const (
	maxNodes     = keepalivedconf.MaxNodes
	maxBlocks    = 256
	maxAddresses = 1000
)

// Source is the file of one node.
type Source struct {
	// Node is the name of the node, or empty if it is unknown. Conditional lines compare with its part before the first dot.
	Node string
	// ID replaces Node in that comparison.
	ID string
	// Path is empty for a node that has no file, or whose Supply has a problem.
	Path string
	// Supply is what the node's agent has read. Without one, Path is read on this machine.
	Supply keepalivedconf.Supply
}

func (s Source) hasFile() bool { return s.Path != "" }

// ParseSource reads FILE or NODE=FILE.
func ParseSource(argument string) Source {
	if node, path, found := strings.Cut(argument, "="); found && namePattern.MatchString(node) {
		return Source{Node: node, Path: cmp.Or(path, argument)}
	}

	return Source{Path: argument}
}

// Translate returns the base with the translation of the files. If no source has a file, it reads DefaultFile. An error
// begins with the file and the line, if it has one.
func Translate(base importer.Base, sources ...Source) (importer.Result, error) {
	if !slices.ContainsFunc(sources, Source.hasFile) {
		host, _ := os.Hostname() // without one, the node gets a placeholder
		own := Source{Node: cmp.Or(string(base.Config.Local.Node), host), Path: DefaultFile}
		own.Supply.ScriptUser = keepalivedconf.DefaultUser()
		sources = append(lists.Filter(sources, func(s Source) bool { return s.Node != own.Node }), own)
	}

	return translate(keepalivedconf.RealDisk{}, base, sources)
}

// translation writes the configuration of all machines.
type translation struct {
	*importer.Builder
	files

	base     importer.Base
	machines []*machine
	routers  []*router
	// absent are the nodes that were asked for their files, and have given none.
	absent []Source
	// nodeCount is the number of nodes that were written.
	nodeCount        int
	hasMasterAddress bool
	// nodes can be master.
	nodes []string
	// owners has the router of each address, and nil for those of the base.
	owners map[netip.Addr]*router
	// routed are the groups with routes or rules, and checked the probes that have a check.
	routed, checked []string
	// entryNames are those of the checks and hooks.
	entryNames []string
	// standInRise is 0 if no script may stop keepalived.
	standInRise time.Duration
}

func translate(from keepalivedconf.Disk, base importer.Base, sources []Source) (importer.Result, error) {
	t := &translation{
		Builder: importer.NewBuilder(base), base: base,
		local: keepalivedconf.NewFiles(from), scripts: map[string]map[string]keepalivedconf.Script{}, includers: map[string]string{},
	}
	voters, err := t.loadAll(sources)
	if err != nil {
		return importer.Result{}, err
	}
	t.dropOwnersWeights()
	t.matchInstances()
	if err := t.nameMachines(); err != nil {
		return importer.Result{}, err
	}
	t.noteOtherNodes(t.absent, voters)
	t.assignRoles()
	t.writeNodes()
	if sets := t.independentSets(); len(sets) > 1 {
		grouped := *t
		grouped.Builder = t.Clone()
		grouped.writeGroups(sets)
		obstacle := grouped.GroupObstacle()
		if obstacle == "" {
			return grouped.Result()
		}
		t.Differsf(sets[1][0].Place, "instance %s gets no group of its own: %s", sets[1][0].name, obstacle)
	}
	t.writeRouters()
	t.writeQuorum()
	t.writeHooks()
	t.writeStandIn()
	t.writeMail()
	t.writeBalancer()

	return t.Result()
}

// writeRouters writes the addresses of one group, and what moves them.
func (t *translation) writeRouters() {
	for _, r := range t.routers {
		t.noteRole(r)
	}
	t.writeAddresses()
	t.writeRouting()
	t.writeMastership(t.writeChecks())
}

// loadAll reads the machines. It returns those of the cluster's nodes that only vote, which have no part in the translation.
func (t *translation) loadAll(sources []Source) (voters []*machine, err error) {
	isAsked := slices.ContainsFunc(sources, func(s Source) bool { return s.Supply.Config != nil })
	t.absent = lists.Filter(sources, func(s Source) bool { return !s.hasFile() })
	if sources = lists.Filter(sources, Source.hasFile); len(sources) == 0 {
		return nil, errors.New("the name of the file is empty")
	}
	if sources, err = t.perNode(sources); err != nil {
		return nil, err
	}
	for _, source := range sources {
		m, err := t.load(source)
		switch {
		case err != nil:
			return nil, err
		case isAsked && !slices.Contains(t.eligibleNodes(), source.Node):
			voters = append(voters, m)
		default:
			t.machines = append(t.machines, m)
		}
	}
	if len(t.machines) == 0 {
		return nil, voters[0].Errorf("only %s has a file, and that node only votes; remove its eligible = false", voters[0].name)
	}

	return voters, nil
}

// perNode repeats a single file with conditional lines for each node that it describes.
func (t *translation) perNode(sources []Source) ([]Source, error) {
	if len(sources) > maxNodes {
		return nil, fmt.Errorf("%d files, limit %d; give one for each node that can be master", len(sources), maxNodes)
	}
	first := sources[0]
	if len(sources) > 1 || first.Supply.Config != nil {
		return sources, nil
	}
	_, ids, err := t.read(first)
	if err != nil || len(ids) == 0 {
		return sources, err
	}
	nodes := t.eligibleNodes()
	if !slices.ContainsFunc(nodes, func(node string) bool { return slices.Contains(ids, shortName(node)) }) {
		if t.base.Exists() {
			return nil, importer.Place{File: first.Path}.Errorf(
				"the conditional lines name %.80q, which is not a node; write the names of the nodes into a copy of the file", ids)
		}
		if nodes = ids; len(nodes) == 1 {
			nodes = append(nodes, "") // for the lines with @^
		}
	}
	sources = nil
	for _, node := range lists.Head(nodes, maxNodes) {
		sources = append(sources, Source{Node: node, Path: first.Path})
	}

	return sources, nil
}

func (t *translation) load(source Source) (*machine, error) {
	lines, ids, err := t.read(source)
	if err != nil {
		return nil, err
	}
	if len(ids) > 0 && source.Node == "" && len(t.machines) == 0 {
		return nil, importer.Place{File: source.Path}.Errorf("the file has conditional lines; name its node, as in NODE=%s", source.Path)
	}
	statements, err := t.parse(lines)
	if err != nil {
		return nil, err
	}
	m, err := readMachine(t.Builder, source.place(keepalivedconf.Place{File: source.Path}).File, source.Supply.ScriptUser, statements)
	m.name = source.Node
	m.isNamed = source.Node != ""
	m.scriptUser = cmp.Or(m.scriptUser, source.Supply.ScriptUser)
	m.pacesAnnouncements = slices.ContainsFunc(lines, func(l line) bool { return pacingPattern.MatchString(l.text) })

	return m, err
}

func shortName(node string) string {
	name, _, _ := strings.Cut(node, ".")

	return name
}

// add writes an entry, or notes that its subject is lost.
func (t *translation) add(at importer.Place, subject, array string, fields ...importer.Field) bool {
	err := t.Add(array, subject+", from "+at.String(), fields...)
	if err != nil {
		t.Lostf(at, "%s: %v", subject, err)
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
