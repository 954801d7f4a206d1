package main

import (
	"cmp"
	"context"
)

// branchMark tells this program's recovery.signal from that of a restore.
const branchMark = "# Written by cssc-postgresql(8), to begin a new timeline.\n"

// branchArguments make the data of a primary begin a new timeline at the end of their own log. Otherwise the server would write files
// whose names the archive already has, or a restore would follow an abandoned timeline with a higher number.
func (s *server) branchArguments(ctx context.Context) ([]string, error) {
	command, err := s.configured(ctx, "restore_command")
	if err == nil {
		err = changeRecord(func(r *record) { r.MayRecover, r.MustBranch = true, true })
	}
	if err == nil {
		err = s.owner.do(func() error { return replaceFile(s.path(recoverySignal), []byte(branchMark), privateMode, true) })
	}
	// The history files tell the server which numbers are taken. The log itself would undo a snapshot.
	onlyHistory := "case %f in *.history) ;; *) exit 1 ;; esac; " + cmp.Or(command, "exit 1")

	return []string{"-c", "restore_command=" + onlyHistory, "-c", "recovery_target_timeline=current", "-c", "hot_standby=off"}, err
}
