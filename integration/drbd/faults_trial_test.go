//go:build integration && trials

package drbd_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

const (
	adapterUnit = "cssc-drbd@" + drbd.Name + ".service"
	markPath    = "/var/lib/cssc-drbd/" + drbd.Name + ".failed"
)

// story is one fault on a pair that is in sync. It ends the fault before it returns.
type story struct {
	*drbd.Cluster

	t               *testing.T
	master, standby *drbd.Server
}

// TestTrialDRBDFaults
//
// Goal: each row of the page's table of events, one at a time.
// Method: the stories share one pair, and -run selects among them. After each, both servers must be in sync without an operator, with
// equal disks, a sound file system and every acknowledged file.
func TestTrialDRBDFaults(t *testing.T) {
	c := drbd.New(t, drbd.Config{More: "[endpoints]\nlisten = \"127.0.0.1:7947\"\n"})
	for _, each := range plots() {
		t.Run(each.name, func(*testing.T) { each.run(t, c) }) // the pair reports to the test that has started it
	}
}

type plot struct {
	name string
	play func(*story)
}

func plots() []plot {
	return []plot{
		{"Secrets", (*story).secrets},
		{"Switchover", (*story).switchover},
		{"HinderedSwitchover", func(s *story) { s.slowSwitchover(10, hindrances()...) }},
		{"LongWriteBack", func(s *story) { s.slowSwitchover(100) }},
		{"BusyDevice", (*story).busyDevice},
		{"HiddenHolder", (*story).hiddenHolder},
		{"WritingOverlay", (*story).writingOverlay},
		{"NewUsers", (*story).newUsers},
		{"CoveredSandbox", (*story).coveredSandbox},
		{"Lock", (*story).lock},
		{"Typo", (*story).typo},
		{"TakenDown", (*story).takenDown},
		{"NewLink", (*story).newLink},
		{"MissingModule", (*story).missingModule},
		{"RebootWithoutLogind", (*story).rebootWithoutLogind},
		{"ShutdownOfAll", func(s *story) { s.shutDownAll(s.standby, hindrances()...) }},
		{"RollingReboot", func(s *story) { s.rollingReboot(hindrances()...) }},
		{"ReplicationLink", (*story).replicationLink},
		{"ClusterLink", (*story).clusterLink},
		{"Isolation", (*story).isolation},
		{"KilledAdapter", (*story).killedAdapter},
		{"StandbyDisk", (*story).standbyDisk},
		{"MasterDisk", func(s *story) { s.masterDisk(s.master.Disk.Fail) }},
		{"FullDisk", func(s *story) { s.masterDisk(s.master.Disk.Fill) }},
		{"HungDisk", (*story).hungDisk},
		{"DiskTimeout", (*story).diskTimeout},
		{"Resync", (*story).resync},
		{"UnsafeSetting", (*story).unsafeSetting},
		{"ReplacedDisk", (*story).replacedDisk},
		{"GrownDevice", (*story).grownDevice},
		{"StaleStandby", (*story).staleStandby},
		{"Blackout", (*story).blackout},
		{"BootWithoutDisk", (*story).bootWithoutDisk},
		{"OnlyTheStandbyReturns", (*story).onlyStandbyReturns},
		{"BothDisks", (*story).bothDisks},
		{"HalfCopy", (*story).halfCopy},
		{"SplitBrain", (*story).splitBrain},
	}
}

func (p plot) run(t *testing.T, c *drbd.Cluster) {
	master, begin := c.AwaitRoles("before "+p.name), time.Now()
	c.Logf("%s, with %s as master", p.name, master.Name)
	p.play(&story{c, t, master, c.Other(master)})
	c.Settle("after " + p.name)
	c.Logf("%s has passed; the longest pause was %v", p.name, c.Writer.LongestPause(begin).Round(time.Second))
}

func (s *story) awaitAlone(server *drbd.Server) {
	s.t.Helper()
	s.Await(server.Name+" as the only member", func() error {
		if members, err := s.InSync(); !slices.Equal(members, []*drbd.Server{server}) {
			return errors.Join(fmt.Errorf("the set has %d members", len(members)), err)
		}

		return nil
	})
}

