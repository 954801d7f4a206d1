package agreed

import "time"

// Configuration is one text of cssc.toml, without [local], and where it came from.
type Configuration struct {
	// Generation numbers the texts. 0 means that none is agreed.
	Generation uint64    `json:"generation"`
	Text       string    `json:"text"`
	By         string    `json:"by,omitempty"`
	Reason     string    `json:"reason,omitempty"`
	At         time.Time `json:"at,omitzero"`
}
