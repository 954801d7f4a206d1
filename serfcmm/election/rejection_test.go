package election_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// bootWithoutFirst returns the voters n2 and n3 right after a blackout, and the notice of an n1 with other keys and the same record.
func bootWithoutFirst(t *testing.T) (*smallCluster, election.Rejected) {
	t.Helper()
	p := newSavingCluster(t, false, "n2", "n3")
	p.switchOff("n1", "n2", "n3")
	p.boot("n2")
	p.boot("n3")
	state := p.machines["n2"].State()

	return p, election.Rejected{By: "n1", HasOtherKeys: true, Cluster: state.Cluster, Record: state.Record.RecordNumber}
}

// Goal: a booted majority waits for a node with other keys for as long as that may know more, and no longer.
// Method: only n2 is rejected, once. It is the candidate, or the voter that n3 needs.
func TestBootedMajorityMeetsOtherKeys(t *testing.T) {
	t.Parallel()
	const never = time.Duration(-1)
	for name, c := range map[string]struct {
		change func(*election.Rejected)
		waits  time.Duration
	}{
		"same record":               {func(*election.Rejected) {}, 0},
		"reinstalled":               {func(r *election.Rejected) { *r = election.Rejected{By: "n1", HasOtherKeys: true, HasNoRecord: true} }, 0},
		"unrelated cluster":         {func(r *election.Rejected) { r.Cluster, r.Record.Term = 99, 50 }, 0},
		"stranger after a takeover": {func(r *election.Rejected) { r.Cluster, r.Record.Term, r.IsUnknown = 99, 1<<31, true }, 0},
		"removed by hand":           {func(r *election.Rejected) { r.Record.Term, r.IsUnknown = 1<<31, true }, never},
		"no notice":                 {func(r *election.Rejected) { *r = election.Rejected{By: "n1"} }, 34 * time.Second},
		"later version":             {func(r *election.Rejected) { r.Record.Version++ }, never},
		"later term":                {func(r *election.Rejected) { r.Record.Term += 1 << 30 }, never},
		"reset":                     {func(r *election.Rejected) { r.Cluster, r.Record.Term = 99, 1<<31 }, never},
	} {
		for locked, winner := range map[election.NodeID]election.NodeID{"n3": "n2", "n2": "n3"} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				p, notice := bootWithoutFirst(t)
				c.change(&notice)
				p.mustStep("n2", notice)
				if p.lock(locked); c.waits != never {
					p.requireMaster("", c.waits)
					p.requireMaster(winner, 2*time.Second+5*pairLease)

					return
				}
				p.requireMaster("", 2*time.Minute)
				p.boot("n2")
				p.requireMaster("", 2*time.Minute)
			})
		}
	}
}

// Goal: the wait for a newer record ends when that node answers with a common key, or by a statement once it no longer runs.
func TestWaitForOtherKeysEnds(t *testing.T) {
	t.Parallel()
	for _, isRepaired := range []bool{true, false} {
		p, notice := bootWithoutFirst(t)
		notice.Record.Version++
		p.mustStep("n2", notice)
		p.mustStep("n3", notice)
		p.lock("n3")
		p.requireMaster("", 10*time.Second)
		why := p.machines["n2"].View().Why
		if !strings.Contains(why, "n1 has other keys") || !strings.Contains(why, "systemctl disable") || strings.Contains(why, "--fenced") {
			t.Errorf("n2 says %q", why)
		}
		if err := p.step("n2", fenced("n1")); !errors.Is(err, election.ErrNotNeeded) {
			t.Errorf("the statement about a node that runs: %v, want a refusal", err)
		}
		if isRepaired {
			p.boot("n1")
			p.lock("n1")
		} else {
			p.requireMaster("", time.Minute)
			if why := p.machines["n2"].View().Why; !strings.Contains(why, "cssc failover --fenced n1") {
				t.Errorf("n2 says %q", why)
			}
			p.mustStep("n2", fenced("n1"))
		}
		p.requireMaster("n2", 5*pairLease)
		if by := p.machines["n3"].State().OutdatedBy; by != "" {
			t.Errorf("n3 still waits for %s", by)
		}
	}
}

// Goal: the status names a statement that works, also if the notice came from a node that neither votes nor is eligible.
func TestWayOutAfterTheNoticeOfAPlainMember(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3", "n4:member")
	p.switchOff("n1", "n2", "n3", "n4")
	ids := []election.NodeID{"n1", "n2", "n3"}
	for _, id := range ids {
		p.boot(id)
	}
	for _, id := range ids {
		p.mustStep(id, election.Rejected{By: "n4", HasOtherKeys: true, Cluster: 99, Record: election.RecordNumber{Term: 1 << 31, Version: 1}})
	}
	p.requireMaster("", time.Minute)
	if why := p.machines["n2"].View().Why; !strings.HasSuffix(why, "cssc failover --fenced n4") {
		t.Errorf("n2 says %q", why)
	}
	p.mustStep("n2", fenced("n4"))
	p.requireMaster("n2", 5*pairLease)
}

// Goal: removed nodes that boot before the members after a blackout do not keep their master beside that of the cluster.
func TestLateNoticeEndsTheMastership(t *testing.T) {
	t.Parallel()
	p, notice := bootWithoutFirst(t)
	p.lock("n3")
	p.requireMaster("n2", 2*time.Second+5*pairLease)
	p.mustStep("n2", notice)
	p.requireMaster("n2", pairLease)
	notice.Record.Term += 1 << 30
	p.mustStep("n2", notice)
	p.requireMaster("", 2*time.Minute)
}

// Goal: a notice, which anybody on the network could forge, ends no mastership and delays no takeover if its sender has been heard.
func TestNoticeDoesNotDisturbARunningCluster(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	notice := election.Rejected{By: "n3", HasOtherKeys: true, Cluster: p.machines["n1"].State().Cluster}
	notice.Record = election.RecordNumber{Term: 1 << 31, Version: 1}
	p.mustStep("n1", notice)
	p.mustStep("n2", notice)
	p.requireMaster("n1", pairLease)
	p.switchOff("n1")
	p.requireMaster("n2", 3*pairLease)
}
