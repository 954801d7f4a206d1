package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

// A standby prefers a file of the archive to its own, and replaces that. But a copy of the database that somebody has started with the same
// archive_command can store another log under the name of the cluster's. So a standby restores only files that its primary no longer has.

const (
	// restoreOnlyLog is followed by restoreScriptPath.
	restoreOnlyLog = "restore_command=case %f in *.history) exit 1 ;; esac; set -- %f %p %r; . "
	// allSegments is above every name.
	allSegments = "G"

	// missesOfLostFile is how often the server asks a working archive for one file in vain before it counts as lost. That takes 5 s by
	// default. missesOfLostArchive, half an hour, ends the wait for one that gives nothing, because the cluster has no standby meanwhile.
	missesOfLostFile, missesOfLostArchive = 10, 3600
	// unanswered follows the name of a file for which the archive may have been down.
	unanswered = "?"
	// archiveTimeout is how long a new primary waits for an answer of the archive.
	archiveTimeout = 5 * time.Second
)

// restoreRule says which log files the server may restore, and how.
type restoreRule struct {
	command string
	// limit is the first file that it must not restore, without the timeline. The empty one allows none.
	limit string
	// archived is a file that the archive must have, or empty. A command fails alike if a file is missing and if the archive is down.
	archived string
}

// script replaces the placeholders as the server does, also between quotes. A fourth argument lifts the limit. Each failure has the
// status 1, because one above 125, as from ssh, would end the server.
func (r restoreRule) script() string {
	command := strings.NewReplacer("'", `'\''`, "%f", `'"$1"'`, "%p", `'"$2"'`, "%r", `'"$3"'`, "%%", "%").Replace(cmp.Or(r.command, "exit 1"))

	control := "true"
	if r.command != "" && r.archived != "" {
		control = "cssc_fetch " + shell.Quote(r.archived) + ` "$2" "$3" && rm -f "$2"`
	}

	return fmt.Sprintf(`cssc_fetch() (eval '%s')
test $# = 4 && { cssc_fetch "$1" "$2" "$3"; exit; }
test "${1#????????}" \< '%s' || exit 1
cssc_fetch "$@" && { true >%[3]s; exit 0; }
%[4]s || set -- "$1%[5]s"
echo "$1" >>%[3]s
exit 1
`, command, r.limit, missedPath, control, unanswered)
}

// isLogLost reports whether the server keeps asking the archive in vain for a file below the oldest one of the primary. It asks again only
// after it has also looked in its own log. A replay that merely stands still may wait for anything.
func isLogLost(missed, oldest string) bool {
	counts := map[string]int{}
	for line := range strings.FieldsSeq(missed) {
		counts[line]++
		name, isUnanswered := strings.CutSuffix(line, unanswered)
		needed := missesOfLostFile
		if isUnanswered {
			needed = missesOfLostArchive
		}
		if counts[line] >= needed && isSegment(name) && name[timelineDigits:] < oldest {
			return true
		}
	}

	return false
}

func (i *installation) forgetMissedLog() error { return i.writeSecret(missedPath, "") }

// loadRestoreCommand updates the script. It returns errInvalidSettings if the user's files have an error.
func (s *server) loadRestoreCommand(ctx context.Context) error {
	command, err := s.configured(ctx, "restore_command")
	if err != nil {
		return err
	}

	return s.setRestoreRule(restoreRule{command, s.restore.limit, s.restore.archived})
}

func (s *server) limitRestore(limit, archived string) error {
	if rule := (restoreRule{s.restore.command, limit, archived}); rule != s.restore {
		return s.setRestoreRule(rule)
	}

	return nil
}

func (s *server) setRestoreRule(rule restoreRule) error {
	err := s.writeSecret(restoreScriptPath, rule.script())
	if err == nil {
		s.restore = rule
	}

	return err
}

// fetchArchived takes a failure of restore_command for a missing file, as the server does. So it does with an archive that is silent,
// which it then leaves alone for the rest of that promotion: no change of master may depend on it.
func (s *server) fetchArchived(ctx context.Context, name string) (content []byte, exists bool, _ error) {
	if time.Since(s.archiveSilentAt) < archiveTimeout {
		return nil, false, nil
	}
	limited, cancel := context.WithTimeout(ctx, archiveTimeout)
	defer cancel()
	const target, noRestartPoint = "pg_wal/cssc_fetched", "000000000000000000000000"
	remove := func() error { return s.owner.remove(s.path(target)) }
	command := s.owner.command(limited, "/bin/sh", restoreScriptPath, name, target, noRestartPoint, "unlimited")
	command.Dir = s.DataDirectory
	if err := s.prepareLikeServer(command); err != nil {
		return nil, false, err
	}
	_ = remove() // an interrupted attempt may have left it
	ended := make(chan error, 1)
	go func() { ended <- command.Run() }() // one that waits for a lost server may outlast its kill
	select {
	case failure := <-ended:
		if limited.Err() == nil {
			content = s.readFile(target)

			return content, errors.Join(failure, remove()) == nil, nil
		}
	case <-limited.Done():
	}
	if ctx.Err() != nil {
		return nil, false, fmt.Errorf("restore_command for %s: %w", name, ctx.Err())
	}
	s.archiveSilentAt = time.Now()
	s.log.WarnContext(ctx, "the archive does not answer; continue without it", "file", name)

	return nil, false, nil
}

// archiveContinuesLog reports whether the archive's version of the standby's last file begins with all that the standby has of it.
func (s *server) archiveContinuesLog(ctx context.Context) bool {
	local, received, _ := s.localPosition(ctx)
	c, _ := s.control(ctx) // there is no size then
	size, _ := strconv.ParseUint(c["Bytes per WAL segment"], 10, 64)
	end := uint64(max(local.LSN, received))
	if local.Timeline == 0 || size == 0 || s.restore.command == "" {
		return false
	}
	nextRecord := s.dumpLog(ctx, replica.Position{Timeline: local.Timeline, LSN: replica.LSN(end)}, "--quiet", "--limit=1")
	if nextRecord.Run() == nil { // after a start, the replay has yet to find the end
		return false
	}
	name := fmt.Sprintf("%08X%08X%08X", local.Timeline, (end-1)>>halfBits, uint64(uint32(end-1))/size)
	length := (end-1)%size + 1
	archived, exists, _ := s.fetchArchived(ctx, name)
	own := s.readFile("pg_wal/" + name)

	return exists && uint64(len(own)) >= length && bytes.HasPrefix(archived, own[:length])
}
