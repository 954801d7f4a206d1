package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// A standby archives nothing, and a new primary only its own files. So before a former primary gives up its log, it copies what it has
// not archived to a spool, and runs archive_command for those files itself.

const (
	// The links lead to the spool by a path that is safe in a command. Archivers expect one within the data directory, where backups
	// skip this one. outerLink serves while there are no data.
	innerLink     = "pg_stat_tmp/cssc_archive"
	spoolInterval = time.Second
	// spoolRetryDelay follows a failed command.
	spoolRetryDelay = 5 * time.Second

	timelineDigits = 8
	partSuffix     = ".cssc-new"
)

func isSegment(name string) bool { return regexp.MustCompile(`^[0-9A-F]{24}$`).MatchString(name) }

func (i *installation) spoolDirectory() string { return i.DataDirectory + ".archive" }

// archiveCommand is empty if the server archives nothing, or by a library.
func (i *installation) archiveCommand(ctx context.Context) (string, error) {
	if mode, err := i.configured(ctx, "archive_mode"); mode == "off" || err != nil {
		return "", err
	}

	return i.configured(ctx, "archive_command")
}

// spoolUnarchived does nothing on a standby. fork is where the present history leaves that of the data, or their end.
func (i *installation) spoolUnarchived(ctx context.Context, fork replica.Position) error {
	if isStandby, err := i.isStandby(); isStandby || err != nil {
		return err
	}
	if command, err := i.archiveCommand(ctx); command == "" || err != nil {
		return err
	}
	err := i.owner.do(func() error {
		files, err := listData(i.path("pg_wal"))
		for _, file := range files {
			if err == nil && i.needsArchive(file, fork) {
				err = i.spool(file.Name())
			}
		}

		return err
	})
	if err != nil {
		return fmt.Errorf("keep the log that is not archived in %s: %w; make room there", i.spoolDirectory(), err)
	}

	return nil
}

// countUnarchived returns the number of log files that a former primary has yet to archive. Without a mark for the archiver, the
// archive is off or complete.
func (i *installation) countUnarchived(fork replica.Position) int {
	if isStandby, _ := i.isStandby(); isStandby {
		return 0
	}
	files, _ := listData(i.path("pg_wal")) // data without a log have none to lose

	return lists.Count(files, func(file fs.DirEntry) bool {
		return mayExist(i.archiveStatus(file.Name()+".ready")) && i.needsArchive(file, fork)
	})
}

func (i *installation) archiveStatus(name string) string {
	return i.path("pg_wal", "archive_status", name)
}

// needsArchive also accepts a complete segment without a status, because a power cut can lose that.
func (i *installation) needsArchive(file fs.DirEntry, fork replica.Position) bool {
	name := file.Name()
	isReady, _ := exists(i.archiveStatus(name + ".ready"))
	info, err := file.Info()
	if fork.LSN == 0 || !isSegment(name) || err != nil {
		return isReady
	}
	isDone, _ := exists(i.archiveStatus(name + ".done"))
	start := segmentStart(name[timelineDigits:], strconv.FormatInt(info.Size(), 10))
	isComplete := name[:timelineDigits] == fmt.Sprintf("%08X", fork.Timeline) && start+replica.LSN(info.Size()) <= fork.LSN

	return isReady && start < fork.LSN || isComplete && !isDone
}

// spool makes a copy, because the server would overwrite a linked file.
func (i *installation) spool(name string) error {
	if err := os.MkdirAll(i.spoolDirectory(), privateDirectoryMode); err != nil {
		return err
	}
	target := filepath.Join(i.spoolDirectory(), name)
	if err := copyFile(i.path("pg_wal", name), target+partSuffix); err != nil {
		return errors.Join(err, os.RemoveAll(target+partSuffix))
	}
	err := errors.Join(os.Rename(target+partSuffix, target), atomicfile.Sync(i.spoolDirectory()),
		atomicfile.Sync(filepath.Dir(i.DataDirectory)))
	if err != nil {
		return err
	}

	return i.markArchived(name)
}

func (i *installation) markArchived(name string) error {
	return errors.Join(os.WriteFile(i.archiveStatus(name+".done"), nil, privateMode), os.RemoveAll(i.archiveStatus(name+".ready")))
}

// queueForgottenLog gives the archiver the complete files of a primary's timeline that have no status. A crash can lose that, and the
// server would notice only when it recycles the file. The archive would have a gap until then. The history file has no status if the
// timeline is older than the archive, and a restore cannot select the timeline without it.
func (s *server) queueForgottenLog(ctx context.Context) error {
	if s.hasQueuedLog || !s.risks.archive.IsOn {
		return nil
	}
	rows, err := s.execute(ctx, "select pg_walfile_name(pg_current_wal_flush_lsn())")
	if len(rows) != 1 {
		return err
	}
	err = s.owner.do(func() error { return s.queueBefore(rows[0][0]) })
	s.hasQueuedLog = err == nil

	return err
}

// queueBefore looks for the two marks in the order in which the archiver renames them.
func (i *installation) queueBefore(current string) error {
	files, err := listData(i.path("pg_wal"))
	for _, file := range files {
		name := file.Name()
		isComplete := isSegment(name) && name < current && name[:timelineDigits] == current[:timelineDigits] ||
			name == current[:timelineDigits]+".history"
		if isComplete && !mayExist(i.archiveStatus(name+".ready")) && !mayExist(i.archiveStatus(name+".done")) {
			err = errors.Join(err, os.WriteFile(i.archiveStatus(name+".ready"), nil, privateMode))
		}
	}

	return err
}

