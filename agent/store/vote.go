package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The saved vote state. Readers ignore unknown fields, so that an optional field needs no new format. A state is written in
// the lowest format that holds it:
//
//	1  without a record of the voters   the body of vote.json; upgrade.Vote may derive a record from it
//	2  with a record                    the body of vote.json
//	3  with a cluster state             a line in a slot of vote.data, followed by the value
type (
	voteRecord struct {
		Format  int    `json:"format"`
		Voter   HexID  `json:"voter,omitempty"`
		Machine string `json:"machine,omitempty"`

		Term         election.Term   `json:"term"`
		Vote         election.NodeID `json:"vote"`
		VoteID       HexID           `json:"vote_id,omitempty"`
		Master       election.NodeID `json:"master"`
		MasterID     HexID           `json:"master_id,omitempty"`
		Promised     election.NodeID `json:"promised"`
		PromisedID   HexID           `json:"promised_id,omitempty"`
		PromisedTerm election.Term   `json:"promised_term"`
		Hold         time.Duration   `json:"hold"`
		ViceBound    time.Duration   `json:"vice_bound,omitempty"`

		File   dataFile            `json:"file_identity,omitzero"`
		IsCopy bool                `json:"copy,omitempty"`
		Saves  uint64              `json:"saves,omitempty"`
		Seen   []election.SeenMark `json:"seen,omitempty"`

		// Cluster without Record is the one that "cssc join" has chosen.
		Cluster HexID `json:"cluster,omitempty"`
		// Format 2.
		Record     *votersFile     `json:"record,omitempty"`
		ReplacedBy election.NodeID `json:"replaced_by,omitempty"`
		OutdatedBy election.NodeID `json:"outdated_by,omitempty"`
		// Format 3.
		Value *valueFile `json:"state,omitempty"`
	}
	votersFile struct {
		Term    election.Term `json:"term"`
		Version uint32        `json:"version"`
		Voters  []voterFile   `json:"voters"`
	}
	valueFile struct {
		Term   election.Term `json:"term"`
		Serial uint64        `json:"serial"`
		Pause  pauseFile     `json:"pause,omitzero"`
	}
	pauseFile struct {
		ID   uint64           `json:"id"`
		End  election.Instant `json:"end"`
		Boot uint64           `json:"boot"`
		Left time.Duration    `json:"left"`
	}
	voterFile struct {
		ID    HexID           `json:"id"`
		Name  election.NodeID `json:"name"`
		Votes int             `json:"votes"`
	}
	// HexID is an identity that is written in hexadecimal digits.
	HexID uint64
)

// MarshalText writes 16 hexadecimal digits.
func (id HexID) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(id)), nil }

// UnmarshalText is the inverse of MarshalText.
func (id *HexID) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(string(text), 16, 64)
	*id = HexID(number)

	return err
}

const otherMachine = "it was written by another machine, so its promises are not this node's"

// LoadVote returns the saved vote state, synced to disk, or nil without a file. A file of another machine counts as damaged.
func (s *Store) LoadVote() (*election.State, error) {
	ownMachines := s.noteMachine()
	record, state, err := s.readVote()
	isMoved := err == nil && record.Machine != "" && s.machine != "" && record.Machine != s.machine
	if isMoved && !slices.Contains(ownMachines, record.Machine) {
		err = &damage{cause: otherMachine}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // a missing file is not an error
	}
	if err != nil {
		s.vote.forget()

		return nil, quarantineIfDamaged(s.votePath(), err)
	}
	state.IsCopy = state.IsCopy || s.vote.identify().isCopyOf(record.File)
	if isMoved {
		_ = s.SaveVote(state) // for the next boot; ProbeVote reports a disk that cannot be written
	}

	return state, nil
}

func (s *Store) readVote() (record voteRecord, _ *election.State, _ error) {
	content, isSlot, err := s.vote.load()
	if err != nil {
		return record, nil, err
	}
	body, value, _ := bytes.Cut(content, []byte{'\n'})
	if json.Unmarshal(body, &record) != nil || record.Format > 1 && record.Record == nil || isSlot != (record.Value != nil) {
		return record, nil, &damage{cause: unexpectedContent}
	}
	state := record.state(string(value))
	if record.Record == nil {
		if state, err = upgrade.Vote(state, body, election.NodeID(s.node)); err != nil {
			return record, nil, &damage{cause: unexpectedContent}
		}
	}

	return record, &state, nil
}

