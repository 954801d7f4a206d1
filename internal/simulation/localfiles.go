package simulation

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// noticeTime is how long before a fault a file must have been saved.
const noticeTime = 10 * time.Second

// localFiles is what the judge knows about the files of one service.
type localFiles struct {
	service string
	// writesAlways and writesAtStop are its habits on every node.
	writesAlways, writesAtStop bool
	// owed is the file without which it must not run, or nil.
	owed *savedFile
	// holders are the machines on which cssc may keep it. One that has lost its state since is nil.
	holders []*machine
	// steadySince is the time since which a master could have brought the cluster state up to date.
	steadySince time.Duration
	// isWaived reports that the operator may have deleted its in-sync set, isDeleted that this has succeeded.
	isWaived, isDeleted bool
	// deletedIn is the epoch of that deletion. A statement may bring back a cluster state from before it.
	deletedIn int
}

// savedFile is the first one that a run of a service has saved.
type savedFile struct {
	unit *unit
	// since is the time of the save, or of the last fault that has kept cssc from recording it. isLate reports such a fault.
	since  time.Duration
	isLate bool
	epoch  int
}

func (f *savedFile) isDue() bool { return f.unit.system.world.now() >= f.since+noticeTime }

// filesOf returns nil for a unit that never writes.
func (j *judge) filesOf(service string) *localFiles {
	if i := slices.IndexFunc(j.files, func(f *localFiles) bool { return f.service == service }); i >= 0 {
		return j.files[i]
	}

	return nil
}

// write performs the step of that name.
func (m *machine) write(step history.Step) {
	j := &m.world.judge
	service := step.Option("unit")
	if j.filesOf(service) == nil {
		j.files = append(j.files, &localFiles{service: service})
	}
	files := j.filesOf(service)
	files.writesAlways = files.writesAlways || step.Has("always")
	files.writesAtStop = files.writesAtStop || step.Has("at-stop")
	if m.isRunning() && step.Has("once") && m.system.systemd.unit(unitOf(service)).works() {
		m.system.systemd.unit(unitOf(service)).save()
	}
}

// saveAtStop precedes the end of a stop.
func (u *unit) saveAtStop() {
	if files := u.system.world.judge.filesOf(u.short); files != nil && files.writesAtStop && !u.isKilled && !u.isHung {
		u.save()
	}
}

func (u *unit) save() {
	m := u.system.machine
	j := &u.system.world.judge
	files := j.filesOf(u.short)
	if u.savedAt <= u.startedAt {
		m.world.log("%s: %s saves a file", m.name, u.name)
	}
	u.savedAt = m.world.now()
	u.system.followFiles()
	if !slices.Contains(files.holders, m) && (u.isOfMaster || isObserved(j.reference(), u.short)) {
		files.holders = append(files.holders, m)
	}
	if files.owed == nil && u.isOfMaster && m.hasLease() {
		files.owed = &savedFile{unit: u, since: m.world.now(), epoch: j.ledger.epoch}
		j.followOwed(files)
	}
}

// isObserved reports whether the settings leave the files of a service to cssc.
func isObserved(settings history.Settings, service string) bool {
	return settings.Role(service) == "master" && settings["data"] != service
}

// followFiles lets the services write, and brings the judge's knowledge up to date.
func (j *judge) followFiles() {
	for _, files := range j.files {
		for _, m := range j.world.machines {
			if m.isRunning() && files.writesAlways && m.system.systemd.unit(unitOf(files.service)).works() {
				m.system.systemd.unit(unitOf(files.service)).save()
			}
		}
		j.followOwed(files)
		j.followHolders(files)
	}
}

