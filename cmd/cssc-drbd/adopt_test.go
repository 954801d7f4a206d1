package main

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// defineForeign writes a resource that an operator has made, and returns its text.
func (n *node) defineForeign() string {
	n.define()
	path := n.config.Name.resourcePath()
	n.edit(path, writtenBy, "#")
	n.edit(path, "resource-and-stonith", "dont-care")

	return n.read(path)
}

func TestAnAdoptedResourceIsMadeSafe(t *testing.T) {
	const adjusting = "drbdadm adjust data"
	for name, c := range map[string]struct {
		master                 levels.NodeID
		members, kernel, flags string
		want                   []string
	}{
		"a primary":             {"n1", "", primaryAlone, "", []string{adjusting, creatingSet, installingMaster}},
		"a connected secondary": {"n1", "n1", bothSecondary, "", []string{adjusting, creatingSet, installingMaster}},
		"the second node":       {"n2", "n2", standbyInSync, "", []string{adjusting, installingStandby}},
		"one that is down":      {"n2", "n2", down, "--overwrite", []string{installingStandby}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, c.master, c.members)
			changed(showInSync)(n)
			old := n.defineForeign()
			n.setKernel(c.kernel)
			n.mark("failed keep-peer unshared voter")
			_, err := n.run(adoptCommand(), "data --mount /srv "+c.flags)
			n.must(err)
			n.wantChanges(c.want...)
			n.wantInstalled()
			n.wantMarks("failed")
			if n.read(n.config.Name.resourcePath()+backupSuffix) != old {
				t.Error("the old file is lost")
			}

			n.mark("unshared")
			_, err = n.run(adoptCommand(), "data --mount /srv "+c.flags)
			n.must(err)
			n.wantChanges(c.want[len(c.want)-1])
			n.wantMarks("failed unshared")
		})
	}
}

func TestACopyThatMayBeWrongIsNotAdopted(t *testing.T) {
	edited := func(old, text string) func(*node) {
		return func(n *node) { n.edit(n.config.Name.resourcePath(), old, text) }
	}
	for want, c := range map[string]struct {
		master                 levels.NodeID
		members, kernel, flags string
		change                 func(*node)
	}{
		"the other node is primary":    {"n1", "", standbyInSync, "", nil},
		"and primary or connected":     {"n1", "", secondaryAlone, "", nil},
		"must be UpToDate":             {"n1", "", "Connected Secondary/Secondary Inconsistent/UpToDate r", "", nil},
		"already has a disk":           {"n1", "n2", primaryAlone, "", nil},
		"needs the ready master":       {"n1", "", primaryAlone, "", changed(func(s *levels.Status) { s.MasterReady = false })},
		"protocol C":                   {"n1", "", primaryAlone, "", makeUnsafe},
		"allow-two-primaries no":       {"n1", "", primaryAlone, "", edited("allow-two-primaries no", "allow-two-primaries yes")},
		"overlaps":                     {"n1", "", primaryAlone, "", addInnerDisk},
		"drbd.service would connect":   {"n1", "", primaryAlone, "", func(n *node) { n.on("systemctl is-enabled", "") }},
		"has more than the resource":   {"n1", "", primaryAlone, "", edited(`resource "data"`, "common {\n}\nresource data")},
		"unknown format":               {"n2", "n2", unreadable, "--overwrite", nil},
		"adopt it on the master first": {"n2", "", standbyInSync, "--overwrite", nil},
		"its copy must stay":           {"n2", "n1 n2", standbyInSync, "--overwrite", nil},
		"is primary or not connected":  {"n2", "n2", primaryInSync, "--overwrite", nil},
		"may have changes of its own":  {"n2", "n2", secondaryAlone, "", nil},
	} {
		t.Run(want, func(t *testing.T) {
			n := newCluster(t, c.master, c.members)
			changed(showInSync)(n)
			n.defineForeign()
			n.setKernel(c.kernel)
			n.mark("keep-peer unshared voter")
			n.prepare(c.change)
			_, err := n.run(adoptCommand(), "data --mount /srv "+c.flags)
			n.wantError(err, want)
			n.wantChanges()
			n.wantMarks("keep-peer unshared voter")
			if strings.HasPrefix(n.read(n.config.Name.resourcePath()), writtenBy) {
				t.Error("the definition has changed")
			}
		})
	}
}

func TestAFileWithOtherSectionsIsNotRewritten(t *testing.T) {
	n := newNode(t)
	text := "common {\n}\n" + n.defineForeign()
	r := &resource{name: "data"}
	n.write(r.path(), text)
	n.wantError(new(session).secure(r), "has more than the resource")
	n.wantText(n.read(r.path()), strings.ReplaceAll(text, rootDir, ""))
}
