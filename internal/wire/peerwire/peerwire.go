// Package peerwire has the messages between nodes that a machine also sends before its agent runs, for cssc join.
package peerwire

import (
	"encoding/json"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// Version is that of each Request and Response.
	Version = 1
	// MethodFile takes a FileRequest and returns a FileResponse.
	MethodFile = "configuration"
	// KindTryAgain is the kind of a Refusal for levels.ErrTryAgain.
	KindTryAgain = "try-again"
)

// Request is the JSON form of a request.
type Request struct {
	Version int             `json:"version"`
	Ask     string          `json:"ask"`
	Body    json.RawMessage `json:"body,omitempty"`
	// Job names work that may outlast this request.
	Job string `json:"job,omitempty"`
	// By is the user of the sender who has caused the request.
	By string `json:"by,omitempty"`
}

// Response is the JSON form of a response. It has a body or a refusal.
type Response struct {
	Version int             `json:"version"`
	Refusal *Refusal        `json:"refusal,omitempty"`
	Body    json.RawMessage `json:"body,omitempty"`
}

// Refusal is the JSON form of an error.
type Refusal struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
	// Obstacles are those of a levels.RefusalError.
	Obstacles []levels.Problem `json:"obstacles,omitempty"`
}

// FileRequest asks for the installed configuration if it is newer than Generation.
type FileRequest struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// Joining means that the sender is not a member yet. It gets the active file in any case.
	Joining bool `json:"joining,omitempty"`
}

// FileResponse is the installed configuration of a node.
type FileResponse struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// File is empty if the sender has it already.
	File []byte `json:"file,omitempty"`
	Hash string `json:"hash,omitempty"`
	// Compat has an entry for each compat file if the sender is joining. A node of 0.7 would write a default for a missing entry.
	Compat map[string]string `json:"compat,omitempty"`
}
