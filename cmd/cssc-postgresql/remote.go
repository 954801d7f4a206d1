package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	probeTimeout = 5 * time.Second

	segmentsQuery = `select distinct substr(name, 9) collate "C", pg_size_bytes(current_setting('wal_segment_size'))
  from pg_ls_dir('pg_wal', true, false) name where name ~ '^[0-9A-F]{24}$' order by 1 desc`
)

var errOtherDatabase = errors.New("it is another database")

// connectionKind is the parameter "replication". Neither kind counts against the connections that clients may have used up.
type connectionKind string

const (
	forCommands   connectionKind = "true"
	forStatements connectionKind = "database"
)

// connectRemote connects to the server of another node.
func (i *installation) connectRemote(ctx context.Context, host replicated.Host, kind connectionKind) (*pgconn.PgConn, error) {
	settings, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%d user=%s dbname=postgres connect_timeout=5",
		quote(host.Name), i.Port, roleName) + i.parameters())
	if err != nil {
		return nil, err
	}
	if host.IP.IsValid() {
		settings.LookupFunc = func(context.Context, string) ([]string, error) { return []string{host.IP.String()}, nil }
	}
	settings.Password = i.password
	settings.RuntimeParams = map[string]string{
		"application_name": "cssc-postgresql", "replication": string(kind), "statement_timeout": "0",
	}
	connection, err := pgconn.ConnectConfig(ctx, settings)
	// The long beginning of the error would push the cause out of the status.
	if refusal, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		err = refusal
	} else if failure, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		err = failure.Unwrap()
	}

	return connection, err
}

// askRemote runs statements on a new connection to another node.
func (s *server) askRemote(ctx context.Context, node, statements string) ([][]string, error) {
	connection, err := s.connectRemote(ctx, s.agent.HostOf(node), forStatements)
	if err != nil {
		return nil, err
	}
	defer closeConnection(connection)

	return query(ctx, connection, statements)
}

// identify returns how far the server of a replication connection has the log.
func (i *installation) identify(ctx context.Context, connection *pgconn.PgConn) (replica.Position, error) {
	const columns = 3
	row, err := queryRow(ctx, connection, "IDENTIFY_SYSTEM", columns)
	if err != nil {
		return replica.Position{}, err
	}
	if row[0] != i.SystemIdentifier {
		return replica.Position{}, fmt.Errorf("%w: its system identifier is %s, but %s has %s",
			errOtherDatabase, row[0], configPath, i.SystemIdentifier)
	}

	return parsePosition(row[1], row[2]), nil
}

// confirm returns how far the server on a host has the log.
func (i *installation) confirm(ctx context.Context, host replicated.Host) (replica.LSN, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	connection, err := i.connectRemote(ctx, host, forCommands)
	if err != nil {
		return 0, err
	}
	defer closeConnection(connection)
	at, err := i.identify(ctx, connection)

	return at.LSN, err
}

func (s *server) probe(ctx context.Context, node string) (replica.Source, error) {
	local, received, isStreaming := s.localPosition(ctx)
	source := replica.Source{Local: local, Received: received, LocalEnds: parseHistory(s.historyOf(local.Timeline))}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := cmp.Or(s.readSource(ctx, node, &source), s.includeSwitch(ctx, node, &source)); err != nil {
		return source, fmt.Errorf("ask the primary on %s: %w", node, err)
	}
	if isStreaming {
		_ = s.forgetMissedLog() // the next probe repeats it

		return source, nil
	}
	if s.waits != nil && s.runningServer() != 0 { // under a lock, each further question would keep one of max_wal_senders
		return source, nil
	}
	if source.Local.Timeline == 0 {
		source.Obstacle = cmp.Or(s.missingTablespace(ctx, node), s.lackOfSpace(), s.rewindObstacle(ctx))
	}
	rows, _ := s.askRemote(ctx, node, segmentsQuery) // the next probe asks again
	name, _ := oldestSegment(rows, source.Position.LSN)
	if name == "" {
		return source, nil
	}
	missed, _ := os.ReadFile(missedPath) // there is none before the first start
	source.IsLogLost = isLogLost(string(missed), name)

	rows, _ = s.askRemote(ctx, node, "select last_archived_wal from pg_stat_archiver") // without one, each miss counts

	return source, s.limitRestore(name, strings.Join(slices.Concat(rows...), ""))
}

// oldestSegment returns the file from which the primary has its log without a gap, from the rows of segmentsQuery. An older file may be
// left, because it has waited for the archive.
func oldestSegment(rows [][]string, position replica.LSN) (name string, start replica.LSN) {
	for _, row := range rows {
		size, _ := strconv.ParseUint(row[1], 10, 64) // segmentStart rejects it too
		switch at := segmentStart(row[0], row[1]); {
		case at > position: // prepared for later use
		case at == 0, name != "" && at+replica.LSN(size) != start:
			return name, start
		default:
			name = row[0]
			start = at
		}
	}

	return name, start
}

