package settings

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// FallbackAddress is a second address of the vice.
const FallbackAddress = "192.0.2.103"

// Values returns the values that TestRandomChanges draws for each key of the configuration, as TOML with "|" between
// them. An empty value omits the key, and the first one is the initial value. Values that make the cluster wait for an
// operator, and times that a busy machine cannot meet, are left out.
func Values() map[string]string {
	values := map[string]string{
		"cluster.name":                 `"lab"|"plant"`,
		"cluster.gate_vice":            `|true`,
		"cluster.registration_timeout": `|"30s"`,

		"node.address":  `|:7950`,    // the port of every node
		"node.eligible": `|n1|n2|n3`, // the node that has false
		"node.vote":     `|n1|n2|n3`,

		"node.more_addresses": `|203.0.113.`, // followed by the number of each node

		"component.name":       `"lead.service"|"second.service"|"cssc-resource@data.service"`,
		"component.required":   `|["promote:1"]|["init:1", "promote:1"]`, // required and unit are those of a callback
		"component.timeout":    `|"60s"`,
		"component.on_failure": `|"abort"|"continue"|"fence"|"retry"`,
		"component.unit":       `|"callback.service"`,

		"component.restart_on_demote": `|true`,

		"service.unit":    `"listed"|"listed@a.service"`,
		"service.role":    `|"vice"|"spare"|"offline"|"all"`,
		"service.level":   `|1|"last"`,
		"service.data":    `|"replicated"|"disposable"`,
		"service.stopped": `|true`,

		"role.master.on_member_failure": `|"restart"|"report"`,
		"role.vice.on_member_failure":   `|"restart"`,

		"security.keyring":           `"/etc/cssc/keyring"|"/etc/cssc/keyring-copy"`,
		"security.insecure":          `|true`,
		"security.remote_operations": `|["apply", "shutdown", "start", "switchover", "qualify", "disqualify"]`,

		"shutdown.timeout":                `|"54m"`,
		"shutdown.emergency":              `|"30s"`,
		"shutdown.margin":                 `|"2s"`,
		"limits.registrations":            `|2000`,
		"limits.registrations_per_client": `|10`,
		"limits.arp_rate":                 `|12|100`,
		"limits.port_check":               `|false`,
		"limits.history_runs":             `|1|50`,
		"endpoints.listen":                `|"127.0.0.1:7947"|"0.0.0.0:7948"`,
		"endpoints.exposed":               `|true`,

		"local.node":      `|"HOST"`, // the node's own name
		"local.log_level": `|"debug"`,
	}
	maps.Copy(values, addressValues())
	maps.Copy(values, resourceValues())
	maps.Copy(values, MastershipValues())
	maps.Copy(values, checkValues())
	maps.Copy(values, alertValues())
	maps.Copy(values, hookValues())
	for _, sequence := range levels.Sequences() {
		table := "sequence." + sequence.String()
		values[table+".levels"] = `|3|6`
		for _, table := range []string{table, table + ".level.0"} {
			values[table+".timeout"], values[table+".on_failure"] = `|"60s"`, `|"abort"|"continue"|"fence"|"retry"`
		}
	}

	return values
}

func addressValues() map[string]string {
	return map[string]string{
		"address.ip":        `"198.51.100.100/24"|"198.51.100.100/32"|"198.51.100.101/24"`,
		"address.interface": `|"client0"`,
		"address.role":      `|"vice"`,
		"address.level":     `|0|2|"last"`,
		"address.fallback":  `|true`, // of FallbackAddress
		"address.source":    `|true`,

		// These belong to a further entry, which exists while one of them is set.
		"address.ips":   `|["192.0.2.110/24", "192.0.2.111/24"]|["192.0.2.111/24", "192.0.2.112/24"]`,
		"address.label": `|"host0:list"`,
		"address.mac":   `|"00:00:5e:00:01:33"`,

		"routing.routes": `|["blackhole 203.0.114.0/24"]`,
		"routing.rules":  `|["from 198.51.100.100 table 100"]`,
	}
}

func resourceValues() map[string]string {
	return map[string]string{
		"resource.name":             `extra|other`, // name and role are those of a second resource
		"resource.role":             `master|vice|all`,
		"resource.agent":            `"ocf:cssc:Recorder"|"ocf:cssc:Copy"`,
		"resource.parameters":       `|{ login = true }|{ stop_delay = "0.3" }|{ stop_delay = "1.5" }`,
		"resource.secrets_file":     `|"/etc/cssc/secrets.toml"`,
		"resource.exclusive_disk":   `|true`,
		"resource.data":             `|"replicated"|"disposable"`,
		"resource.level":            `|1|3|"last"`,
		"resource.start_timeout":    `|"30s"`,
		"resource.stop_timeout":     `|"30s"`,
		"resource.monitor_timeout":  `|"30s"`,
		"resource.monitor_interval": `|"1s"|"1m"`,
		"resource.monitor_depth":    `|10`,
	}
}

