package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// CompatFile is the file in which an upgrade keeps the behavior of the previous release. It is read before all other files,
// so they override it. Earlier releases do not read it, so it is no obstacle to a downgrade.
const CompatFile = "compat.toml"

// compatKey is a key of [compat].
type compatKey struct {
	key levels.CompatKey
	// releases are those that behaved like this. An upgrade from one of them sets the key.
	releases []string
	// effect is the key's comment in CompatFile.
	effect string
	// needsTrust means that the key lets cssc assume that something has stopped. require_stopped overrides it.
	needsTrust bool
}

// compatKeys lists the keys of [compat]. The constants are in levels/compat.go.
func compatKeys() []compatKey {
	before03 := []string{"0.1", "0.2"}

	return []compatKey{
		{key: levels.CompatRecoverRolesOnly, releases: before03, effect: "Only a failed unit of the node's role causes a handover or a restart."},
		{key: levels.CompatIgnoreRestartLoops, releases: before03, effect: "A unit that systemd keeps restarting has not failed."},
		{key: levels.CompatFailCleanExits, releases: []string{"0.2"}, effect: "A service without Type= that exits with 0 has failed."},
		{key: levels.CompatIgnoreLinks, releases: before03, effect: "A lost carrier on the interface of an address moves no role."},
		{
			key: levels.CompatIgnoreFailedStops, releases: before03, needsTrust: true,
			effect: "A oneshot service whose ExecStop= fails counts as stopped.",
		},
		{
			key: levels.CompatLeaveProcesses, releases: before03, needsTrust: true,
			effect: "Processes that a master's service leaves behind, as with KillMode=process, survive a demote.",
		},
		{key: levels.CompatSkipProbes, releases: before03, needsTrust: true, effect: "Resources that run outside their units are left alone."},
		{key: levels.CompatLocalEndpoints, releases: before03, effect: "/master, /vice and /ready each judge only their own units on this node."},
		{
			key: levels.CompatLenientStatusCheck, releases: before03,
			effect: `"cssc status --check" ignores handovers, stopped units, and the lack of a standby.`,
		},
		{key: levels.CompatRefuseRepeatedJoin, releases: []string{"0.2"}, effect: `"cssc join" on a member exits with 4.`},
	}
}

// compat reads the [compat] table.
func (r *reader) compat(t *table) {
	keys := &r.config.Levels.Compat
	for _, entry := range compatKeys() {
		isSet := keys.Has(entry.key)
		t.flag(string(entry.key), &isSet)
		if r.unsetCompat(entry.key); isSet {
			*keys = append(*keys, entry.key)
		}
	}
	slices.Sort(*keys)
}

func (r *reader) unsetCompat(key levels.CompatKey) {
	keys := &r.config.Levels.Compat
	if *keys = slices.DeleteFunc(*keys, func(other levels.CompatKey) bool { return other == key }); len(*keys) == 0 {
		*keys = nil // as after a round trip through JSON
	}
}

// checkCompat removes the keys that would break the promise of require_stopped.
func (r *reader) checkCompat() {
	for _, entry := range compatKeys() {
		if entry.needsTrust && r.config.Mastership.RequireStopped {
			r.unsetCompat(entry.key)
		}
	}
}

// CompatText returns the text of CompatFile after an upgrade from a release such as "0.2". It is empty if that release
// behaves like this one.
func CompatText(release string) string {
	var settings strings.Builder
	for _, entry := range compatKeys() {
		if slices.Contains(entry.releases, release) {
			fmt.Fprintf(&settings, "# %s\n%s = true\n", entry.effect, entry.key)
		}
	}
	if settings.Len() == 0 {
		return ""
	}
	const reportOnly = "on_member_failure = \"report\"\n"
	switch release { // the defaults of other tables that have changed
	case "0.1":
		settings.WriteString("\n[mastership]\nstray = \"report\"\n\n[role.master]\n" + reportOnly + "\n[role.vice]\n" + reportOnly)
	case "0.2":
		settings.WriteString("\n[role.vice]\n" + reportOnly)
	}

	return fmt.Sprintf("# The upgrade from cssc %s wrote this file, so that this node behaves as before. cssc.toml overrides it.\n"+
		"# For the current behavior, delete a setting or the whole file on every node, and run: cssc reload\n"+
		"# See [compat] in cssc.toml(5).\n\n[compat]\n%s", release, settings.String())
}
