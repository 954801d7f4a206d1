// Package profile compares what replication does not carry from a primary to its standby. It has no clock or I/O. No text that it returns
// has the value of a setting or the options of a rule, because those may be passwords.
package profile

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Profile is how one server would serve. Servers of different releases exchange it as JSON.
type Profile struct {
	Node string `json:"node"`
	// Address is that of the node, as a rule has it.
	Address string `json:"address"`
	// Settings are those of its files that differ from PostgreSQL's defaults, by their lowercase names.
	Settings map[string]string `json:"settings"`
	// Pending are the settings that its next start changes.
	Pending []string `json:"pending"`
	// Rules are those of pg_hba.conf in their order, and Maps the lines of pg_ident.conf.
	Rules []Rule   `json:"rules"`
	Maps  []string `json:"maps"`
	// Defects say what the machine lacks for the data, each with its cure. One that both servers have is no difference.
	Defects []string `json:"defects"`
	// IsArchiveDown means that it fails to archive its log.
	IsArchiveDown bool `json:"archive_down"`
}

// Differences are those of a server from its primary, each with its cure.
type Differences struct {
	// Severe ones would lock clients out or endanger data if the server took over.
	Severe, Others []string
}

// Compare returns how a server differs from a primary.
func Compare(own, primary *Profile) (found Differences) {
	found.addRules(own, primary)
	for _, line := range lacking(own.Maps, primary.Maps) {
		found.Severe = append(found.Severe, fmt.Sprintf("pg_ident.conf lacks the line %q of %s (add it)", line, primary.Node))
	}
	found.Severe = append(found.Severe, lacking(primary.Defects, own.Defects)...)
	found.addSettings(own, primary)
	found.Others = lacking(found.Severe, found.Others)

	return found
}

// lacking returns what the first list lacks of the second.
func lacking[T comparable](list, wanted []T) []T {
	return lists.Filter(wanted, func(item T) bool { return !slices.Contains(list, item) })
}

func (d *Differences) addSettings(own, primary *Profile) {
	var others []string
	for _, name := range lists.Union(slices.Collect(maps.Keys(own.Settings)), slices.Collect(maps.Keys(primary.Settings))) {
		value := own.Settings[name]
		wanted := primary.Settings[name]
		shown := strings.TrimPrefix(name, "cssc.")
		switch {
		case slices.Contains(primary.Pending, name): // a standby restarts first
		case len(lacking(benefits(name, value), benefits(name, wanted))) > 0:
			d.Severe = append(d.Severe, fmt.Sprintf("the setting %s differs from that of %s (set it as there)", shown, primary.Node))
		case value == wanted, isOfNode(name):
		case name == "archive_command" && wanted == "": // a handover holds the archive
		default:
			others = append(others, shown)
		}
	}
	if len(others) > 0 {
		text := fmt.Sprintf("differs from the primary in %s (unless that is meant, set it as on %s)", strings.Join(others, ", "), primary.Node)
		d.Others = slices.Insert(d.Others, 0, text)
	}
}

// benefits returns a word for each thing by which the value of a setting admits clients or protects data. The default is "".
func benefits(name, value string) []string {
	entries := strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' || r == '"' })
	switch {
	case strings.HasSuffix(name, "_preload_libraries"):
		return lists.Map(entries, path.Base)
	case name == "listen_addresses" && len(lacking(entries, []string{"*", "0.0.0.0"})) < 2:
		return []string{"remote", "virtual"} // a server binds only the addresses that exist at its start
	case name == "listen_addresses" && len(lacking([]string{"localhost", "127.0.0.1", "::1"}, entries)) > 0:
		return []string{"remote"}
	case isSound(name, value):
		return []string{name}
	default:
		return nil
	}
}

// isSound reports whether the value of a setting is the safer of two.
func isSound(name, value string) bool {
	switch name {
	case "ssl", "ssl_ca_file", "archive_mode", "archive_command":
		return value != ""
	case "default_transaction_read_only":
		return value == ""
	case "wal_level":
		return value == "logical"
	case "cssc.mode":
		return value != "asynchronous"
	case "synchronous_commit":
		return !IsUnprotected(strings.ToLower(value))
	default:
		return false
	}
}

// ProtectedLevels are the values of synchronous_commit with which a commit waits until the standbys have flushed it.
const ProtectedLevels = "on,true,yes,1,remote_apply"

// IsUnprotected reports whether a value of synchronous_commit is none of those. The default is "".
func IsUnprotected(synchronousCommit string) bool {
	return synchronousCommit != "" && !slices.Contains(strings.Split(ProtectedLevels, ","), synchronousCommit)
}

// isOfNode reports whether a setting names the machine, one of its files, or its role.
func isOfNode(name string) bool {
	const names = "cluster_name listen_addresses cssc.primary primary_conninfo primary_slot_name synchronous_standby_names " +
		"synchronized_standby_slots sync_replication_slots"
	ending := name[strings.LastIndex(name, "_")+1:]

	return slices.Contains(strings.Fields(names), name) || slices.Contains([]string{"file", "dir", "directory", "directories"}, ending)
}
