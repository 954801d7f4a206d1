package units

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// primariesFile tells the guard which services count as the master's because of their demote callbacks. It has a unit on each line.
const primariesFile = "primaries"

// SetPrimaries replaces the list of the services that callbacks may have made primary.
func (r RoleFiles) SetPrimaries(units []string) (err error) {
	if old, err := r.Primaries(); err == nil && slices.Equal(old, units) { // a full /run would refuse the new file
		return nil
	}
	if path := filepath.Join(r.dir(), primariesFile); len(units) == 0 {
		err = removeIfPresent(path)
	} else {
		err = atomicfile.Write(path, []byte(strings.Join(units, "\n")+"\n"), atomicfile.Options{Mode: 0o644})
	}
	if err != nil {
		return fmt.Errorf("tell the guard which services may be primary: %w", err)
	}

	return nil
}

// Primaries returns the last list of [RoleFiles.SetPrimaries].
func (r RoleFiles) Primaries() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(r.dir(), primariesFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read which services may be primary: %w", err)
	}

	return strings.Fields(string(text)), nil
}

// endedFile tells the next agent which of those services the guard has ended. systemd shows them like those that an operator has stopped.
// Its first line is the term.
const endedFile = "guard-ended"

// NoteEndedPrimaries adds to the units of the same term, and replaces those of another.
func (r RoleFiles) NoteEndedPrimaries(term uint64, units []string) error {
	if oldTerm, old := r.EndedPrimaries(); oldTerm == term {
		units = lists.AppendNew(old, units...)
	}
	text := fmt.Appendf(nil, "%d\n%s\n", term, strings.Join(units, "\n"))

	return atomicfile.Write(filepath.Join(r.dir(), endedFile), text, atomicfile.Options{Mode: 0o644})
}

// EndedPrimaries returns the last term of [RoleFiles.NoteEndedPrimaries], or 0, and its units.
func (r RoleFiles) EndedPrimaries() (term uint64, units []string) {
	text, _ := os.ReadFile(filepath.Join(r.dir(), endedFile)) // without that evidence, a stop counts as an operator's
	first, rest, _ := strings.Cut(string(text), "\n")
	term, _ = strconv.ParseUint(first, 10, 64)

	return term, strings.Fields(rest)
}

// AddPrimaries appends those services and their subunits to the members, unless they are among them.
func (p *PrivateConn) AddPrimaries(ctx context.Context, members []MasterMember, primaries []string) ([]MasterMember, error) {
	s, err := p.session(ctx)
	if err != nil {
		return nil, err
	}
	for _, primary := range primaries {
		states := map[string]*state{}
		if err := s.addMemberStates(ctx, states, []string{primary}); err != nil {
			return nil, fmt.Errorf("read unit %s: %w", primary, err)
		}
		maps.DeleteFunc(states, func(unit string, _ *state) bool {
			isListed := slices.ContainsFunc(members, func(m MasterMember) bool { return m.Unit == unit })

			return isListed || !mayKill(unit) || unit != primary && slices.Contains(primaries, unit)
		})
		added, err := s.groups(ctx, states)
		if err != nil {
			return nil, err
		}
		for _, member := range added {
			member.Primary = primary
			members = append(members, member)
		}
	}

	return members, nil
}
