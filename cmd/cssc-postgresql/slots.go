package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	reserveStatement = `select pg_create_physical_replication_slot(name, true) from unnest('{%s}'::text[]) name
  where name not in (select slot_name from pg_replication_slots)`
	slotsStatement = `select slot_name, pg_drop_replication_slot(slot_name) from pg_replication_slots
  where slot_type = 'physical' and starts_with(slot_name, 'cssc_') and not active and (wal_status = 'lost' or slot_name <> all ('{%s}'))`
	optionalSendersQuery = `select pid from pg_stat_replication left join pg_replication_slots on active_pid = pid
  where slot_type = 'logical' or application_name = '%s' or sync_priority = 0 and coalesce(slot_name, '') <> all ('{%s}')`

	// costlySlots keep more of the log than the server would without them.
	costlySlots = ` from pg_replication_slots where slot_type = 'physical' and starts_with(slot_name, 'cssc_') and
  pg_current_wal_lsn() - restart_lsn >
    pg_size_bytes(current_setting('wal_keep_size')) + 2 * pg_size_bytes(current_setting('wal_segment_size'))`

	// minLogReserve and maxLogReserve bound the room that no slot may take, which is otherwise a tenth of the file system.
	minLogReserve = 128 * megabyte
	maxLogReserve = 2048 * megabyte
)

func slotList(nodes []string) string {
	return strings.Join(lists.Map(nodes, slotName), ",")
}

func (s *server) dropUnusedSlots(ctx context.Context, peers []string) error {
	dropped, err := s.execute(ctx, fmt.Sprintf(slotsStatement, slotList(peers)))
	for _, row := range dropped {
		s.log.InfoContext(ctx, "dropped a slot that has exceeded max_slot_wal_keep_size or has no node", "slot", row[0])
	}

	return err
}

// isShortOfSpace reports whether a slot keeps log files although their file system is almost full.
func (s *server) isShortOfSpace(ctx context.Context) (bool, error) {
	const share = 10
	var disk unix.Statfs_t
	isKnown := unix.Statfs(s.path("pg_wal"), &disk) == nil && disk.Blocks != 0
	if !isKnown || disk.Bavail*uint64(disk.Bsize) >= min(max(disk.Blocks*uint64(disk.Bsize)/share, minLogReserve), maxLogReserve) {
		return false, nil
	}
	rows, err := query(ctx, s.connection, "select slot_name"+costlySlots)

	return len(rows) > 0, err
}

// freeLog ends with a checkpoint, because only that removes log files. The sender of a lost standby has a full socket, and so needs a
// second signal, as in terminate.
func (s *server) freeLog(ctx context.Context) error {
	_, err := s.execute(ctx, "select pg_terminate_backend(active_pid, 20) or pg_terminate_backend(active_pid, 1000)"+costlySlots+
		"; select pg_drop_replication_slot(slot_name)"+costlySlots)
	if err == nil {
		_, err = s.execute(ctx, "checkpoint")
	}

	return err
}

// unreadySlot describes a failover slot of which a standby has only a temporary copy.
func (s *server) unreadySlot(ctx context.Context) (string, error) {
	if s.enforced["sync_replication_slots"] != "true" {
		return "", nil
	}
	rows, err := query(ctx, s.connection, "select slot_name from pg_replication_slots where synced and temporary order by 1 limit 1")
	if len(rows) == 0 {
		return "", err
	}

	return "the logical slot " + rows[0][0] + " would be lost; let its consumer read from the primary, or drop it", nil
}

// optionalSenders returns the processes that serve other consumers of the log, and standbys that cannot take over. A shutdown waits
// until each of those has confirmed all.
//
// A loaded or locked server may not answer in time, so the consumers are also found by the user in the titles of their processes.
func (s *server) optionalSenders(members []string) [][]string {
	ctx, cancel := context.WithTimeout(context.Background(), quitTimeout)
	defer cancel()
	rows, _ := s.execute(ctx, fmt.Sprintf(optionalSendersQuery, excludedName, slotList(members)))
	for _, pid := range s.childrenOf(s.process.Pid) {
		if _, session, isSender := strings.Cut(commandLine(pid), ": walsender "); isSender && !strings.HasPrefix(session, roleName+" ") {
			rows = append(rows, []string{strconv.Itoa(pid)})
		}
	}

	return rows
}