// disownUnarchived follows a rewind, which brings the status of the files that the primary has yet to archive.
func (i *installation) disownUnarchived() error {
	return i.owner.do(func() error {
		files, err := listData(i.archiveStatus(""))
		for _, file := range files {
			if name, isReady := strings.CutSuffix(file.Name(), ".ready"); isReady {
				err = errors.Join(err, i.markArchived(name))
			}
		}

		return err
	})
}

func copyFile(from, to string) error {
	source, err := openData(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, privateMode)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)

	return errors.Join(err, target.Sync(), target.Close())
}

// spooler archives the files of the spool, in any role.
type spooler struct {
	*installation

	waiting atomic.Int64
	// failure is that of the last command.
	failure atomic.Pointer[string]
}

// describe adds the state of the spool to the row of this node. If the primary cannot archive either, the status fails for that, and the
// failure here is no reason to refuse a switchover.
func (s *spooler) describe(row *replica.Row, isArchiveDown bool) {
	if count := s.waiting.Load(); count > 0 {
		row.State += fmt.Sprintf("; log files to archive: %d", count)
	}
	switch failure := s.failure.Load(); {
	case failure == nil:
	case isArchiveDown:
		row.State = joinNotes(row.State, *failure)
	default:
		row.Obstacle = cmp.Or(row.Obstacle, *failure)
	}
}

func (s *spooler) run(ctx context.Context) {
	for delay := spoolInterval; async.Sleep(ctx, delay); {
		files, _ := listData(s.spoolDirectory()) // it exists only after its first use
		files = slices.DeleteFunc(files, func(file fs.DirEntry) bool { return file.IsDir() || strings.HasSuffix(file.Name(), partSuffix) })
		s.waiting.Store(int64(len(files)))
		if len(files) == 0 {
			s.failure.Store(nil)
			delay = spoolInterval

			continue
		}
		stall := time.AfterFunc(archiveStallTime, func() { s.failure.Store(new("archive_command makes no progress with " + files[0].Name())) })
		err := s.archive(ctx, files[0].Name())
		stall.Stop()
		if err == nil {
			s.failure.Store(nil)
			delay = 0
		} else if ctx.Err() == nil {
			s.log.WarnContext(ctx, "cannot archive the log of the former primary", "file", files[0].Name(), "error", err)
			s.failure.Store(new("archive_command fails for " + files[0].Name() + "; see: journalctl -u 'cssc-postgresql*'"))
			delay = spoolRetryDelay
		}
	}
}

func (s *spooler) link() (string, error) {
	if s.owner.do(func() error { return relinkFile(s.spoolDirectory(), s.path(innerLink)) }) == nil {
		return innerLink, nil
	}

	return outerLink, relinkFile(s.spoolDirectory(), outerLink)
}

// linkIntoLog shows a file in pg_wal, where a command without %p looks for it. The server never recycles a link.
func (s *spooler) linkIntoLog(name string) (unlink func(), _ error) {
	if r, err := loadRecord(); err != nil || r.IsIncomplete {
		return nil, cmp.Or(err, errors.New("a command without %p needs the data directory, which is being repaired"))
	}
	path := s.path("pg_wal", name)
	target := filepath.Join(s.spoolDirectory(), name)
	unlink = func() {
		if linkTarget(path) == target {
			_ = s.owner.remove(path) // a checkpoint may have been faster
		}
	}
	if err := s.owner.do(func() error { return os.Symlink(target, path) }); !errors.Is(err, fs.ErrExist) {
		return unlink, err
	}

	return unlink, nil
}

func (s *spooler) archive(ctx context.Context, name string) error {
	text, err := s.archiveCommand(ctx)
	if err != nil {
		return err
	}
	if text == "" {
		return errors.New("the archive is off; set archive_mode and archive_command, or empty " + s.spoolDirectory() +
			", which leaves a gap in the archive that no restore can cross")
	}
	link, err := s.link()
	if err != nil {
		return err
	}
	defer func() { _ = s.owner.remove(s.path(innerLink)) }() // the next file replaces it
	if !strings.Contains(strings.ReplaceAll(text, "%%", ""), "%p") {
		unlink, err := s.linkIntoLog(name)
		if err != nil {
			return err
		}
		defer unlink()
	}
	command := s.owner.command(ctx, "/bin/sh", "-c", strings.NewReplacer("%p", link+"/"+name, "%f", name, "%%", "%").Replace(text))
	command.Dir = s.DataDirectory
	if err = s.prepareLikeServer(command); err != nil {
		return err
	}
	// An asynchronous archiver, such as that of pgBackRest, takes only the files with this mark.
	mark := filepath.Join(s.spoolDirectory(), "archive_status", name+".ready")
	err = s.owner.do(func() error {
		return errors.Join(os.MkdirAll(filepath.Dir(mark), privateDirectoryMode), os.WriteFile(mark, nil, privateMode))
	})
	if err == nil {
		err = command.Run()
	}
	if err != nil {
		return err
	}

	return s.owner.do(func() error {
		return errors.Join(os.RemoveAll(mark), os.Remove(filepath.Join(s.spoolDirectory(), name)))
	})
}
