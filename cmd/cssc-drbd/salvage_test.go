package main

import (
	"os"
	"testing"
)

func TestHalfACopyCountsOnlyAfterItsRepair(t *testing.T) {
	const (
		begin    = stopUnit + "; " + attaching
		ext4     = begin + "; " + forcing + "; e2fsck -fy /dev/drbdN; drbdsetup secondary N; "
		xfs      = begin + "; " + forcing + "; xfs_repair -L /dev/drbdN; drbdsetup secondary N; "
		givingUp = "drbdsetup invalidate N; " + startUnit
	)
	repairs := func(kind, status string) func(*node) {
		return func(n *node) {
			n.print("blkid", kind+"\n")
			n.on("e2fsck", "exit "+status)
			n.on("xfs_repair", "exit "+status)
		}
	}
	for name, c := range map[string]struct {
		members   string
		change    func(*node)
		want, err string
	}{
		"a sound ext4":       {"n1", repairs("ext4", "0"), ext4 + startUnit, ""},
		"a corrected ext4":   {"n1", repairs("ext4", "1"), ext4 + startUnit, ""},
		"a ruined ext4":      {"n1", repairs("ext4", "4"), ext4 + givingUp, "stays incomplete"},
		"a repaired XFS":     {"n1", repairs("xfs", "0"), xfs + startUnit, ""},
		"a ruined XFS":       {"n1", repairs("xfs", "1"), xfs + givingUp, "stays incomplete"},
		"no tool":            {"n1", func(n *node) { n.must(os.Remove(rootDir + "/bin/e2fsck")) }, begin + "; " + startUnit, "not found"},
		"a unit that stays":  {"n1", failing("systemctl stop"), stopUnit + "; " + startUnit, "it is broken"},
		"no attachment":      {"n1", failing("drbdadm attach"), begin + "; " + startUnit, "it is broken"},
		"no promotion":       {"n1", failing("drbdsetup primary"), begin + "; " + forcing + "; " + startUnit, "it is broken"},
		"a complete copy":    {"n1", inState(secondaryAlone), "", "is not an incomplete copy"},
		"a resync":           {"n1", inState("SyncTarget Secondary/Primary Inconsistent/UpToDate r"), "", "is not an incomplete copy"},
		"the peer is member": {"n1 n2", nil, "", "n2"},
		"the peer alone":     {"n2", nil, "", "n2"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n1", c.members)
			n.setUp(halfCopy)
			n.mark("failed")
			n.after("drbdsetup primary", primaryAlone)
			n.prepare(c.change)
			_, err := n.run(salvageCommand(), "data")
			n.wantError(err, c.err)
			n.wantChanges(c.want)
			n.wantMarks(map[bool]string{false: "failed"}[c.err == ""])
		})
	}
}
