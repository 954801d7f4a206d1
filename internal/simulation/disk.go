package simulation

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// syncTime is the duration of a sync on a healthy disk.
const syncTime = 2 * time.Millisecond

// stateDisk is /var/lib/cssc.
type stateDisk struct {
	durable    []byte
	vote       *election.State
	applied    store.AppliedState
	alerts     bootFile
	fencing    bootFile
	unreported bootFile
	budget     watchdog.Budget
	// witness is what a node remembers of its witness. witnessFiles are those of cssc-witness, by the ID.
	witness      witness.Memory
	witnessFiles map[string]*witnessFiles
	// migration is the record of cssc migrate.
	migration []byte
	// armedIn is the boot that has left the mark of an armed watchdog.
	armedIn string
	// unsynced are the writes whose sync has not ended.
	unsynced []*func()
}

// bootFile is a file that names the boot in which it was written.
type bootFile struct {
	data        []byte
	incarnation string
}

func (d *stateDisk) loseUnsynced() {
	d.unsynced = nil
	d.alerts = bootFile{}
}

// completeWrites is what the kernel does after the writer was killed.
func (d *stateDisk) completeWrites() {
	for _, write := range d.unsynced {
		(*write)()
	}
	d.unsynced = nil
}

// runFiles is /run/cssc.
type runFiles struct {
	snapshot []byte
	serial   uint64
	events   []store.LoggedEvent

	// settings are those of config.
	settings                            history.Settings
	config, previousConfig              *config.Config
	lease, viceLease, fenceRight, pause lease.Record
	// roles are the files of the roles; nil before their folder exists.
	roles      map[levels.Role]bool
	isDemoting bool
	// primaries are the units that callbacks may have made primary.
	primaries []string
	// endedByGuard are the units that still ran when the guard ended the mastership of guardedTerm.
	endedByGuard []string
	guardedTerm  uint64
	// term is CSSC_TERM in the environment file.
	term    levels.Term
	standby map[string]store.Standby
}

// storePort keeps the files of package store in memory.
type storePort struct{ p *process }

// sync writes a file and waits for the disk.
func (s storePort) sync(write func()) error {
	p := s.p

	return p.do(func() error {
		if p.has(faultDiskReadOnly) {
			return syscall.EROFS
		}
		p.state.unsynced = append(p.state.unsynced, &write)
		if err := p.sleep(p.life, cmp.Or(p.faults[fault{kind: faultDiskSlow}], syncTime)); err != nil {
			return err
		}
		p.state.unsynced = slices.DeleteFunc(p.state.unsynced, func(other *func()) bool { return other == &write })
		write()

		return nil
	})
}

// write changes a file of /run.
func (s storePort) write(change func(*runFiles)) error {
	return s.p.do(func() error {
		change(&s.p.run)

		return nil
	})
}

// writeAtOnce is for the files that the agent writes with a mutex held. A wait would stop the virtual clock.
func (s storePort) writeAtOnce(file *bootFile, data []byte) (err error) {
	s.p.world.locked(func() {
		switch {
		case s.p.isKilled():
			err = errKilled
		case s.p.has(faultDiskReadOnly):
			err = syscall.EROFS
		default:
			*file = bootFile{data, s.p.incarnation}
		}
	})

	return err
}

func (s storePort) readFile(file *bootFile) (data []byte, isSameBoot bool, err error) {
	found, err := read(s.p, func() bootFile { return *file })

	return found.data, found.incarnation == s.p.incarnation, err
}

func (s storePort) LoadBoot() (*store.BootState, error) {
	state := &store.BootState{Incarnation: s.p.incarnation}

	return state, s.p.do(func() error {
		if s.p.run.snapshot == nil {
			return nil
		}
		state.Serial = s.p.run.serial
		state.Events = slices.Clone(s.p.run.events)

		return json.Unmarshal(s.p.run.snapshot, &state.Machine)
	})
}

func (s storePort) Append(events []store.LoggedEvent) error {
	return s.write(func(run *runFiles) { run.events = append(run.events, events...) })
}

func (s storePort) Snapshot(state *store.BootState) error {
	return s.p.do(func() (err error) {
		s.p.run.serial = state.Serial
		s.p.run.events = nil
		s.p.run.snapshot, err = json.Marshal(state.Machine)

		return err
	})
}

func (s storePort) LoadDurable() (*store.DurableState, error) {
	state := &store.DurableState{Qualified: true}
	data, err := read(s.p, func() []byte { return s.p.state.durable })
	if data != nil {
		err = json.Unmarshal(data, state)
	}

	return state, err
}

func (s storePort) SaveDurable(state *store.DurableState) error {
	data, err := json.Marshal(state)
	if err != nil {
		return err
	}

	return s.sync(func() { s.p.state.durable = data })
}

