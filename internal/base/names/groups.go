package names

import (
	"os"
	"strings"
)

// A group has its own instance of some directories, units and bus names. In code, the default group is "", and has the plain ones.
const (
	// DefaultGroup is what operators call the group "".
	DefaultGroup = "default"
	// GroupVariable selects the group of a client. cssc-generator sets it for the services of a group.
	GroupVariable = "CSSC_GROUP"
	// GroupsName is the directory in RunDir and StateDir that has one for each group.
	GroupsName = "groups"
	// GroupBus begins the bus name of each group. All of them also queue for this name, so that one rule of the bus policy covers them.
	GroupBus = Bus + ".Group"
	// GroupsComponent is the callback by which the default group waits for the others. It is no service.
	GroupsComponent = "cssc-groups"
	// GroupRule describes the names that IsGroup accepts.
	GroupRule = "1 to 32 lower-case letters, digits, '_' or '-', beginning with a letter"
)

// IsGroup reports whether the text can be the name of a [[group]]. Such a name needs no escape in a path, a unit or a bus name.
func IsGroup(text string) bool {
	const maxLength, letters = 32, "abcdefghijklmnopqrstuvwxyz"

	return text != "" && len(text) <= maxLength && strings.Contains(letters, text[:1]) && strings.Trim(text, letters+"0123456789_-") == "" &&
		text != DefaultGroup
}

// ParseGroup returns the group that an operator has named.
func ParseGroup(text string) (group string, isValid bool) {
	if text == "" || text == DefaultGroup {
		return "", true
	}

	return text, IsGroup(text)
}

// OwnGroup returns the group that the environment of this process selects.
func OwnGroup() string {
	group, _ := ParseGroup(os.Getenv(GroupVariable))

	return group
}

// DirOf returns the group's part of RunDir or StateDir.
func DirOf(group, dir string) string {
	if group == "" {
		return dir
	}

	return dir + "/" + GroupsName + "/" + group
}

// UnitOf returns the group's instance of a unit, such as "cssc-guard@db.service".
func UnitOf(group, unit string) string {
	if group == "" {
		return unit
	}
	dot := strings.LastIndexByte(unit, '.')

	return unit[:dot] + "@" + group + unit[dot:]
}

// SplitUnit is the inverse of UnitOf.
func SplitUnit(name string) (group, unit string) {
	prefix, rest, _ := strings.Cut(name, "@")
	if group, suffix, _ := strings.Cut(rest, "."); IsGroup(group) {
		return group, prefix + "." + suffix
	}

	return "", name
}

// IsInstance reports whether a name is that of the unit in any group.
func IsInstance(name, unit string) bool {
	_, plain := SplitUnit(name)

	return plain == unit
}

// BusOf returns the bus name of a group.
func BusOf(group string) string {
	if group == "" {
		return Bus
	}

	return GroupBus + "." + group
}

// HooksRunDirOf returns the HooksRunDir of a group.
func HooksRunDirOf(group string) string { return strings.TrimSuffix(HooksRunDir+"@"+group, "@") }
