package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// MaxNodes is the number of machines, n1 to n5 and WitnessMachine. The settings list some of them.
const MaxNodes = 6

// The addresses of the roles.
const (
	MasterAddress = "192.0.2.100"
	ViceAddress   = "192.0.2.101"
	// SecondAddress is the master's, too, with address=two and address=split.
	SecondAddress = "192.0.2.102"
)

// settingsComment begins the line of a cssc.toml that names the settings from which it was made.
const settingsComment = "# settings "

// Settings are the features of a cluster; choices in generate.go lists the keys. A missing key has its default. Settings are
// never changed in place.
type Settings map[string]string

// With returns the settings with changes of the form key=value. An empty value removes its key.
func (s Settings) With(changes ...string) Settings {
	next := Settings{}
	maps.Copy(next, s)
	for _, change := range changes {
		if key, value, _ := strings.Cut(change, "="); value == "" {
			delete(next, key)
		} else {
			next[key] = value
		}
	}

	return next
}

// String returns the changes that lead to the settings, sorted.
func (s Settings) String() string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(s)) {
		words = append(words, key+"="+s[key])
	}

	return strings.Join(words, " ")
}

// Has reports whether a key is set.
func (s Settings) Has(key string) bool { return s[key] != "" }

// MasterAddresses returns the addresses of the master.
func (s Settings) MasterAddresses() []string {
	switch s["address"] {
	case "":
		return nil
	case "two", "split":
		return []string{MasterAddress, SecondAddress}
	case "apart":
		return []string{MasterAddress, ApartAddress}
	case "app":
		return []string{AppAddress}
	default:
		return []string{MasterAddress}
	}
}

// Nodes returns the node table.
func (s Settings) Nodes() []string {
	return strings.FieldsFunc(s["nodes"], func(r rune) bool { return r == ',' })
}

// Lists reports whether the node table has a node.
func (s Settings) Lists(node string) bool { return strings.Contains(s["nodes"], node) }

// IsEligible reports whether a node may be master.
func (s Settings) IsEligible(node string) bool { return s.Lists(node) && s["witness"] != node }

// Voters returns the number of nodes that may vote, with the witness.
func (s Settings) Voters() int {
	voters := len(slices.DeleteFunc(s.Nodes(), func(node string) bool { return node == s["no_vote"] }))
	if s.Has("cssc_witness") {
		voters++
	}

	return voters
}

// Lease returns the length of the master's lease.
func (s Settings) Lease() time.Duration {
	lease, _ := time.ParseDuration(cmp.Or(s["lease"], "2s"))

	return lease
}

// HasFenceDevices reports whether each eligible node has a fence device.
func (s Settings) HasFenceDevices() bool { return s.Has("fence") || s.Has("two_node") }

// Services returns the names of all services that settings can have. Only db is replicated.
func Services() []string {
	return []string{"app", "web", "dns", "db", "store", "cache", "front", Flush}
}

// Role returns the role of a service, or "" if there is no such service. Every cluster has web, but only in one group.
func (s Settings) Role(service string) string {
	if service == "web" && len(s) > 0 {
		return strings.TrimPrefix(cmp.Or(s[service], "master"), "none")
	}

	return s[service]
}

// SettingsOf returns the settings of a text that TOML has made, and nil for any other.
func SettingsOf(text string) Settings {
	_, rest, found := strings.Cut(text, settingsComment)
	if !found {
		return nil
	}
	line, _, _ := strings.Cut(rest, "\n")

	return Settings{}.With(strings.Fields(line)...)
}

// AddressOf returns the address of a node in the node table.
func AddressOf(node string) string { return "192.0.2." + strings.TrimPrefix(node, "n") + ":7946" }

// document is a cssc.toml in the making.
type document struct {
	strings.Builder

	settings Settings
}

func (d *document) add(format string, values ...any) { _, _ = fmt.Fprintf(d, format+"\n", values...) }

// addSet adds a line with the value of a key, if that is set.
func (d *document) addSet(key, format string) {
	if d.settings.Has(key) {
		d.add("%s", strings.ReplaceAll(format, "$", d.settings[key]))
	}
}

// TOML returns the text of cssc.toml, without [local].
func (s Settings) TOML() string {
	d := &document{settings: s}
	d.add("%s%v\n[security]", settingsComment, s)
	if s.Has("keyring") {
		d.add(`keyring = "/etc/cssc/keyring"`)
	} else {
		d.add("insecure = true")
	}
	for _, sequence := range []string{"init", "shut", "promote", "demote", "disqualify", "qualify"} {
		d.add("[sequence.%s]\nlevels = %d", sequence, s.topLevel())
		d.addSet(sequence+"_failure", `on_failure = "$"`)
	}
	d.addSet("on_member_failure", "[role.master]\non_member_failure = \"$\"")
	d.addSet("alert", "[[alert]]\nname = \"mail\"\ncommand = [\"/bin/true\"]")
	d.addMastership()
	d.addNodes()
	d.addWitness()
	d.addEntries("")
	d.addGroup()

	return d.String()
}

