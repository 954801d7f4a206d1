package agreed

import (
	"encoding/json"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/holder"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// State is the cluster state. Each field is a section of the encoding. The zero value is the state before the first write.
type State struct {
	// Version counts the writes. It is not part of the encoding.
	Version uint64 `json:"-"`

	// Configuration is the agreed cssc.toml. History holds the earlier ones, the newest first.
	Configuration Configuration   `json:"configuration,omitzero"`
	History       []Configuration `json:"history,omitempty"`
	// Removed are the nodes that an applied configuration no longer lists, until they have lost their votes.
	Removed []levels.NodeID `json:"removed,omitempty"`
	// Former are the nodes that were removed and not added again, the newest first. They may not know it.
	Former []levels.NodeID `json:"former,omitempty"`
	// FormerAddresses has their last addresses, as far as they are known.
	FormerAddresses map[levels.NodeID]string `json:"former_addresses,omitempty"`
	// SealedFor is set in a named group with a witness. It is the cluster's Keys.Version when this state was last encrypted for that.
	SealedFor uint64 `json:"sealed_for,omitempty"`
	// Released has what a change has taken from a group, with the name of that group, until every node is known to have followed.
	Released map[string]string `json:"released,omitempty"`
	// Dormant has the voters of the cluster at the removal of each group. Their disks keep its votes.
	Dormant map[string][]election.VoterID `json:"dormant,omitempty"`

	// Locks has an entry for each listed node that was ever locked.
	Locks map[levels.NodeID]Lock `json:"locks,omitempty"`
	// Left are the nodes that have left gracefully and have not returned, sorted.
	Left []levels.NodeID `json:"left,omitempty"`
	// Operation is the operation that has the permit.
	Operation Operation `json:"operation,omitzero"`

	Pause Pause `json:"pause,omitzero"`

	Successor Successor `json:"successor,omitzero"`

	Probe Probe `json:"probe,omitzero"`
	Split Split `json:"split,omitzero"`

	// Holder is the last machine that was allowed to start the master's role under require_stopped.
	Holder holder.Entry `json:"holder,omitzero"`

	Keys         Keys         `json:"keys,omitzero"`
	OwedRotation OwedRotation `json:"owed_rotation,omitzero"`

	// InSync says which nodes have the data of the replicated services.
	InSync InSyncSets `json:"in_sync,omitempty"`

	// LocalData has the services of the master that have written files on one node, by unit.
	LocalData map[string]LocalData `json:"local_data,omitempty"`
	// LeftFiles has the files that were found too late to keep the role on their node, by unit and node.
	LeftFiles map[string]map[levels.NodeID]string `json:"left_files,omitempty"`

	// Checkpoints holds that of each component.
	Checkpoints map[string]levels.Checkpoint `json:"checkpoints,omitempty"`

	// PassedChecks are the digests of the checks that have passed on any node, the newest first.
	PassedChecks []string `json:"passed_checks,omitempty"`
	// NewServices are the units of the services that have been added, and have never run on any node, sorted.
	NewServices []string `json:"new_services,omitempty"`
	// Servers has each service without a main process that has listened on any node.
	Servers serviceunit.Servers `json:"servers,omitempty"`
	// TimerRuns has the last run of each persistent timer of the master.
	TimerRuns map[string]time.Time `json:"timer_runs,omitempty"`

	// Writes are the IDs of the newest writes, the newest first.
	Writes []string `json:"writes,omitempty"`

	// unknown holds the sections that only other releases know, which a write keeps.
	unknown map[string]json.RawMessage
}
