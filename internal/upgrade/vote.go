package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Vote completes the state that was read from body, a vote without a record. In format 1 such a vote may list the voters by name. Every
// node derives the same record, cluster and voter IDs from that list, with one vote for each name. So the quorums stay the same, also
// beside nodes that still count by the names.
//
// A list that does not fit a record gives none, because a quorum of a part could miss a quorum of the whole. Term, vote and promise are
// always kept.
func Vote(state election.State, body []byte, self election.NodeID) (election.State, error) {
	var saved struct {
		MasterTerm election.Term     `json:"master_term"`
		Voters     []election.NodeID `json:"voters"`
	}
	if err := json.Unmarshal(body, &saved); err != nil {
		return state, fmt.Errorf("read the list of voters: %w", err)
	}
	if saved.MasterTerm > state.Term { // the node has followed a master for which it did not vote
		state.Term = saved.MasterTerm
		state.Vote = state.Master
	}
	if len(saved.Voters) == 0 || len(saved.Voters) > election.MaxVoters {
		return state, nil
	}
	slices.Sort(saved.Voters)
	state.Cluster = election.ClusterID(derivedID(saved.Voters, ""))
	state.Record = election.Record{Term: saved.MasterTerm, Version: 1}
	ids := map[election.NodeID]election.VoterID{}
	for _, node := range saved.Voters {
		ids[node] = election.VoterID(derivedID(saved.Voters, node))
		state.Record.Voters = append(state.Record.Voters, election.Voter{ID: ids[node], Node: node, Votes: 1})
	}
	for _, identity := range []*election.Identity{&state.Vote, &state.Master, &state.Promised} {
		identity.Voter = ids[identity.Node] // without an ID, the name is compared
	}
	state.Voter = ids[self]
	state.Saves = 0
	state.Seen = nil // the marks belong to the former IDs

	return state, nil
}

// derivedID must never change, because the nodes of a cluster may convert their votes with different releases. It is odd, because even
// IDs belong to witnesses.
func derivedID(voters []election.NodeID, node election.NodeID) uint64 {
	return election.DigestOf(fmt.Sprintf("%q %q", voters, node)) | 1
}
