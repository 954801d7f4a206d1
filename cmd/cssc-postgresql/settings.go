package main

import (
	"fmt"
	"hash/crc32"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	// autoConfigName is the file of ALTER SYSTEM.
	autoConfigName = "postgresql.auto.conf"

	ruleMark   = " # managed by cssc-postgresql"
	roleName   = "cssc"
	slotPrefix = "cssc_"
	// identityFormat begins the value of cssc.primary: term, overrides, and whether the mode is asynchronous. The adoption may follow.
	identityFormat = "%d %d %t"
	// noStandby is a name that no standby has, so commits that wait for it never end.
	noStandby = "(no standby)"
)

const listenEverywhere = "listen_addresses = '*'\n"

// defaults precede the user's file, which may change them.
const defaults = listenEverywhere + `wal_keep_size = '256MB'
max_slot_wal_keep_size = '10GB'
wal_retrieve_retry_interval = '500ms'
wal_receiver_timeout = '5s'
`

// slotName returns the node's slot. Its name may have only 63 lowercase letters, digits and underscores.
func slotName(node string) string {
	const maxLength = 40
	name := regexp.MustCompile(`[^a-z0-9_]`).ReplaceAllString(strings.ToLower(node), "_")
	if name != node || len(name) > maxLength {
		name = fmt.Sprintf("%.*s_%08x", maxLength, name, crc32.ChecksumIEEE([]byte(node)))
	}

	return slotPrefix + name
}

// standbyName returns the node's application_name. It changes with each override and adoption, so that a standby counts only after it
// has compared its data with the new primary's.
func standbyName(node string, origin replica.Origin) string {
	name := slotName(node)
	if origin.Overrides != 0 {
		name += "." + strconv.FormatUint(origin.Overrides, 10)
	}
	if origin.Adoption != "" {
		name += "-" + origin.Adoption
	}

	return name
}

// excludedName is the name of every excluded standby. No primary waits for it, or adds it to the set.
const excludedName = "excluded"

func (c *config) ownName(self string, origin replica.Origin) string {
	if c.IsExcluded {
		return excludedName
	}

	return standbyName(self, origin)
}

// standbyNames returns the value of synchronous_standby_names.
func standbyNames(s *replica.Settings) string {
	listed := lists.Map(s.WaitFor, func(node string) string { return `"` + standbyName(node, s.Origin) + `"` })
	switch {
	case len(listed) > 0:
		return fmt.Sprintf("%d (%s)", len(listed), strings.Join(listed, ", "))
	case s.MayCommitAlone:
		return ""
	default:
		return `"` + noStandby + `"`
	}
}

// quote returns a value for a configuration file or a connection string. Both take backslashes as escapes.
func quote(value string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value) + "'"
}

// connectionString leads to the server of another node. The keepalives notice a silent loss of that node.
func (c *config) connectionString(host replicated.Host) string {
	target := "host=" + quote(host.Name)
	if host.IP.IsValid() {
		target += " hostaddr=" + host.IP.String()
	}

	return fmt.Sprintf("%s port=%d user=%s dbname=postgres passfile=%s connect_timeout=5 "+
		"keepalives_idle=5 keepalives_interval=2 keepalives_count=5", target, c.Port, roleName, passfilePath) + c.parameters()
}

// enforcedSettings returns what follows the user's file. The keys depend only on the version, except in a handover.
func (c *config) enforcedSettings(s *replica.Settings, self string, upstream replicated.Host, isLogical bool) map[string]string {
	all := map[string]string{
		"data_directory": c.DataDirectory, "port": strconv.Itoa(c.Port),
		"hot_standby": "on", "wal_log_hints": "on", "full_page_writes": "on", "fsync": "on", "restart_after_crash": "off",
		"recovery_target_timeline": "latest", "synchronous_standby_names": standbyNames(s),
		"primary_conninfo": "", "primary_slot_name": slotName(self), "cssc.primary": "", "cssc.mode": string(c.Mode),
		// With a target, a standby would confirm commits that it never replays.
		"recovery_target": "", "recovery_target_lsn": "", "recovery_target_name": "", "recovery_target_time": "", "recovery_target_xid": "",
	}
	if s.Term != 0 {
		all["cssc.primary"] = strings.TrimSpace(
			fmt.Sprintf(identityFormat+" %s", s.Term, s.Origin.Overrides, s.Origin.IsAsynchronous, s.Origin.Adoption))
	}
	if s.HoldsArchive {
		all["archive_command"] = ""
	}
	if s.Upstream != "" {
		// Without tcp_user_timeout, a sender that is told to end blocks on a full socket, and with it the checkpointer.
		all["primary_conninfo"] = c.connectionString(upstream) + " application_name=" + c.ownName(self, s.Origin) +
			" options='-c wal_sender_timeout=5s -c tcp_user_timeout=5000'"
	}
	if c.Version >= slotSyncVersion {
		all["synchronized_standby_slots"] = slotList(s.WaitFor)
		all["sync_replication_slots"] = strconv.FormatBool(isLogical && s.Upstream != "")
	}

	return all
}

func settingsText(userSettings string, enforced map[string]string, isLogical bool) string {
	var text strings.Builder
	text.WriteString("# Written by cssc-postgresql(8). Edit the included file instead.\n" + defaults)
	if isLogical {
		text.WriteString("hot_standby_feedback = on\n")
	}
	text.WriteString(userSettings)
	for _, name := range slices.Sorted(maps.Keys(enforced)) {
		text.WriteString(name + " = " + quote(enforced[name]) + "\n")
	}

	return text.String()
}

// withoutSettings removes the named settings from the text of postgresql.auto.conf, which would override them.
func withoutSettings(text string, listed map[string]string) (rest string, removed []string) {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(line, "=")
		if _, isNamed := listed[strings.ToLower(strings.TrimSpace(name))]; !isNamed {
			kept.WriteString(line)
		} else {
			removed = append(removed, strings.TrimSpace(name))
		}
	}

	return kept.String(), removed
}

// withAccessRules puts the rules for this program and the other nodes at the top of pg_hba.conf, in place of earlier ones.
// They have no host name, for which the server would look up the name of every client.
func (t *transport) withAccessRules(text string, hosts map[string]replicated.Host) string {
	var result strings.Builder
	result.WriteString("local postgres,replication " + ownerName + " peer" + ruleMark + "\n")
	var addresses []string
	for _, node := range slices.Sorted(maps.Keys(hosts)) {
		if address := hosts[node].IP.WithZone(""); address.IsValid() {
			addresses = append(addresses, netip.PrefixFrom(address, address.BitLen()).String())
		}
	}
	for _, rule := range t.accessRules(addresses) {
		result.WriteString(rule + ruleMark + "\n")
	}

	return result.String() + withoutAccessRules(text)
}

func withoutAccessRules(text string) string {
	isOwn := func(line string) bool { return strings.HasSuffix(strings.TrimSpace(line), ruleMark) }

	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), isOwn), "")
}