// awaitReport waits until the state or the obstacle of a server, as a third node shows them, contains the text.
func (s *story) awaitReport(server *drbd.Server, text string) {
	s.t.Helper()
	s.Await(fmt.Sprintf("%q for %s", text, server.Name), func() error {
		status, err := s.Status()
		if err != nil {
			return err
		}
		replicas := status.ReplicationOf(drbd.Set).Replicas
		if !slices.ContainsFunc(replicas, func(r levels.ReplicaView) bool {
			return string(r.Node) == server.Name && strings.Contains(r.State+" "+r.Obstacle, text)
		}) {
			return fmt.Errorf("%+v", replicas)
		}

		return nil
	})
}

func (s *story) refuseSwitchover() {
	s.t.Helper()
	output, status, err := s.Witness.Exec("cssc", "switchover", "--yes", "--force", "--to", s.standby.Name)
	if err != nil || status != 4 {
		s.t.Fatalf("a switchover to %s, which is not in sync: status %d, %v, want a refusal\n%s", s.standby.Name, status, err, output)
	}
}

// requireSilence allows for answers that were on their way.
func (s *story) requireSilence(server *drbd.Server, since time.Time) {
	s.t.Helper()
	late := slices.DeleteFunc(s.Writer.Since(since), func(write drbd.Write) bool { return write.By != server })
	if len(late) > 1 {
		s.t.Fatalf("%s has acknowledged %d files after %s", server.Name, len(late), since.Format(lab.ConsoleTime))
	}
}

func (s *story) switchover() {
	s.Switchover()
	s.AwaitWrites("after the switchover", s.standby)
}

func (s *story) replicationLink() {
	s.CutNetwork(s.t, lab.Second)
	s.awaitAlone(s.master)
	s.AwaitWrites("without the standby", s.master)
	s.refuseSwitchover()
	s.Heal(s.t)
}

func (s *story) clusterLink() {
	s.IsolateOn(s.t, lab.First, s.master.Node)
	s.AwaitWrites("while the former master replicates", s.standby)
	s.Heal(s.t)
}

// isolation has a writer that the guard does not know, whose last file must be on the other node.
func (s *story) isolation() {
	const counter = drbd.Mount + "/counter"
	s.master.Run(s.t, "rm -f /run/acknowledged; systemd-run --collect bash -c 'for ((i = 1; ; i++)); do "+
		"echo $i | dd of="+counter+" conv=notrunc,fsync status=none && echo $i >/run/acknowledged; read -rt 0.3 <> <(:); test -d "+
		drbd.Mount+"/lost+found || exit; done'")
	s.master.Await(s.t, "test -s /run/acknowledged")
	s.Isolate(s.t, s.master.Node)
	cut := time.Now()
	s.AwaitWrites("after the isolation", s.standby)
	s.master.Await(s.t, "grep ro:Secondary /proc/drbd && ! grep drbd /proc/mounts")
	s.requireSilence(s.master, cut)
	s.master.Run(s.t, "test ! -e "+markPath)
	s.standby.Run(s.t, "test $(cat "+counter+") -ge "+strings.TrimSpace(s.master.Run(s.t, "cat /run/acknowledged")))
	s.Heal(s.t)
}

func (s *story) killedAdapter() {
	s.master.Run(s.t, "systemctl kill -s STOP "+adapterUnit)
	s.CutNetwork(s.t, lab.Second)
	cut := time.Now()
	s.master.Await(s.t, "grep 'cs:WFConnection ro:Primary.* s--' /proc/drbd")
	s.master.Await(s.t, "dmesg | tail | grep 'fence-peer helper broken'")
	s.requireSilence(s.master, cut)
	s.master.Run(s.t, "systemctl kill -s KILL "+adapterUnit)
	s.AwaitWrites("after the restart of cssc-drbd", s.master)
	s.awaitAlone(s.master)
	s.Heal(s.t)
}

func (s *story) standbyDisk() {
	s.standby.Disk.Fail()
	s.awaitAlone(s.master)
	s.standby.Await(s.t, "test -e "+markPath)
	s.awaitReport(s.standby, "no disk")
	s.AwaitWrites("without the standby's disk", s.master)
	s.standby.Disk.Heal()
}

