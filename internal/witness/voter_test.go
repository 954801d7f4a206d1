package witness

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// rig is a voter with a disk that saves at once.
type rig struct {
	t     *testing.T
	voter *Voter
	now   election.Instant
	disk  Disk
	saved *Saved
	// got has the frames since the last send.
	got []Delivery
}

func newRig(t *testing.T, saved *Saved) *rig {
	t.Helper()
	const start = election.Instant(time.Hour)

	return &rig{t: t, now: start, saved: saved, voter: NewVoter(Options{Saved: saved, Now: start, Random: 1, FirstSerial: 1})}
}

func (r *rig) perform(out *Output) {
	r.got = append(r.got, out.Frames...)
	if save := out.Save; save != nil {
		if r.disk == DiskWorks {
			r.saved = save
		}
		r.perform(r.voter.SaveEnded(r.now, r.disk))
	}
}

func (r *rig) send(from Session, frame Frame) {
	r.t.Helper()
	out, isAccepted := r.voter.Receive(r.now, from, &frame)
	if r.got = nil; !isAccepted {
		r.t.Fatalf("refused: %+v", frame)
	}
	r.perform(out)
}

func (r *rig) pass(span time.Duration) {
	r.now = r.now.Add(span)
	r.perform(r.voter.Tick(r.now))
}

// isGranted reports whether the last frame has got a positive answer of the kind.
func (r *rig) isGranted(to Session, kind election.Kind) bool {
	for _, d := range r.got {
		if m := d.Frame.Message; d.To == to && m.Kind == kind && m.Refusal == election.RefusalNone {
			return true
		}
	}

	return false
}

func hello(node election.NodeID, seen Mark) Frame {
	return Frame{Kind: KindHello, Hello: &Hello{Node: node, Witness: "w", Lease: 2 * time.Second, DriftPermille: 10, Seen: seen}}
}

func message(kind election.Kind, from election.NodeID, voter election.VoterID, term election.Term) election.Message {
	return election.Message{
		Kind: kind, From: from, To: "w", Voter: voter, Cluster: testCluster, Term: term, Lease: 2 * time.Second,
		Record: election.RecordNumber{Term: 3, Version: 2}, Readiness: election.Readiness{Qualified: true}, Features: election.Features,
	}
}

func renewal(g *Gate, round election.Round) Frame {
	m := message(election.KindRenew, "n1", 1, 3)
	m.Round, m.Serial, m.Votes = round, uint64(round), honestReport(g).Message.Votes

	return g.Outgoing(m)
}

// ballot is the request of n2 for a vote.
func ballot(g *Gate, stamp election.Stamp) Frame {
	m := message(election.KindVote, "n2", 3, 4)
	m.Stamp = stamp

	return g.Outgoing(m)
}

// followingRig has followed n1, and saved its value.
func followingRig(t *testing.T, g *Gate) *rig {
	t.Helper()
	r := newRig(t, nil)
	r.send(1, hello("n1", Mark{}))
	r.send(2, hello("n2", Mark{}))
	if r.send(1, renewal(g, 1)); !r.isGranted(1, election.KindPromise) {
		t.Fatalf("no promise: %+v", r.got)
	}
	r.send(1, g.Seal(stateWith(5), election.Pause{}, 0))

	return r
}

func TestVoterKeepsItsPromiseAndTheValueAcrossARestart(t *testing.T) {
	t.Parallel()
	g, newest := newGate("n2", "the key of the cluster"), stateWith(5).Value
	r := newRig(t, followingRig(t, g).saved)
	r.send(2, hello("n2", Mark{}))
	if r.send(2, ballot(g, newest.Stamp)); r.isGranted(2, election.KindVoteReply) {
		t.Error("it votes within the lease of n1")
	}
	r.pass(3 * time.Second)
	if r.send(2, ballot(g, stateWith(4).Value.Stamp)); len(r.got) == 0 || r.isGranted(2, election.KindVoteReply) {
		t.Fatalf("a candidate with an older value gets %+v", r.got)
	}
	if refusal, _ := g.Incoming(&r.got[0].Frame, stateWith(4)); refusal.Stamp != newest.Stamp {
		t.Errorf("the refusal proves no newer value: %+v", refusal)
	}
	r.send(2, Frame{Kind: KindFetch})
	if fetched, _ := g.Open(r.got[0].Frame.Value); fetched.Value != newest {
		t.Errorf("fetched %+v", fetched)
	}
	r.pass(3 * time.Second)
	if r.send(2, ballot(g, newest.Stamp)); !r.isGranted(2, election.KindVoteReply) {
		t.Errorf("no vote: %+v", r.got)
	}
}

