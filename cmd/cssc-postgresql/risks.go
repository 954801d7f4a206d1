package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/profile"
	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// This program's own session has another synchronous_commit, so the files tell. The settings of a recovery change when it ends, and
	// need no restart.
	risksQuery = `select current_setting('archive_mode') <> 'off', current_setting('archive_timeout') <> '0',
  (select last_failed_wal from pg_stat_archiver where last_failed_time > greatest(last_archived_time, pg_postmaster_start_time())),
  (select lower(setting) from pg_file_settings where lower(name) = 'synchronous_commit' order by seqno desc limit 1),
  (select string_agg(lower(split_part(entry, '=', 2)), ' ') from pg_db_role_setting, unnest(setconfig) entry
    where starts_with(entry, 'synchronous_commit=')),
  (select string_agg(name, ', ' order by name) from pg_settings
    where pending_restart and name <> 'hot_standby' and not starts_with(name, 'recovery_target')),
  (select min(coalesce(application_name, '') || ' at ' || coalesce(host(client_addr), 'this node')) from pg_stat_replication
    where sync_priority > 0 and state = 'streaming' and not exists (select from pg_replication_slots
      where active_pid = pid and slot_name = split_part(translate(application_name, '-', '.'), '.', 1))),
  (select min(quote_ident(subname)) from pg_subscription where subenabled and lower(subsynccommit) <> all ('{%s}')),
  (select string_agg(slot_name, ', ' order by slot_name) from pg_replication_slots s
    where not temporary and not starts_with(slot_name, 'cssc_') and to_jsonb(s) ->> 'failover' is distinct from 'true'),
  (select string_agg(distinct application_name, ', ') from pg_stat_replication where state = 'streaming' and usename <> 'cssc' and
    not exists (select from pg_replication_slots where active_pid = pid and not temporary)),
  (select string_agg(distinct host(client_addr), ', ') from pg_stat_replication join pg_stat_ssl using (pid) join pg_stat_gssapi using (pid)
    where usename = 'cssc' and not ssl and not encrypted),
  (select min(name) from pg_ls_dir('pg_wal/archive_status', true, false) name where name like '%%.ready')`
	// archiveStallTime is how long the archiver may take for one file.
	archiveStallTime = 30 * time.Second
)

// risks is what the settings of a running server mean for its data.
type risks struct {
	checkedAt      time.Time
	archive        replica.Archive
	waitsForReplay bool
	// unarchived is the next file for the archive, and has been since unarchivedSince.
	unarchived      string
	unarchivedSince time.Time
	isArchiveDown   bool
	// ofPrimary puts the data of a primary at risk. note does not.
	ofPrimary, note string
	// slots stay behind when a primary changes. Their consumers, and the receivers without a slot, get commits that no standby has yet.
	slots, receivers string
}

// checkRisks renews the result when that is due.
func (s *server) checkRisks(ctx context.Context) error {
	const columns = 12
	if time.Since(s.risks.checkedAt) < fileCheckInterval {
		return nil
	}
	s.risks.checkedAt = time.Now()
	row, err := queryRow(ctx, s.connection, fmt.Sprintf(risksQuery, profile.ProtectedLevels), columns)
	if err != nil {
		return err
	}
	failedFile := row[2]
	commit := row[3]
	ofRoles := strings.Fields(row[4])
	pending := row[5]
	namesake := row[6]
	subscription := row[7]
	unencrypted := row[10]
	r := risks{
		checkedAt: time.Now(), waitsForReplay: commit == "remote_apply" || slices.Contains(ofRoles, "remote_apply"),
		archive: replica.Archive{IsOn: row[0] == "t", IsTimed: row[0] == "t" && row[1] == "t"}, slots: row[8], receivers: row[9],
		unarchived: strings.TrimSuffix(row[11], ".ready"), unarchivedSince: s.risks.unarchivedSince,
	}
	if r.unarchived != s.risks.unarchived || s.settings.HoldsArchive {
		r.unarchivedSince = time.Now()
	}
	isStalled := r.archive.IsOn && r.unarchived != "" && time.Since(r.unarchivedSince) >= archiveStallTime
	r.isArchiveDown = isStalled || failedFile != ""
	isSynchronous := s.Mode != replica.Asynchronous
	switch {
	case isSynchronous && profile.IsUnprotected(commit):
		r.ofPrimary = "synchronous_commit is " + commit + ", so a failover can lose commits; set it to on"
	case namesake != "":
		r.ofPrimary = "the client " + namesake + " confirms commits in the name of a standby, so a failover can lose them; " +
			"change its application_name"
	case isSynchronous && subscription != "":
		r.ofPrimary = "a subscription confirms rows that a failover can lose; run: ALTER SUBSCRIPTION " + subscription +
			" SET (synchronous_commit = on)"
	case failedFile != "":
		r.ofPrimary = "the archiving of " + failedFile + " fails; see: journalctl -u 'cssc-postgresql*'"
	case isStalled:
		r.ofPrimary = "the archiving of " + r.unarchived + " makes no progress, and the log fills the disk; check archive_command and its target"
	case unencrypted != "" && !allowsClearText():
		r.ofPrimary = "it replicates to " + unencrypted + " in clear text; turn on TLS as cssc-postgresql(8) says, " +
			`or set sslmode = "disable" in ` + configPath + " on each server"
	}
	if pending != "" {
		r.note = "a restart is pending for " + pending
	}
	if isSynchronous && slices.ContainsFunc(append(ofRoles, commit), profile.IsUnprotected) {
		r.note = joinNotes("synchronous_commit is below on for some sessions", r.note)
	}
	s.risks = r

	return nil
}

func joinNotes(notes ...string) string {
	return strings.Join(lists.Except(notes, ""), "; ")
}

// primaryLosses says what a change of master costs besides commits. The plan of a switchover repeats each warning.
func (s *server) primaryLosses() string {
	var notes []string
	if s.risks.slots != "" {
		notes = append(notes, levels.PlanWarning+"a change of master drops the slot "+s.risks.slots)
	}
	if name := s.auditor.result.Load().unlogged; name != "" {
		notes = append(notes, levels.PlanWarning+"a change of master empties the unlogged tables in "+name)
	}
	if ahead := strings.Trim(s.risks.slots+", "+s.risks.receivers, ", "); ahead != "" {
		notes = append(notes, ahead+" can get commits that a failover loses")
	}

	return joinNotes(notes...)
}