func (s *story) masterDisk(fault func()) {
	fault()
	s.AwaitWrites("after the failure of the master's disk", s.standby)
	s.awaitAlone(s.standby)
	s.master.Disk.Heal()
}

func (s *story) hungDisk() {
	defer s.master.Disk.Hang()()
	s.awaitReport(s.master, "does not answer")
}

// diskTimeout ends the requests with errors, since a late success makes the kernel panic.
func (s *story) diskTimeout() {
	s.master.Run(s.t, "drbdadm disk-options --disk-timeout=50 "+drbd.Name)
	release := s.master.Disk.Hang()
	defer release()
	s.AwaitWrites("after the timeout of the master's disk", s.standby)
	s.master.Disk.Fail()
	release()
	s.master.Await(s.t, "grep -x ' *0 *0' /sys/block/vda/inflight")
	s.master.Disk.Heal()
}

// resync slows a resync down, to see its progress and to attempt a switchover.
func (s *story) resync() {
	s.standby.Run(s.t, "drbdadm disk-options --c-plan-ahead=0 --resync-rate=250k "+drbd.Name+"; drbdadm invalidate "+drbd.Name)
	s.awaitAlone(s.master)
	s.awaitReport(s.standby, "resyncing, ")
	s.refuseSwitchover()
	var peak float64
	s.Await("progress in the metrics", func() error {
		now := s.lag()
		if peak = max(peak, now); now <= 0 || now == peak {
			return fmt.Errorf("the lag has gone from %v to %v", peak, now)
		}

		return nil
	})
	s.AwaitWrites("during the resync", s.master)
	s.standby.Run(s.t, "drbdadm adjust "+drbd.Name)
}

// lag returns the standby's lag in the metrics of a third node, or 0.
func (s *story) lag() (bytes float64) {
	s.t.Helper()
	text := s.Witness.Run(s.t, "bash", "-c", `exec 3<>/dev/tcp/127.0.0.1/7947; printf "GET /metrics HTTP/1.0\r\n\r\n" >&3; cat <&3`)
	_, rest, _ := strings.Cut(text, fmt.Sprintf("cssc_replica_lag_bytes{component=%q,replica=%q}", drbd.Set, s.standby.Name))
	_, _ = fmt.Sscan(rest, &bytes)

	return bytes
}

func (s *story) unsafeSetting() {
	s.master.Run(s.t, "drbdadm -- --fencing=resource-only disk-options "+drbd.Name)
	s.awaitReport(s.master, "fencing resource-and-stonith")
	s.awaitAlone(s.master)
	s.master.Run(s.t, "drbdadm adjust "+drbd.Name)
}

func (s *story) replacedDisk() {
	const replace = "cssc-drbd replace " + drbd.Name + " " + lab.DataDiskPath
	refuse(s.t, s.master, replace+" --overwrite", "cssc switchover")
	swapDisk(s.t, s.standby)
	s.standby.Run(s.t, replace)
}

// swapDisk lets the disk fail, and puts in an empty one when DRBD has let go of it.
func swapDisk(t *testing.T, server *drbd.Server) {
	t.Helper()
	server.Disk.Fail()
	server.Await(t, "test -e "+markPath+" && ! grep -e ds:UpToDate/ -e ds:Failed/ /proc/drbd")
	server.Disk.Replace()
}

func (s *story) grownDevice() {
	const grow = "cssc-drbd grow " + drbd.Name
	blocks := func() string { return s.master.Run(s.t, "stat -fc %b "+drbd.Mount) }
	before := blocks()
	s.GrowDisk(s.master, 16<<20)
	refuse(s.t, s.master, grow, "both nodes")
	s.GrowDisk(s.standby, 16<<20)
	if s.master.Run(s.t, grow); blocks() == before {
		s.t.Fatalf("the file system still has %s blocks", before)
	}
}

// strand returns when the master is off, and the standby has not taken over with a copy that DRBD calls UpToDate.
func (s *story) strand() {
	s.CutNetwork(s.t, lab.Second)
	s.awaitAlone(s.master)
	s.AwaitWrites("without the standby", s.master)
	s.master.Kill()
	s.Heal(s.t)
	s.Await("a cluster without a master", func() error {
		status, err := s.Status()
		if err == nil && status.Master != "" {
			err = fmt.Errorf("the master is %s", status.Master)
		}

		return err
	})
	hold(s.Lease)
	s.standby.Run(s.t, "grep 'ro:Secondary/Unknown ds:UpToDate' /proc/drbd")
}

