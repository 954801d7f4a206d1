package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/agent/config"
)

// configRecord is the body of config.json.
type configRecord struct {
	Format      int           `json:"format"`
	Incarnation string        `json:"incarnation"`
	Config      config.Config `json:"config"`
}

func (s *Store) configPath() string { return filepath.Join(s.runDir, "config.json") }

func (s *Store) previousConfigPath() string { return filepath.Join(s.runDir, "previous-config.json") }

// SaveConfig saves the active configuration for the rest of this boot. An agent that restarts with invalid files uses it.
func (s *Store) SaveConfig(c config.Config) error { return s.saveConfig(s.configPath(), c) }

// SavePreviousConfig saves the configuration that a change in progress replaces. nil ends the change.
func (s *Store) SavePreviousConfig(c *config.Config) error {
	if c != nil {
		return s.saveConfig(s.previousConfigPath(), *c)
	}
	if err := os.Remove(s.previousConfigPath()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	return nil
}

func (s *Store) saveConfig(path string, c config.Config) error {
	record := configRecord{Format: bootFormat, Incarnation: s.incarnation, Config: c}

	return wrap("save the configuration", writeRecordFile(path, record, false))
}

// LoadConfig returns the configuration that was saved last in this boot. A store without an incarnation also accepts one
// from before a soft reboot.
func (s *Store) LoadConfig() (config.Config, error) { return s.loadConfig(s.configPath()) }

// LoadPreviousConfig returns what SavePreviousConfig has saved, and an error if no change was in progress.
func (s *Store) LoadPreviousConfig() (config.Config, error) {
	return s.loadConfig(s.previousConfigPath())
}

func (s *Store) loadConfig(path string) (config.Config, error) {
	var record configRecord
	err := loadRecordFile(path, bootFormat, &record)
	if err == nil && s.incarnation != "" && record.Incarnation != s.incarnation {
		err = fmt.Errorf("read %s: it belongs to another boot", path)
	}

	return record.Config, err
}
