//go:build integration && trials

package drbd_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDRBDRandomFaults
//
// Goal: no sequence of faults loses an acknowledged file or damages the file system. Writes return during any single fault. When all
// faults have ended, both disks become equal without an operator. Planned work loses nothing, not even an unsynced write.
// Method: half of the sequences are a switchover, an upgrade, a rolling reboot or a shutdown of all nodes, with a dirty cache and mounts
// that are busy, bound or foreign. Any other has three steps, which come at once, seconds apart, or after the cluster has reacted.
// Most faults last until its end. One in five begins with an operator's work on a disk, and one in five with a resync. Each sequence has a
// seed of its own: CSSC_SEED is the first, and CSSC_TRIALS their number. In either kind, the service may start or stop slowly.
func TestTrialDRBDRandomFaults(t *testing.T) {
	first := harness.Seed(t)
	c := drbd.New(t, drbd.Config{Prepare: func(node *lab.Node) {
		node.WriteScript(t, "/usr/bin/slowly", slowScript)
		node.WriteFile(t, "/etc/systemd/system/"+drbd.WriterUnit+".d/slow.conf",
			"[Service]\nExecStartPre=/usr/bin/slowly start\nExecStop=/usr/bin/slowly stop\nTimeoutSec=infinity\n")
	}})
	used := func() time.Duration { return c.Servers[0].Processor(t) + c.Servers[1].Processor(t) }
	for seed := first; seed < first+uint64(harness.Trials()); seed++ {
		begin, before := time.Now(), used()
		s := &sequence{Cluster: c, t: t, random: rand.New(rand.NewPCG(seed, 0)), master: c.AwaitRoles("before a sequence")}
		c.Logf("sequence %d begins with %s as master", seed, s.master.Name)
		s.play()
		c.Settle(fmt.Sprintf("after sequence %d", seed))
		c.Logf("sequence %d passed in %v, with %v of CPU time and %d acknowledged files", seed,
			time.Since(begin).Round(time.Second), (used() - before).Round(time.Second), len(c.Writer.Since(begin)))
	}
}

// sequence is one random sequence of faults and operations.
type sequence struct {
	*drbd.Cluster

	t      *testing.T
	random *rand.Rand
	// master is that of the beginning.
	master *drbd.Server
	paused []*drbd.Server
	// damaged is the server whose disk has a fault, or nil.
	damaged *drbd.Server
	// operations run in the background, so that faults hit them.
	operations sync.WaitGroup
}

const (
	slowLog = drbd.Mount + "/slow.log"
	// slowScript lets the next start or stop of the service take the seconds in a file. It needs the disk until its end.
	slowScript = `#!/bin/sh -e
test -s /var/tmp/slow-$1 || exit 0
read -r seconds </var/tmp/slow-$1; : >/var/tmp/slow-$1
exec >>` + slowLog + `
echo begin; sleep "$seconds"; echo end
`
)

func (s *sequence) play() {
	isPlanned := s.random.IntN(2) == 0
	s.drawDelays()
	if !isPlanned {
		s.playFaults()

		return
	}
	s.playPlanned()
	log := s.AwaitWrites("after the planned work", nil).Run(s.t, "cat "+slowLog)
	if s.Logf("%d slow starts and stops", strings.Count(log, "begin")); strings.Count(log, "begin") != strings.Count(log, "end") {
		s.t.Fatalf("planned work has cut a start or a stop short:\n%s", log)
	}
}

// drawDelays may let the next start and the next stop on each server take up to two leases.
func (s *sequence) drawDelays() {
	s.master.Run(s.t, ": >"+slowLog)
	for _, server := range s.Servers {
		script := ""
		for _, phase := range []string{"start", "stop"} {
			script += ": >/var/tmp/slow-" + phase + "; "
			if seconds := 1 + s.random.IntN(int(2*s.Lease.Seconds())); s.random.IntN(2) == 0 {
				s.Logf("%s: the next %s takes %d s", server.Name, phase, seconds)
				script += fmt.Sprintf("echo %d >/var/tmp/slow-%s; ", seconds, phase)
			}
		}
		server.Run(s.t, script+"sync /var/tmp/slow-*")
	}
}

// playPlanned has no faults, so nothing may be lost. Each hindrance is there by chance.
func (s *sequence) playPlanned() {
	work := &story{s.Cluster, s.t, s.master, s.Other(s.master)}
	drawn := slices.DeleteFunc(hindrances(), func(hindrance) bool { return s.random.IntN(2) == 0 })
	seconds := 1 + s.random.IntN(12)
	switch server := []*drbd.Server{work.master, work.standby}[s.random.IntN(2)]; s.random.IntN(6) {
	case 0, 1:
		work.shutDownAll(server, drawn...)
	case 2:
		work.rollingReboot(drawn...)
	case 3:
		work.upgrade(server, "cssc-drbd")
		work.upgrade(s.Other(server), "cssc-drbd")
		if master := s.Settle("after the upgrades"); master != s.master {
			s.t.Fatalf("the upgrades have moved the role to %s", master.Name)
		}

		fallthrough
	default:
		s.Logf("switchover with a write-back of %d s", seconds)
		work.slowSwitchover(seconds, drawn...)
	}
}

func (s *sequence) playFaults() {
	isSound := true
	switch s.random.IntN(10) {
	case 0:
		s.replaceDisk()
		isSound = false
	case 1:
		s.growDisks()
	case 2, 3:
		s.beginResync()
		isSound = false
	}
	for range 3 {
		server := s.master
		if s.random.IntN(5) < 2 {
			server = s.Other(server)
		}
		faults := s.faults(server)
		chosen := faults[s.random.IntN(len(faults))]
		s.Logf("%s: %s", server.Name, chosen.name)
		chosen.do()
		switch pause := time.Duration(s.random.Int64N(int64(s.Lease))); s.random.IntN(5) {
		case 0: // together with the next
		case 1:
			hold(pause / 8)
		case 2:
			hold(pause)
		default:
			hold(s.Lease * 5 / 4)
			if isSound {
				s.AwaitWrites("after a single fault", nil)
			}
		}
		isSound = false
	}
	s.endFaults()
}