func TestVoterGivesNoVoteDuringItsFirstLease(t *testing.T) {
	t.Parallel()
	g := newGate("n2", "the key of the cluster")
	snapshot := followingRig(t, g).saved
	snapshot.State.Promised = election.Identity{Node: "n2", Voter: 3}
	snapshot.State.Record.Voters[0].Node = "" // so that it waits for no answer of n1
	r := newRig(t, snapshot)
	r.send(2, hello("n2", Mark{}))
	for _, wantsVote := range []bool{false, false, true} {
		r.pass(time.Second)
		if r.send(2, ballot(g, stateWith(5).Value.Stamp)); r.isGranted(2, election.KindVoteReply) != wantsVote {
			t.Errorf("after %v: got %+v, want a vote: %t", r.now.Sub(election.Instant(time.Hour)), r.got, wantsVote)
		}
	}
}

func TestVoterDiscardsASnapshot(t *testing.T) {
	t.Parallel()
	before := followingRig(t, newGate("n1", "the key of the cluster"))
	snapshot := before.saved
	before.pass(markInterval)
	seen := before.voter.Status().Mark
	r := newRig(t, before.saved)
	if r.send(1, hello("n2", seen)); r.voter.Status().Mark.Voter != seen.Voter {
		t.Errorf("the newest state is discarded: %+v", r.voter.Status())
	}
	r = newRig(t, snapshot)
	r.voter.options.Random = 2
	r.send(1, hello("n2", seen))
	if status := r.voter.Status(); !status.IsRestored || r.saved.State.Voter == seen.Voter || !IsVoterID(r.saved.State.Voter) ||
		len(r.saved.State.Record.Voters) > 0 {
		t.Errorf("the snapshot is kept: %+v, %+v", status, r.saved.State)
	}
}

func TestVoterReportsItsDiskBeforeAVoteNeedsIt(t *testing.T) {
	t.Parallel()
	g := newGate("n1", "the key of the cluster")
	r := followingRig(t, g)
	r.disk = DiskFull
	if r.pass(markInterval); r.got[len(r.got)-1].Frame.Status.Disk != DiskFull {
		t.Errorf("got %+v, want a status with a full disk", r.got)
	}
	if r.send(1, renewal(g, 2)); !r.isGranted(1, election.KindPromise) {
		t.Errorf("the master gets %+v", r.got)
	}
	r.pass(3 * time.Second)
	if r.send(2, ballot(g, stateWith(5).Value.Stamp)); r.isGranted(2, election.KindVoteReply) {
		t.Error("it gives a vote that it has not saved")
	}
	r.disk = DiskWorks
	if r.pass(retryInterval); r.voter.Status().Disk != DiskWorks {
		t.Errorf("the repaired disk %v", r.voter.Status().Disk)
	}
	if out := r.voter.Tick(r.now.Add(markInterval)); out.Save == nil {
		t.Fatal("no save after a minute")
	}
	if r.pass(markInterval + time.Second); r.voter.Status().Disk != DiskSlow {
		t.Errorf("a disk that hangs %v", r.voter.Status().Disk)
	}
}

func TestVoterTestsItsDiskWhileTheMasterCouldLetGo(t *testing.T) {
	t.Parallel()
	g := newGate("n1", "the key of the cluster")
	r := followingRig(t, g)
	r.send(1, renewal(g, 2))
	r.send(2, g.Outgoing(message(election.KindProbe, "n2", 3, 3))) // the voter saves that name
	r.disk = DiskFull
	for round := range election.Round(3) {
		r.pass(time.Second)
		r.send(1, renewal(g, 3+round))
	}
	if r.send(2, g.Outgoing(message(election.KindPreVote, "n2", 3, 4))); r.voter.Status().Disk != DiskWorks {
		t.Error("a renewal or a pre-vote alone has caused a save")
	}
	if r.send(1, renewal(g, 6)); r.voter.Status().Disk != DiskFull {
		t.Errorf("beside a master and a candidate, the disk %v", r.voter.Status().Disk)
	}
}

func TestCopyOfTheClusterDoesNotDisplaceAMember(t *testing.T) {
	t.Parallel()
	g := newGate("n1", "the key of the cluster")
	r := followingRig(t, g)
	r.send(3, hello("n1", Mark{}))
	for _, cluster := range []election.ClusterID{0, testCluster + 1} {
		m := message(election.KindProbe, "n1", 9, 0)
		m.Cluster, m.Serial = cluster, 1000
		r.send(3, g.Outgoing(m))
	}
	if r.send(1, renewal(g, 2)); !r.isGranted(1, election.KindPromise) {
		t.Errorf("the member gets %+v", r.got)
	}
}
