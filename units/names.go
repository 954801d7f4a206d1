package units

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
)

const (
	targetSuffix = ".target"
	maxUnitName  = 255
)

// TargetUnit returns the unit name of a target, such as "cssc-init-3.target".
func TargetUnit(target levels.Target) string {
	return names.UnitPrefix + target.String() + targetSuffix
}

// ParseTargetUnit is the inverse of [TargetUnit]. ok is false for any other unit.
func ParseTargetUnit(name string) (target levels.Target, ok bool) {
	middle, hasPrefix := strings.CutPrefix(name, names.UnitPrefix)
	middle, hasSuffix := strings.CutSuffix(middle, targetSuffix)
	if !hasPrefix || !hasSuffix {
		return levels.Target{}, false
	}
	target, err := levels.ParseTarget(middle)

	return target, err == nil
}

// targetUnitOf is TargetUnit for any group, such as "cssc-init-3@db.target".
func targetUnitOf(group string, target levels.Target) string {
	return names.UnitOf(group, TargetUnit(target))
}

// parseTarget is ParseTargetUnit for any group.
func parseTarget(name string) (target levels.Target, ok bool) {
	_, plain := names.SplitUnit(name)

	return ParseTargetUnit(plain)
}

func isLevelTarget(name string) bool {
	_, ok := parseTarget(name)

	return ok
}

// leadingRole returns the role of a level target, and whether it is that of the master or the vice.
func leadingRole(name string) (role levels.Role, isLeading bool) {
	target, _ := parseTarget(name)
	role, err := levels.ParseRole(target.Group)

	return role, err == nil && role.Leads()
}

// isTargetOf reports whether a unit is a level target of the group.
func isTargetOf(group, name string) bool {
	own, _ := names.SplitUnit(name)

	return own == group && isLevelTarget(name)
}

func (s *session) targetUnit(target levels.Target) string { return targetUnitOf(s.group, target) }
func (d *Driver) targetUnit(target levels.Target) string {
	return targetUnitOf(d.link.options.Group, target)
}
func (i *Installed) targetUnit(target levels.Target) string { return targetUnitOf(i.group, target) }

// isOwnUnit reports whether a unit is a level target or one of the services that run them.
func isOwnUnit(name string) bool {
	return isLevelTarget(name) || name == names.AgentUnit || name == names.LeaveUnit || names.IsInstance(name, names.GuardUnit)
}

// UnitName converts user input to a unit name like systemctl does. A path becomes a mount or device
// unit, a name without a type becomes a service, and invalid characters are escaped. It returns
// levels.ErrInvalid if the result is no unit name.
func UnitName(text string) (string, error) {
	name := text
	switch {
	case strings.HasPrefix(text, "/dev/"):
		name = unit.UnitNamePathEscape(text) + ".device"
	case strings.HasPrefix(text, "/"):
		name = unit.UnitNamePathEscape(text) + ".mount"
	default:
		name = escapeInvalid(name)
		if !hasUnitType(name) {
			name += ".service"
		}
	}
	prefix := name[:strings.LastIndexByte(name, '.')]
	if prefix == "" || strings.HasPrefix(prefix, "@") || len(name) > maxUnitName {
		return "", fmt.Errorf("%w: unit name %q, want NAME.TYPE of at most %d characters", levels.ErrInvalid, text, maxUnitName)
	}
	if strings.HasSuffix(prefix, "@") {
		return "", fmt.Errorf("%w: unit %q is a template, name an instance such as %sNAME%s",
			levels.ErrInvalid, text, prefix, name[len(prefix):])
	}

	return name, nil
}

func escapeInvalid(text string) string {
	var out strings.Builder
	for i := range len(text) {
		if c := text[i]; isUnitChar(c) {
			out.WriteByte(c)
		} else {
			fmt.Fprintf(&out, `\x%02x`, c)
		}
	}

	return out.String()
}

func isUnitChar(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte(`:-_.\@`, c) >= 0
}

// unitTypes maps each unit type to the name of its D-Bus interface.
func unitTypes() map[string]string {
	return map[string]string{
		"service": "Service", "socket": "Socket", "target": "Target", "device": "Device",
		"mount": "Mount", "automount": "Automount", "swap": "Swap", "timer": "Timer",
		"path": "Path", "slice": "Slice", "scope": "Scope",
	}
}

func unitType(name string) string {
	return name[strings.LastIndexByte(name, '.')+1:]
}

func isService(name string) bool { return unitType(name) == "service" }

// folderUnit returns the unit to which a directory such as "a.target.wants" belongs.
func folderUnit(folder string) string { return strings.TrimSuffix(folder, filepath.Ext(folder)) }

func hasUnitType(name string) bool {
	_, ok := unitTypes()[unitType(name)]

	return ok && strings.Contains(name, ".")
}

// busPath returns the object path of a unit.
func busPath(name string) dbus.ObjectPath {
	return dbus.ObjectPath(systemdObject + "/unit/" + busconn.Escape(name))
}