// MastershipValues is the part of Values with the keys of the table mastership.
func MastershipValues() map[string]string {
	return map[string]string{
		"mastership.profile":              `|"wide"|"fast"`,
		"mastership.lease":                `|"1500ms"|"4s"`,
		"mastership.clock_error_permille": `|0|100`,
		"mastership.restart_grace":        `|"0s"|"4s"|"12s"`,
		"mastership.formation_timeout":    `|"2m"`,
		"mastership.flap_limit":           `0|3|16`,
		"mastership.flap_window":          `"5s"|"10s"`,
		"mastership.failback":             `|"1s"|"5s"`,
		"mastership.two_node":             `|"hold"`,
		"mastership.require_stopped":      `false|`, // with true, a dead master needs an operator
		"mastership.self_fence":           `|"reboot"`,
		"mastership.stray":                `|"report"`,
		"mastership.renew_every":          `|"100ms"|"300ms"`,
		"mastership.cease_after":          `|"1s"|"1400ms"`,
		"mastership.kill_margin":          `|"150ms"|"400ms"`,
		"mastership.stagger":              `|"60ms"|"400ms"`,
	}
}

// hookValues has only commands that succeed, because a failed one is a problem.
func hookValues() map[string]string {
	return map[string]string{
		"hook.name":    `"first"|"second"`,
		"hook.master":  `["/bin/true"]|"sleep 1"`,
		"hook.backup":  `|["/bin/true"]`,
		"hook.fault":   `|["/bin/true"]`,
		"hook.stop":    `|"sleep 1"`,
		"hook.user":    `|"root"`,
		"hook.node":    `|"n1"`,
		"hook.address": `|"198.51.100.100"`,

		"hook.keepalived": `|true`,
	}
}

// alertValues has only alerts that succeed, because a failed one is a problem.
func alertValues() map[string]string {
	return map[string]string{
		"alert.name":     `"first"|"second"`,
		"alert.command":  `["/bin/true"]|"sleep 1"`,
		"alert.user":     `|"root"`,
		"alert.events":   `|["master-changed"]|["node-lost", "problem-began"]`,
		"alert.severity": `|"error"`,
		"alert.delay":    `|"1s"`,
		"alert.timeout":  `|"2m"`,
		"alert.unit":     `|"systemd-tmpfiles-clean.service"`, // of a second alert
	}
}

const (
	// tlsURL is a web server that runs on every node.
	tlsURL = `"https://127.0.0.1:8443/"`
	// TLSCertificate is the certificate of that server.
	TLSCertificate = "/etc/web.pem"
)

// checkValues has only checks that pass on a node without a fault, because cssc apply refuses others.
func checkValues() map[string]string {
	return map[string]string{
		"check.name":         `"first"|"second"`,
		"check.command":      `["/bin/true"]|"exit 0"`,
		"check.unit":         `"lead.service"|"second.service"|`,
		"check.user":         `|"root"`,
		"check.interval":     `"2s"|"300ms"|`,
		"check.timeout":      `"5s"|"3s"`,
		"check.fall":         `|1|5`,
		"check.rise":         `|1|3`,
		"check.minor":        `|true|false`,
		"check.probe":        `|false`,
		"check.start_period": `|"0s"|"1m"`,
		"check.wait":         `|true`,

		"check.http":     `|` + tlsURL,
		"check.tcp":      `|"127.0.0.1:8443"`,
		"check.ping":     `|"127.0.0.1"`,
		"check.link":     `|"host0"|"client0"`,
		"check.status":   `|200`,
		"check.body":     `|"n"`,
		"check.host":     `|"localhost"`,
		"check.ca_file":  `|"` + TLSCertificate + `"`,
		"check.insecure": `|true`,

		"check.keepalived": `|true`,
		"check.one_node":   `|true`,
		"check.counts":     `|false`,
		"check.stand_in":   `|"keepalived"`,
	}
}

// checks returns one check with a command, and one more for each key that is set and does not apply to that check.
func (s Choice) checks() string {
	const https, insecure = "http = " + tlsURL + "\n", "insecure = true\n"
	const script = "command = \"true\"\n"
	others := map[string]string{
		"http": insecure, "tcp": "", "ping": "", "link": "", "status": https + insecure, "body": https + insecure, "ca_file": https, "insecure": https,
		"host": https + insecure, "keepalived": script, "counts": script + "keepalived = true\n", "stand_in": "", "one_node": script,
	}
	keys := slices.Sorted(maps.Keys(others))
	var text strings.Builder
	fmt.Fprintf(&text, "[[check]]\n%s", s.Table("check", keys...))
	for _, key := range keys {
		if value := s["check."+key]; value != "" {
			fmt.Fprintf(&text, "[[check]]\nname = %q\ninterval = \"2s\"\ntimeout = \"5s\"\n%s%[1]s = %[3]s\n", key, others[key], value)
		}
	}

	return text.String()
}

