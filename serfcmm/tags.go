package serfcmm

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// Names of the tags. They are short because all tags of a node share 512 bytes.
const (
	tagState       = "s"
	tagRole        = "r"
	tagTerm        = "t"
	tagLevel       = "l" // missing before init has started
	tagQualified   = "q"
	tagHash        = "h"
	tagVersion     = "v"
	tagIncarnation = "i"
	tagFingerprint = "f" // of the configuration
	tagFile        = "c" // digest of the loaded cssc.toml
	tagOperation   = "p" // kind, number and step; missing without an operation
	tagFailures    = "y" // of the shutdown by which the node has left; missing during an operation
	tagOrigin      = "o" // the machine, in hexadecimal
	tagDoing       = "a" // the running level; missing without a run
	tagProblem     = "w" // missing without a problem
	tagProblemKind = "k" // missing without a problem
	tagBackoff     = "b"
	tagServing     = "u" // units of an ended mastership could not be stopped
	tagStanding    = "g" // doubts and flags; missing if there are none
	tagMembership  = "m" // cluster and flags; missing without a cluster
	tagFaults      = "x" // gets the room that the other tags leave
	tagSilent      = "z" // silent paths; missing without any
	tagFindings    = "d" // closed ports and lagging states; missing without any
	tagFinal       = "e" // the session ends with a leave
	tagWire        = "n" // version of the election messages; without it, a node of 0.7 that has no record sends none

	// maxTagLength limits one value, so that all tags fit.
	maxTagLength = 64
	// maxDigestLength limits the value of tagFile.
	maxDigestLength = 16
	// maxSilentLength limits the value of tagSilent.
	maxSilentLength = 24
	// tagOverhead bounds what the encoding adds to a name and its value, and to all tags together.
	tagOverhead   = 4
	standingFlags = "gyup"
	// membershipFlags are no hexadecimal digits.
	membershipFlags = "rsmx"
	// minFaultsLength is enough for the number of the faults.
	minFaultsLength = 3
)

// tagsOf encodes a gossip state as tags. It returns ErrTooLarge if a text is too long.
func tagsOf(state levels.GossipState, origin wire.Origin) (map[string]string, error) {
	if max(len(state.ConfigHash), len(state.Version), len(state.Incarnation), len(state.Fingerprint), len(state.Problem)) > maxTagLength {
		return nil, errors.Join(ErrTooLarge,
			errors.New("hash, fingerprint, version, incarnation and problem of a gossip state are limited to 64 bytes each"))
	}
	tags := map[string]string{
		tagState: state.State.String(), tagRole: state.Role.String(), tagTerm: strconv.FormatUint(uint64(state.Term), 10),
		tagOrigin: hex.EncodeToString(origin[:]), tagHash: state.ConfigHash, tagFingerprint: state.Fingerprint,
		tagVersion: state.Version, tagIncarnation: state.Incarnation, tagWire: strconv.Itoa(int(wire.Version)),
	}
	optional := map[string]string{
		tagFile: state.FileDigest[:min(len(state.FileDigest), maxDigestLength)], tagQualified: flagLetters("1", state.Qualified),
		tagProblem: state.Problem, tagProblemKind: string(state.ProblemKind),
		tagBackoff: flagLetters("1", state.InBackoff), tagServing: flagLetters("1", state.StillServing), tagFinal: flagLetters("1", state.Left),
	}
	maps.DeleteFunc(optional, func(_, value string) bool { return value == "" })
	maps.Copy(tags, optional)
	if state.InitStarted {
		tags[tagLevel] = state.Reached.String()
	}
	if state.Operation != levels.OperationUnknown {
		tags[tagOperation] = operationTag(state)
	} else if state.Failures != "" {
		tags[tagFailures] = state.Failures[:min(len(state.Failures), levels.MaxGossipFailures)]
	}
	if state.RunningLevel.Sequence != levels.SequenceUnknown {
		tags[tagDoing] = state.RunningLevel.String()
	}
	if state.Standing != (levels.Standing{}) {
		tags[tagStanding] = standingTag(state.Standing)
	}
	if state.Membership.Cluster != 0 {
		tags[tagMembership] = membershipTag(state.Membership)
	}
	if s := &state.Standing; (s.Answered != 0 || s.Unproven) && roomForFaults(tags) <= minFaultsLength { // their absence causes no move
		s.Answered = 0
		s.Unproven = false
		tags[tagStanding] = standingTag(state.Standing)
	}
	addSilentPaths(tags, state.SilentPaths)
	addFindings(tags, state.Findings)
	if state.Faults != "" {
		tags[tagFaults] = string(state.Faults[:min(len(state.Faults), roomForFaults(tags))])
	}

	return tags, nil
}

