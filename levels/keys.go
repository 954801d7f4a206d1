package levels

// This file holds the requests that concern the keys and the votes of the cluster. The agent handles
// them; the Machine does not.

// KeyVerb is an action on the cluster's encryption keys. The zero value is unknown.
type KeyVerb uint8

// The verbs.
const (
	KeyVerbUnknown KeyVerb = iota
	KeysList               // list the keys of every node
	KeysRotate             // install and use a new key on every node, then remove the others
	KeysRemove             // remove an unused key from every node
)

func keyVerbNames() []string { return []string{"unknown", "list", "rotate", "remove"} }

// String returns the name that D-Bus uses.
func (v KeyVerb) String() string { return enumText(v, keyVerbNames()) }

// ParseKeyVerb is the inverse of String, except for "unknown".
func ParseKeyVerb(text string) (KeyVerb, error) {
	return parseEnum[KeyVerb]("verb", text, keyVerbNames())
}

// KeyRequest requests an action on the keys that encrypt gossip and votes. The agent performs it;
// the Machine is not involved.
type KeyRequest struct {
	Verb KeyVerb
	// Key is the KeyView.Key of the key to remove; empty for other verbs.
	Key string
	// By names the requester.
	By string
}

// KeyView describes one key of the cluster.
type KeyView struct {
	// Key is a public name of 12 hexadecimal digits. It does not reveal the secret key.
	Key string `json:"key"`
	// Primary marks the key that encrypts messages. The others only decrypt.
	Primary bool `json:"primary"`
	// Nodes have the key. Missing do not have it or have not responded. Both are sorted.
	Nodes   []NodeID `json:"nodes"`
	Missing []NodeID `json:"missing"`
}

// FailoverRequest is an operator's confirmation that the node Fenced is off and stays off. Until a
// message from it arrives, its promise is void and its vote counts as given.
type FailoverRequest struct {
	Fenced     NodeID
	Reason, By string
	// AcceptsDataLoss promotes this node once although it may not be in sync. Fenced may then be empty.
	AcceptsDataLoss bool
	// Force upholds the confirmation although a fence device reports that a named node has power.
	Force bool
	// IsLastResort confirms that every node which does not answer is off, accepts a loss of data, and ends a pause and this node's lock.
	// Fenced must be empty.
	IsLastResort bool
}
