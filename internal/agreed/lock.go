package agreed

// Lock says whether a node is locked.
type Lock struct {
	IsLocked bool `json:"locked"`
	// Version is that of the state in which the entry last changed.
	Version uint64 `json:"version"`
}
