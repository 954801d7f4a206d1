package keepalived

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

// line is a line without comments, includes, conditions, variables and loops.
type line struct {
	importer.Place

	text string
}

// files has what the translation has read.
type files struct {
	local *keepalivedconf.Files
	// scripts has the scripts of a node by the name of each of its files in the verdict.
	scripts map[string]map[string]keepalivedconf.Script
	// includers has the first main file that has led to each included one.
	includers map[string]string
}

// place names the node in a file that is not on this machine.
func (s Source) place(at keepalivedconf.Place) importer.Place {
	if s.Supply.Config != nil {
		at.File = s.Node + ":" + at.File
	}

	return importer.Place(at)
}

// read returns the lines of a source, and the names in its conditional lines.
func (t *translation) read(source Source) (lines []line, ids []string, err error) {
	conf := source.Supply.Config
	if conf == nil {
		if conf, err = t.local.Read(source.Path, cmp.Or(source.ID, shortName(source.Node))); err != nil {
			return nil, nil, err
		}
	}
	for _, l := range conf.Lines {
		at := source.place(l.Place)
		lines = append(lines, line{at, string(l.Text)})
		t.scripts[at.File] = conf.Scripts
	}
	for _, note := range conf.Notes {
		t.noteOnFile(source, note)
	}

	return lines, conf.IDs, nil
}

func (t *translation) noteOnFile(source Source, note keepalivedconf.Note) {
	switch at := source.place(note.Place); note.Kind {
	case keepalivedconf.ByteOrderMark:
		t.Faultf(at, "keepalived takes the byte-order mark for part of the first word; the translation skips it")
	case keepalivedconf.NoName:
		t.Lostf(at, "$_INSTANCE is the name of the node, which is unknown; write NODE=FILE")
	case keepalivedconf.NoMatch:
		if source.Path == DefaultFile || source.Supply.Config != nil || source.ID != "" { // it was read on its node
			t.Samef(at, "include %s adds nothing, because no file matches", note.Subject)
		} else {
			t.Todof(at, "include %s adds nothing, because no file on this machine matches; copy those of the node", note.Subject)
		}
	case keepalivedconf.Included:
		if source.Supply.Config != nil {
			return
		}
		first := cmp.Or(t.includers[note.Subject], source.Path)
		t.includers[note.Subject] = first
		if first != source.Path {
			t.Todof(at, "%s also includes %s; if the nodes' copies of that differ, give each file its own", first, note.Subject)
		}
	}
}

// scriptText returns a script that a line names, as the node of that line has it. It returns false for a program or a missing file.
func (t *translation) scriptText(at importer.Place, path string) (text string, isKnown bool) {
	found, exists := t.scripts[at.File][path]
	if found.IsDenied {
		t.Todof(at, "%s cannot be read from here, so the report does not cover it; to see it all, import on its node as root",
			path)
	}

	return string(found.Text), exists && !found.IsDenied
}

// noteOtherNodes notes the nodes that have no part in the translation, and the addresses that only they have.
func (t *translation) noteOtherNodes(sources []Source, voters []*machine) {
	for _, source := range sources {
		switch {
		case source.Supply.Problem != "":
			t.Todof(importer.Place{}, "the file of %s is not compared: %s; for an exact report, give a copy of each as NODE=FILE",
				source.Node, strings.TrimPrefix(source.Supply.Problem, source.Node+": "))
		case source.Path == "":
			t.Differsf(importer.Place{}, noFile, source.Node)
		}
	}
	for _, m := range voters {
		t.Differsf(m.Place, "%s only votes, so it no longer takes the addresses", m.name)
		for _, i := range m.instances {
			for _, a := range i.addresses {
				if !slices.ContainsFunc(t.routers, func(r *router) bool { return r.hasAnywhere(a) }) {
					t.Lostf(a.Place, "%s is only in the file of %s, which only votes; add an [[address]] for it", a.ip, m.name)
				}
			}
		}
	}
}
