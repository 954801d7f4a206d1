package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const (
	// This program's own session has another synchronous_commit, so the files tell.
	risksQuery = `select current_setting('archive_mode') <> 'off', current_setting('archive_timeout') <> '0',
  (select last_failed_wal from pg_stat_archiver where last_failed_time > greatest(last_archived_time, pg_postmaster_start_time())),
  (select lower(setting) from pg_file_settings where lower(name) = 'synchronous_commit' order by seqno desc limit 1),
  (select string_agg(lower(split_part(entry, '=', 2)), ' ') from pg_db_role_setting, unnest(setconfig) entry
    where starts_with(entry, 'synchronous_commit=')),
  (select string_agg(name, ', ' order by name) from pg_settings where pending_restart)`

	// comparedQuery has the settings whose difference shows only after a failover.
	comparedQuery = `select name, current_setting(name, true)
  from unnest('{cssc.mode,shared_preload_libraries,wal_level,archive_mode,archive_command}'::text[]) name`
)

// risks is what the settings of a running server mean for its data.
type risks struct {
	checkedAt      time.Time
	archive        replica.Archive
	waitsForReplay bool
	// ofPrimary puts the data of a primary at risk. note does not.
	ofPrimary, note string
}

func isUnprotected(synchronousCommit string) bool {
	return !slices.Contains([]string{"", "on", "true", "yes", "1", "remote_apply"}, synchronousCommit)
}

// checkRisks renews the result when that is due.
func (s *server) checkRisks(ctx context.Context) error {
	const columns = 6
	if time.Since(s.risks.checkedAt) < fileCheckInterval {
		return nil
	}
	row, err := queryRow(ctx, s.connection, risksQuery, columns)
	if err != nil {
		return err
	}
	failedFile, commit, ofRoles, pending := row[2], row[3], strings.Fields(row[4]), row[5]
	r := risks{checkedAt: time.Now(), waitsForReplay: commit == "remote_apply" || slices.Contains(ofRoles, "remote_apply")}
	r.archive = replica.Archive{IsOn: row[0] == "t", IsTimed: row[0] == "t" && row[1] == "t"}
	isSynchronous := s.Mode != replica.Asynchronous
	switch {
	case isSynchronous && isUnprotected(commit):
		r.ofPrimary = "synchronous_commit is " + commit + ", so a failover can lose commits; set it to on"
	case failedFile != "":
		r.ofPrimary = "the archiving of " + failedFile + " fails; see: journalctl -u 'cssc-postgresql*'"
	}
	switch {
	case pending != "":
		r.note = "a restart is pending for " + pending
	case isSynchronous && slices.ContainsFunc(append(ofRoles, commit), isUnprotected):
		r.note = "synchronous_commit is below on for some sessions"
	}
	s.risks = r

	return nil
}

// compareSettings names the settings in which this standby differs from its primary. It omits what either does not tell.
func (s *server) compareSettings(ctx context.Context, node string) string {
	own, _ := query(ctx, s.connection, comparedQuery)
	others, _ := s.askRemote(ctx, node, comparedQuery)
	var names []string
	for index := range min(len(own), len(others)) {
		name, value := own[index][0], others[index][1]
		isUnknown := value == "" && (name == "cssc.mode" || name == "archive_command") // version 0.3, or the hold of a handover
		if own[index][1] != value && !isUnknown {
			names = append(names, strings.TrimPrefix(name, "cssc."))
		}
	}
	if len(names) == 0 {
		return ""
	}

	return "differs from the primary in " + strings.Join(names, ", ")
}

// missingLibrary describes a library without which the server would not start. It is empty in doubt.
func (i *installation) missingLibrary(ctx context.Context) string {
	list, _ := i.configured(ctx, "shared_preload_libraries")
	if list == "" {
		return ""
	}
	directory, err := output(i.tool(ctx, "pg_config", "--pkglibdir"))
	path, _ := i.configured(ctx, "dynamic_library_path")
	if err != nil || path != "$libdir" {
		return ""
	}
	for entry := range strings.SplitSeq(list, ",") {
		name := strings.Trim(entry, "\" \t")
		file := strings.Replace(name, "$libdir", directory, 1)
		if !strings.Contains(file, "/") {
			file = filepath.Join(directory, file)
		}
		if filepath.IsAbs(file) && isAbsent(file) && isAbsent(file+".so") {
			return "the library " + name + " of shared_preload_libraries is missing; install it"
		}
	}

	return ""
}

func isAbsent(path string) bool {
	_, err := os.Stat(path)

	return os.IsNotExist(err)
}
