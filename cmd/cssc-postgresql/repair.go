package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const tablespacesQuery = `select pg_tablespace_location(oid) from pg_tablespace where starts_with(pg_tablespace_location(oid), '/')`

// progress says how far a rewind, a copy or a shutdown has come. Safe for concurrent use.
type progress struct{ text atomic.Pointer[string] }

func (p *progress) suffix() string {
	if text := p.text.Load(); text != nil {
		return ", " + *text
	}

	return ""
}

// errUnchanged marks a failure before the first report of progress, which precedes all writes of pg_rewind.
var errUnchanged = errors.New("nothing was copied")

// runWithProgress runs pg_rewind or pg_basebackup, and logs their other messages.
func (s *server) runWithProgress(command *exec.Cmd) error {
	defer s.progress.text.Store(nil)
	pipe, err := command.StderrPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		return err
	}
	pattern := regexp.MustCompile(`kB \((\d+)%\)`)
	failure := ""
	hasBegun := false
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		hasBegun = hasBegun || strings.Contains(lines.Text(), "need to copy")
		if match := pattern.FindStringSubmatch(lines.Text()); match != nil {
			hasBegun = true
			s.progress.text.Store(new(match[1] + " %"))

			continue
		}
		s.log.Info("output", "line", lines.Text())
		if failure == "" && strings.Contains(lines.Text(), "error:") {
			failure = lines.Text()
		}
	}
	if err = command.Wait(); err == nil {
		return nil
	}
	if command.ProcessState.Exited() && !hasBegun {
		err = errUnchanged
	}

	return fmt.Errorf("%s: %w: %s", filepath.Base(command.Path), err, failure)
}

func (s *server) primaryConnectionString(node string) string {
	return s.connectionString(s.agent.HostOf(node)) + " target_session_attrs=primary"
}

func (s *server) rewind(ctx context.Context, task *replica.Action) (err error) {
	defer func() { s.lastRewind = rewindResult{hasFailed: err != nil} }()
	// pg_rewind of version 15 reads the primary's timeline from its last checkpoint.
	if _, err := s.askRemote(ctx, task.Node, "checkpoint"); err != nil {
		return fmt.Errorf("make a checkpoint on %s: %w", task.Node, err)
	}
	// pg_rewind completes a crash recovery with these settings.
	if err := errors.Join(s.readConfigured(ctx, []string{"hba_file", "wal_level"}), s.spoolUnarchived(ctx, task.Fork)); err != nil {
		return err
	}
	if err := s.writeSettings(replica.Settings{MayCommitAlone: true}); err != nil {
		return err
	}
	if err := changeRecord(func(r *record) {
		r.IsIncomplete = true
		r.IsRewound = true
	}); err != nil {
		return err
	}
	stale, err := s.disownLockFile()
	if err != nil {
		return err
	}
	// A stop of the unit waits, because an interrupted rewind needs a new copy.
	command := s.tool(context.WithoutCancel(ctx), "pg_rewind", "--target-pgdata", s.DataDirectory,
		"--config-file", settingsPath, "--source-server", s.primaryConnectionString(task.Node), "--progress")
	command.Env = append(command.Env, stale...)
	if err = s.runWithProgress(command); errors.Is(err, errUnchanged) {
		return errors.Join(err, changeRecord(func(r *record) {
			r.IsIncomplete = false
			r.IsRewound = false
		}))
	} else if err != nil {
		return err
	}
	if err = errors.Join(s.checkFork(context.WithoutCancel(ctx), task.Fork), s.disownUnarchived()); err != nil {
		return err
	}

	return s.completeRepair(task)
}

// rewindResult is what is known of the last rewind.
type rewindResult struct {
	hasFailed bool
	obstacle  string
	checkedAt time.Time
}

// rewindObstacle returns what prevents a start after a failed rewind. pg_rewind starts the server too, and a new copy would not help.
func (s *server) rewindObstacle(ctx context.Context) string {
	r := &s.lastRewind
	if !r.hasFailed || time.Since(r.checkedAt) < failedAuditInterval {
		return r.obstacle
	}
	switch err := s.rehearse(ctx, anyPort); {
	case errors.Is(err, errNoStart):
		r.obstacle = err.Error()
	case ctx.Err() == nil:
		*r = rewindResult{}
	}
	r.checkedAt = time.Now()

	return r.obstacle
}

