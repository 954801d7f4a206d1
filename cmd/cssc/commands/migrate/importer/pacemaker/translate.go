// Package pacemaker translates the configuration of Pacemaker, its CIB, into a cssc.toml.
//
// The primitives that run together become the services of a master, and their order becomes levels. A primitive that cssc cannot run
// is left out with all that depends on it, so that no service starts without its storage. The tree records which elements and
// attributes were read, and the verdict reports every other one as lost. No finding quotes a secret.
package pacemaker

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// SecretsDir is where the configuration expects the secrets files by default.
const SecretsDir = names.ConfigDir + "/secrets"

// AddressAgentFile is the installed IPaddr2.
const AddressAgentFile = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2"

// Options are what a translation knows besides the CIB.
type Options struct {
	Base importer.Base
	// SecretsDir is the absolute path of the directory into which the caller writes Result.Secrets. If it is empty, they are lost.
	SecretsDir string
	// AddressAgent is the text of AddressAgentFile, or empty. A default of that agent depends on its version.
	AddressAgent string
	// Promoted has the node of each promoted primitive, and Master is this cluster's master. Both are empty unless they were observed.
	Promoted map[string]string
	Master   string
}

// translation is the state of one call of Translate.
type translation struct {
	Options

	file    string
	builder *importer.Builder
	// nodes are the names of the CIB's cluster nodes.
	nodes []string
	// primitives are in the order of the file, and byID has those of each primitive, group, clone, template and tag.
	primitives []*primitive
	byID       map[string][]*primitive
	// topLevel has the IDs of the resources that are in no group or clone.
	topLevel        []string
	constraintNotes []constraintNote
	// defaults are inherited by each resource and operation.
	defaults        inherited
	defaultTimeout  string
	fencingTimeout  string
	isSymmetric     bool
	isFencingOn     bool
	hasFenceDevices bool
	// isFullyFenced means that each node which can be master has a fence device.
	isFullyFenced bool
	// hasACLs and hasUtilization mean that Pacemaker reads those elements.
	hasACLs, hasUtilization bool
	hasWatchdog             bool
	// hasGroups means that the text gets [[group]] entries. noGroups is why an earlier attempt at that has failed.
	hasGroups bool
	noGroups  string

	// adoptions are the replicated resources that commands can move.
	adoptions []*adoption
	// isAdopting translates the CIB as it will be after those commands. needsWitness and hasSecrets are what they must provide for.
	isAdopting, needsWitness, hasSecrets bool
	// cluster is the name of a new cluster.
	cluster string
}

// Translate reads a CIB, for which file is the name in messages.
func Translate(file string, input io.Reader, options Options) (importer.Result, error) {
	var text bytes.Buffer
	now := &translation{Options: options, file: file}
	result, err := now.run(io.TeeReader(input, &text))
	if now.hasGroups && now.builder.GroupObstacle() != "" {
		now = &translation{Options: options, file: file, noGroups: now.builder.GroupObstacle()}
		result, err = now.run(bytes.NewReader(text.Bytes()))
	}
	if err != nil || len(now.adoptions) == 0 {
		return result, err
	}
	// The verdict is about the end of the move, so that no loss appears only when the service is down. The text is for the present.
	later := &translation{Options: options, file: file, isAdopting: true, noGroups: besidePromotable}
	final, err := later.run(&text)
	if err != nil {
		return importer.Result{}, err
	}
	result.Findings = final.Findings
	result.Secrets = final.Secrets

	return result, nil
}

func (t *translation) run(input io.Reader) (importer.Result, error) {
	root, err := parse(t.file, input)
	if err != nil {
		return importer.Result{}, err
	}
	t.builder = importer.NewBuilder(t.Base)
	t.byID = map[string][]*primitive{}
	cib := root
	if root.name == "cib" {
		sections := root.each("configuration")
		if len(sections) != 1 {
			return importer.Result{}, t.place(root).Errorf("want one <configuration> in <cib>; %s", exportAdvice)
		}
		cib = sections[0]
		t.readBookkeeping(root)
	}
	t.cluster = t.readProperties(cib)
	t.readNodes(cib)
	if err := t.readResources(cib); err != nil {
		return importer.Result{}, err
	}
	t.readConstraints(cib)
	t.recognizeAdoptions()
	t.confineClones()
	t.omitLimitedClones()
	t.omitDependents()
	sets := t.independentSets()
	for _, set := range sets {
		t.with(set).assignRoles()
	}
	t.with(sets[0]).writeNodes(cib, t.cluster)
	if t.hasGroups = len(sets) > 1; t.hasGroups {
		t.checkGroups()
	}
	for _, set := range sets[1:] {
		t.writeGroup(set, sets[0])
	}
	t.writePrimitives()
	t.writeFences(cib)
	t.writeMastership(cib)
	t.reportConstraints()
	t.reportUnread(root, "")
	t.reportCommands()
	result, err := t.builder.Result()
	if err != nil {
		return result, t.place(cib).Errorf("%w", err)
	}

	return result, nil
}

