package role

import (
	"errors"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// callConditions loads the conditions of the units on the files of the roles.
const callConditions = "conditions"

// roleFiles keeps a file for each role while its units may start here. systemd starts none of them without it.
type roleFiles struct {
	port port.RoleFiles
	// isDemoting is nil unless the state of that file is known.
	isDemoting *bool
	// primaries is nil unless the list for the guard is known.
	primaries *[]string

	// exists holds what is known of the files; the others are written at the next update.
	exists map[levels.Role]bool
	// hadMaster reports that this agent has created the file of the master.
	hadMaster bool
	// wasGuardFirst reports that the guard has ended the primaries of the last mastership before this agent began to demote.
	wasGuardFirst bool
	// err is the error of the last update.
	err error
	// mustReload reports that members of other generators lack their order.
	mustReload bool
	// environment is what the environment file holds, or zero if that is not known.
	environment roleEnvironment
	// nonlocalBind holds the last request for each address family.
	nonlocalBind map[string]bool
}

// OpenFiles creates the directory of the files.
func (r *Role) OpenFiles() {
	r.Problems.Check("role files", levels.ProblemStateUnwritable, r.files.port.Create())
}

// setFile creates or removes the file of a role if that is not done.
func (r *Role) setFile(role levels.Role, exists bool) error {
	if known, ok := r.files.exists[role]; ok && known == exists {
		return nil
	}
	delete(r.files.exists, role)
	if err := r.files.port.Set(role, exists); err != nil {
		return err
	}
	r.files.exists[role] = exists
	r.files.hadMaster = r.files.hadMaster || exists && role == levels.RoleMaster

	return nil
}

// Revoke removes the file of the master before its units are killed, so that nothing starts them again.
func (r *Role) Revoke(term election.Term) {
	if run := r.View.Run; (run == nil || run.Sequence != levels.Demote) && len(r.Levels.Primaries()) > 0 {
		ended, _ := r.files.port.EndedPrimaries()
		r.files.wasGuardFirst = ended == uint64(term)
	}
	r.NoteKilled(term)
	r.Problems.Check("role files", levels.ProblemStateUnwritable, r.setFile(levels.RoleMaster, false))
}

// WasGuardFirst reports whether this agent was stalled when its last mastership ended.
func (r *Role) WasGuardFirst() bool { return r.files.wasGuardFirst }

func (r *Role) setDemoting(isDemoting bool) (err error) {
	if known := r.files.isDemoting; known == nil || *known != isDemoting {
		r.files.isDemoting = nil
		err = r.files.port.SetDemoting(isDemoting)
		if err == nil {
			r.files.isDemoting = &isDemoting
		}
	}

	return err
}

func (r *Role) setPrimaries(units []string) (err error) {
	if known := r.files.primaries; known == nil || !slices.Equal(*known, units) {
		r.files.primaries = nil
		err = r.files.port.SetPrimaries(units)
		if err == nil {
			r.files.primaries = new(units)
		}
	}

	return err
}

// UnguardedError returns an error if the guard would not end a unit that a callback is about to make primary.
func (r *Role) UnguardedError(unit string) error {
	if r.files.primaries == nil && slices.Contains(r.Levels.Primaries(), unit) {
		return r.files.err
	}

	return nil
}

// UpdateFiles must be called before the first unit of a new role is started, and before its first callback.
func (r *Role) UpdateFiles() {
	r.Disk.SetMaster(r.Levels.MayRunUnitsOf(levels.RoleMaster))
	r.updateNonlocalBind()
	r.updateEnvironment()
	mayLead := r.MayLead(r.election.Machine.Lease(), r.LeaseClock())
	r.files.err = errors.Join(
		r.setPrimaries(r.Levels.Primaries()),
		r.setDemoting(r.Levels.StopsMasterUnits()),
		r.setFile(levels.RoleMaster, r.Levels.MayRunUnitsOf(levels.RoleMaster) && mayLead && !r.units.IsLeftToSystemd),
		r.setFile(levels.RoleVice, r.Levels.MayRunUnitsOf(levels.RoleVice) && !r.units.IsLeftToSystemd),
	)
	r.Problems.Check("role files", levels.ProblemStateUnwritable, r.files.err)
}

// CheckFiles creates the directory and the files again, in case they were removed, and reloads systemd if that is due.
func (r *Role) CheckFiles(mustReload bool) {
	r.files.mustReload = r.files.mustReload || mustReload
	r.OpenFiles()
	clear(r.files.exists)
	r.files.environment = roleEnvironment{}
	r.files.isDemoting = nil
	r.files.primaries = nil
	r.UpdateFiles()
	if !r.files.mustReload || r.Tasks.IsRunning(callConditions) {
		return
	}
	then := func(err error) { r.files.mustReload = err != nil }
	r.Tasks.Call(tasks.Call{Name: callConditions, Timeout: resync.Timeout + levels.ReloadTimeout, Then: then}, r.units.Port.Reload)
}

// IsCertain reports whether this node is sure of its role: it knows the master, or was master and has given up that
// role.
func (r *Role) IsCertain() bool {
	return r.files.err == nil && (r.View.Master != "" || r.files.hadMaster)
}

// FilesError returns the error of the last UpdateFiles. Without its file, systemd would skip the units of a role.
func (r *Role) FilesError() error { return r.files.err }

// Files returns the port, for the files of the roles' units that a feature keeps.
func (r *Role) Files() port.RoleFiles { return r.files.port }