// followOwed ends the debt if the operator has accepted the loss. A fault just after the save postpones it while the run lasts.
func (j *judge) followOwed(files *localFiles) {
	if files == nil || files.owed == nil {
		return
	}
	f := files.owed
	isAccepted := func(m *machine) bool { return m.settings() != nil && !isObserved(m.settings(), files.service) }
	switch u := f.unit; {
	case files.isWaived, j.world.find(isAccepted) != nil:
		files.owed = nil
	case f.isDue():
	case u.watch == nil && u.savedAt <= u.startedAt: // no later look finds a file from before the last start
		files.owed = nil
	case !j.hindersRecord(u.system):
		if f.isLate && !u.system.hasLease() {
			files.owed = nil
		}
	case u.system.isOver() || u.savedAt <= u.startedAt || !u.isRunning():
		files.owed = nil
	default:
		f.since = j.world.now()
		f.isLate = true
	}
}

// hindersRecord reports whether a fault keeps the master from telling the cluster about a file. A restart of a program is none.
func (j *judge) hindersRecord(s *system) bool {
	m := s.machine
	settings := s.run.settings
	eligible := slices.DeleteFunc(settings.Nodes(), func(node string) bool { return !settings.IsEligible(node) })
	if m.isStruckDown || s.stopsUnattended || m.has(faultAgentStopped) || m.has(faultBlindChecker) || !m.hasGoodDisk() || m.isLossy() ||
		len(eligible) < 2 {
		return true
	}
	if s.isOver() || s.isStopping {
		return j.node(m).lostMajorityAt+j.calmTime() > j.world.now() && !s.isStopping
	}
	isUnheard := settings.Has("available") && j.world.find(func(other *machine) bool { return other != m && other.worksWith(m) }) == nil
	// The master of a pair with fence devices has the majority alone, but its successor takes over with what it has last received.
	isCutOff := settings["two_node"] == "fence" &&
		j.world.find(func(other *machine) bool { return other != m && other.isRunning() && !other.worksWith(m) }) != nil

	return s.process != nil && (!j.hasMajority(m) || isUnheard || isCutOff)
}

// followHolders forgets where the files were, when a master has had the time to record that they no longer count or are its own.
func (j *judge) followHolders(files *localFiles) {
	now := j.world.now()
	master := j.lastMaster
	if master == nil || !master.isMaster() || master.agent() == nil || j.hindersRecord(master.system) || !master.runsServices() ||
		master.system.run.settings.String() != j.reference().String() || j.world.operator.mayBePaused() {
		files.steadySince = now
	}
	switch {
	case now < max(files.steadySince, j.lastStep)+noticeTime:
	case !isObserved(j.reference(), files.service):
		files.holders = nil
		files.isWaived = false
		files.isDeleted = false
	case len(files.holders) > 0 && files.service != history.Exporter:
		files.holders = []*machine{master}
	}
}

// checkFiles follows the start of a service of the master.
func (j *judge) checkFiles(u *unit) {
	m := u.system.machine
	files := j.filesOf(u.short)
	if files == nil {
		return
	}
	if len(files.holders) > 0 && !slices.Contains(files.holders, m) {
		files.holders = append(files.holders, m)
	}
	j.followOwed(files)
	f := files.owed
	if f == nil {
		return
	}
	if f.unit.system.machine == m {
		if f.isLate && !f.isDue() {
			files.owed = nil
		}

		return
	}
	files.owed = nil
	isForgotten := f.epoch != j.ledger.epoch && m.savedState().LocalData[u.name].File == ""
	if (f.isDue() || !f.isLate) && !j.hasAcceptedLoss(f.since) && !j.limit("older-state", isForgotten) {
		j.fail(InvariantNothingLost, "lost:file", m, "runs %s without the file that it has saved on %s", u.name, f.unit.system.name)
	}
}

func (j *judge) hasAcceptedLoss(since time.Duration) bool {
	return slices.ContainsFunc(j.world.operator.orders, func(o *order) bool {
		return (o.step.Has("accept-data-loss") || o.step.Has("last-resort")) && (o.end == 0 || o.end+commandTime > since)
	})
}

// noteLostFiles follows the loss of a machine's state, after which no in-sync set lists it.
func (j *judge) noteLostFiles(m *machine, hasLostData bool) {
	for _, files := range j.files {
		if i := slices.Index(files.holders, m); i >= 0 {
			files.holders[i] = nil
		}
		if f := files.owed; f != nil && f.unit.system.machine == m && (hasLostData || !f.isDue()) {
			files.owed = nil
		}
	}
}

