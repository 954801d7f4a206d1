package store

import (
	"encoding/json"
	"errors"
	"io/fs"
)

// DropClusterState rewrites the vote in format 2, which version 0.2 reads. Identity, term, promise, the record of the voters
// and the node's lock remain. No agent may run. It may be repeated, and it leaves a damaged file alone.
func (s *Store) DropClusterState() error {
	var durable durableRecord
	err := loadRecordFile(s.durablePath(), durableFormat, &durable)
	if err == nil && durable.LockVersion != 0 {
		durable.LockVersion = 0 // the state of a later upgrade counts from 1 again
		err = s.SaveDurable(&durable.DurableState)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return wrap(s.durablePath(), err)
	}
	record, _, err := s.readVote()
	if errors.Is(err, fs.ErrNotExist) || err == nil && record.Value == nil {
		return nil
	}
	var body []byte
	if err == nil {
		record.Format, record.Value = 2, nil
		body, err = json.Marshal(record)
	}
	if err == nil {
		err = s.vote.saveRecord(body)
	}

	return wrap(s.votePath(), err)
}