// addSilentPaths adds the paths that fit beside the tags and the number of the faults.
func addSilentPaths(tags map[string]string, paths levels.PackedPaths) {
	room := roomForFaults(tags) - minFaultsLength - len(tagSilent) - tagOverhead
	if paths = paths.Shorten(min(max(room, 0), maxSilentLength)); paths != "" {
		tags[tagSilent] = string(paths)
	}
}

// addFindings adds as much of the findings as fits beside the tags and the number of the faults.
func addFindings(tags map[string]string, findings string) {
	if room := roomForFaults(tags) - minFaultsLength - len(tagFindings) - tagOverhead; findings != "" && room > 0 {
		tags[tagFindings] = findings[:min(len(findings), room)]
	}
}

// roomForFaults returns the longest value of tagFaults that fits beside the tags.
func roomForFaults(tags map[string]string) int {
	room := memberlist.MetaMaxSize - 2*tagOverhead - len(tagFaults)
	for name, value := range tags {
		room -= len(name) + len(value) + tagOverhead
	}

	return max(room, minFaultsLength)
}

// stateOf decodes the tags of another node. Invalid values become unknown. Missing tags are skipped early,
// since a large cluster decodes hundreds of states at a time.
func stateOf(member *serf.Member) levels.GossipState {
	tags := member.Tags
	text := func(tag string) string { return printable(tags[tag]) }
	gossipState := levels.GossipState{
		Node: levels.NodeID(member.Name), Qualified: tags[tagQualified] == "1",
		ConfigHash: text(tagHash), Version: text(tagVersion), Incarnation: text(tagIncarnation),
		Fingerprint: text(tagFingerprint), Problem: text(tagProblem), InBackoff: tags[tagBackoff] == "1", StillServing: tags[tagServing] == "1",
		ProblemKind: levels.ProblemKind(text(tagProblemKind)), FileDigest: text(tagFile), Faults: levels.PackedFaults(tags[tagFaults]),
		SilentPaths: levels.PackedPaths(tags[tagSilent]), Findings: tags[tagFindings], Failures: text(tagFailures),
	}
	if text := tags[tagDoing]; text != "" {
		if position, err := levels.ParsePosition(text); err == nil {
			gossipState.RunningLevel = position
		}
	}
	if text := tags[tagStanding]; text != "" {
		gossipState.Standing = readStanding(text)
	}
	gossipState.Membership = readMembership(tags[tagMembership])
	if tags[tagOperation] != "" {
		readOperation(&gossipState, text(tagOperation))
	}
	gossipState.State, _ = levels.ParseNodeState(tags[tagState])
	gossipState.Role, _ = levels.ParseRole(tags[tagRole])
	gossipState.Alive, gossipState.Left = memberPresence(member.Status, gossipState.State, tags[tagFinal] != "")
	if term, err := strconv.ParseUint(tags[tagTerm], 10, 64); err == nil {
		gossipState.Term = levels.Term(term)
	}
	if text := tags[tagLevel]; text != "" {
		if level, err := levels.ParseLevel(text); err == nil {
			gossipState.Reached = level
			gossipState.InitStarted = true
		}
	}

	return gossipState
}

// memberPresence returns whether a node is alive or has left. Serf may deliver the leave of an earlier
// session, so a leave only counts together with the gossip state leaving or down. It may also ignore a leave
// soon after a return, or one that meets an exchange of the state, and then mistakes the node for a failed one.
func memberPresence(status serf.MemberStatus, state levels.NodeState, isFinal bool) (alive, left bool) {
	switch status {
	case serf.StatusAlive:
		return true, false
	case serf.StatusLeaving:
		return !state.HasLeft(), state.HasLeft()
	case serf.StatusLeft:
		return false, state.HasLeft()
	case serf.StatusFailed:
		return false, isFinal || state == levels.StateLeaving // a node that has just started is down, too
	case serf.StatusNone:
	}

	return false, false
}

