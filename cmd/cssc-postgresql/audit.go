package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// auditInterval separates the audits unless a file changes, failedAuditInterval those that have found an obstacle.
	auditInterval       = 30 * time.Second
	failedAuditInterval = 3 * time.Second
	// auditDelay follows a start or a change, which may be the first of several.
	auditDelay        = 2 * time.Second
	databasesPerAudit = 10

	outdatedText = "an upgrade has replaced the program of the server; run on its node: systemctl try-restart " + mainUnit + " " + spareUnit

	// A session in a template would make CREATE DATABASE wait.
	databasesQuery = `select datname from pg_database where datallowconn and not datistemplate order by 1`
	// findingsQuery returns an empty text if the database has unlogged tables, and one for each thing that this machine lacks for it. A
	// library without a directory may be anywhere in dynamic_library_path.
	findingsQuery = `(select '' from pg_class where relpersistence = 'u' and relkind = 'r' limit 1)
union select format('the library %s is missing (install its package)', file)
  from (select distinct probin from pg_proc) p, pg_config c, replace(probin, '$libdir', setting) given,
    concat(case when given not like '%/%' then setting || '/' end, given) file
  where c.name = 'PKGLIBDIR' and (probin like '%/%' or current_setting('dynamic_library_path') = '$libdir' and probin is not null) and
    (pg_stat_file(file, true)).size is null and (pg_stat_file(file || '.so', true)).size is null
union select format('indexes of %I need version %s of the collation %s, but this machine has %s (install the same C library and ICU)',
    current_database(), wanted, name, actual)
  from (select datcollate, datcollversion, pg_database_collation_actual_version(oid) from pg_database where datname = current_database()
    union select collname::text, collversion, pg_collation_actual_version(oid) from pg_collation
      where oid in (select unnest(indcollation::oid[]) from pg_index) and collversion is not null) c(name, wanted, actual)
  where wanted <> actual
order by 1`
)

// auditor makes the checks that take too long for a sample. Nothing waits for it.
type auditor struct {
	*installation

	// changed has room for one signal that the server or its files have changed.
	changed chan struct{}
	result  atomic.Pointer[audit]

	// noStart is the last verdict of a rehearsal.
	noStart   string
	databases map[string]audit
	// next is the index of the database with which the next audit begins.
	next int
}

// audit is what an audit has found. obstacle prevents a start, or the use of a database.
type audit struct {
	obstacle string
	// unlogged is a database with unlogged tables.
	unlogged string
	// outdated is the process of a server whose program was replaced, if the new one would start.
	outdated int
	// defects are those of profile.Profile. They count only if hasRun is set.
	defects []string
	hasRun  bool
}

func newAuditor(i *installation) *auditor {
	a := &auditor{installation: i, changed: make(chan struct{}, 1), databases: map[string]audit{}}
	a.result.Store(&audit{})

	return a
}

// repeat asks for another audit soon.
func (a *auditor) repeat() {
	async.Wake(a.changed)
}

func (a *auditor) run(ctx context.Context) {
	timer := time.NewTimer(auditInterval)
	for isSoon := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-a.changed:
			if !isSoon {
				timer.Reset(auditDelay)
			}
			isSoon = true
		case <-timer.C:
			found := a.audit(ctx)
			if last := a.result.Swap(&found); found.obstacle != "" && found.obstacle != last.obstacle {
				a.log.WarnContext(ctx, "the server keeps running, but needs a repair", "error", found.obstacle)
			}
			isSoon = false
			timer.Reset(map[bool]time.Duration{true: auditInterval, false: failedAuditInterval}[found.obstacle == ""])
		}
	}
}

// audit finds nothing without a server, whose start then reports for itself.
func (a *auditor) audit(ctx context.Context) audit {
	pid := a.runningServer()
	if pid == 0 {
		return audit{}
	}
	var found audit
	if program, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/exe"); strings.HasSuffix(program, " (deleted)") {
		found.obstacle = outdatedText
	}
	switch err := a.rehearse(ctx, anyPort); {
	case err == nil:
		a.noStart = ""
	case errors.Is(err, errNoStart):
		a.noStart = err.Error()
	case ctx.Err() == nil && a.runningServer() != 0:
		a.log.WarnContext(ctx, "cannot tell whether the server would start again", "error", err)
		found.obstacle = cmp.Or(a.noStart, found.obstacle, a.result.Load().obstacle)
		found.unlogged = a.result.Load().unlogged
		found.defects = a.result.Load().defects
		found.hasRun = true

		return found
	}
	if a.noStart != "" {
		found.obstacle = a.noStart
	} else if found.obstacle != "" {
		found.outdated = pid
	}
	for _, name := range a.visitDatabases(ctx) {
		found.obstacle = cmp.Or(found.obstacle, a.databases[name].obstacle)
		found.unlogged = cmp.Or(found.unlogged, a.databases[name].unlogged)
		found.defects = lists.Union(found.defects, a.databases[name].defects)
	}
	found.hasRun = true

	return found
}

// visitDatabases audits the next ones, and returns the names of all.
func (a *auditor) visitDatabases(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, rehearsalTimeout)
	defer cancel()
	rows, _ := a.askDatabase(ctx, adminDatabase, databasesQuery) // the samples judge the server
	names := slices.Concat(rows...)
	for range min(len(names), databasesPerAudit) {
		a.next = (a.next + 1) % len(names)
		name := names[a.next]
		rows, err := a.askDatabase(ctx, name, findingsQuery)
		findings := slices.Concat(rows...)
		refusal, isRefusal := errors.AsType[*pgconn.PgError](err)
		switch {
		case err == nil && slices.Contains(findings, ""):
			a.databases[name] = audit{unlogged: name, defects: findings[1:]}
		case err == nil:
			a.databases[name] = audit{defects: findings}
		case isRefusal && isDefect(refusal.Code):
			cause := strings.TrimSpace(refusal.Message + ". " + refusal.Detail)
			a.databases[name] = audit{obstacle: "the database " + name + " admits no session: " + cause}
		}
	}

	return names
}

// isDefect reports whether an error is one of the data or the system, such as a missing locale or library.
func isDefect(state string) bool {
	return slices.ContainsFunc([]string{"22", "58", "XX"}, func(class string) bool { return strings.HasPrefix(state, class) })
}

func (i *installation) askDatabase(ctx context.Context, name, statement string) ([][]string, error) {
	connection, err := i.connectLocal(ctx, name, false)
	if err != nil {
		return nil, err
	}
	defer closeConnection(connection)

	return query(ctx, connection, statement)
}
