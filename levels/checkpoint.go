package levels

// MaxCheckpoint bounds the data of a checkpoint, in bytes.
const MaxCheckpoint = 8 << 10

// Checkpoint is what the master's service has saved for its successor. The zero value means that there is none.
type Checkpoint struct {
	Data []byte `json:"data"`
	// Version rises with each write, but not by one. Term is that of the master that has written it.
	Version uint64 `json:"version"`
	Term    Term   `json:"term"`
}

// CheckpointView describes a checkpoint without its data, which may be secret.
type CheckpointView struct {
	Component string `json:"component"`
	Version   uint64 `json:"version"`
	Term      Term   `json:"term"`
	Size      int    `json:"size"`
	// Group is set only in a list that covers several groups.
	Group string `json:"group,omitempty"`
}
