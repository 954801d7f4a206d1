package simulation

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// needs returns the units without which a client of the service is not served.
func needs(settings history.Settings, service string) []string {
	units := []string{unitOf(service)}
	units = append(units, map[string][]string{
		"yes": {addressUnit}, "list": {sharedUnit}, "two": {sharedUnit}, "split": {addressUnit, sharedUnit}, "apart": {addressUnit, sharedUnit},
		"app": {appAddressUnit},
	}[settings["address"]]...)
	if settings.Has("resource") && settings.Role(service) == "master" || settings["resource"] == "all" {
		units = append(units, resourceUnit)
	}

	return units
}

// serves reports whether a client of the service gets an answer from the machine.
func (m *machine) serves(service string) bool {
	if !m.isRunning() || !m.reachesClients() || m.system.run.config == nil {
		return false
	}
	s := m.system
	for _, name := range needs(s.run.settings, service) {
		u := s.systemd.unit(name)
		if !u.works() && name != addressUnit && name != sharedUnit || name == unitOf(database) && !u.isAcknowledging ||
			u != nil && u.isMandatoryTier() && !u.isPrimary() {
			return false
		}
	}

	return !slices.ContainsFunc(s.run.settings.MasterAddresses(), func(address string) bool { return !s.holds(address) })
}

// needsToStart is needs with the resource and the tiers, for which all higher levels wait.
func needsToStart(settings history.Settings, service string) []string {
	units := needs(settings, service)
	if settings.Has("resource") {
		units = append(units, resourceUnit)
	}
	for _, name := range history.Programs() {
		if name != history.Flush && isWanted(settings, name) {
			units = append(units, unitOf(name))
		}
	}

	return units
}

// isMasterWork reports whether the unit does something that only the master may do.
func (u *unit) isMasterWork() bool {
	return u.isRunning() && (u.isOfMaster || u.isExclusivePrimary()) && (!u.isKilled || u.has(faultStuck)) &&
		(len(u.addresses) == 0 || u.isActive() && u.system.holds(u.addresses[0]))
}

// masterWork returns such a unit, or nil.
func (s *system) masterWork() *unit {
	if i := slices.IndexFunc(s.systemd.units, (*unit).isMasterWork); i >= 0 {
		return s.systemd.units[i]
	}

	return nil
}

func (u *unit) isService() bool { return slices.Contains(history.Services(), u.short) }

func (u *unit) isAboveResource() bool { return u.isService() && !u.isProgram() }

// hasUnit reports whether a running machine has a unit that meets the condition.
func (w *world) hasUnit(meets func(*unit) bool) bool {
	return w.find(func(m *machine) bool { return m.isRunning() && slices.ContainsFunc(m.system.systemd.units, meets) }) != nil
}

// isLeftOver reports whether a service or an address is active although no role of its node has it.
func (u *unit) isLeftOver() bool {
	d := &u.system.systemd
	roles := u.system.run.roles

	return u.isActive() && (u.isService() || len(u.addresses) > 0) && !d.isOf("init", u.name) &&
		(!d.isOf("master", u.name) || !roles[levels.RoleMaster]) && (!d.isOf("vice", u.name) || !roles[levels.RoleVice])
}
