package main

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// pingInterval separates the new connections that show whether the postmaster still accepts clients.
	pingInterval  = 2 * time.Second
	adminDatabase = "postgres"

	// A sample calls the functions behind the views, which would lock pg_authid and pg_database. So it runs from the caches of its session.
	stateQuery = `select pg_is_in_recovery(),
  case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_flush_lsn() end, pg_last_wal_receive_lsn(),
  exists (select from pg_stat_wal_receiver where status = 'streaming'),
  case when pg_is_in_recovery() then pg_get_wal_replay_pause_state() end,
  exists (select from pg_stat_get_activity(null) where backend_type = 'startup' and
    (wait_event_type in ('Lock', 'BufferPin') or
     wait_event in ('BufferCleanup', 'RecoveryConflictSnapshot', 'RecoveryConflictTablespace'))),
  exists (select from pg_stat_get_activity(null) where wait_event = 'ArchiveCommand'),
  exists (select from pg_stat_get_activity(null) where backend_type = 'startup' and wait_event = 'RecoveryWalStream'),
  exists (select from pg_stat_get_activity(null) where wait_event_type in ('IO', 'LWLock')),
  current_setting('synchronous_standby_names') = '' and exists (select from pg_stat_get_activity(null) where wait_event = 'SyncRep'),
  exists (select from pg_stat_get_activity(null) where wait_event = 'RestoreCommand')`
	endReadersStatement = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type = 'client backend' and xact_start is not null and pid <> pg_backend_pid()`
	// A standby on an abandoned timeline reports positions that it did not get from this primary, hence the limit.
	standbysQuery = `select slot_name, application_name, least(flush_lsn, sent_lsn), least(coalesce(replay_lsn, '0/0'), sent_lsn)
  from pg_stat_get_wal_senders() w join pg_stat_get_activity(null) a using (pid) join pg_get_replication_slots() on active_pid = pid
  where w.state in ('catchup', 'streaming') and flush_lsn is not null and sent_lsn is not null`
	heartbeatStatement = `select pg_logical_emit_message(true, 'cssc', '')`

	//nolint:dupword // SQL
	roleStatement = `do $$ begin
  if not exists (select from pg_roles where rolname = 'cssc') then create role cssc; end if;