func (d *document) addMastership() {
	d.add("[mastership]")
	for _, key := range []string{"lease", "two_node", "failback", "self_fence", "stray", "restart_grace"} {
		d.addSet(key, key+` = "$"`)
	}
	d.addSet("available", `two_node = "available"`)
	d.addSet("flap_limit", "flap_limit = $")
	d.addSet("require_stopped", "require_stopped = true")
	d.addSet("watchdog", `watchdog = "/dev/watchdog0"`)
	d.addSet("power_on", "[fencing]\npower_on = $")
}

func (d *document) addNodes() {
	s := d.settings
	for _, node := range s.Nodes() {
		d.add("[[node]]\nname = %q\naddress = %q\neligible = %t\nvote = %t", node, AddressOf(node), s.IsEligible(node), s["no_vote"] != node)
	}
	for _, node := range s.Nodes() {
		if s.HasFenceDevices() && s.IsEligible(node) {
			d.add("[[fence]]\nnode = %q\nagent = \"fence_ipmilan\"\noptions = { ip = \"board-%[1]s\" }\ntimeout = \"10s\"", node)
		}
	}
}

func (d *document) addServices() {
	for _, service := range Services() {
		if role := d.settings.Role(service); role != "" {
			d.add("[[service]]\nunit = %q\nrole = %q\nstopped = %t", service, role, d.settings["stopped"] == service)
			d.addData(service)
			if service != Flush && slices.Contains(Programs(), service) {
				d.add("level = 0")
			}
		}
	}
	const single, list = `ip = "` + MasterAddress + `/24"`, "ips = ['" + SecondAddress + "/24']"
	for _, ips := range map[string][]string{
		"yes": {single}, "list": {"ips = ['" + MasterAddress + "/24']"}, "split": {single, list}, "apart": {single},
		"two": {"ips = ['" + SecondAddress + "/24', '" + MasterAddress + "/24']"}, "app": {`ip = "` + AppAddress + `/24"`},
	}[d.settings["address"]] {
		d.add("[[address]]\n%s\ninterface = \"eth0\"", ips)
	}
	if d.settings["address"] == "apart" {
		d.add("[[address]]\nips = ['%s/24']\ninterface = %q", ApartAddress, SecondInterface)
	}
	d.addSet("vice_address", "[[address]]\nip = \""+ViceAddress+"/24\"\ninterface = \"eth0\"\nrole = \"vice\"")
	if d.settings["vice_address"] == "fallback" {
		d.add("fallback = true")
	}
	switch d.settings["resource"] {
	case "stateless":
		d.add("[[resource]]\nname = \"fs\"\nagent = \"ocf:heartbeat:nginx\"")
	case "all":
		d.add("[[resource]]\nname = \"fs\"\nagent = \"ocf:heartbeat:anything\"\nrole = \"all\"")
	case "yes":
		d.add("[[resource]]\nname = \"fs\"\nagent = \"ocf:heartbeat:Filesystem\"\nexclusive_disk = %t", !d.settings.HasSharedDisk())
		d.addSet("shared", `parameters = { device = "/dev/sdb", directory = "/srv", fstype = "xfs" }`)
	}
	d.addSet("web_check", "[[check]]\nname = \"web\"\nunit = \"web.service\"\nhttp = \"http://localhost/\"")
	if d.settings.Has("web_check") {
		d.addSet("start_period", `start_period = "$"`)
	}
	d.addSet("wrong_check", "[[check]]\nname = \"wrong\"\nunit = \"web.service\"\nhttp = \"http://localhost:81/\"")
	d.addSet("node_check", "[[check]]\nname = \"space\"\ncommand = [\"/bin/true\"]")
	switch d.settings["node_check"] {
	case "major":
		d.add("minor = false")
	case "minor":
		d.add("minor = true\nunit = \"web.service\"")
	}
	d.addSet("hook", "[[hook]]\nname = \"cloud\"\nmaster = [\"/bin/true\"]")
	d.addSet("script", "[[check]]\nname = \"script\"\ncommand = [\"/bin/true\"]\nkeepalived = true")
	d.addSet("stand_in", "[[check]]\nname = \"keepalived\"\nstand_in = \"keepalived\"")
	d.addSet("ping", "[[check]]\nname = \"gateway\"\nping = \""+Gateway+"\"")
	d.addSet("routing", "[routing]\nroutes = [\"default via "+Gateway+"\"]")
}
