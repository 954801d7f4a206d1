package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPrimaryIsServedAlthoughItsFilesAreRejected(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	n.fail("drbdadm dump")
	n.print("drbdsetup show", "_this_host {\n volume 0 {\n device minor 5;\n")
	s := n.supervisor()
	n.write(s.name.permitPath(), "")
	n.must(s.prepare(t.Context()))
	n.wantText(s.found.Load().unreadable, "rejects its files")
	if s.resource.minor != 5 || mayExist(s.name.permitPath()) || !n.isProtected {
		t.Errorf("got %+v, an old permit: %t, a protected mount point: %t", s.resource, mayExist(s.name.permitPath()), n.isProtected)
	}
}

func TestADiskDoesNotChangeItsGroup(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	s := n.supervisor()
	n.config.Group = "db"
	n.must(n.config.saveOwn())
	_, err := loadConfig("data")
	n.wantError(err, "names the group db")
	n.must(n.config.save(testMinor))
	_, err = loadConfig("data")
	n.must(err)
	n.wantError(s.prepare(t.Context()), "names the group db")
}

func TestTheSettingsOfTheKernelAreAudited(t *testing.T) {
	const attached = "meta-disk internal;\nfencing resource-and-stonith;\non-io-error call-local-io-error;\n"
	n := newNode(t)
	r := n.setUp(primaryInSync)
	for shown, want := range map[string]string{
		attached:                   "",
		attached + "protocol A;\n": "protocol C; }; run: drbdadm adjust data",
		"meta-disk internal;\n":    "fencing",
		"device minor 1;\n":        "",
	} {
		n.print("drbdsetup show", shown)
		n.wantText(r.findUnsafe(t.Context()), want)
	}
}

func TestAFaultIsFoundInTimeAndItsRepairSooner(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	s := n.supervisor()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.keepAuditing(ctx)
		wantAfter := func(pause time.Duration, unsafe, rejected string) {
			<-time.After(pause)
			synctest.Wait()
			n.wantText(s.found.Load().unsafe, unsafe)
			n.wantText(s.found.Load().unreadable, rejected)
		}
		makeUnsafe(n)
		wantAfter(auditInterval-time.Second, "", "")
		wantAfter(time.Second, "protocol C", "")
		n.fail("drbdadm dump")
		wantAfter(repairInterval, "protocol C", "rejects its files")
		n.installRules()
		n.define()
		wantAfter(repairInterval, "", "")
	})
}
