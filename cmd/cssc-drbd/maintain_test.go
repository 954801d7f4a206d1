package main

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

const stopping = stopUnit + "; drbdsetup down data"

func TestAReplacementWipesOnlyItsDevices(t *testing.T) {
	for line, wiped := range map[string]string{
		"/dev/spare":                      "/dev/spare",
		"/dev/disk":                       "/dev/disk",
		"/dev/spare --metadata /dev/meta": "/dev/spare /dev/meta",
	} {
		t.Run(line, func(t *testing.T) {
			n := newCluster(t, "n2", "n2")
			changed(showInSync)(n)
			n.setUp(standbyInSync)
			n.mark("failed unshared")
			devices := []string{"/dev/disk", "/dev/spare", "/dev/meta"}
			for _, device := range devices {
				n.fill(device)
			}
			// The running resource holds its own devices.
			n.on("wipefs", `case "$line" in */disk | */meta) [ -e '`+rootDir+`/down' ];; esac`)
			n.on("drbdsetup down", ": >'"+rootDir+"/down'")
			_, err := n.run(replaceCommand(), "data --overwrite "+line)
			n.must(err)
			n.wantChanges(stopping, creating, startUnit)
			n.wantMarks("")
			for _, device := range devices {
				n.wantFilled(device, !strings.Contains(wiped, device))
			}
			for device := range strings.FieldsSeq(wiped) {
				n.wantText(n.read(n.config.Name.resourcePath()), `disk "`+device+`";`)
			}
		})
	}
}

func TestAReplacementWaitsForItsRemovalFromTheSet(t *testing.T) {
	n := newCluster(t, "n2", "n1 n2")
	n.setUp(standbyInSync)
	n.agent.change(func() { n.agent.sets = []string{"n1 n2", "n2"} })
	_, err := n.run(replaceCommand(), "data /dev/spare")
	n.must(err)
	n.wantChanges(stopping, creating, startUnit)
}

func TestARefusedReplacementKeepsTheCopy(t *testing.T) {
	const restarting = stopping + "; " + startUnit
	for want, c := range map[string]struct {
		members, line string
		change        func(*node)
		changes       string
	}{
		"cannot be replaced":  {"n2", "/dev/disk --overwrite", changed(func(s *levels.Status) { s.Master = "n1" }), ""},
		"/dev/spare holds":    {"n2", "/dev/spare", filled("/dev/spare"), ""},
		"has room for":        {"n2", "/dev/spare", resized("/dev/spare", minSize), ""},
		"/dev/disk holds":     {"n2", "/dev/disk", nil, restarting},
		"n2 has no disk data": {"", "/dev/disk --overwrite", nil, restarting},
		"it is broken":        {"n2", "/dev/disk --overwrite", failing("agent GetInSync"), restarting},
		"drbdsetup down":      {"n2", "/dev/disk --overwrite", failing("drbdsetup down"), restarting},
	} {
		t.Run(want, func(t *testing.T) {
			n := newCluster(t, "n2", c.members)
			changed(showInSync)(n)
			r := n.setUp(standbyInSync)
			n.fill("/dev/disk")
			n.prepare(c.change)
			_, err := n.run(replaceCommand(), "data "+c.line)
			n.wantError(err, want)
			n.wantChanges(c.changes)
			n.wantFilled("/dev/disk", true)
			if n.read(r.path()) != r.text {
				t.Error("the definition has changed")
			}
		})
	}
}

func TestOnlyAMountedDiskOfTheMasterGrows(t *testing.T) {
	for master, want := range map[levels.NodeID]string{"n1": "must be mounted", "n2": "needs the ready master"} {
		t.Run(want, func(t *testing.T) {
			n := newCluster(t, master, "n1 n2")
			n.setUp(primaryInSync)
			_, err := n.run(growCommand(), "data")
			n.wantError(err, want)
			n.wantChanges()
		})
	}
}
