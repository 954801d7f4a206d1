package peer

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// ResponseLimit is the maximum size of a response in bytes, below that of the network.
	ResponseLimit = 250 << 10
	// TextLimit is the maximum size of a text of another node in bytes. A refusal can list many reasons.
	TextLimit = 4 << 10
	// listLimit is the maximum number of lines or problems in a list of another node.
	listLimit = 512
	// maxObstacles is the maximum number of obstacles that a refusal carries beside its text.
	maxObstacles = 32
	// maxConcurrentResponses is the maximum number of requests that a node handles at a time.
	maxConcurrentResponses = 16
	// MaxConcurrentCalls is the maximum number of open requests in a round.
	MaxConcurrentCalls = 32
	// RequestTimeout is the usual limit of a request.
	RequestTimeout = 5 * time.Second
	// ResponseTimeout limits the handling of a request that is no job. The other node waits no longer.
	ResponseTimeout = 8 * time.Second
)

// Clean makes a text of another node valid UTF-8 on one line, of at most TextLimit bytes.
func Clean(text string) string {
	return plaintext.Line(strings.ToValidUTF8(text[:min(len(text), TextLimit)], " "))
}

// CleanLines applies Clean to each line.
func CleanLines(lines []string) []string { return lists.Map(lines, Clean) }

// ListRequest asks for the newest documents of a list.
type ListRequest struct {
	// Limit is their maximum number; 0 means all that fit.
	Limit int `json:"limit"`
}

// Documents returns the JSON documents of a response as texts. D-Bus accepts only valid UTF-8.
func Documents(list []json.RawMessage) []string {
	return lists.Map(list, func(document json.RawMessage) string { return strings.ToValidUTF8(string(document), "?") })
}

// Fitting returns the first documents that fit into a response. empty is that response without them.
func Fitting(documents []string, empty string) []json.RawMessage {
	list := []json.RawMessage{}
	size := len(empty)
	for _, document := range documents {
		size += len(document) + 1
		if size > ResponseLimit {
			break
		}
		list = append(list, json.RawMessage(document))
	}

	return list
}

// CleanList is CleanLines that also limits their number.
func CleanList(lines []string) []string { return CleanLines(lists.Head(lines, listLimit)) }

// CleanProblems applies the limits of texts and plans to the problems of another node.
func CleanProblems(received []levels.Problem) []levels.Problem {
	list := slices.Clone(lists.Head(received, listLimit))
	for i := range list {
		p := &list[i]
		p.Kind = levels.ProblemKind(Clean(string(p.Kind)))
		p.Severity = levels.Severity(Clean(string(p.Severity)))
		p.Node = levels.NodeID(Clean(string(p.Node)))
		p.Unit = Clean(p.Unit)
		p.Text = Clean(p.Text)
		p.Commands = CleanList(p.Commands)
	}

	return list
}
