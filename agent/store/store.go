// Package store keeps the state of an agent in files, in the formats that docs/internals/files.md lists.
//
// /run/cssc holds the state of this boot: a snapshot of the machine and the events since. /var/lib/cssc holds
// what must survive a boot; those files are synced before Save returns. A damaged file is renamed, and the loader
// returns *DamagedError with an empty state. A file of a newer format is left alone and gives *NewerError.
package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/linux/freespace"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Formats of the state files that this program reads and writes.
const (
	bootFormat    = 1
	durableFormat = 1
	voteFormat    = 3
	maxLogSize    = 256 << 20
)

// Store keeps the state in two directories. One goroutine owns the boot log and appends to the history. The methods
// for each other file may run on another goroutine.
type Store struct {
	runDir, stateDir string
	historyRuns      int
	incarnation      string
	machine, node    string
	vote             voteFiles
	codec            *Codec
	log              *os.File // open for appending; nil before the first snapshot
	size             int64    // of the valid part of the log
	historySize      historySize
	documents        historyDocuments
}

// Options configures a store.
type Options struct {
	// RunDir is the directory for state of this boot, StateDir that for state that survives it.
	RunDir, StateDir string
	// Incarnation identifies the boot, and Machine the machine. An empty Machine is not compared.
	Incarnation, Machine string
	// Node is the name of this node. Its vote survives a change of Machine within a boot, unless Node changes too.
	Node string
	// HistoryRuns is the number of runs that the history keeps.
	HistoryRuns int
}

// New returns a store. It opens no file yet.
func New(options Options) *Store {
	return &Store{
		runDir: options.RunDir, stateDir: options.StateDir, incarnation: options.Incarnation, machine: options.Machine,
		historyRuns: max(1, options.HistoryRuns), codec: NewCodec(), node: options.Node, vote: voteFiles{dir: options.StateDir},
	}
}

func (s *Store) snapshotPath() string { return filepath.Join(s.runDir, "snapshot.json") }
func (s *Store) logPath() string      { return filepath.Join(s.runDir, "events.log") }
func (s *Store) durablePath() string  { return filepath.Join(s.stateDir, "state.json") }
func (s *Store) votePath() string     { return s.vote.path(voteName) }

// IsRunFull reports whether the file system of the boot log is known to be full.
func (s *Store) IsRunFull() bool { return isFull(s.runDir) }

// IsStateFull reports the same of the file system with the durable state. It may block.
func (s *Store) IsStateFull() bool { return isFull(s.stateDir) }

func isFull(dir string) bool {
	space, err := freespace.Of(dir)

	return err == nil && space.IsFull()
}

// snapshotRecord is the body of snapshot.json.
type snapshotRecord struct {
	Format      int               `json:"format"`
	Incarnation string            `json:"incarnation"`
	Serial      uint64            `json:"serial"`
	Machine     *machine.Snapshot `json:"machine"`
}

// LoadBoot returns the saved state of this boot, or an empty one.
func (s *Store) LoadBoot() (*BootState, error) {
	empty := &BootState{Incarnation: s.incarnation}
	var record snapshotRecord
	text, err := os.ReadFile(s.snapshotPath())
	if err == nil {
		err = parseSnapshot(s.snapshotPath(), text, &record)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return empty, nil
	}
	if err == nil && record.Incarnation != s.incarnation {
		return empty, nil // the state of another boot, which the first snapshot replaces
	}
	state := &BootState{Incarnation: s.incarnation, Serial: record.Serial, Machine: record.Machine}
	damagedFile := s.snapshotPath()
	if err == nil {
		damagedFile = s.logPath()
		err = s.readLog(state)
	}
	if d, ok := errors.AsType[*damage](err); ok {
		asides := map[string]string{s.snapshotPath(): quarantineFile(s.snapshotPath()), s.logPath(): quarantineFile(s.logPath())}

		return empty, &DamagedError{File: damagedFile, Aside: asides[damagedFile], Cause: d.cause}
	}
	if err != nil {
		return empty, err
	}

	return state, nil
}

// parseSnapshot checks the format first, because a newer one may have other types.
func parseSnapshot(path string, text []byte, record *snapshotRecord) error {
	body, err := onlyRecord(path, text, bootFormat)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, record); err != nil {
		return &damage{cause: err.Error()}
	}
	if record.Machine == nil {
		return &damage{cause: "it contains no state"}
	}

	return nil
}

func checkFormat(path string, body []byte, known int) error {
	var head struct {
		Format int `json:"format"`
	}
	if err := json.Unmarshal(body, &head); err != nil {
		return &damage{cause: err.Error()}
	}
	switch {
	case head.Format > known:
		return &NewerError{File: path, Format: head.Format, Known: known}
	case head.Format < 1:
		return &damage{cause: fmt.Sprintf("format %d does not exist", head.Format)}
	default:
		return nil
	}
}