end $$;
alter role cssc login replication password '%s';
grant pg_checkpoint, pg_read_all_settings to cssc;
grant connect on database postgres to cssc;
grant execute on function pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
  pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) to cssc`
	roleQuery = `select rolpassword from pg_authid
  where rolname = 'cssc' and rolcanlogin and rolreplication and has_database_privilege(oid, 'postgres', 'connect')`
)

var errNoData = errors.New("the data directory has lost its files")

// query runs statements and returns the rows of the last one as texts. A null value is empty.
func query(ctx context.Context, connection *pgconn.PgConn, statements string) ([][]string, error) {
	results, err := connection.Exec(ctx, statements).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	var rows [][]string
	for _, values := range results[len(results)-1].Rows {
		rows = append(rows, lists.Map(values, func(value []byte) string { return string(value) }))
	}

	return rows, nil
}

// queryRow returns the only row of a result, which has at least the given number of columns.
func queryRow(ctx context.Context, connection *pgconn.PgConn, statements string, columns int) ([]string, error) {
	rows, err := query(ctx, connection, statements)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 || len(rows[0]) < columns {
		return nil, fmt.Errorf("unexpected result of %.30q: %q", statements, rows)
	}

	return rows[0], nil
}

func closeConnection(connection *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), quitTimeout)
	defer cancel()
	_ = connection.Close(ctx) // the server ends the session in any case
}

// connectLocal connects to a database as the superuser. Its commits wait for no standby, and no timeout of the user's applies.
func (i *installation) connectLocal(ctx context.Context, name string, isReplication bool) (*pgconn.PgConn, error) {
	directory := i.lockFileLine(socketLine)
	if directory == "" {
		return nil, errors.New("the server has no Unix socket")
	}
	settings, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%d user=%s dbname=%s", quote(directory), i.Port, ownerName, quote(name)))
	if err != nil {
		return nil, err
	}
	settings.RuntimeParams = map[string]string{
		"application_name": "cssc-postgresql", "replication": strconv.FormatBool(isReplication), "search_path": "pg_catalog",
		"synchronous_commit": "local", "statement_timeout": "0", "idle_session_timeout": "0", "default_transaction_read_only": "off",
		"default_transaction_isolation": "read committed", "log_statement": "none", "log_min_error_statement": "fatal",
		"lock_timeout": strconv.FormatInt((i.HangTimeout / looksPerTimeout).Milliseconds(), 10),
	}
	settings.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) { // as the owner, for peer authentication
		return asOwner(&i.owner, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, network, address) })
	}
	if isReplication {
		return i.logIn(ctx, settings, "walsender "+ownerName)
	}

	return i.logIn(ctx, settings, ownerName+" "+name)
}

func (s *server) disconnect() {
	if s.connection != nil {
		closeConnection(s.connection)
		s.connection = nil
	}
}

// connect opens the lasting connection, or from time to time checks that a new one gets an answer.
func (s *server) connect(ctx context.Context) error {
	if s.connection != nil && s.connection.IsClosed() {
		s.connection = nil
	}
	if s.connection != nil && time.Since(s.pingedAt) < pingInterval {
		return nil
	}
	connection, err := s.connectLocal(ctx, adminDatabase, false)
	switch {
	case s.connection == nil:
		s.connection = connection
	case err == nil:
		closeConnection(connection)
	case isBusy(err): // a smart shutdown waits for all sessions
		s.disconnect()
	case isLoginRefused(err) || isLocked(err): // clients may have other rules, or their sessions
		err = nil
	}
	if err == nil {
		s.pingedAt = time.Now()
	}

	return err
}

// errorCode returns the SQLSTATE with which the server has answered, or "".
func errorCode(err error) string {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refusal.Code
	}

	return ""
}

// isBusy reports whether the server has answered that it is starting or stopping.
func isBusy(err error) bool {
	const cannotConnectNow = "57P03"

	return errorCode(err) == cannotConnectNow
}

// isRefused reports whether the server has answered with any other error.
func isRefused(err error) bool {
	_, isAnswer := errors.AsType[*pgconn.PgError](err)

	return isAnswer && !isBusy(err) && !isLocked(err)
}

func isLoginRefused(err error) bool {
	const invalidAuthorization, tooManyConnections = "28", "53300"

	return strings.HasPrefix(errorCode(err), invalidAuthorization) || errorCode(err) == tooManyConnections
}

func (s *server) execute(ctx context.Context, statements string) ([][]string, error) {
	if err := s.connect(ctx); err != nil {
		return nil, err
	}

	return query(ctx, s.connection, statements)
}

func (s *server) endReaders(ctx context.Context) error {
	_, err := s.execute(ctx, endReadersStatement)

	return err
}

// observe checks the files last: a standby may be removed only if the primary's data still existed after it had gone.
func (s *server) observe(ctx context.Context, writes bool) (replica.Sample, error) {
	sample, err := s.sample(ctx, writes)
	if hasData, statErr := s.hasData(); statErr != nil {
		return sample, statErr
	} else if !hasData {
		return sample, errNoData
	}
	if err == nil {
		err = s.checkStorage(&sample)
	}

	return sample, err
}

// explain adds to the result of a sample what can be seen of the server without a session.
func (s *server) explain(err error, result *replica.Finished) {
	result.IsStopRequested = isBusy(err) && s.lockFileLine(statusLine) == "stopping" && len(restarters()) == 0 &&
		s.runningServer() == s.process.Pid
	if result.IsLocked = isLocked(err); result.IsLocked {
		result.LongestWait = s.longestWait()
	} else {
		s.waits = nil
	}
}

func (s *server) sample(ctx context.Context, writes bool) (replica.Sample, error) {
	const columns, pageSize = 11, 8192
	var sample replica.Sample
	if s.readFileTimes() != s.fileTimes { // the login may depend on it
		s.auditor.repeat()
		s.refreshUserFiles(ctx)
		async.Wake(s.comparer.changed)
		_ = s.loadRestoreCommand(ctx) // the last valid one stays, and the audit reports the error
	}
	if err := s.connect(ctx); err != nil {
		return sample, err
	}
	err := errors.Join(s.checkUserFiles(ctx), s.checkRisks(ctx))
	if err != nil && ctx.Err() == nil && !isLocked(err) { // no fault of the server
		s.log.WarnContext(ctx, "cannot check the configuration files", "error", err)
	}
	row, err := queryRow(ctx, s.connection, stateQuery, columns)
	if err != nil {
		return sample, err
	}
	sample = replica.Sample{IsPrimary: row[0] == "f", Position: parseLSN(row[1]), IsStreaming: row[3] == "t", Note: s.risks.note}
	sample.UnreadFor = s.testReads(ctx)
	sample.IsOutdated = s.auditor.result.Load().outdated == s.process.Pid
	s.noteRole(&sample)
	if !sample.IsPrimary {
		sample.NeedsRestart = row[4] == "paused" && s.needsHigherLimits(ctx)
		sample.IsBlocked = row[5] == "t"
		sample.Received = parseLSN(row[2])
		// A primary also flushes whole pages, whose last record is incomplete. It may stay so while the primary is idle.
		sample.Visible = sample.Position
		if row[7] == "t" && sample.Received%pageSize == 0 {
			sample.Visible = max(sample.Position, sample.Received)
		}
		if row[10] == "t" {
			sample.Note = joinNotes("the replay waits for restore_command", sample.Note)
		}
		sample.Obstacle, err = s.unreadySlot(ctx)

		return sample, err
	}
	sample.Note = joinNotes(s.primaryLosses(), sample.Note)
	sample.Obstacle = s.risks.ofPrimary
	sample.WaitsForReplay = s.risks.waitsForReplay
	sample.Archive = s.risks.archive
	sample.Archive.IsBusy = row[6] == "t"
	sample.IsWaiting = row[8] == "t"
	sample.AwaitsNobody = row[9] == "t"
	if sample.IsShortOfSpace, err = s.isShortOfSpace(ctx); err != nil {
		return sample, err
	}
	if sample.Standbys, err = s.standbys(ctx); err == nil && writes {
		_, err = query(ctx, s.connection, heartbeatStatement)
	}

	return sample, err
}

// noteRole tells the comparer what a sample has shown.
func (s *server) noteRole(sample *replica.Sample) {
	role := serverRole{isPrimary: sample.IsPrimary, isArchiveDown: s.risks.isArchiveDown}
	if sample.IsStreaming {
		role.upstream = s.upstream
	}
	if before := s.comparer.role.Swap(&role); before == nil || *before != role {
		async.Wake(s.comparer.changed)
	}
}

func (s *server) standbys(ctx context.Context) (map[string]replica.Standby, error) {
	rows, err := query(ctx, s.connection, standbysQuery)
	standbys := map[string]replica.Standby{}
	_, hosts := s.agent.Hosts()
	for _, row := range rows {
		for node := range hosts {
			if row[0] == slotName(node) && row[1] == standbyName(node, s.settings.Origin) {
				standbys[node] = replica.Standby{Flushed: parseLSN(row[2]), Replayed: parseLSN(row[3])}
			}
		}
	}

	return standbys, err
}

func (s *server) needsHigherLimits(ctx context.Context) bool {
	c, _ := s.control(ctx) // the next sample tries again
	for field, limit := range s.limits {
		if needed, _ := strconv.Atoi(c[field]); needed > limit {
			return true
		}
	}

	return false
}

// barrier returns a position beyond every commit that was acknowledged under earlier settings. A new connection that shows the
// settings proves that the postmaster has signaled all processes. Backends begin to wait only when the checkpointer has
// reloaded, which it does between two checkpoints at the latest.
func (i *installation) barrier(ctx context.Context, settings replica.Settings) (replica.LSN, error) {
	connection, err := i.connectLocal(ctx, adminDatabase, false)
	if err != nil {
		return 0, err
	}
	defer closeConnection(connection)
	row, err := queryRow(ctx, connection, "show synchronous_standby_names", 1)
	if err != nil {
		return 0, err
	}
	if row[0] != standbyNames(&settings) {
		return 0, fmt.Errorf("the server has not loaded its settings: synchronous_standby_names is %q", row[0])
	}
	//nolint:dupword // see above
	if row, err = queryRow(ctx, connection, "checkpoint; checkpoint; select pg_current_wal_flush_lsn()", 1); err != nil {
		return 0, err
	}

	return parseLSN(row[0]), nil
}

// promote does what pg_ctl does, which needs no session. A standby that may lack commits takes them from the archive first.
func (s *server) promote(ctx context.Context, task *replica.Action) error {
	if task.MayLackCommits && s.archiveContinuesLog(ctx) {
		if err := s.limitRestore(allSegments, ""); err != nil {
			s.log.WarnContext(ctx, "cannot replay the archive before the promotion", "error", err)
		}
	}
	if _, err := s.execute(ctx, fmt.Sprintf(reserveStatement, slotList(task.Nodes))); err != nil {
		s.log.WarnContext(ctx, "cannot keep the log for the other nodes, so they may need a new copy", "error", err)
	}
	if err := s.reserveTimelines(ctx); err != nil {
		return err
	}
	if err := s.owner.do(func() error { return os.WriteFile(s.path("promote"), nil, privateMode) }); err != nil {
		return err
	}

	return s.process.Signal(syscall.SIGUSR1)
}

// maintainRole creates the role, and undoes a change of its password or its right to connect.
func (s *server) maintainRole(ctx context.Context) error {
	verifier, err := scramVerifier(s.password, s.SystemIdentifier)
	if err != nil {
		return err
	}
	rows, err := s.execute(ctx, roleQuery)
	if err != nil || s.hasRole && len(rows) == 1 && rows[0][0] == verifier {
		return err
	}
	_, err = s.execute(ctx, fmt.Sprintf(roleStatement, verifier))
	s.hasRole = err == nil

	return err
}

func (s *server) maintain(ctx context.Context, peers []string) error {
	if err := s.maintainRole(ctx); err != nil {
		return fmt.Errorf("create the role %s: %w", roleName, err)
	}
	s.refreshUserFiles(ctx)

	return errors.Join(s.dropUnusedSlots(ctx, peers), s.queueForgottenLog(ctx),
		changeRecord(func(r *record) {
			r.MayRecover = false
			r.MustBranch = false
			r.IsStandby = false
		})) // recordPrimary may have failed
}

// scramVerifier returns the form in which the server stores a password (RFC 5803), so that no statement contains the password.
func scramVerifier(password, salt string) (string, error) {
	const iterations = 4096
	salted, err := pbkdf2.Key(sha256.New, password, []byte(salt), iterations, sha256.Size)
	sign := func(text string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(text))

		return mac.Sum(nil)
	}
	stored := sha256.Sum256(sign("Client Key"))
	encode := base64.StdEncoding.EncodeToString

	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode([]byte(salt)), encode(stored[:]), encode(sign("Server Key"))), err
}
