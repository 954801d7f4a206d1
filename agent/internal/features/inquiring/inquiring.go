// Package inquiring asks the nodes that the election does not hear whether the cluster has gone on without this one: silent listed
// nodes (listed.go) and removed ones (removed.go). It also answers their questions. Package absence decides, and the other features
// find its verdict in host.Facts.
package inquiring

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/decide/absence"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// questionTimeout limits one request.
const questionTimeout = 4 * time.Second

// Ports are what the feature uses beside its host.
type Ports struct {
	// Files can be nil.
	Files port.ConfigFiles
	// TryJoin sends the first request of "cssc join" to an address.
	TryJoin func(ctx context.Context, address string) error
}

// Feature has exported methods for tasks, except Start.
type Feature struct {
	*host.Host

	ports     Ports
	voters    peer.Method[struct{}, votersResponse]
	admission admissionPart
	former    formerPart
	// published is the notice for nodes with other keys, or nil. known is its part that changes only in a batch.
	published *recordNotice
	known     absence.Addresses
}

// New adds the feature.
func New(h *host.Host, ports Ports) *Feature {
	f := &Feature{Host: h, ports: ports}
	f.admission.Feature = f
	f.former = formerPart{Feature: f, askAt: map[string]levels.Instant{}}
	f.voters = peer.Register(f.Peers, peer.Spec{Name: "voters", Access: peer.FormerMembers(), Timeout: questionTimeout}, f.handleVoters)
	h.Add(host.Hooks{Follow: f.admission.follow, Deadline: f.admission.deadline, Describe: f.admission.describe})
	h.Add(host.Hooks{Follow: f.former.follow, Deadline: f.former.deadline, Hold: f.former.hold, Describe: f.former.describe})
	h.Add(host.Hooks{Start: func() { f.publish(0) }, Follow: f.publish, Elected: f.elected})

	return f
}

// Start must precede the first step of the election, in which a single node without a state would found a cluster.
func (f *Feature) Start() { f.former.start() }

func (f *Feature) machine() *absence.Machine { return f.Election.Machine.Absence() }

func (f *Feature) publish(levels.Instant) {
	hasLostVote := f.Election.Machine.State().Record.Version > 0 && !f.Election.HasVote(f.Self())
	f.Facts.Absence = f.machine().Verdict(f.Election.Master() != "", hasLostVote)
	state := f.Register.Stored()
	f.known = f.table().With(slices.Collect(maps.Values(state.FormerAddresses))...)
	for _, addresses := range state.Configuration.Addresses {
		f.known = f.known.With(addresses...)
	}
	f.publishNotice()
}

func (f *Feature) table() (listed absence.Addresses) {
	for _, node := range f.Config().Nodes {
		listed = listed.With(node.Address)
	}

	return listed
}

// askRecord also takes the notice of a node with other keys.
func (f *Feature) askRecord(ctx context.Context, address string) (told votersResponse, hasOtherKeys bool, _ error) {
	told, err := f.voters.CallAt(ctx, f.Config().Security.Keyring, address, struct{}{})

	return withNotice(told, err)
}

func withNotice(told votersResponse, err error) (_ votersResponse, hasOtherKeys bool, _ error) {
	otherKeys, hasOtherKeys := errors.AsType[*peer.OtherKeysError](err)
	if hasOtherKeys {
		err = json.Unmarshal(otherKeys.Notice, &told.recordNotice)
	}

	return told, hasOtherKeys, err
}

// elected keeps the notice current, because a change of the record causes no batch.
func (f *Feature) elected(event election.Event, err error) (needsBatch bool) {
	if _, isForget := event.(election.ForgetRequested); isForget && err == nil {
		f.former.hasForgotten = true
	}
	f.publishNotice()

	return false
}

// publishNotice lets a node with other keys find out whether this one has continued without it.
func (f *Feature) publishNotice() {
	state := f.Election.Machine.State()
	next := noticeOf(&state)
	next.Known = f.known
	if network := f.Network(); network != nil && (f.published == nil || *f.published != next) {
		f.published = new(next)
		notice, _ := json.Marshal(f.published) // it has only numbers and a flag
		network.PublishNotice(notice)
	}
}

// recordNotice identifies the record of the voters. It travels in clear.
type recordNotice struct {
	Cluster store.HexID   `json:"cluster"`
	Term    election.Term `json:"term"`
	Version uint32        `json:"version"`
	// IsVoter reports that the node is in that record, and knows of no removal.
	IsVoter bool `json:"voter,omitempty"`
	// Known has the addresses that its cluster lists or has removed. Only a notice in clear has it.
	Known absence.Addresses `json:"known,omitzero"`
}

func noticeOf(state *election.State) recordNotice {
	isListed := slices.ContainsFunc(state.Record.Voters, func(v election.Voter) bool { return v.ID == state.Voter })

	return recordNotice{
		Cluster: store.HexID(state.Cluster), Term: state.Record.Term, Version: state.Record.Version,
		IsVoter: isListed && state.ReplacedBy == "" && state.OutdatedBy == "",
	}
}

// votersResponse is the record of the voters, for a node that is no member.
type votersResponse struct {
	recordNotice

	Votes map[store.HexID]uint8 `json:"votes"`
}

func (f *Feature) handleVoters(ctx context.Context, _ levels.NodeID, _ struct{}) (votersResponse, error) {
	seen, err := tasks.Get(ctx, f.Tasks, func() election.State { return f.Election.Machine.State() })
	answer := votersResponse{recordNotice: noticeOf(&seen), Votes: map[store.HexID]uint8{}}
	for _, voter := range seen.Record.Voters {
		answer.Votes[store.HexID(voter.ID)] = uint8(voter.Votes)
	}

	return answer, err
}
