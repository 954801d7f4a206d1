package store

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/cssc-ha/cssc/levels"
)

// Standby is the last levels.StandbyReport on a component.
type Standby struct {
	CurrentUntil levels.Instant `json:"current_until"`
	IsExcluded   bool           `json:"excluded"`
}

// standbyRecord is the body of standby.json.
type standbyRecord struct {
	Format      int                `json:"format"`
	Incarnation string             `json:"incarnation"`
	Components  map[string]Standby `json:"components"`
}

func (s *Store) standbyPath() string { return filepath.Join(s.runDir, "standby.json") }

// LoadStandby returns what SaveStandby has saved in this boot.
func (s *Store) LoadStandby() (map[string]Standby, error) {
	var record standbyRecord
	if err := loadRecordFile(s.standbyPath(), fileFormat, &record); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if record.Incarnation != s.incarnation {
		clear(record.Components)
	}

	return record.Components, nil
}

// SaveStandby replaces the verdicts on this node's copies, by component.
func (s *Store) SaveStandby(components map[string]Standby) error {
	record := standbyRecord{Format: fileFormat, Incarnation: s.incarnation, Components: components}

	return wrap("save the verdicts on the replicas", writeRecordFile(s.standbyPath(), record, false))
}