// includeSwitch keeps a standby from seeming to be ahead of its primary. Once it has replayed a switch of the WAL segment, its position is
// the end of that segment, while the primary may still be flushing the unused rest. The primary's insert position includes that rest.
func (s *server) includeSwitch(ctx context.Context, node string, source *replica.Source) error {
	const minSegmentSize = 1 << 20
	local := source.Local
	flushed := source.Position
	if local.Timeline != flushed.Timeline || local.LSN <= flushed.LSN || local.LSN%minSegmentSize != 0 {
		return nil
	}
	rows, err := s.askRemote(ctx, node, "select pg_current_wal_insert_lsn()")
	if len(rows) == 1 {
		source.Position.LSN = min(parseLSN(rows[0][0]), local.LSN)
	}

	return err
}

// localPosition reads the timeline last. A later one can only hide a divergence until the next probe, and never invent one.
func (s *server) localPosition(ctx context.Context) (replayed replica.Position, received replica.LSN, isStreaming bool) {
	const columns = 4
	if s.connection == nil {
		return replayed, 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	row, err := queryRow(ctx, s.connection, stateQuery, columns)
	if err != nil {
		return replayed, 0, false
	}
	connection, err := s.connectLocal(ctx, adminDatabase, true)
	if err != nil {
		return replayed, 0, false
	}
	defer closeConnection(connection)
	at, err := s.identify(ctx, connection)
	if err != nil {
		return replayed, 0, false
	}

	return replica.Position{Timeline: at.Timeline, LSN: parseLSN(row[1])}, parseLSN(row[2]), row[3] == "t"
}

func (s *server) peek(ctx context.Context, node string) (source replica.Source, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	connection, err := s.connectRemote(ctx, s.agent.HostOf(node), forCommands)
	if err == nil {
		defer closeConnection(connection)
		err = s.readIdentity(ctx, connection, &source)
	}
	if err != nil {
		err = fmt.Errorf("ask the primary on %s: %w", node, err)
	}

	return source, err
}

// vouch reads the position last, so it covers the commits that have waited for this node as a member.
func (s *server) vouch(ctx context.Context) (replica.LSN, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if isMember, err := s.agent.IsInSync(ctx); !isMember {
		return 0, err
	}
	rows, err := s.execute(ctx, "select pg_last_wal_receive_lsn()")
	if len(rows) != 1 {
		return 0, err
	}

	return parseLSN(rows[0][0]), nil
}

// readIdentity reads the term, the origin and the position.
func (s *server) readIdentity(ctx context.Context, connection *pgconn.PgConn, source *replica.Source) error {
	row, err := queryRow(ctx, connection, "SHOW cssc.primary", 1)
	if err != nil {
		return err
	}
	if _, err = fmt.Sscanf(row[0], identityFormat, &source.Term, &source.Origin.Overrides, &source.Origin.IsAsynchronous); err != nil {
		return errors.New("it has not been promoted yet")
	}
	if fields := strings.Fields(row[0]); len(fields) > strings.Count(identityFormat, "%") {
		source.Origin.Adoption = fields[strings.Count(identityFormat, "%")]
	}
	source.Position, err = s.identify(ctx, connection)

	return err
}

func (s *server) readSource(ctx context.Context, node string, source *replica.Source) error {
	const historyColumns = 2
	connection, err := s.connectRemote(ctx, s.agent.HostOf(node), forCommands)
	if err != nil {
		return err
	}
	defer closeConnection(connection)
	if err = s.readIdentity(ctx, connection, source); err != nil {
		return err
	}
	var row []string
	if source.Position.Timeline > 1 {
		if row, err = queryRow(ctx, connection, fmt.Sprint("TIMELINE_HISTORY ", source.Position.Timeline), historyColumns); err != nil {
			return err
		}
		source.Ends = parseHistory(row[1])
		source.History = row[1]
	}
	self, _ := s.agent.Hosts()
	if row, err = queryRow(ctx, connection, "READ_REPLICATION_SLOT "+slotName(self), 1); err == nil && row[0] == "" {
		_, err = query(ctx, connection, "CREATE_REPLICATION_SLOT "+slotName(self)+" PHYSICAL (RESERVE_WAL)")
	}

	return err
}

// segmentStart returns the first position of a log file, from the last 16 digits of its name. It is 0 for invalid input.
func segmentStart(name, size string) replica.LSN {
	number, err := strconv.ParseUint(name, 16, 64)
	bytes, sizeErr := strconv.ParseUint(size, 10, 64)
	if err != nil || sizeErr != nil {
		return 0
	}

	return replica.LSN(number>>halfBits<<halfBits + uint64(uint32(number))*bytes)
}
