package store

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const fileFormat = 1

// AppliedState names the agreed configuration that this node has installed last.
type AppliedState struct {
	// Generation numbers the files of the cluster; 0 means that none was applied.
	Generation uint64
	Cluster    election.ClusterID
	// Digest is config.SharedDigest of the text of that generation. It may be empty.
	Digest string
}

// appliedRecord is the body of configuration.json.
type appliedRecord struct {
	Format     int    `json:"format"`
	Generation uint64 `json:"generation"`
	Cluster    HexID  `json:"cluster,omitempty"`
	Digest     string `json:"digest,omitempty"`
}

func (s *Store) appliedPath() string { return filepath.Join(s.stateDir, "configuration.json") }

// LoadApplied returns the saved state. It is empty if there is no file, and with a *DamagedError.
func (s *Store) LoadApplied() (AppliedState, error) {
	var record appliedRecord
	switch err := loadRecordFile(s.appliedPath(), fileFormat, &record); {
	case errors.Is(err, fs.ErrNotExist):
		return AppliedState{}, nil
	case err != nil:
		return AppliedState{}, quarantineIfDamaged(s.appliedPath(), err)
	}

	return AppliedState{Generation: record.Generation, Cluster: election.ClusterID(record.Cluster), Digest: record.Digest}, nil
}

// SaveApplied replaces the saved state, synced to disk.
func (s *Store) SaveApplied(state AppliedState) error {
	record := appliedRecord{Format: fileFormat, Generation: state.Generation, Cluster: HexID(state.Cluster), Digest: state.Digest}

	return wrap("write the generation of the configuration", writeRecordFile(s.appliedPath(), record, true))
}