// DescribeVote returns the saved vote as JSON, without the cluster state, which may hold secrets. It changes no file, so another
// process than the agent may call it.
func (s *Store) DescribeVote() ([]byte, error) {
	s.vote.mu.Lock()
	defer s.vote.mu.Unlock()
	content, err := s.vote.read()
	body, _, _ := bytes.Cut(content, []byte{'\n'})

	return body, wrap("read the voter's state", err)
}

// SaveVote replaces the saved vote state, synced to disk.
func (s *Store) SaveVote(state *election.State) error {
	record := recordOf(state, s.machine)
	if record.Value != nil {
		record.File = s.vote.identify()
	}
	body, err := json.Marshal(record)
	switch {
	case err != nil:
	case record.Value == nil:
		err = s.vote.saveRecord(body)
	default:
		err = s.vote.saveSlot(append(append(body, '\n'), state.Value.Data...))
	}

	return wrap("write the voter's state", err)
}

// ProbeVote tests whether SaveVote would succeed, and takes as long. It also reserves the space for the vote, and restores
// its files if they were removed or damaged since the last save.
func (s *Store) ProbeVote() error { return wrap("test the disk for the voter's state", s.vote.probe()) }

func recordOf(state *election.State, machine string) voteRecord {
	record := voteRecord{
		Format: 2, Voter: HexID(state.Voter), Machine: machine, Cluster: HexID(state.Cluster), Term: state.Term,
		Vote: state.Vote.Node, VoteID: HexID(state.Vote.Voter), Master: state.Master.Node, MasterID: HexID(state.Master.Voter),
		Promised: state.Promised.Node, PromisedID: HexID(state.Promised.Voter), PromisedTerm: state.PromisedTerm, Hold: state.PromiseLength,
		ViceBound: state.ViceBound, ReplacedBy: state.ReplacedBy, OutdatedBy: state.OutdatedBy,
		IsCopy: state.IsCopy, Saves: state.Saves, Seen: state.Seen,
	}
	if len(state.Record.Voters) == 0 {
		record.Format = 1

		return record
	}
	if v := state.Value; v.Serial != 0 {
		record.Format = voteFormat
		record.Value = &valueFile{Term: v.Term, Serial: v.Serial, Pause: pauseFile(state.Pause)}
	}
	record.Record = &votersFile{Term: state.Record.Term, Version: state.Record.Version}
	record.Record.Voters = lists.Map(state.Record.Voters, func(voter election.Voter) voterFile {
		return voterFile{ID: HexID(voter.ID), Name: voter.Node, Votes: voter.Votes}
	})

	return record
}

func (r *voteRecord) state(data string) election.State {
	identity := func(node election.NodeID, id HexID) election.Identity {
		return election.Identity{Node: node, Voter: election.VoterID(id)}
	}
	state := election.State{
		Voter: election.VoterID(r.Voter), Cluster: election.ClusterID(r.Cluster), Term: r.Term, Vote: identity(r.Vote, r.VoteID),
		Master: identity(r.Master, r.MasterID), Promised: identity(r.Promised, r.PromisedID), PromisedTerm: r.PromisedTerm, PromiseLength: r.Hold,
		ViceBound: r.ViceBound, ReplacedBy: r.ReplacedBy, OutdatedBy: r.OutdatedBy,
		IsCopy: r.IsCopy, Saves: r.Saves, Seen: r.Seen,
	}
	if v := r.Value; v != nil {
		state.Value = election.Value{Term: v.Term, Serial: v.Serial, Digest: election.DigestOf(data), Data: data}
		state.Pause = election.PauseTimer(v.Pause)
	}
	if r.Record == nil {
		return state
	}
	state.Record.RecordNumber = election.RecordNumber{Term: r.Record.Term, Version: r.Record.Version}
	for _, voter := range r.Record.Voters {
		state.Record.Voters = append(state.Record.Voters, election.Voter{ID: election.VoterID(voter.ID), Node: voter.Name, Votes: voter.Votes})
	}

	return state
}
