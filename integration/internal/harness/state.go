package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// WaitRolesAndVotes is WaitRoles and WaitVotes for a cluster whose master may still move because of a fault that has just ended.
func (c *Cluster) WaitRolesAndVotes() {
	c.T.Helper()
	lab.Eventually(c.T, 2*SettleLimit, "one cluster with a vote for each node", func() error {
		roles, err := c.ReadRoles(c.Members())
		if err != nil {
			return err
		}

		return c.checkVotes(roles.Master)
	})
}

// WaitVotes waits until each listed node has one vote, and the master a second one if that makes the sum odd.
func (c *Cluster) WaitVotes(master *lab.Node) {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, "a vote for each node", func() error { return c.checkVotes(master) })
}

func (c *Cluster) checkVotes(master *lab.Node) error {
	var want []string
	for _, node := range c.Members() {
		votes := 1
		if node == master && len(c.Members())%2 == 0 {
			votes = 2
		}
		want = append(want, fmt.Sprintf("%s:%d", node.Name, votes))
	}
	first, err := ReadVoters(c.T, master)
	if got := first.votes(); err != nil || got != strings.Join(want, " ") {
		return fmt.Errorf("%s has the votes %s (%s), want %v", master.Name, got, fmt.Sprint(err), want)
	}
	for _, node := range c.Members() {
		if next, err := ReadVoters(c.T, node); err != nil || next.Term != first.Term || next.Version != first.Version {
			return fmt.Errorf("%s has the record %+v (%s), %s has %+v", node.Name, next, fmt.Sprint(err), master.Name, first)
		}
	}

	return nil
}

// VotersRecord is the record of the voters in a state file.
type VotersRecord struct{ election.Record }

// votes returns the votes as "n1:2 n2:1".
func (r VotersRecord) votes() string {
	votes := make([]string, len(r.Voters))
	for i, voter := range r.Voters {
		votes[i] = fmt.Sprintf("%s:%d", voter.Node, voter.Votes)
	}
	slices.Sort(votes)

	return strings.Join(votes, " ")
}

// ReadVoters reads the record of the voters from the node's disk.
func ReadVoters(t *testing.T, node *lab.Node) (VotersRecord, error) {
	t.Helper()
	vote, err := LoadVote(t, node)
	if err != nil {
		return VotersRecord{}, err
	}

	return VotersRecord{vote.Record}, nil
}

// StateInMemory is an /etc/fstab with a small file system for the state. Unlike the lab's full disk, it allows overwrites.
const StateInMemory = "tmpfs /var/lib/cssc tmpfs size=1m,mode=0755,x-systemd.before=cssc-agent.service 0 0\n"

// ReadState returns a file of the state directory, or "" if it is missing.
func ReadState(t *testing.T, node *lab.Node, name string) string {
	t.Helper()
	path := "/var/lib/cssc/" + name
	if node.ReadFile(t, "/etc/fstab") != StateInMemory {
		return node.ReadFile(t, path)
	}
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/root%s", node.PID(), path))

	return string(text)
}

// LoadVote reads a copy of the node's saved vote.
func LoadVote(t *testing.T, node *lab.Node) (*election.State, error) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"vote.json", "vote.data"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(ReadState(t, node, name)), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return store.New(store.Options{RunDir: dir, StateDir: dir}).LoadVote()
}

// WaitSameState waits until all nodes have saved the same cluster state, and each is a voter in the saved record.
func (c *Cluster) WaitSameState() {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, "the same cluster state on all disks", func() error {
		values := map[election.Value]bool{}
		for _, node := range c.Members() {
			vote, err := LoadVote(c.T, node)
			if err != nil {
				return err
			}
			if vote.Value.Serial == 0 || !slices.ContainsFunc(vote.Record.Voters, func(v election.Voter) bool { return v.ID == vote.Voter }) {
				return fmt.Errorf("%s has the state %v and the record %v", node.Name, vote.Value.Stamp, vote.Record)
			}
			values[vote.Value] = true
		}
		if len(values) > 1 {
			return fmt.Errorf("%d different states", len(values))
		}

		return nil
	})
}