func (f *localFiles) mayHaveSet() bool {
	return f.service != history.Exporter && !f.isDeleted && len(f.holders) > 0
}

// mayLackFiles reports whether cssc may keep a service from the machine.
func (f *localFiles) mayLackFiles(m *machine) bool {
	return slices.ContainsFunc(f.holders, func(holder *machine) bool { return holder != m })
}

// mayBeHeldBack reports whether cssc may keep the role from the machine.
func (j *judge) mayBeHeldBack(m *machine) bool {
	return slices.ContainsFunc(j.files, func(f *localFiles) bool { return f.mayHaveSet() && f.mayLackFiles(m) })
}

// mayHaveFileSet reports whether cssc may keep the role on some machine.
func (j *judge) mayHaveFileSet() bool {
	return slices.ContainsFunc(j.files, (*localFiles).mayHaveSet)
}

// misreportsFiles reports a master that names files which hold nothing, or omits some that do.
func (j *judge) misreportsFiles(m *machine, status *levels.Status) bool {
	if !m.isMaster() || !j.initial.Has("files") || j.hindersRecord(m.system) {
		return false
	}
	isNamed := slices.ContainsFunc(diagnose.Attention(status), func(p levels.Problem) bool {
		return p.Kind == levels.ProblemLocalData && !j.namesOptionalFile(p)
	})
	isOwed := func(f *localFiles) bool {
		return f.service != history.Exporter && f.owed != nil && f.owed.isDue() && f.owed.epoch == j.ledger.epoch
	}

	isBack := func(f *localFiles) bool {
		return f.isDeleted && f.deletedIn != j.ledger.epoch && len(m.savedState().InSync[agreed.LocalSet(unitOf(f.service))].Nodes()) > 0
	}
	if isNamed {
		return !j.mayHaveFileSet() && !j.limit("older-state", slices.ContainsFunc(j.files, isBack))
	}

	return slices.ContainsFunc(j.files, isOwed)
}

// namesOptionalFile reports whether a problem truly says that the optional service has left a file on a machine.
func (j *judge) namesOptionalFile(problem levels.Problem) bool {
	files := j.filesOf(history.Exporter)

	return files != nil && problem.Unit == unitOf(history.Exporter) && slices.ContainsFunc(files.holders, func(holder *machine) bool {
		return holder == nil || strings.Contains(problem.Text, " on "+holder.name+" just before a failover")
	})
}

// lacksOptional reports whether a master does not run the optional service, although no other machine has files of it.
func (j *judge) lacksOptional(m *machine) bool {
	files := j.filesOf(history.Exporter)
	u := m.system.systemd.unit(unitOf(history.Exporter))

	return m.hasLease() && m.settings().Has(history.Exporter) && (files == nil || !files.mayLackFiles(m)) &&
		u != nil && !u.isActive() && !u.isStoppedByHand
}

// deleteFileSet is "cssc insync delete files:UNIT".
func (s shell) deleteFileSet(ctx context.Context, service string) error {
	files := s.world.judge.filesOf(service)
	if files == nil || service == history.Exporter {
		return levels.ErrInvalid
	}
	set := agreed.LocalSet(unitOf(service))
	wasWaived := files.isWaived
	hadSet := len(s.process.savedState().InSync[set].Nodes()) > 0
	change := levels.InSyncChange{Verb: levels.InSyncDelete, Component: set, Term: s.process.run.term, By: requester}
	files.isWaived = true
	err := s.call(func() error {
		_, err := s.process.agent.ChangeInSync(ctx, change)

		return err
	})
	files.isWaived = wasWaived || !hadNoEffect(err)
	if err == nil && hadSet && !s.world.judge.ever["available"] {
		files.isDeleted = true
		files.deletedIn = s.world.judge.ledger.epoch
	}

	return err
}
