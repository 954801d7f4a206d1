package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
)

func TestEachActionReachesTheKernel(t *testing.T) {
	n := newNode(t)
	r := n.setUp(secondaryAlone)
	for action, want := range map[mirror.Action]string{
		mirror.Invalidate:      "drbdsetup invalidate N",
		mirror.InvalidatePeer:  "drbdsetup invalidate-remote N",
		mirror.Connect:         "drbdadm connect data",
		mirror.ConnectAndYield: "drbdadm connect --discard-my-data data",
		mirror.Disconnect:      cutting,
		mirror.Promote:         "drbdsetup primary N",
		mirror.PromoteAlone:    "drbdsetup primary N (permitted)",
		mirror.PromoteOutdated: "drbdsetup primary N --force (permitted)",
		mirror.Resume:          "drbdsetup resume-io N",
	} {
		n.on("drbd", "")
		n.must(r.perform(t.Context(), action))
		n.fail("drbd")
		n.wantError(r.perform(t.Context(), action), "it is broken")
		n.wantChanges(want, want)
		if mayExist(r.name.permitPath()) {
			t.Fatalf("%v leaves its permit", action)
		}
	}
}

func TestMarksAreSavedAndCleared(t *testing.T) {
	const all = "failed keep-peer unflushed unshared"
	for name, c := range map[string]struct {
		action                mirror.Action
		kernel, before, after string
	}{
		"a failure":           {mirror.Mark, withoutDisk, "", "failed"},
		"a repair":            {mirror.Unmark, standbyInSync, all, "keep-peer unflushed unshared"},
		"a new failure":       {mirror.Unmark, withoutDisk, "failed", "failed.old"},
		"an unknown state":    {mirror.Unmark, unreadable, "failed", "failed.old"},
		"a kill in between":   {mirror.Unmark, standbyInSync, "failed.old", ""},
		"a compared cache":    {mirror.MarkFlushed, standbyInSync, all, "failed keep-peer unshared"},
		"a kept peer":         {mirror.KeepPeer, primaryAlone, "", "keep-peer"},
		"a peer that is back": {mirror.MarkShared, primaryInSync, all, "failed unflushed"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.setKernel(c.kernel)
			n.mark(c.before)
			if err := (&resource{name: "data", minor: testMinor}).perform(t.Context(), c.action); (err != nil) != (c.kernel == unreadable) {
				t.Errorf("got %v", err)
			}
			n.wantMarks(c.after)
			if got := n.config.Name.isMarked(); got != strings.Contains(c.after, "failed") {
				t.Errorf("marked: %t", got)
			}
		})
	}
}

// cache describes the cache of /dev/disk, which may be a partition.
func cache(mode string, isPartition bool) func(*node) {
	return func(n *node) {
		var s syscall.Stat_t
		n.must(statDevice(rootDir+"/dev/disk", &s))
		folder := "/sys/block/disk"
		n.write(rootDir+folder+"/queue/write_cache", mode+"\n")
		if isPartition {
			folder += "/disk1"
			n.write(rootDir+folder+"/partition", "1\n")
		}
		n.must(os.MkdirAll(rootDir+"/sys/dev/block", directoryMode))
		n.must(os.Symlink(rootDir+folder, fmt.Sprintf("%s/sys/dev/block/%d:%d", rootDir, unix.Major(s.Rdev), unix.Minor(s.Rdev))))
	}
}

func TestALostCacheIsMarkedBeforeTheAttachment(t *testing.T) {
	const generations = "5A3C0E1D7B9F2468:0000000000000000:1B2C3D4E5F607182:1B2B3D4E5F607182:"
	for name, c := range map[string]struct {
		change           func(*node)
		want, marks, err string
	}{
		"a volatile cache":   {cache("write back", false), attaching, "unflushed", ""},
		"an unknown cache":   {nil, attaching, "unflushed", ""},
		"an unknown device":  {func(n *node) { n.must(os.Remove(rootDir + "/dev/disk")) }, attaching, "unflushed", ""},
		"no cache":           {cache("write through", false), attaching, "", ""},
		"a partition of one": {cache("write through", true), attaching, "", ""},
		"a former primary":   {func(n *node) { n.print("drbdadm get-gi", generations+"1:1:1:1:0:0:0") }, attaching, "", ""},
		"unreadable flags":   {failing("drbdadm get-gi"), strings.TrimSuffix(attaching, "; drbdadm attach data"), "", "it is broken"},
		"a busy device":      {failing("drbdsetup down"), "drbdsetup down data", "", "it is broken"},
		"a failed resize":    {failing("drbdadm check-resize"), attaching, "unflushed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.print("drbdadm get-gi", generations+"1:1:0:1:0:0:0")
			n.prepare(c.change)
			r := resource{name: "data", minor: testMinor, device: rootDir + "/dev/disk"}
			n.wantError(r.perform(t.Context(), mirror.Attach), c.err)
			n.wantChanges(c.want)
			n.wantMarks(c.marks)
		})
	}
}

func TestTheWorkOfADiskIsParsed(t *testing.T) {
	t.Parallel()
	for kernel, want := range map[string]state{
		primaryInSync: {isBusy: true},
		halfCopy:      {isBusy: true},
		withoutDisk:   {},
		"Connected Primary/Secondary Failed/UpToDate r":             {isDetaching: true, isTarget: true},
		"SyncTarget Secondary/Primary Inconsistent/UpToDate r":      {isBusy: true, isTarget: true},
		"Connected Secondary/Secondary Inconsistent/Inconsistent r": {isBusy: true},
	} {
		got, err := parseState(strings.NewReplacer("lo:0", "lo:1", "ns:0", "ns:9").Replace(kernelText(kernel)), testMinor)
		want.Kernel = got.Kernel
		want.outOfSync = 4 << 10
		want.sent = "9"
		want.counters = "dw:0 dr:0 al:0 bm:0"
		if err != nil || got != want || got.progress() != want.sent+want.counters {
			t.Errorf("%s: got %+v, %v", kernel, got, err)
		}
	}
}

func TestTheModuleIsLoadedIfItIsMissing(t *testing.T) {
	n := newNode(t)
	n.must(os.Remove(rootDir + statePath))
	n.fail("modprobe")
	n.wantError(loadModule(t.Context()), "has no DRBD")
	n.after("modprobe", down)
	n.must(loadModule(t.Context()))
	n.must(loadModule(t.Context()))
	n.wantChanges("modprobe drbd", "modprobe drbd")
}
