package store

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// maxClusterLogSize is the size at which the log replaces log.1.
const maxClusterLogSize = 256 << 10

func (s *Store) clusterLogPath() string { return filepath.Join(s.stateDir, "log") }

// AppendLog adds JSON documents to the log. It does not sync, so that it cannot delay the vote on the same disk. Calls must not overlap.
func (s *Store) AppendLog(documents []string) error {
	var text []byte
	for _, document := range documents {
		text = appendRecord(text, []byte(document))
	}
	err := os.MkdirAll(s.stateDir, 0o755)
	if info, statErr := os.Stat(s.clusterLogPath()); statErr == nil && info.Size() >= maxClusterLogSize {
		err = os.Rename(s.clusterLogPath(), s.clusterLogPath()+".1")
	}
	if err == nil {
		err = appendFile(s.clusterLogPath(), text)
	}

	return wrap("add to the log", err)
}

// LogDocuments returns the valid entries of the log, the newest first. It may be called from any goroutine.
func (s *Store) LogDocuments() (documents []string, _ error) {
	for _, path := range []string{s.clusterLogPath() + ".1", s.clusterLogPath()} {
		bodies, err := readRecords(path)
		if err != nil {
			return nil, wrap("read the log", err)
		}
		documents = append(documents, lists.Map(bodies, func(body []byte) string { return string(body) })...)
	}
	slices.Reverse(documents)

	return documents, nil
}
