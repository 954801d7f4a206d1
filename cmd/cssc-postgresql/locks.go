package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/process"
)

// A lock on a system catalog can hold up this program while clients commit. A statement then ends by its lock_timeout. A login
// waits before that setting applies, and only the title of its process shows it.

var errLoginLocked = errors.New("the login waits for a lock on a system catalog")

func isLocked(err error) bool {
	const lockNotAvailable = "55P03"

	return errorCode(err) == lockNotAvailable || errors.Is(err, errLoginLocked)
}

// logIn gives up a login that waits for a lock. Its process keeps a connection slot until the lock ends, so no second one is begun.
// session is how the title of that process names it.
func (i *installation) logIn(ctx context.Context, settings *pgconn.Config, session string) (*pgconn.PgConn, error) {
	isWaiting := func(pid int) bool {
		_, activity, _ := strings.Cut(commandLine(pid), " "+session+" [local] ")

		return (activity == "startup waiting" || activity == "authentication waiting") && !process.Inspect(pid).IsStopped
	}
	if i.lockedLogins == nil { // a command may wait
		return pgconn.ConnectConfig(ctx, settings)
	}
	last, _ := i.lockedLogins.Load(session)
	if pid, ok := last.(int); ok && isWaiting(pid) {
		return nil, errLoginLocked
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for async.Sleep(ctx, i.HangTimeout/looksPerTimeout) {
			if waiting := lists.Filter(processesIn(i.cgroup), isWaiting); len(waiting) > 0 {
				i.lockedLogins.Store(session, waiting[0])
				cancel(errLoginLocked)
			}
		}
	}()
	connection, err := pgconn.ConnectConfig(ctx, settings)
	if err != nil && errors.Is(context.Cause(ctx), errLoginLocked) {
		return nil, errLoginLocked
	}

	return connection, err
}

// longestWait returns for how long the calls in a row have found a process in the same wait, for the disk or for a standby. Clients
// may cancel their waits, so the absence of a standby that commits need counts as one too.
func (s *server) longestWait() (longest time.Duration) {
	before := s.waits
	missing := len(s.settings.WaitFor)
	awaitsStandby := regexp.MustCompile(` waiting for \w+/\w+$`)
	servesStandby := regexp.MustCompile(` walsender ` + roleName + ` \S+ (streaming|START_REPLICATION)`)
	s.waits = map[string]time.Time{}
	note := func(wait string) {
		s.waits[wait] = cmp.Or(before[wait], time.Now())
		longest = max(longest, time.Since(s.waits[wait]))
	}
	for _, pid := range s.childrenOf(s.process.Pid) {
		state := process.Inspect(pid)
		title := commandLine(pid)
		if state.WaitsForDisk || awaitsStandby.MatchString(title) {
			note(fmt.Sprint(pid, state.Ticks, title))
		}
		if servesStandby.MatchString(title) {
			missing--
		}
	}
	if missing > 0 {
		note("standby")
	}

	return longest
}
