package witness

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// MaxFrame limits an encoded frame. The largest has a value in base64.
const MaxFrame = election.MaxValue*4/3 + 8<<10

// Kind is the first byte of a frame. A receiver ignores the kinds that it does not know.
type Kind uint8

// The kinds of frames.
const (
	KindMessage Kind = iota + 1 // a message of the election
	KindValue                   // the sealed cluster state
	KindHello                   // of a node: the first frame, and again when its settings change
	KindPing                    // of a node: asks for a status
	KindFetch                   // of a node: asks for the value
	KindRekey                   // of a node: replaces the credential
	KindStatus                  // of the witness: answers a hello or a ping, or reports a change
)

// Frame is the unit of a connection. The kind determines which fields are set.
type Frame struct {
	Kind    Kind             `json:"-"`
	Message election.Message `json:"-"`
	Proofs  Proofs           `json:"-"`

	Value      *Value      `json:"value,omitempty"`
	Hello      *Hello      `json:"hello,omitempty"`
	Credential *Credential `json:"credential,omitempty"`
	Status     *Status     `json:"status,omitempty"`
}

// Value is a value of the register in the form that the witness stores.
type Value struct {
	Cluster   election.ClusterID `json:"cluster"`
	Stamp     election.Stamp     `json:"stamp"`
	Proof     Proof              `json:"proof"`
	PauseLeft time.Duration      `json:"pause_left,omitempty"`
	// Data is the pause as a line of JSON, which binds every voter, and then the sealed state.
	Data []byte `json:"data"`
}

// Hello has all that the witness learns of the configuration.
type Hello struct {
	Node          election.NodeID `json:"node"`
	Witness       election.NodeID `json:"witness"`
	Lease         time.Duration   `json:"lease"`
	DriftPermille int             `json:"drift_permille"`
	// Seen is the newest mark that the witness has reported to this node.
	Seen Mark `json:"seen"`
}

// Mark counts the saves of a voter. A witness that is told of a higher count than it has was restored from a backup.
type Mark = election.Mark

// Status is what the witness says about itself. It has no text, which a node would have to show unchecked.
type Status struct {
	Mark    Mark               `json:"mark"`
	Cluster election.ClusterID `json:"cluster,omitempty"`
	Disk    Disk               `json:"disk,omitempty"`
	// IsRestored reports that it has discarded an outdated state, and has no vote yet as a new voter.
	IsRestored bool `json:"restored,omitempty"`
	// HearsSeveral reports that more than one node is connected.
	HearsSeveral bool `json:"several,omitempty"`
	// KnowsGroups is always set, because a node of 0.7 asks for an upgrade of the witness otherwise.
	KnowsGroups bool `json:"groups,omitempty"`
}

// Disk is the result of the witness's last save.
type Disk uint8

// The results.
const (
	DiskWorks Disk = iota
	DiskSlow
	DiskFull
	DiskReadOnly
	DiskFails
)

// String describes the disk.
func (d Disk) String() string {
	return [...]string{"works", "is too slow", "is full", "is read-only", "fails"}[min(d, DiskFails)]
}

// ErrMalformed rejects a frame.
var ErrMalformed = errors.New("malformed frame")

const proofSize = len(Proof{})

// Append appends the encoded frame: its kind, and then JSON, or for a message the proofs and a datagram of package wire.
func (f *Frame) Append(dst []byte) ([]byte, error) {
	dst = append(dst, byte(f.Kind))
	switch f.Kind { //nolint:exhaustive // the others are JSON
	case KindMessage:
		dst = append(append(append(dst, f.Proofs.Number[:]...), f.Proofs.Votes[:]...), f.Proofs.Stamp[:]...)

		return wire.Append(dst, &wire.Envelope{Origin: wire.Origin{1}, Message: f.Message})
	case KindPing, KindFetch:
		return dst, nil
	default:
		body, err := json.Marshal(*f)

		return append(dst, body...), err
	}
}

// Decode is the inverse of Append. The result shares no memory with the data.
func Decode(data []byte) (Frame, error) {
	if len(data) == 0 || len(data) > MaxFrame {
		return Frame{}, fmt.Errorf("%w: %d bytes", ErrMalformed, len(data))
	}
	switch kind, body := Kind(data[0]), data[1:]; kind { //nolint:exhaustive // the others have no body
	case KindMessage:
		return decodeMessage(body)
	case KindValue, KindHello, KindRekey, KindStatus:
		return decodeJSON(kind, body)
	default:
		return Frame{Kind: kind}, nil
	}
}

func decodeMessage(body []byte) (Frame, error) {
	if len(body) < 3*proofSize {
		return Frame{}, fmt.Errorf("%w: a message without proofs", ErrMalformed)
	}
	envelope, err := wire.Decode(body[3*proofSize:])
	if err != nil {
		return Frame{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	proofs := Proofs{Number: Proof(body), Votes: Proof(body[proofSize:]), Stamp: Proof(body[2*proofSize:])}

	return Frame{Kind: KindMessage, Message: envelope.Message, Proofs: proofs}, nil
}

func decodeJSON(kind Kind, body []byte) (Frame, error) {
	f := Frame{Kind: kind}
	if json.Unmarshal(body, &f) != nil || kind == KindValue && f.Value == nil || kind == KindHello && f.Hello == nil ||
		kind == KindStatus && f.Status == nil || kind == KindRekey && (f.Credential == nil || !f.Credential.IsValid()) {
		return Frame{}, fmt.Errorf("%w of kind %d", ErrMalformed, kind)
	}

	return f, nil
}
