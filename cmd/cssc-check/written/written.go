// Package written looks for the files that a unit writes. It needs root's view of the system.
package written

import (
	"context"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/linux/process"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

const (
	// Interval is the time between two looks.
	Interval = 3 * time.Second
	// idleSteps is the work of a look at an idle service, for its open files and again for its folders. A step is about one system call.
	// A busy service gets one more step for each stepTime that it has used itself, up to busySteps.
	idleSteps = 300
	busySteps = 20_000
	stepTime  = 25 * time.Microsecond
	// fullSteps is the work of a look that begins anew.
	fullSteps = 200_000
	// settingsInterval is the age at which the settings of a running unit are read again.
	settingsInterval = 5 * time.Minute
	// confirmDelay outlasts a temporary file that is deleted right after its creation.
	confirmDelay = 50 * time.Millisecond
	// namesPerFolder bounds the search of one folder for those of a user, so that a huge one does not use up the steps of all.
	namesPerFolder = 2000
	// maxFolders bounds the folders that a unit's processes can add.
	maxFolders = 256
)

// Watch follows one unit. It is not safe for concurrent use.
type Watch struct {
	// Settings asks systemd about the unit.
	Settings func(context.Context) (serviceunit.Writer, error)
	// Mounts is shared with the other watches.
	Mounts *MountTable

	order  checkwire.DataOrder
	unit   serviceunit.Writer
	readAt time.Time
	// group is that of the last look, when it had used cpuTime. isQuiet means that it has not run since the present pass began.
	group   process.Group
	cpuTime time.Duration
	isQuiet bool
	// runs are the inodes of the control groups of the unit, which each start creates anew.
	runs []uint64

	node localdata.Node
	// since is the start after which a change counts. It follows a restart one pass later, so that the last writes before it count.
	since, nextSince time.Time
	// earlierStart is that of a run which had ended before the first look. Its files may be from before a move to the master's storage.
	earlierStart time.Time
	hasSettings  bool
	// users and folders are those of the unit and of the processes that it has had.
	users, groups []uint32
	folders       []string
	// visited has the writtenBytes of each process at its last visit. One that has written nothing since has saved nothing.
	visited map[int]string

	guests        guests
	open, changed queue
	result        checkwire.DataResult
	// candidates are checked again at the end of the look.
	candidates []string
}

// queue is the rest of a pass. Each step returns its cost, and may add steps.
type queue struct {
	// urgent go before steps, the last one first.
	steps, urgent []func() int
	debt          int
}

func (q *queue) add(step func() int) { q.push(step, false) }

func (q *queue) push(step func() int, isUrgent bool) {
	if isUrgent {
		q.urgent = append(q.urgent, step)
	} else {
		q.steps = append(q.steps, step)
	}
}

func (q *queue) isEmpty() bool { return len(q.steps)+len(q.urgent) == 0 }

func (q *queue) pop() (step func() int) {
	if last := len(q.urgent) - 1; last >= 0 {
		step = q.urgent[last]
		q.urgent = q.urgent[:last]
	} else {
		step = q.steps[0]
		q.steps = q.steps[1:]
	}

	return step
}

func (q *queue) run(ctx context.Context, budget int) {
	q.debt -= budget
	for q.debt < 0 && !q.isEmpty() && ctx.Err() == nil {
		cost := q.pop()()
		q.debt += cost
	}
	q.debt = max(q.debt, 0)
}

// Look continues the search by a bounded amount of work. With isFull it begins anew, and goes through all but the largest folders.
func (w *Watch) Look(ctx context.Context, order checkwire.DataOrder, isFull bool) (checkwire.DataResult, error) {
	before := w.runs
	usedBefore := w.cpuTime
	w.findGroup()
	isRestarted := !slices.Equal(before, w.runs) || w.unit.IsPreparing
	isNew := isFull || isRestarted || time.Since(w.readAt) >= settingsInterval
	w.order = order
	w.node.Folders = order.Folders
	w.node.Pools = order.Pools
	if isNew {
		if err := w.readSettings(ctx); err != nil || w.unit.IsPreparing {
			return checkwire.DataResult{}, err
		}
	}
	w.cpuTime = w.group.CPUTime()
	defer func(at time.Time) { w.guests.lookedAt = at }(time.Now())
	w.isQuiet = w.isQuiet && !isNew && w.cpuTime == usedBefore && (w.cpuTime > 0 || len(w.group) == 0)
	isDone := w.isQuiet && !w.guests.isDue && w.open.isEmpty() && w.changed.isEmpty()
	mayHaveMoved := order.Known != "" && w.isOfFormerRun()
	if isDone || !isNew && !mayHaveMoved && w.result.File != "" && isRegular(w.result.File) {
		return w.result, nil
	}
	if err := w.readMounts(); err != nil {
		return checkwire.DataResult{}, err
	}
	budget := min(idleSteps+int(max(w.cpuTime-usedBefore, 0)/stepTime), busySteps)
	if isFull || isRestarted {
		budget = fullSteps
		w.open = queue{}
		w.changed = queue{}
		w.result = checkwire.DataResult{}
		w.guests.isDue = w.guests.hasAny
	}
	w.search(ctx, budget, isNew)
	result := w.result
	if w.isOfFormerRun() { // its files are those from before a move, so only the next pass can tell whether all have moved
		result.HasMoved = false
		w.isQuiet = false
	}

	return result, ctx.Err()
}

// isOfFormerRun reports whether the present pass counts the changes from before the last restart.
func (w *Watch) isOfFormerRun() bool { return !w.since.Equal(w.nextSince) }

func (w *Watch) search(ctx context.Context, budget int, isNew bool) {
	w.result.File = ""
	w.result.ReadsTerm = w.unit.ReadsTerm
	w.candidates = nil
	beginsBoth := w.open.isEmpty() && w.changed.isEmpty()
	users := len(w.users) + len(w.groups)
	if w.open.isEmpty() && !w.isQuiet {
		w.beginProcesses()
	}
	w.open.run(ctx, budget)
	if isNew || len(w.users)+len(w.groups) > users {
		w.findUserFolders()
	}
	w.guests.look(w.group, w.unit.Started)
	if w.changed.isEmpty() && (!w.isQuiet || w.guests.isDue) {
		w.beginFolders()
	}
	w.changed.run(ctx, budget)
	w.isQuiet = w.isQuiet || beginsBoth
	if known := w.order.Known; known != "" && w.unit.IsActive && w.storageBehindLinks(known) == localdata.Moving {
		w.result.HasMoved = true
	}
	if len(w.candidates) > 0 && async.Sleep(ctx, confirmDelay) {
		w.result.File, _ = lists.Find(w.candidates, isRegular)
		w.isQuiet = false
	}
}

func (w *Watch) findGroup() {
	w.group = process.Group{}
	w.runs = nil
	for _, folder := range w.unit.Groups {
		var info syscall.Stat_t
		if syscall.Stat(folder, &info) == nil && info.Nlink == 2 { // it has no group below it, so its files need not be listed
			w.runs = append(w.runs, info.Ino)
			w.group[info.Ino] = folder

			continue
		}
		for inode, path := range process.FindGroup(folder) {
			w.group[inode] = path
			if path == folder {
				w.runs = append(w.runs, inode)
			}
		}
	}
}

// readSameRun reads again if the unit has started meanwhile, as it does in each promote. Otherwise the settings would show it as stopped,
// and no change of its groups would be left to correct that.
func (w *Watch) readSameRun(ctx context.Context) (serviceunit.Writer, error) {
	for {
		before := w.runs
		unit, err := w.Settings(ctx)
		if err != nil {
			return unit, err
		}
		w.unit.Groups = unit.Groups
		w.findGroup()
		if slices.Equal(before, w.runs) {
			return unit, nil
		}
	}
}

func (w *Watch) readSettings(ctx context.Context) error {
	unit, err := w.readSameRun(ctx)
	if err != nil {
		w.readAt = time.Time{}

		return err
	}
	if !w.hasSettings && !unit.IsActive && (!w.order.CountsLastRun || w.hasMovingStorage()) {
		w.earlierStart = unit.Started
	}
	if unit.Started.Equal(w.earlierStart) {
		unit.Started = time.Time{}
	}
	w.hasSettings = true
	w.unit = unit
	w.readAt = time.Now()
	w.visited = nil
	w.users = lists.AppendNew(w.users, lists.FilterMap(unit.Users, userID)...) // the processes show a user that /etc/passwd lacks
	for _, folder := range unit.Folders {
		w.addFolder(folder)
	}

	return nil
}

func (w *Watch) hasMovingStorage() bool {
	isMoving := func(mount localdata.Mount) bool { return w.node.StorageOf(mount.Folder) == localdata.Moving }

	return len(w.order.Folders)+len(w.order.Pools) > 0 || w.readMounts() != nil || slices.ContainsFunc(w.node.Mounts, isMoving)
}

func (w *Watch) readMounts() (err error) {
	w.node.Mounts, err = w.Mounts.read()

	return err
}

func (w *Watch) addFolder(folder string) {
	if !w.unit.IsClient && folder != "" && !localdata.IsCommon(folder) && localdata.MayHaveData(folder) && len(w.folders) < maxFolders {
		w.folders = lists.AppendNew(w.folders, folder)
	}
}

// findUserFolders also finds single files, such as the image of a disk. It leaves out root, whose folders are those of the whole
// system, and postgres, which PgBouncer shares with the database. The database itself shows by its working directory.
func (w *Watch) findUserFolders() {
	postgres, hasPostgres := userID("postgres")
	users := lists.Filter(w.users, func(id uint32) bool { return id != 0 && (!hasPostgres || id != postgres) })
	isTheirs := func(info fs.FileInfo) bool {
		const groupWrites = 0o020
		stat, _ := info.Sys().(*syscall.Stat_t)

		return slices.Contains(users, stat.Uid) || info.Mode()&groupWrites != 0 && stat.Gid != 0 && slices.Contains(w.groups, stat.Gid)
	}
	if len(users) == 0 {
		return
	}
	left := busySteps
	var visit func(folder string, depth int)
	visit = func(folder string, depth int) {
		left--
		if left < 0 || !localdata.MayHaveData(folder) || w.node.StorageOf(folder) != localdata.Local {
			return
		}
		if info, err := os.Lstat(folder); err == nil && (info.IsDir() || info.Mode().IsRegular()) && isTheirs(info) {
			w.addFolder(folder)
		} else if err == nil && info.IsDir() && depth > 0 {
			for _, name := range readSomeNames(folder, namesPerFolder) {
				visit(folder+"/"+name, depth-1)
			}
		}
	}
	for _, root := range localdata.UserRoots() {
		visit(w.resolve(root), 2)
	}
}

// resolve follows symbolic links, but touches no storage that moves: that could hang, or keep it from being unmounted.
func (w *Watch) resolve(path string) string {
	const maxLinks = 16
	resolved := "/"
	rest := strings.Split(path, "/")
	for links := 0; len(rest) > 0 && links < maxLinks; {
		parent := resolved
		resolved = filepath.Join(parent, rest[0])
		rest = rest[1:]
		if w.node.StorageOf(resolved) == localdata.Moving {
			break
		}
		if target, err := os.Readlink(resolved); err == nil {
			links++
			resolved = parent
			rest = append(strings.Split(target, "/"), rest...)
			if filepath.IsAbs(target) {
				resolved = "/"
			}
		}
	}

	return filepath.Join(append([]string{resolved}, rest...)...)
}

func (w *Watch) storageBehindLinks(path string) localdata.Storage {
	return w.node.StorageOf(w.resolve(path))
}

func (w *Watch) addCandidate(path string) {
	const maxCandidates = 16
	if len(w.candidates) < maxCandidates {
		w.candidates = append(w.candidates, path)
	} else {
		w.open = queue{}
		w.changed = queue{}
	}
}

func isRegular(path string) bool {
	info, err := os.Lstat(path)

	return err == nil && hasContent(info)
}

// hasContent leaves out an empty file, which is a lock or a mark.
func hasContent(info fs.FileInfo) bool { return info.Mode().IsRegular() && info.Size() > 0 }

func owner(info fs.FileInfo) uint32 {
	stat, _ := info.Sys().(*syscall.Stat_t)

	return stat.Uid
}

func userID(name string) (_ uint32, isKnown bool) {
	if found, err := user.Lookup(name); err == nil {
		name = found.Uid
	}
	id, err := strconv.ParseUint(name, 10, 32)

	return uint32(id), err == nil
}
