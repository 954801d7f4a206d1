package store

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

func (s *Store) migrationPath() string { return filepath.Join(s.stateDir, names.MigrationName) }

// LoadMigration decodes the record of cssc migrate, and reports whether there is one. It keeps an unreadable one under another name.
func (s *Store) LoadMigration(record any) bool {
	data, err := os.ReadFile(s.migrationPath())
	if err == nil {
		err = json.Unmarshal(data, record)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		_ = os.Rename(s.migrationPath(), s.migrationPath()+".damaged") // else the next migration replaces it
	}

	return err == nil
}

// SaveMigration replaces that record, or removes it for nil.
func (s *Store) SaveMigration(data []byte) error {
	if data == nil {
		return os.Remove(s.migrationPath())
	}

	return atomicfile.Write(s.migrationPath(), data, atomicfile.Options{Mode: 0o600, Durability: atomicfile.Durable})
}