// checkFork requires the first log file of the next timeline. pg_rewind succeeds without it, and the standby then waits for it
// forever, before it answers any query.
func (s *server) checkFork(ctx context.Context, fork replica.Position) error {
	c, err := s.control(ctx)
	if err != nil || fork.LSN == 0 {
		return err
	}
	files, err := listData(s.path("pg_wal"))
	if err != nil {
		return err
	}
	size := c["Bytes per WAL segment"]
	length, _ := strconv.ParseUint(size, 10, 64)
	for _, file := range files {
		if name := file.Name(); isSegment(name) && name[:timelineDigits] > fmt.Sprintf("%08X", fork.Timeline) {
			if start := segmentStart(name[timelineDigits:], size); start <= fork.LSN && fork.LSN < start+replica.LSN(length) {
				return nil
			}
		}
	}

	return errors.New("the rewind has failed, because the primary no longer has the log since its promotion")
}

// copyData deletes old data only when the new copy is complete: until then the primary's disk may be the only other copy.
func (s *server) copyData(ctx context.Context, task *replica.Action) error {
	rows, err := s.askRemote(ctx, task.Node, tablespacesQuery)
	if err != nil {
		return fmt.Errorf("list the tablespaces on %s: %w", task.Node, err)
	}
	if text := s.checkWritable(); text != "" { // each attempt would leave a copy of the files that it cannot move
		return errors.New(text)
	}
	if err = s.checkSpace(task); err != nil {
		return err
	}
	if task.Fork.LSN != 0 {
		if err = s.spoolUnarchived(ctx, task.Fork); err != nil {
			return err
		}
	}
	if err = changeRecord(func(r *record) { r.Timeline = task.Timeline }); err != nil {
		return err
	}
	if err = s.clear(ctx, slices.Concat(rows...), task.Keep, task.Reason); err != nil {
		return fmt.Errorf("set the old data aside: %w", err)
	}
	r, err := loadRecord()
	if err != nil {
		return err
	}
	args := []string{
		"--pgdata", s.DataDirectory, "--dbname", s.primaryConnectionString(task.Node),
		"--checkpoint=fast", "--wal-method=stream", "--no-manifest", "--no-clean", "--no-password", "--progress",
	}
	if r.WALDirectory != "" {
		args = append(args, "--waldir", r.WALDirectory)
	}
	if err = s.runWithProgress(s.tool(ctx, "pg_basebackup", args...)); err != nil {
		return err
	}
	if err = s.completeRepair(task); err != nil {
		return err
	}
	for _, directory := range r.Obsolete {
		if err := s.owner.do(func() error { return os.RemoveAll(directory) }); err != nil {
			s.log.WarnContext(ctx, "cannot delete the old data", "error", err)
		}
	}

	return nil
}

// acceptBackup asks the master, because a member of the set could be promoted with those old data.
func (s *server) acceptBackup(ctx context.Context, task *replica.Action) error {
	if isMember, err := s.agent.IsInSync(ctx); isMember || err != nil {
		return errors.Join(errors.New("a restored standby must first leave the in-sync set"), err)
	}

	return s.completeRepair(task)
}

func (s *server) completeRepair(task *replica.Action) error {
	if err := s.makeStandby(); err != nil {
		return err
	}
	id, err := s.writeCopyID()
	if err != nil {
		return err
	}

	return changeRecord(func(r *record) { *r = record{Origin: task.Settings.Origin, Copy: id, WALDirectory: r.WALDirectory} })
}

// checkSpace leaves the data in place if a second copy cannot fit beside them.
func (i *installation) checkSpace(task *replica.Action) error {
	r, err := loadRecord()
	free, isKnown := freeSpace(filepath.Dir(i.DataDirectory)) // the old data move there
	if err != nil || slices.Contains(r.Cleared, i.DataDirectory) || !isKnown {
		return err
	}
	if size, _ := survey(i.path("base")); free < uint64(size) {
		return fmt.Errorf("a new copy needs %d MB beside %s, but %d MB are free; %s",
			size/megabyte, i.DataDirectory, free/megabyte, spaceAdvice(task, i.countUnarchived(task.Fork)))
	}

	return nil
}

// spaceAdvice suggests a deletion only for data that the copy would delete too, and otherwise says what a deletion would lose.
func spaceAdvice(task *replica.Action, unarchived int) string {
	var losses []string
	if task.Keep {
		losses = append(losses, "commits that the primary lacks")
	}
	if unarchived > 0 {
		losses = append(losses, fmt.Sprintf("log files that the archive lacks (%d)", unarchived))
	}
	if len(losses) == 0 {
		return "make room, or delete these data"
	}

	return "these data may have the only copy of " + strings.Join(losses, ", and of ") + "; make room, or move them to another disk"
}

