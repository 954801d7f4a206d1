package main

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/units"
)

// A service with a demote callback is a member for as long as the agent names it in a file. PID 1 must say where its processes are, so it
// joins with the next list. But it leaves at once, because it may have demoted just before the end of the lease.

// primaries reads that file. If that fails, those of the last list stay.
func (s *systemdClient) primaries() []string {
	named, err := units.RoleFiles{RunDir: filepath.Dir(s.file)}.Primaries()
	if err != nil {
		return lists.FilterMap(s.members.Load().members, func(m units.MasterMember) (string, bool) { return m.Unit, m.Primary == m.Unit })
	}

	return named
}

// read asks PID 1 for the members of the targets and for the primaries.
func (s *systemdClient) read(ctx context.Context, conn *units.PrivateConn, former []string) ([]units.MasterMember, error) {
	members, err := conn.MasterMembers(ctx, former)
	if err != nil {
		return nil, err
	}

	return conn.AddPrimaries(ctx, members, s.primaries())
}

// ofTargets returns the names of the members that are no mere primaries.
func (l *memberList) ofTargets() []string {
	return lists.FilterMap(l.members, func(m units.MasterMember) (string, bool) { return m.Unit, m.Primary == "" })
}

func (w *systemHost) members() memberList {
	list := *w.systemd.members.Load()
	before := w.primaries
	w.primaries = w.systemd.primaries()
	isNew := func(unit string) bool { return !slices.Contains(before, unit) }
	if !w.disconnected && slices.ContainsFunc(w.primaries, isNew) { // else the first list of the lease is yet to come
		w.requestList()
	}
	hasDemoted := func(m units.MasterMember) bool { return m.Primary != "" && !slices.Contains(w.primaries, m.Primary) }
	if slices.ContainsFunc(list.members, hasDemoted) {
		list.members = lists.Without(list.members, hasDemoted)
	}

	return list
}

// noteEnded ignores an error: the services then stay stopped, and the status says so.
func (w *systemHost) noteEnded(term uint64, ended []string) {
	if len(w.primaries) > 0 {
		ended = lists.Filter(ended, func(unit string) bool { return slices.Contains(w.primaries, unit) })
		_ = units.RoleFiles{RunDir: w.runDir}.NoteEndedPrimaries(term, ended)
	}
}