func (s storePort) LoadVote() (*election.State, error) {
	vote, err := read(s.p, func() *election.State { return savedVote(s.p.state.vote) })
	if vote != nil && s.p.world.plant == plantUnreadableVote {
		return nil, syscall.EIO
	}

	return vote, err
}

func (s storePort) SaveVote(state *election.State) error {
	saved := savedVote(state)

	return s.sync(func() { s.p.state.vote = saved })
}

// savedVote returns a copy with the fields that the formats of the vote keep.
func savedVote(state *election.State) *election.State {
	if state == nil {
		return nil
	}
	saved := *state
	saved.Record.Voters = slices.Clone(state.Record.Voters)
	if saved.Record.Version == 0 || saved.Value.Serial == 0 {
		saved.Value = election.Value{}
		saved.Pause = election.PauseTimer{}
	}

	return &saved
}

func (s storePort) ProbeVote() error     { return s.sync(func() {}) }
func (s storePort) SetStandalone() error { return s.sync(func() {}) }

func (s storePort) LoadApplied() (store.AppliedState, error) {
	return read(s.p, func() store.AppliedState { return s.p.state.applied })
}

func (s storePort) SaveApplied(state store.AppliedState) error {
	return s.sync(func() { s.p.state.applied = state })
}

func (s storePort) SaveConfig(c config.Config) error {
	return s.write(func(run *runFiles) {
		run.config = &c
		s.p.noteSettings()
	})
}

func (s storePort) SavePreviousConfig(c *config.Config) error {
	return s.write(func(run *runFiles) { run.previousConfig = c })
}

func (s storePort) LoadConfig() (config.Config, error) { return s.loadConfig(&s.p.run.config) }

func (s storePort) LoadPreviousConfig() (config.Config, error) {
	return s.loadConfig(&s.p.run.previousConfig)
}

func (s storePort) loadConfig(file **config.Config) (config.Config, error) {
	saved, err := read(s.p, func() *config.Config { return *file })
	if saved == nil {
		return config.Config{}, cmp.Or(err, fs.ErrNotExist)
	}

	return *saved, nil
}

func (s storePort) LoadAlerts() ([]byte, bool, error)  { return s.readFile(&s.p.state.alerts) }
func (s storePort) SaveAlerts(data []byte) error       { return s.writeAtOnce(&s.p.state.alerts, data) }
func (s storePort) LoadFencing() ([]byte, bool, error) { return s.readFile(&s.p.state.fencing) }
func (s storePort) SaveFencing(data []byte) error      { return s.writeAtOnce(&s.p.state.fencing, data) }

func (s storePort) LoadUnreported() (files map[string]string, _ error) {
	data, _, err := s.readFile(&s.p.state.unreported)
	if data != nil {
		err = json.Unmarshal(data, &files)
	}

	return files, err
}

func (s storePort) SaveUnreported(files map[string]string) error {
	data, _ := json.Marshal(files) // strings always encode

	return s.writeAtOnce(&s.p.state.unreported, data)
}

func (s storePort) LoadStandby() (map[string]store.Standby, error) {
	return read(s.p, func() map[string]store.Standby { return maps.Clone(s.p.run.standby) })
}

func (s storePort) SaveStandby(components map[string]store.Standby) error {
	return s.write(func(run *runFiles) { run.standby = maps.Clone(components) })
}

// No decision reads the history of runs, so it is not kept.
// No history and no log is kept, and no disk becomes full.
func (storePort) AppendLog([]string) error                  { return nil }
func (storePort) LogDocuments() ([]string, error)           { return nil, nil }
func (storePort) IsRunFull() bool                           { return false }
func (storePort) IsStateFull() bool                         { return false }
func (storePort) SetReserve(bool)                           {}
func (storePort) AppendHistory(store.HistoryEntry) error    { return nil }
func (storePort) History(int) ([]store.HistoryEntry, error) { return nil, nil }
func (storePort) HistoryDocuments(int) ([]string, error)    { return nil, nil }

// leasePort is one of the lease records. The zero record stands for none.
type leasePort struct {
	p      *process
	record *lease.Record
}

func (l leasePort) Last() (lease.Record, error) {
	if err := l.p.enter(); err != nil {
		return lease.Record{}, err
	}
	defer l.p.leave()
	if l.record.Boot == 0 {
		return lease.Record{}, lease.ErrNone
	}

	return *l.record, nil
}

func (l leasePort) Write(record lease.Record) {
	if l.p.enter() != nil {
		return
	}
	defer l.p.leave()
	before := *l.record
	*l.record = record
	if l.record == &l.p.run.lease {
		if record.Term != before.Term {
			l.p.electedAt = l.p.world.now()
		}
		l.p.guard.inspect()
	}
	if record.Held && (!before.Held || before.Until <= l.p.leaseNow()) {
		l.p.world.judge.checkExclusion()
	}
}