func (t *translation) place(e *element) importer.Place {
	return importer.Place{File: t.file, Line: e.line}
}

func (t *translation) notef(kind importer.Kind, e *element, format string, args ...any) {
	t.builder.Notef(kind, t.place(e), format, args...)
}

// settlef adds a finding that covers the whole element.
func (t *translation) settlef(kind importer.Kind, e *element, format string, args ...any) {
	e.settle()
	t.notef(kind, e, format, args...)
}

// settings returns the effective pairs of the sets with a name, and reports the overridden ones.
func (t *translation) settings(e *element, name string) settings {
	effective, overridden := e.settings(name)
	for _, pair := range overridden {
		t.settlef(importer.Same, pair, "%.80s has no effect here, because line %d sets it", pair.get("name"), effective[pair.get("name")].line)
	}

	return effective
}

// explain adds a finding for each pair that the function knows.
func (t *translation) explain(pairs settings, meaning func(name, value string) (importer.Kind, string)) {
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		if kind, text := meaning(name, pairs.peek(name)); kind != "" {
			t.settlef(kind, pairs[name], "%.80s: %s", name, text)
			delete(pairs, name)
		}
	}
}

func (t *translation) readBookkeeping(root *element) {
	var found []string
	for _, a := range root.attributes {
		if isAmong(a.name, "admin_epoch epoch num_updates validate-with crm_feature_set cib-last-written update-origin update-client "+
			"update-user have-quorum dc-uuid execution-date no-quorum-panic") {
			root.get(a.name)
			found = append(found, a.name)
		}
	}
	if len(found) > 0 {
		t.notef(importer.Same, root, "%s: Pacemaker's own records need no translation", strings.Join(found, ", "))
	}
	if port := root.get("remote-tls-port") + root.get("remote-clear-port"); strings.Trim(port, "0") != "" {
		t.notef(importer.Lost, root, "cssc has no port for remote administration; run it through ssh, or use Cockpit")
	} else if port != "" {
		t.notef(importer.Same, root, "the ports for remote administration are off")
	}
	for _, status := range root.each("status") {
		t.settlef(importer.Same, status, "the status is not configuration, and is not read")
	}
}

// reportUnread reports as lost what no part of the translation has read. owner is the ID of the nearest element that has one.
func (t *translation) reportUnread(e *element, owner string) {
	if id := e.get("id"); id != "" && !strings.HasSuffix(e.name, "_attributes") {
		owner = id
	}
	owner = cmp.Or(owner, "the cluster")
	for _, a := range e.attributes {
		switch {
		case a.isRead:
		case a.name == "description":
			t.notef(importer.Same, e, "the description of %.80s has no effect, and is not copied", owner)
		default:
			t.notef(importer.Lost, e, "the attribute %.80s of %.80s has no counterpart", a.name, owner)
		}
	}
	for _, child := range e.children {
		switch {
		case child.isRead:
			t.reportUnread(child, owner)
		case child.name == "acls" && !t.hasACLs, child.name == "utilization" && !t.hasUtilization:
			t.notef(importer.Same, child, "<%s> has no effect without the cluster option that turns it on", child.name)
		case child.name == "nvpair":
			t.notef(importer.Lost, child, "%.80s of %.80s has no counterpart", child.get("name"), owner)
		case len(child.children) > 0 || slices.ContainsFunc(child.attributes, func(a attribute) bool { return a.name != "id" }):
			t.notef(importer.Lost, child, "<%.80s> of %.80s is not translated%s", child.name, owner, insteadOf(child))
		default:
			t.notef(importer.Same, child, "<%.80s> is empty", child.name)
		}
	}
}

func insteadOf(e *element) string {
	switch {
	case e.name == "acls":
		return "; grant operations with polkit, see org.cssc.Agent1(5)"
	case e.name == "utilization":
		return "; the master runs everything, so each node needs the capacity for that"
	case e.name == "alerts":
		return "; add an [[alert]] with a program that reads CSSC_TEXT instead of CRM_alert_*, see cssc.toml(5)"
	case e.contains("rule"):
		return "; cssc has no rules, so choose values that suit every node at all times"
	default:
		return ""
	}
}
