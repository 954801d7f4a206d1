package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// A standby follows the highest timeline of which it finds a history file. Anybody who restores a backup can add one to the archive. So
// the server gets none from there, and finds only those of the cluster's primaries in pg_wal.

const (
	// branchMark tells this program's recovery.signal from that of a restore.
	branchMark = "# Written by cssc-postgresql(8), to begin a new timeline.\n"
	// placeholder is the history file of a timeline that is not the cluster's. It names no parent, so no server can follow it. The
	// server counts up to the first missing file, both to find the highest timeline and to choose the next one.
	placeholder = "# Written by cssc-postgresql(8): this number is taken, but not by an ancestor of these data.\n"
)

func historyName(timeline uint32) string { return fmt.Sprintf("pg_wal/%08X.history", timeline) }

// historyOf returns the text of a history file in pg_wal, or "".
func (i *installation) historyOf(timeline uint32) string {
	return string(i.readFile(historyName(timeline)))
}

func (i *installation) removeHistory(timeline uint32) error {
	return i.owner.remove(i.path(historyName(timeline)))
}

// knownTimelines returns those with a history file in pg_wal, the highest first.
func (i *installation) knownTimelines() ([]uint32, error) {
	files, err := listData(i.path("pg_wal"))
	if errors.Is(err, fs.ErrNotExist) { // the start must fail in the server, or the data would never count as damaged
		return nil, nil
	}
	timelines := lists.FilterMap(files, func(file fs.DirEntry) (uint32, bool) {
		digits, isHistory := strings.CutSuffix(file.Name(), ".history")
		number, err := strconv.ParseUint(digits, 16, 32)

		return uint32(number), isHistory && err == nil
	})
	slices.Reverse(timelines)

	return timelines, err
}

// reserveTimelines makes the next timeline one that the archive does not have.
func (s *server) reserveTimelines(ctx context.Context) error {
	if s.restore.command == "" {
		return nil
	}
	c, err := s.control(ctx)
	for timeline := c.position().Timeline + 1; err == nil; timeline++ {
		if s.historyOf(timeline) != "" {
			continue
		}
		if _, isTaken, err := s.fetchArchived(ctx, strings.TrimPrefix(historyName(timeline), "pg_wal/")); !isTaken {
			return err
		}
		s.log.InfoContext(ctx, "skip a timeline that the archive has", "timeline", timeline)
		err = s.writeFile(historyName(timeline), placeholder)
	}

	return err
}

// dropReservations removes what an interrupted promotion has left. A standby does not start below a placeholder.
func (i *installation) dropReservations() error {
	timelines, err := i.knownTimelines()
	for _, timeline := range timelines {
		if err != nil || i.historyOf(timeline) != placeholder {
			break
		}
		err = i.removeHistory(timeline)
	}

	return err
}

// takeHistory gives a standby the history files from its own timeline to that of the primary, and removes those of later ones. The stream
// would bring only the files that the primary has. It reports whether the server may have chosen a timeline of another history.
func (i *installation) takeHistory(own uint32, history replica.History) (wasMisled bool, _ error) {
	timelines, err := i.knownTimelines()
	for _, timeline := range timelines {
		if err == nil && timeline > history.Timeline {
			wasMisled = true
			err = i.removeHistory(timeline)
		}
	}
	for timeline := history.Timeline; timeline > own && err == nil; timeline-- { // the server sees none until the lowest one exists
		old := i.historyOf(timeline)
		text := ancestorHistory(history, timeline)
		if old == "" || old != text && text != placeholder {
			wasMisled = wasMisled || old != ""
			err = i.writeFile(historyName(timeline), text)
		}
	}

	return wasMisled, err
}

// ancestorHistory returns the history file of a timeline that is not higher. Each one continues that of its parent after an empty line.
func ancestorHistory(history replica.History, timeline uint32) string {
	before, _, isAncestor := strings.Cut(history.Text, fmt.Sprintf("\n%d\t", timeline))
	switch {
	case timeline == history.Timeline:
		return history.Text
	case isAncestor:
		return strings.TrimRight(before, "\n") + "\n"
	default:
		return placeholder
	}
}

// parseHistory reads a history file, in which each line has a timeline, its end and a reason.
func parseHistory(text string) map[uint32]replica.LSN {
	ends := map[uint32]replica.LSN{}
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) > 1 {
			if at := parsePosition(fields[0], fields[1]); at.Timeline != 0 {
				ends[at.Timeline] = at.LSN
			}
		}
	}

	return ends
}

// branchArguments make the data of a primary begin a new timeline at the end of their own log. Otherwise the server would write files
// whose names the archive already has, or a restore would follow an abandoned timeline with a higher number.
func (s *server) branchArguments(ctx context.Context) ([]string, error) {
	err := changeRecord(func(r *record) {
		r.MayRecover = true
		r.MustBranch = true
	})
	if err == nil {
		err = s.writeFile(recoverySignal, branchMark)
	}
	if err == nil {
		err = s.reserveTimelines(ctx)
	}

	// The log of the archive would undo a snapshot.
	return []string{"-c", "restore_command=exit 1", "-c", "recovery_target_timeline=current", "-c", "hot_standby=off"}, err
}
