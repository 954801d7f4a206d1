package agreed

// Keys are the fingerprints of the cluster's keys. The keys themselves are never part of the state.
type Keys struct {
	// Active encrypts. Accepted are all keys that decrypt.
	Active   string   `json:"active,omitempty"`
	Accepted []string `json:"accepted,omitempty"`
}