// operationTag encodes the operation in progress, such as "shutdown 3 demote level 2".
func operationTag(state levels.GossipState) string {
	return fmt.Sprintf("%s %d %s", state.Operation, state.OperationID, state.Step[:min(len(state.Step), levels.MaxGossipStep)])
}

// readOperation inverts operationTag.
func readOperation(state *levels.GossipState, text string) {
	kindText, rest, _ := strings.Cut(text, " ")
	digits, step, _ := strings.Cut(rest, " ")
	kind, err := levels.ParseOperationKind(kindText)
	number, numberErr := strconv.ParseUint(digits, 10, 64)
	if err != nil || numberErr != nil {
		return
	}
	state.Operation = kind
	state.OperationID = levels.OperationID(number)
	state.Step = step[:min(len(step), levels.MaxGossipStep)]
}

// standingTag encodes the number of doubts, a letter for each flag, and the handicaps in hexadecimal, such as "2gu:080100". Failed and
// Answered follow, as far as they are needed.
func standingTag(s levels.Standing) string {
	ranks := []byte{byte(s.Handicap), byte(s.Doubted), byte(s.Lacked)}
	if s.Failed != 0 || s.Answered != 0 {
		ranks = binary.BigEndian.AppendUint32(ranks, s.Failed)
	}
	if s.Answered != 0 {
		ranks = append(ranks, s.Answered)
	}
	flags := flagLetters(standingFlags, s.GaveUp, s.Yielded, s.Unsteady, s.Unproven)

	return strconv.Itoa(int(s.Doubts)) + flags + ":" + hex.EncodeToString(ranks)
}

// flagLetters returns the letters whose flags are set.
func flagLetters(letters string, flags ...bool) string {
	var text []byte
	for i, isSet := range flags {
		if isSet {
			text = append(text, letters[i])
		}
	}

	return string(text)
}

// membershipTag encodes the cluster and a letter for each flag, such as "1f03a9c7rm".
func membershipTag(m levels.Membership) string {
	return strconv.FormatUint(uint64(m.Cluster), 16) + flagLetters(membershipFlags, m.IsEligible, m.HasServices, m.IsMaster, m.IsReplaced)
}

// readMembership inverts membershipTag. It ignores the flags of later versions.
func readMembership(text string) levels.Membership {
	flags := strings.TrimLeft(text, "0123456789abcdef")
	cluster, err := strconv.ParseUint(strings.TrimSuffix(text, flags), 16, 32)
	if err != nil {
		return levels.Membership{}
	}
	has := func(i int) bool { return strings.Contains(flags, membershipFlags[i:i+1]) }

	return levels.Membership{Cluster: uint32(cluster), IsEligible: has(0), HasServices: has(1), IsMaster: has(2), IsReplaced: has(3)}
}

// readStanding inverts standingTag. It ignores the flags of later versions.
func readStanding(text string) levels.Standing {
	flags := strings.TrimLeft(text, "0123456789")
	doubts, _ := strconv.ParseUint(strings.TrimSuffix(text, flags), 10, 8)
	has := func(i int) bool { return strings.Contains(flags, standingFlags[i:i+1]) }
	_, digits, _ := strings.Cut(flags, ":")
	ranks, _ := hex.DecodeString(digits)
	ranks = append(ranks, make([]byte, 8)...)

	return levels.Standing{
		Doubts: uint8(doubts), GaveUp: has(0), Yielded: has(1), Unsteady: has(2), Unproven: has(3),
		Handicap: levels.Handicap(ranks[0]), Doubted: levels.Handicap(ranks[1]), Lacked: levels.Handicap(ranks[2]),
		Failed: binary.BigEndian.Uint32(ranks[3:]), Answered: ranks[7],
	}
}

// originOf returns the member's machine, or zero if its tags lack one.
func originOf(member *serf.Member) wire.Origin {
	raw, err := hex.DecodeString(member.Tags[tagOrigin])
	if err != nil || len(raw) != len(wire.Origin{}) {
		return wire.Origin{}
	}

	return wire.Origin(raw)
}