// Choice has one of the Values for each key.
type Choice map[string]string

// Initial returns the first value of each key.
func Initial() Choice {
	s := Choice{}
	for key, values := range Values() {
		s[key], _, _ = strings.Cut(values, "|")
	}

	return s
}

// Table returns the lines of a table, except the named keys.
func (s Choice) Table(name string, except ...string) string {
	var text strings.Builder
	for _, path := range slices.Sorted(maps.Keys(s)) {
		if key, found := strings.CutPrefix(path, name+"."); found && s[path] != "" && !slices.Contains(except, key) {
			fmt.Fprintf(&text, "%s = %s\n", key, s[path])
		}
	}

	return text.String()
}

// Text returns cssc.toml for the nodes of a lab, without [local]. It ends with the addresses and the resources.
func (s Choice) Text(nodes []string) string {
	var text strings.Builder
	for _, name := range []string{"cluster", "sequence", "mastership", "role", "security", "shutdown", "limits", "endpoints", "routing"} {
		fmt.Fprintf(&text, "[%s]\n%s", name, s.Table(name))
	}
	for _, node := range nodes {
		fmt.Fprintf(&text, "[[node]]\nname = %q\naddress = \"192.0.2.%s%s\"\neligible = %v\nvote = %v\n",
			node, node[1:], s["node.address"], s["node.eligible"] != node && s["node.vote"] != node, s["node.vote"] != node)
		if network := s["node.more_addresses"]; network != "" {
			fmt.Fprintf(&text, "more_addresses = [\"%s%s\"]\n", network, node[1:])
		}
	}
	text.WriteString(s.checks())
	fmt.Fprintf(&text, "[[service]]\n%s", s.Table("service"))
	fmt.Fprintf(&text, "[[hook]]\n%s", s.Table("hook", "node", "address"))
	if ip := strings.Trim(s["hook.address"], `"`); ip != "" && strings.Contains(s["address.ip"], ip+"/") {
		fmt.Fprintf(&text, "address = %q\n", ip) // cssc apply refuses an address that no node has
	}
	if node := strings.Trim(s["hook.node"], `"`); slices.Contains(nodes, node) && s["node.eligible"] != node && s["node.vote"] != node {
		fmt.Fprintf(&text, "node = %q\n", node) // cssc apply refuses any other
	}
	fmt.Fprintf(&text, "[[alert]]\n%s", s.Table("alert", "unit"))
	if unit := s["alert.unit"]; unit != "" {
		fmt.Fprintf(&text, "[[alert]]\nname = \"unit\"\nunit = %s\n", unit)
	}
	fmt.Fprintf(&text, "[[component]]\nname = \"callback\"\n%s", s.Table("component", "name", "restart_on_demote"))
	fmt.Fprintf(&text, "[[component]]\n%s[[address]]\n%s", s.Table("component", "required", "unit"), s.Table("address", "fallback", "ips", "label", "mac"))
	list := Choice{"list.ips": cmp.Or(s["address.ips"], `["192.0.2.110/24"]`), "list.label": s["address.label"], "list.mac": s["address.mac"]}
	if s["address.ips"]+s["address.label"]+s["address.mac"] != "" {
		fmt.Fprintf(&text, "[[address]]\n%s", list.Table("list"))
	}
	fmt.Fprintf(&text, "[[address]]\nip = \"%s/24\"\nrole = \"vice\"\nfallback = %v\n", FallbackAddress, s["address.fallback"] != "")
	fmt.Fprintf(&text, "[[resource]]\nname = \"data\"\n%s", s.Table("resource", "name", "role"))
	exclusive := ""
	if s["mastership.require_stopped"] == "" { // or the resources would turn it on
		exclusive = "exclusive_disk = true\n"
	}
	if s["resource.exclusive_disk"] == "" {
		text.WriteString(exclusive)
	}
	// A resource cannot change its role and keep its name.
	fmt.Fprintf(&text, "[[resource]]\nname = \"%s-%s\"\nrole = %[2]q\nagent = \"ocf:cssc:Recorder\"\n", s["resource.name"], s["resource.role"])
	text.WriteString(exclusive)

	return text.String()
}

// Draw gives a key another value with which the configuration is valid, and reports whether there is one.
func (s Choice) Draw(t *testing.T, random *rand.Rand, key string) bool {
	t.Helper()
	old, values, directory := s[key], strings.Split(Values()[key], "|"), t.TempDir()
	for _, i := range random.Perm(len(values)) {
		s[key] = values[i]
		text := s.Text([]string{"n1", "n2", "n3"}) + "[local]\nnode = \"n1\"\n" + s.Table("local", "node")
		if _, err := config.Check(directory, text); err == nil && values[i] != old {
			return true
		}
	}
	s[key] = old

	return false
}
