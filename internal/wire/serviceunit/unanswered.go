package serviceunit

// Unanswered is an active unit that accepts none of the connections that wait at a port.
type Unanswered struct {
	Unit string `json:"unit"`
	Port uint16 `json:"port"`
	// IsClosed means instead that it no longer listens there, since one of its processes has ended.
	IsClosed bool `json:"closed,omitempty"`
	// IsStarting means that it has not opened the port since its start.
	IsStarting bool `json:"starting,omitempty"`
}
