package store

import (
	"path/filepath"
	"slices"
)

// machineRecord is the body of /run/cssc/machine.json: the IDs that this machine has had under one node name in one boot. A
// clone of the disk has booted since, so it does not have this file.
type machineRecord struct {
	Format      int      `json:"format"`
	Incarnation string   `json:"incarnation"`
	Node        string   `json:"node"`
	Machines    []string `json:"machines"`
}

// noteMachine adds the current ID to the record, and returns all IDs of this boot.
func (s *Store) noteMachine() []string {
	path := filepath.Join(s.runDir, "machine.json")
	var record machineRecord
	if loadRecordFile(path, 1, &record) != nil || record.Incarnation != s.incarnation || record.Node != s.node {
		record = machineRecord{Format: 1, Incarnation: s.incarnation, Node: s.node}
	}
	if s.machine != "" && !slices.Contains(record.Machines, s.machine) {
		record.Machines = append(record.Machines, s.machine)
		_ = writeRecordFile(path, record, false) // without the record, another ID voids the vote, which is safe
	}

	return record.Machines
}
