package written

import (
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/localdata"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

const (
	// maxPeriods bounds guests.periods.
	maxPeriods = 64
	// workerAge outlasts a session that waits for a name server, and the delivery after it.
	workerAge = time.Minute
	// firstPerson is the lowest ID of a user who is no daemon.
	firstPerson = 1000
)

// guests follows the short processes that a process of root starts as other users, as servers for mail and files do. A look seldom meets
// one. So a user's file counts if it has changed while one has run, unless that user has a process outside the unit.
type guests struct {
	// reaped has the page faults of the ended children of each process that can change its user.
	reaped map[string]string
	// seenAfter has for each process of the last look the time of the look before its first one. hasAny means that a child has ended
	// while all workers have stayed. Until then, the children are taken for workers, which a web server replaces while others write
	// users' files.
	seenAfter map[int]time.Time
	hasAny    bool
	// hasLogins is set for an SSH server. Its children move to the scopes of their logins, so their users always have a process outside.
	hasLogins bool
	// periods are the times around the end of a child. isDue means that the last pass has begun before the end of the last one.
	periods  []period
	isDue    bool
	lookedAt time.Time
	// outsideAt is when each user was last seen with a process outside the unit. usersReadAt is when those were read.
	outsideAt   map[uint32]time.Time
	usersReadAt time.Time
}

type period struct{ from, to time.Time }

func (g *guests) addParent(dir string) {
	if g.reaped == nil {
		g.reaped = map[string]string{}
	}
	if _, isKnown := g.reaped[dir]; !isKnown {
		g.reaped[dir] = "0"
	}
}

// look adds the time since the last look to the periods, if a child has ended. The first look may come just after the unit's start.
func (g *guests) look(group process.Group, started time.Time) {
	if len(g.reaped) == 0 {
		return
	}
	if g.lookedAt.IsZero() && time.Since(started) < 2*Interval {
		g.lookedAt = started
	}
	const childFaults = 8 // counted from the field after the name
	hasReaped := false
	for dir, before := range g.reaped {
		stat, _ := os.ReadFile(dir + "/stat")
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if len(fields) <= childFaults {
			delete(g.reaped, dir)
		} else if fields[childFaults] != before {
			g.reaped[dir] = fields[childFaults]
			hasReaped = true
		}
	}
	pids, _ := group.Processes()
	hasLostWorker := g.followProcesses(pids, time.Now())
	if hasReaped && !g.lookedAt.IsZero() {
		g.hasAny = g.hasAny || !hasLostWorker
		// The child may have written before the last look, or have left the work to a child of its own.
		g.addPeriod(period{g.lookedAt.Add(-Interval), time.Now().Add(Interval)})
	}
	g.isDue = g.isDue || g.hasAny && g.lookedAt.Before(g.periods[len(g.periods)-1].to)
}

// followProcesses reports whether a worker has ended: a process that has outlasted workerAge, or the first two looks at the running
// unit. A look may meet a short child by chance, so being seen makes none.
func (g *guests) followProcesses(pids []int, now time.Time) (hasLostWorker bool) {
	before := g.seenAfter
	g.seenAfter = make(map[int]time.Time, len(pids))
	appeared := g.lookedAt
	if before == nil {
		appeared = now.Add(Interval*3/2 - workerAge)
	}
	for _, pid := range pids {
		at, isKnown := before[pid]
		if !isKnown {
			at = appeared
		}
		g.seenAfter[pid] = at
		delete(before, pid)
	}
	for _, at := range before {
		hasLostWorker = hasLostWorker || now.Sub(at) > workerAge
	}

	return hasLostWorker
}

func (g *guests) addPeriod(next period) {
	if last := len(g.periods) - 1; last >= 0 && !g.periods[last].to.Before(next.from) {
		g.periods[last].to = next.to
	} else {
		g.periods = append(g.periods[max(len(g.periods)-maxPeriods, 0):], next)
	}
}

func (w *Watch) beginGuests() {
	for _, root := range localdata.GuestRoots() {
		w.changed.add(func() int { return w.visit(w.resolve(root), w.isWrittenByGuest) })
	}
}

func (w *Watch) isWrittenByGuest(info fs.FileInfo) bool {
	at := changeTime(info)
	g := &w.guests
	if g.hasLogins {
		return owner(info) >= firstPerson
	}
	isDuring := func(p period) bool { return at.After(p.from) && at.Before(p.to) }
	if owner(info) == 0 || !slices.ContainsFunc(g.periods, isDuring) {
		return false
	}
	if g.usersReadAt.Before(at) && g.outsideAt[owner(info)].Before(at) {
		w.readOutsideUsers()
	}

	return g.outsideAt[owner(info)].Before(at)
}

func (w *Watch) readOutsideUsers() {
	g := &w.guests
	if g.outsideAt == nil {
		g.outsideAt = map[uint32]time.Time{}
	}
	g.usersReadAt = time.Now()
	own, _ := w.group.Processes()
	for _, name := range readNames("/proc") {
		if pid, err := strconv.Atoi(name); err == nil && !slices.Contains(own, pid) {
			if info, err := os.Lstat("/proc/" + name); err == nil {
				g.outsideAt[owner(info)] = g.usersReadAt
			}
		}
	}
}
