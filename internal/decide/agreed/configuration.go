package agreed

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxHistory and maxHistorySize bound State.History, in entries and in bytes of their texts.
	maxHistory     = 20
	maxHistorySize = 256 << 10
	// maxChanges bounds Configuration.Changes, maxFormer the former addresses of one node.
	maxChanges = 40
	maxFormer  = 3
)

// Configuration is one text of cssc.toml, without [local], and where it came from.
type Configuration struct {
	// Generation numbers the texts. 0 means that none is agreed.
	Generation uint64 `json:"generation"`
	Text       string `json:"text"`
	// Digest identifies the text regardless of empty lines.
	Digest string    `json:"digest,omitempty"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	At     time.Time `json:"at,omitzero"`
	// IsAdopted means that no apply has made the text: the nodes had loaded it from their own files.
	IsAdopted bool `json:"adopted,omitempty"`
	// Changes describes how the settings differ from those of the generation before.
	Changes []string `json:"changes,omitempty"`
	// Addresses has an entry for each listed node: its address, then its former ones. The history omits it.
	Addresses map[levels.NodeID][]string `json:"addresses,omitempty"`
	// Groups has the hash of each group's settings. The history omits it.
	Groups map[string]string `json:"groups,omitempty"`
	// Owners has the group of each service, address and disk, if there are groups. The history omits it.
	Owners map[string]string `json:"owners,omitempty"`
}

// Replacement is a change of the agreed configuration.
type Replacement struct {
	// Next has no Generation yet, and one address for each node.
	Next Configuration
	// Base is the generation that the change was planned for.
	Base uint64
	// MinGeneration is the highest generation that a node has installed. It may come from a release without an agreed state.
	MinGeneration uint64
	// Removed are the nodes that lose their votes and their entries in Locks.
	Removed []levels.NodeID
}

// CheckBase returns an error unless a plan for the generation is still valid.
func (s *State) CheckBase(base uint64) error {
	c := &s.Configuration
	isFirst := base == 0 && c.IsAdopted && len(s.History) == 0 // the plan was made for the same text, before it had a number
	if base == c.Generation || isFirst {
		return nil
	}

	return fmt.Errorf(advice.PlanOutdated, levels.ErrRefused, base, c.Generation, c.By)
}

// maxFormerNodes limits State.Former.
const maxFormerNodes = 64

// Replace makes a text the agreed configuration, unless its plan is stale.
func (s *State) Replace(r Replacement) error {
	if err := s.CheckBase(r.Base); err != nil {
		return err
	}
	previous := s.Configuration
	next := r.Next
	next.Generation = max(previous.Generation, r.MinGeneration) + 1
	if more := len(next.Changes) - maxChanges; more > 0 {
		next.Changes = append(slices.Clone(next.Changes[:maxChanges]), fmt.Sprintf("%d more changes", more))
	}
	next.Addresses = withFormer(next.Addresses, previous.Addresses)
	isListed := func(node levels.NodeID) bool { return len(next.Addresses[node]) > 0 }
	s.noteFormer(r.Removed, isListed)
	s.Configuration = next
	if previous.Generation != 0 {
		previous.Addresses = nil
		previous.Groups = nil
		previous.Owners = nil
		s.History = bounded(slices.Insert(s.History, 0, previous))
	}
	for _, node := range r.Removed { // the next machine of that name is another one
		delete(s.Locks, node)
	}
	removed := lists.Union(s.Removed, r.Removed)
	s.Removed = slices.DeleteFunc(removed, isListed)

	return nil
}

// noteFormer precedes the change of the configuration that removes the nodes.
func (s *State) noteFormer(removed []levels.NodeID, isListed func(levels.NodeID) bool) {
	earlier := lists.Without(s.Former, func(node levels.NodeID) bool { return slices.Contains(removed, node) })
	s.Former = slices.DeleteFunc(slices.Concat(removed, earlier), isListed)
	s.Former = lists.Head(s.Former, maxFormerNodes)
	addresses := map[levels.NodeID]string{}
	for _, node := range s.Former {
		if listed := s.Configuration.Addresses[node]; len(listed) > 0 {
			addresses[node] = listed[0]
		} else if address := s.FormerAddresses[node]; address != "" {
			addresses[node] = address
		}
	}
	s.FormerAddresses = addresses
}

func withFormer(next, previous map[levels.NodeID][]string) map[levels.NodeID][]string {
	all := maps.Clone(next)
	for node, addresses := range next {
		for _, former := range previous[node] {
			if former != "" && len(addresses) <= maxFormer && !slices.Contains(addresses, former) {
				addresses = append(slices.Clip(addresses), former)
			}
		}
		all[node] = addresses
	}

	return all
}

func bounded(history []Configuration) []Configuration {
	size := 0
	for i := range history {
		size += len(history[i].Text)
		if i == maxHistory || size > maxHistorySize {
			return history[:i]
		}
	}

	return history
}

// Configurations returns the agreed configuration and the earlier ones, the newest first.
func (s *State) Configurations() []Configuration {
	if s.Configuration.Generation == 0 {
		return nil
	}

	return append([]Configuration{s.Configuration}, s.History...)
}

// DigestsAfter returns the digests of the configurations that are newer than a generation.
func (s *State) DigestsAfter(generation uint64) []string {
	return lists.FilterMap(s.Configurations(), func(c Configuration) (string, bool) { return c.Digest, c.Generation > generation })
}

// HasLost reports whether the cluster went on without a configuration that was once committed, as after "cssc failover --fenced".
func (s *State) HasLost(generation uint64, digest string) bool {
	all := s.Configurations()
	isKept := slices.ContainsFunc(all, func(c Configuration) bool { return c.Digest == digest })

	return len(all) > 0 && generation >= all[len(all)-1].Generation && !isKept
}

// Loaded is what the master knows of the texts that the nodes have loaded.
type Loaded struct {
	// Own is the digest of the master's text, Others are those of all other reachable nodes; "" is unknown.
	Own    string
	Others []string
	// IsBehind means that the master has yet to install the agreed configuration, IsStuck that it has tried in vain or may not.
	IsBehind, IsStuck bool
}

// MayAdopt reports whether the master's text must become the agreed one, because all reachable nodes have loaded it.
func (s *State) MayAdopt(loaded Loaded) bool {
	switch {
	case loaded.Own == "" || loaded.Own == s.Configuration.Digest:
		return false
	case loaded.IsBehind && (!loaded.IsStuck || slices.Contains(s.DigestsAfter(0), loaded.Own)):
		return false
	}

	return !slices.ContainsFunc(loaded.Others, func(digest string) bool { return digest != loaded.Own })
}

// File describes cssc.toml of one node by digests.
type File struct {
	// OnDisk is the text of the file, Loaded that of the active configuration.
	OnDisk, Loaded string
	// Unedited are the texts that the node may have installed itself.
	Unedited []string
}

// FileStep is what an installation does to cssc.toml.
type FileStep uint8

// The steps.
const (
	FileLoad     FileStep = iota + 1 // the file has the text already
	FileLeave                        // the text is active, and the file holds an edit that is not loaded yet
	FileReplace                      // nothing is lost
	FileKeepEdit                     // the file holds an edit, of which a copy must stay
)

// The kinds of steps that a move from another tool acts on. The kind of a probe ends with its address.
const (
	StepInUse        levels.ConfigStepKind = "in-use:"
	StepNotProbed    levels.ConfigStepKind = "not-probed:"
	StepKeepsRunning levels.ConfigStepKind = "keeps-running"
	StepStartsAtBoot levels.ConfigStepKind = "starts-at-boot"
	StepMissingName  levels.ConfigStepKind = "missing-name"
	StepOutsideWork  levels.ConfigStepKind = "outside-work"
)

// EditNotice follows the name of a node in the line of a plan that announces FileKeepEdit.
const EditNotice = ": cssc.toml was edited there; the edit is replaced, and kept as cssc.toml.edited-*"

// Step returns how a node installs the configuration.
func (c *Configuration) Step(file File) FileStep {
	switch {
	case file.OnDisk == c.Digest:
		return FileLoad
	case slices.Contains(file.Unedited, file.OnDisk) && (!c.IsAdopted || file.Loaded != c.Digest):
		return FileReplace
	case c.IsAdopted && file.Loaded == c.Digest:
		return FileLeave
	default:
		return FileKeepEdit
	}
}

// StepFailedTrial returns the kind of a check of a group that has failed in its trial.
func StepFailedTrial(group string) levels.ConfigStepKind {
	if group == "" {
		return levels.ConfigStepTrial
	}

	return levels.ConfigStepTrial + levels.ConfigStepKind(":"+group)
}

// FailedTrialPrefix begins the warning of such a step. cssc migrate recognizes the check by it, so it must not change.
func FailedTrialPrefix(check string, node levels.NodeID) string {
	return "check " + check + " fails on " + string(node) + ": "
}