// clear empties the directories that a copy fills. It deletes what an earlier attempt has copied, and moves all else aside. The status
// names data that are kept for a reason.
func (i *installation) clear(ctx context.Context, tablespaces []string, keep bool, reason string) error {
	if !keep {
		reason = ""
	}
	var r record
	err := changeRecord(func(saved *record) {
		if !i.isUnfinishedCopy(saved) { // somebody may have put data back
			saved.Cleared = nil
			saved.IsRewound = saved.IsRewound && !keep
		}
		saved.IsIncomplete = true
		saved.KeepReason = reason
		r = *saved
	})
	if err != nil {
		return err
	}
	places := i.places(r.WALDirectory, tablespaces)
	aside := destination{map[bool]string{true: keptMark, false: ".old-"}[keep] + time.Now().UTC().Format("20060102T150405"), reason}
	moved := map[string]string{}
	for _, place := range places {
		entries, err := asOwner(&i.owner, func() ([]string, error) {
			_ = os.Remove(filepath.Join(place, "lost+found")) // if it is empty; pg_basebackup refuses it, and fsck creates it again

			return i.entriesOf(place, place != i.DataDirectory && place != r.WALDirectory)
		})
		switch {
		case err != nil || len(entries) == 0:
		case slices.Contains(r.Cleared, place):
			_, err = output(i.owner.command(ctx, "rm", append([]string{"-rf", "--"}, entries...)...))
		default:
			moved[place], err = i.moveAside(ctx, place, aside, entries)
		}
		if err != nil {
			return err
		}
	}
	if err = i.owner.do(func() error { return relink(moved[i.DataDirectory], moved) }); err != nil {
		return err
	}

	return noteCleared(places, slices.AppendSeq(r.Obsolete, maps.Values(moved)), keep, reason)
}

// noteCleared also keeps the old data of an earlier attempt, if the primary has changed since.
func noteCleared(places, old []string, keep bool, reason string) (err error) {
	for _, directory := range old {
		if reason != "" && !strings.Contains(filepath.Base(directory), keptMark) {
			err = errors.Join(err, noteKept(directory, reason, directory))
		}
	}
	if keep {
		old = nil
	}

	return errors.Join(err, changeRecord(func(r *record) {
		r.Cleared = places
		r.Obsolete = old
	}))
}

// places returns all directories of the data, the data directory last.
func (i *installation) places(walDirectory string, tablespaces []string) []string {
	places := lists.Union(tablespaces, []string{walDirectory}, lists.Map(linksOf(i.DataDirectory), linkTarget))
	places = slices.DeleteFunc(places, func(place string) bool {
		return place == "" || strings.HasPrefix(place+"/", i.DataDirectory+"/")
	})

	return append(places, i.DataDirectory)
}

func linksOf(dataDirectory string) []string {
	return append(tablespaceLinks(dataDirectory), filepath.Join(dataDirectory, "pg_wal"))
}

// entriesOf returns the paths in a directory that belong to the data. A tablespace may also hold those of other versions.
func (i *installation) entriesOf(directory string, isTablespace bool) ([]string, error) {
	entries, err := listData(directory)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	return lists.FilterMap(entries, func(entry fs.DirEntry) (string, bool) {
		name := entry.Name()

		return filepath.Join(directory, name), name != "lost+found" && (!isTablespace || strings.HasPrefix(name, i.tablespacePrefix()))
	}), err
}

// destination is the end of the name of old data, and the reason for which the status names them, if it does.
type destination struct{ suffix, reason string }

// moveAside moves entries into a new directory beside their own, or else beside the data directory. Their own directory stays,
// because it may be a mount point or have a parent that only root may change.
func (i *installation) moveAside(ctx context.Context, directory string, to destination, entries []string) (string, error) {
	target := directory + to.suffix
	err := i.owner.do(func() (err error) {
		if err = os.Mkdir(target, privateDirectoryMode); err != nil {
			target, err = os.MkdirTemp(filepath.Dir(i.DataDirectory), filepath.Base(directory)+to.suffix+"-")
		}

		return err
	})
	if err == nil && to.reason != "" {
		err = noteKept(target, to.reason, entries...)
	}
	if err != nil {
		return "", err
	}
	i.log.WarnContext(ctx, "move the old data aside", "from", directory, "to", target)
	if _, err = output(i.owner.command(ctx, "mv", append([]string{"-t", target, "--"}, entries...)...)); err != nil {
		return "", err
	}
	_, err = output(i.owner.command(ctx, "sync", "--file-system", target))

	return target, err
}

// relink points the links of data that were moved aside to the directories that were moved with them.
func relink(dataDirectory string, moved map[string]string) error {
	if dataDirectory == "" {
		return nil
	}
	for _, link := range linksOf(dataDirectory) {
		if target, isMoved := moved[linkTarget(link)]; isMoved {
			if err := errors.Join(os.Remove(link), os.Symlink(target, link)); err != nil {
				return err
			}
		}
	}

	return nil
}
