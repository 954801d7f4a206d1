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
	// Digest is config.SharedDigest of the text of that generation. Version 0.2 did not save it.
	Digest string
	// Pending means that the file is installed, but the agent has not loaded it yet. Only version 0.2 sets it.
	Pending bool
	// Staged is a file that version 0.2 has checked but not installed, or nil. The agent ignores it.
	Staged *StagedFile
}

// StagedFile is the text of cssc.toml without [local].
type StagedFile struct {
	Generation uint64 `json:"generation"`
	Text       string `json:"text"`
}

// appliedRecord is the body of configuration.json.
type appliedRecord struct {
	Format     int         `json:"format"`
	Generation uint64      `json:"generation"`
	Cluster    HexID       `json:"cluster,omitempty"`
	Digest     string      `json:"digest,omitempty"`
	Pending    bool        `json:"pending,omitempty"`
	Staged     *StagedFile `json:"staged,omitempty"`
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

	return AppliedState{
		Generation: record.Generation, Cluster: election.ClusterID(record.Cluster), Pending: record.Pending, Staged: record.Staged,
		Digest: record.Digest,
	}, nil
}

// SaveApplied replaces the saved state, synced to disk.
func (s *Store) SaveApplied(state AppliedState) error {
	record := appliedRecord{
		Format: fileFormat, Generation: state.Generation, Cluster: HexID(state.Cluster), Pending: state.Pending, Staged: state.Staged,
		Digest: state.Digest,
	}

	return wrap("write the generation of the configuration", writeRecordFile(s.appliedPath(), record, true))
}