// hold lets the faults act.
func hold(length time.Duration) {
	_ = lab.Await(context.Background(), length, func() error { return io.ErrNoProgress })
}

type fault struct {
	name string
	do   func()
}

// faults returns the same list in every state, so that a seed makes the same choices whatever the timing.
func (s *sequence) faults(server *drbd.Server) []fault {
	t, node := s.t, server.Node
	powerCut := fault{"power cut", func() { s.cutPower(server) }}
	reset := fault{"power cut and boot", func() { s.cutPower(server); server.PowerOn(t) }}
	replicationCut := fault{"replication link cut", func() { s.CutNetwork(t, lab.Second) }}
	isolation := fault{"both links cut", func() { s.Isolate(t, node) }}
	switchover := fault{"switchover", func() {
		if s.Witness.Running() {
			s.operations.Go(func() { _, _, _ = s.Witness.Exec("cssc", "switchover", "--yes") }) // a fault may make it fail
		}
	}}

	return []fault{
		powerCut, powerCut, reset, replicationCut, replicationCut, isolation, isolation, switchover, switchover,
		{"blackout", func() {
			s.cutPower(server)
			s.cutPower(s.Other(server))
			s.cutWitness()
			s.powerOn()
		}},
		{"power cut of the witness", s.cutWitness},
		{"cluster link cut", func() { s.IsolateOn(t, lab.First, node) }},
		{"cut from the peer on both links", func() { s.Disconnect(t, node, s.Other(server).Node) }},
		{"replication link cut in one direction", func() { s.CutOn(t, lab.Second, node, s.Other(server).Node) }},
		{"network healed", func() { s.Heal(t) }},
		{"disk fails", func() { s.damage(server, server.Disk.Fail) }},
		{"disk is full", func() { s.damage(server, server.Disk.Fill) }},
		{"paused with its clocks", func() {
			if s.isRunning(server) {
				server.Pause(t)
				s.paused = append(s.paused, server)
			}
		}},
		{"agent killed", func() { s.operate(server, "systemctl kill -s KILL cssc-agent.service") }},
		{"cssc-drbd killed", func() { s.operate(server, "systemctl kill -s KILL cssc-drbd@"+drbd.Name+".service") }},
	}
}

// damage spares the second disk, because the manual leaves the failure of both to the operator.
func (s *sequence) damage(server *drbd.Server, fail func()) {
	if s.damaged == s.Other(server) {
		s.Logf("no, the other disk has a fault")

		return
	}
	s.damaged = server
	fail()
}

func (s *sequence) isRunning(server *drbd.Server) bool {
	return server.IsOn() && !slices.Contains(s.paused, server)
}

func (s *sequence) operate(server *drbd.Server, script string) {
	if s.isRunning(server) {
		s.operations.Go(func() { _, _ = server.Exec(script) }) // a fault may make it fail
	}
}

func (s *sequence) cutPower(server *drbd.Server) {
	server.Kill()
	s.paused = slices.DeleteFunc(s.paused, func(paused *drbd.Server) bool { return paused == server })
}

func (s *sequence) cutWitness() {
	if s.Witness.Running() {
		s.Witness.PowerCut(s.t)
	}
}

func (s *sequence) powerOn() {
	for _, server := range s.Servers {
		if !server.IsOn() {
			server.PowerOn(s.t)
		}
	}
	if !s.Witness.Running() {
		s.Witness.Boot(s.t)
	}
}

// endFaults repairs the hardware, and types nothing.
func (s *sequence) endFaults() {
	s.Logf("all faults end")
	s.Heal(s.t)
	for _, server := range s.Servers {
		server.Disk.Heal()
	}
	for _, server := range s.paused {
		server.Resume(s.t)
	}
	s.powerOn()
	s.operations.Wait()
}

// beginResync returns while the standby catches up with 16 MiB, or just before.
func (s *sequence) beginResync() {
	s.Logf("the standby falls behind")
	s.CutNetwork(s.t, lab.Second)
	s.master.Run(s.t, fmt.Sprintf("yes %d | dd of=%s/bulk bs=1M count=16 iflag=fullblock conv=fsync", s.random.Uint64(), drbd.Mount))
	s.Heal(s.t)
	s.master.Await(s.t, "! grep -e cs:WFConnection -e cs:Unconnected -e cs:StandAlone /proc/drbd")
}

// replaceDisk returns while the standby's new disk gets its copy, or soon after.
func (s *sequence) replaceDisk() {
	standby := s.Other(s.master)
	s.Logf("%s: disk fails and is replaced", standby.Name)
	swapDisk(s.t, standby)
	standby.Run(s.t, "cssc-drbd replace "+drbd.Name+" "+lab.DataDiskPath)
}

func (s *sequence) growDisks() {
	s.Logf("both disks grow")
	blocks := func() string { return s.master.Run(s.t, "stat -fc %b "+drbd.Mount) }
	before := blocks()
	for _, server := range s.Servers {
		s.GrowDisk(server, 8<<20)
	}
	s.master.Run(s.t, "cssc-drbd grow "+drbd.Name)
	if after := blocks(); after == before {
		s.t.Fatalf("the file system still has %s blocks", after)
	}
	s.master = s.Settle("after the disks have grown")
}
