package store

import (
	"errors"
	"io/fs"
	"path/filepath"
)

// unreportedRecord is the body of unreported.json.
type unreportedRecord struct {
	Format int               `json:"format"`
	Files  map[string]string `json:"files"`
}

func (s *Store) unreportedPath() string { return filepath.Join(s.stateDir, "unreported.json") }

// LoadUnreported returns what SaveUnreported has saved.
func (s *Store) LoadUnreported() (map[string]string, error) {
	var record unreportedRecord
	if err := loadRecordFile(s.unreportedPath(), fileFormat, &record); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, quarantineIfDamaged(s.unreportedPath(), err)
	}

	return record.Files, nil
}

// SaveUnreported replaces the local files of services that the cluster state may lack, by unit, and syncs them. Calls must not overlap.
func (s *Store) SaveUnreported(files map[string]string) error {
	return wrap("save the list of local files", writeRecordFile(s.unreportedPath(), unreportedRecord{Format: fileFormat, Files: files}, true))
}