func (s *story) staleStandby() {
	s.strand()
	s.master.PowerOn(s.t)
	s.AwaitWrites("after the return of the only member", s.master)
}

func (s *story) blackout() {
	s.master.Kill()
	s.standby.Kill()
	s.Witness.PowerCut(s.t)
	s.master.PowerOn(s.t)
	s.standby.PowerOn(s.t)
	s.Witness.Boot(s.t)
}

// bootWithoutDisk lets the node with the dead disk be the first to return from a blackout, so that it is elected. The other
// disk has no volatile cache.
func (s *story) bootWithoutDisk() {
	const (
		writeThrough = "echo write through >/sys/block/vda/cache_type"
		dropIn       = "/etc/systemd/system/" + adapterUnit + ".d"
	)
	s.standby.Run(s.t, writeThrough+"; mkdir "+dropIn+"; printf '[Service]\\nExecStartPre=sh -c \""+writeThrough+"\"\\n' >"+dropIn+"/lab.conf; sync")
	s.Witness.PowerCut(s.t)
	s.standby.Kill()
	s.master.Kill()
	s.master.Disk.Fail()
	s.master.PowerOn(s.t)
	s.Witness.Boot(s.t)
	s.master.Await(s.t, "journalctl -q -b -u "+adapterUnit+" | grep 'has failed'")
	s.standby.PowerOn(s.t)
	s.AwaitWrites("from the node with a disk", s.standby)
	s.standby.Run(s.t, "echo write back >/sys/block/vda/cache_type; rm -r "+dropIn+"; sync")
	s.master.Disk.Heal()
}

// onlyStandbyReturns types the command that the status names. The writer loses nothing, because its syncs go through the journal.
func (s *story) onlyStandbyReturns() {
	s.standby.Kill()
	s.master.Kill()
	s.standby.PowerOn(s.t)
	const command = "rm /var/lib/cssc-drbd/" + drbd.Name + ".unflushed"
	s.awaitStatus(command)
	s.standby.Run(s.t, "grep 'ro:Secondary/Unknown ds:Consistent' /proc/drbd; "+command)
	s.AwaitWrites("after the operator's command", s.standby)
	s.master.PowerOn(s.t)
}

func (s *story) bothDisks() {
	for _, server := range s.Servers {
		server.Disk.Fail()
	}
	for _, server := range s.Servers {
		server.Await(s.t, "test -e "+markPath)
	}
	s.master.Await(s.t, "! grep ro:Primary /proc/drbd")
	refuse(s.t, s.master, "touch "+drbd.Mount+"/file", "not permitted")
	for _, server := range s.Servers {
		server.Disk.Heal()
	}
}

// splitBrain lets both copies change. It comes last, because the writer has to forget what the operator has given up.
func (s *story) splitBrain() {
	s.strand()
	s.Writer.Forget()
	s.standby.Run(s.t, "cssc failover --accept-data-loss --yes")
	s.AwaitWrites("after the accepted loss", s.standby)
	s.master.PowerOn(s.t)
	s.giveUpCopy(s.master)
	s.master.Await(s.t, "dmesg | grep 'Split-Brain detected, manually solved'")
}

// giveUpCopy requires that the copy of a server is kept, and types what the status names.
func (s *story) giveUpCopy(server *drbd.Server) {
	const mark = "/var/lib/cssc-drbd/" + drbd.Name + ".unshared"
	server.Await(s.t, "cssc status | grep 'its disk is kept.*rm "+mark+"'")
	server.Run(s.t, "rm "+mark)
}

// refuse runs a command that must fail with the text.
func refuse(t *testing.T, server *drbd.Server, command, text string) {
	t.Helper()
	if output, err := server.Exec(command); err == nil || !strings.Contains(output, text) {
		t.Fatalf("%s# %s\n%s(error: %v); want a refusal with %q", server.Name, command, output, err, text)
	}
}
