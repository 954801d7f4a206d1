//go:build integration && trials

package drbd_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDRBDRestore
//
// Goal: after the rollback of a snapshot, both disks become equal, although DRBD's bitmap lacks the writes since the snapshot.
// Method: the restored server returns once as standby and once as master. After each story the host compares all blocks. The other
// server only reboots, and must not ask for a full resync.
func TestTrialDRBDRestore(t *testing.T) {
	c := drbd.New(t, drbd.Config{})
	for _, each := range []plot{{"RestoredStandby", (*story).restoredStandby}, {"RestoredMaster", (*story).restoredMaster}} {
		t.Run(each.name, func(*testing.T) { each.run(t, c) })
	}
}

// TestTrialDRBDLostState
//
// Goal: the last resort serves the disk of a node that has lost /var/lib/cssc, and with it the in-sync set.
// Method: the other nodes stay off. The master must write again, and have its whole disk marked for the next resync.
func TestTrialDRBDLostState(t *testing.T) {
	c := drbd.New(t, drbd.Config{})
	master := c.AwaitRoles("before the blackout")
	master.Run(t, "systemctl kill --signal STOP cssc-agent; rm -r /var/lib/cssc; sync")
	c.Witness.PowerCut(t)
	c.Other(master).Kill()
	master.Kill()
	master.PowerOn(t)
	master.Await(t, "cssc failover --last-resort --yes")
	c.AwaitWrites("after the last resort", master)
	master.Await(t, "grep 'ds:UpToDate/Inconsistent' /proc/drbd")
}

// TestTrialDRBDKeptCopy
//
// Goal: after each node has served alone, the standby's copy stays until an operator gives it up, and can be saved as cssc-drbd(8) says.
// Method: the first node serves by the last resort, and so knows nothing of the loss that was accepted on the second.
func TestTrialDRBDKeptCopy(t *testing.T) {
	c := drbd.New(t, drbd.Config{})
	plot{"TwoHistories", (*story).twoHistories}.run(t, c)
}

func (s *story) twoHistories() {
	const onlyCopy = "written-by-the-standby-alone"
	s.strand()
	s.standby.Run(s.t, "cssc failover --accept-data-loss --yes")
	s.AwaitWrites("after the accepted loss", s.standby)
	s.standby.Run(s.t, "echo "+onlyCopy+" >"+drbd.Mount+"/only && sync")
	s.Witness.PowerCut(s.t)
	s.standby.Kill()
	s.Writer.Forget()
	s.master.PowerOn(s.t)
	s.master.Await(s.t, "cssc failover --last-resort --yes")
	s.AwaitWrites("after the last resort", s.master)
	s.standby.PowerOn(s.t)
	const mark = "/var/lib/cssc-drbd/" + drbd.Name + ".unshared"
	s.master.Await(s.t, "cssc status | grep 'its disk is kept.*rm "+mark+"'")
	s.standby.Run(s.t, "systemctl stop "+adapterUnit+" && cp "+lab.DataDiskPath+" /run/data.img && systemctl start "+adapterUnit)
	s.standby.Run(s.t, "grep -q "+onlyCopy+" /run/data.img && rm /run/data.img "+mark)
	s.Witness.Boot(s.t)
}

// rollBackStandby leaves the standby off. Its snapshot lacks some writes, and saves of the agent by which the others notice it.
func (s *story) rollBackStandby() {
	const state = "$(cksum </var/lib/cssc/vote.data)"
	s.standby.Run(s.t, "sync")
	rollBack := s.standby.Snapshot(s.t, s.standby.Disk)
	for range 2 {
		before := s.standby.Run(s.t, "echo "+state)
		s.standby.Await(s.t, `test "`+state+`" != "$(echo `+before+`)"`)
	}
	s.AwaitWrites("after the snapshot", s.master)
	rollBack()
	s.awaitAlone(s.master)
}

func (s *story) restoredStandby() {
	s.rollBackStandby()
	s.standby.PowerOn(s.t)
	s.Logf("DRBD's own verdict: %s", s.standby.Await(s.t, "dmesg | grep uuid_compare"))
}

func (s *story) restoredMaster() {
	s.rollBackStandby()
	s.master.Kill()
	s.Writer.Forget()
	s.standby.PowerOn(s.t)
	s.standby.Await(s.t, "cssc failover --accept-data-loss --yes --timeout 2m") // the lease is longer than the default limit
	s.AwaitWrites("after the accepted loss", s.standby)
	s.master.PowerOn(s.t)
	s.giveUpCopy(s.master)
	s.Logf("DRBD's own verdict: %s", s.master.Await(s.t, "dmesg | grep uuid_compare"))
	s.master.Run(s.t, "! journalctl -q -b -u "+adapterUnit+" | grep 'full resync'")
}