// readLog adds the events after the snapshot.
func (s *Store) readLog(state *BootState) error {
	text, err := os.ReadFile(s.logPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	return parseLog(s.codec, text, state)
}

// parseLog adds the events after the snapshot. Earlier ones remain if the agent was killed before it replaced the log.
func parseLog(codec *Codec, text []byte, state *BootState) error {
	next := state.Serial + 1
	for len(text) > 0 {
		body, rest, err := nextRecord(text)
		if errors.Is(err, errTorn) {
			state.Torn = true

			return nil
		}
		if err != nil {
			return &damage{cause: err.Error()}
		}
		event, err := codec.decode(body)
		if err != nil {
			return &damage{cause: err.Error()}
		}
		text = rest
		if event.Serial < next {
			continue
		}
		if event.Serial != next {
			return &damage{cause: fmt.Sprintf("event %d is missing", next)}
		}
		state.Events = append(state.Events, event)
		next++
	}

	return nil
}

// Append adds events to the log in one write. After an error the log has none of them, and the caller must call Snapshot
// before the next Append.
func (s *Store) Append(events []LoggedEvent) error {
	if s.log == nil {
		return errors.New("append to the boot log: no snapshot was written yet")
	}
	var buffer []byte
	for _, event := range events {
		body, err := s.codec.encode(event)
		if err != nil {
			return fmt.Errorf("append %T to the boot log: %w", event.Event, err)
		}
		buffer = appendRecord(buffer, body)
	}
	if s.size+int64(len(buffer)) > maxLogSize {
		return fmt.Errorf("append to the boot log: it would grow beyond %d bytes", maxLogSize)
	}
	if _, err := s.log.WriteAt(buffer, s.size); err != nil {
		_ = s.log.Truncate(s.size) // if this fails, the partial record is torn

		return fmt.Errorf("append to the boot log: %w", err)
	}
	s.size += int64(len(buffer))

	return nil
}

// Snapshot replaces the saved machine and starts a new log.
func (s *Store) Snapshot(state *BootState) error {
	record := snapshotRecord{Format: bootFormat, Incarnation: s.incarnation, Serial: state.Serial, Machine: state.Machine}
	if err := writeRecordFile(s.snapshotPath(), record, false); err != nil {
		return fmt.Errorf("write the boot snapshot: %w", err)
	}
	// parseLog ignores the old records if the agent is killed here.
	log, err := os.OpenFile(s.logPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("start a new boot log: %w", err)
	}
	_ = s.Close()
	s.log = log
	s.size = 0

	return nil
}

// Close closes the log.
func (s *Store) Close() error {
	if s.log == nil {
		return nil
	}
	log := s.log
	s.log = nil

	return log.Close()
}

// durableRecord is the body of state.json.
type durableRecord struct {
	Format int `json:"format"`
	DurableState
}

// LoadDurable returns the saved state, or that of a new node. With a *DamagedError, term and run number are at least
// those of the history.
func (s *Store) LoadDurable() (*DurableState, error) {
	fresh := &DurableState{Qualified: true}
	record := durableRecord{DurableState: *fresh}
	err := s.readDurable(&record)
	if _, isDamaged := errors.AsType[*damage](err); isDamaged {
		s.lowerBounds(fresh)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fresh, quarantineIfDamaged(s.durablePath(), err)
	}

	return &record.DurableState, nil
}

func (s *Store) readDurable(record *durableRecord) error {
	body, err := readRecordFile(s.durablePath(), durableFormat)
	if err != nil {
		return err
	}
	body, err = upgrade.NodeState(body)
	if err != nil || json.Unmarshal(body, record) != nil {
		return &damage{cause: unexpectedContent}
	}

	return nil
}

// lowerBounds raises term and run number to those of the history, so that none is used again.
func (s *Store) lowerBounds(state *DurableState) {
	entries, err := s.History(0)
	if err != nil {
		return // the damage of the state file is reported
	}
	for _, entry := range entries {
		state.Term = max(state.Term, entry.Term)
		state.Run = max(state.Run, entry.Run)
	}
}

// SaveDurable replaces the saved state, synced to disk.
func (s *Store) SaveDurable(state *DurableState) error {
	return wrap("write the durable state", writeRecordFile(s.durablePath(), durableRecord{Format: durableFormat, DurableState: *state}, true))
}

// SetStandalone creates the marker that keeps the next boot out of the cluster.
func (s *Store) SetStandalone() error {
	text := []byte("the next boot is without the cluster\n")

	return wrap("mark the next boot as standalone", replaceFile(filepath.Join(s.stateDir, "standalone"), text, true))
}
