package pacemaker

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/levels"
)

// levelTimeout is the default time limit of a unit at its level.
const levelTimeout = 90 * time.Second

// passwordPattern finds a password within a value.
var passwordPattern = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`(pass|pwd|secret|token|(api|access)[_-]?key)\w*\s*=`, // an option of a mount, or a variable
	`(^|\s)-[\w-]*(pass(word|wd)?|secret|token)\s`,        // a flag
	`://[^/\s]*:[^/\s]*@`,                                 // a URL
	`\buser(name)?=[^,\s]*%`,                              // mount.cifs
	`\s(-u|--user)\s*[^\s:]+:\D`,                          // curl, but not the numbers of a container's user
	`(mysql|mariadb).*\s-p\S`,
}, "|"))

func (t *translation) writePrimitives() {
	order := t.startOrder()
	top := topLevel
	for _, p := range order {
		top = max(top, min(p.level, int(levels.MaxLevel)))
	}
	for _, sequence := range []string{"init", "promote", "demote", "shut"} {
		if top > topLevel {
			t.set(order[0].element, "sequence."+sequence, importer.F("levels", top))
		}
	}
	for _, p := range order {
		t.omitIfDependent(p)
		if p.isOmitted {
			continue
		}
		switch times := t.readOperations(p); p.kind {
		case kindService:
			t.writeService(p, times)
		case kindAddress:
			t.writeAddress(p)
		case kindResource, kindCheck, kindFence:
			t.writeResource(p, times)
		}
	}
	for _, p := range t.primitives {
		if p.kind == kindCheck && !p.isOmitted {
			t.writeChecks(p, t.readOperations(p))
		}
	}
}

// add writes the entry of a primitive, or leaves the primitive out if cssc refuses it.
func (t *translation) add(p *primitive, array string, fields ...importer.Field) bool {
	comment := p.id
	if description := p.element.get("description"); description != "" {
		comment += ": " + description
	}
	if p.role != roleMaster && p.kind != kindCheck && p.kind != kindFence {
		fields = append(fields, importer.F("role", p.role))
	}
	if p.level > 0 || p.level == 0 && (p.kind == kindService || p.kind == kindAddress) {
		fields = append(fields, importer.F("level", p.level))
	}
	t.builder.Group = p.home
	t.builder.HasGroups = t.hasGroups
	if err := t.builder.Add(array, comment, fields...); err != nil {
		t.omitf(importer.Lost, p, "%v", err)
	}

	return !p.isOmitted
}

func (t *translation) writeService(p *primitive, times operations) {
	unit, err := config.ServiceUnit(p.name)
	if err != nil {
		t.omitf(importer.Lost, p, "%v", err)

		return
	}
	if !t.add(p, "service", importer.F("unit", unit)) {
		return
	}
	t.notef(importer.Same, p.element, "%.80s becomes the [[service]] %s with role %s, whose failure systemd reports at once",
		p.id, unit, p.role)
	if p.class == "lsb" {
		t.notef(importer.Differs, p.element, "%s runs through systemd, which does not call the script's status; add a [[check]]", unit)
	}
	t.writeComponents(p, times, unit)
}

// isNeeded reports whether another primitive cannot run without p.
func (t *translation) isNeeded(p *primitive) bool {
	return slices.ContainsFunc(t.primitives, func(other *primitive) bool { return !other.isOmitted && slices.Contains(other.needs, p) })
}

// writeComponents gives the first unit of a primitive more time at its level if an operation needs that. It lets the other entries
// start without an independent clone.
func (t *translation) writeComponents(p *primitive, times operations, units ...string) {
	limit := max(times.start, times.stop)
	policy := ""
	switch {
	case p.role != roleAll || t.isNeeded(p):
	case len(p.needs) == 0 && p.kind == kindService:
		policy = "continue"
		t.notef(importer.Differs, p.element, "nothing needs the clone %.80s, so cssc only reports its failure; give its unit Restart=", p.id)
	case len(p.needs) == 0:
		policy = "continue"
		t.notef(importer.Differs, p.element, "nothing needs the clone %.80s, but the master avoids a node on which it is down", p.id)
	default:
		t.notef(importer.Differs, p.element, "nothing needs the clone %.80s, but a node takes no address while it or a clone before it is "+
			"down; if clients do not need them, remove the entries and let systemd run them", p.id)
	}
	if limit <= levelTimeout {
		if limit > 0 && limit != levelTimeout && p.kind == kindService {
			t.notef(importer.Differs, p.element, "%s has %s to start or stop, instead of %s", units[0], levelTimeout, limit)
		}
		limit = 0
	}
	for i := 0; i < len(units) && (limit > 0 || policy != ""); i, limit = i+1, 0 {
		err := t.builder.Add("component", "", importer.F("name", units[i]),
			importer.UnlessZero("timeout", limit), importer.UnlessZero("on_failure", policy))
		if err != nil {
			t.notef(importer.Lost, p.element, "%s keeps the timeout and the on_failure of its level: %v", units[i], err)
		}
	}
}

func (t *translation) writeResource(p *primitive, times operations) {
	parameters, secrets := t.split(p, maps.Clone(p.parameters))
	path := t.secretsPath(p, secrets)
	if t.SecretsDir == "" {
		path = "" // cssc verify refuses a file that does not exist
	}
	if !t.add(p, "resource", importer.F("name", p.id), importer.F("agent", p.agent), importer.F("parameters", parameters),
		importer.F("secrets_file", path), importer.UnlessZero("start_timeout", times.start), importer.UnlessZero("stop_timeout", times.stop),
		importer.UnlessZero("monitor_timeout", times.monitor), importer.UnlessZero("monitor_interval", times.interval),
		importer.UnlessZero("monitor_depth", times.depth)) {
		return
	}
	t.notef(importer.Same, p.element, "%s becomes a [[resource]] with the same agent, parameters and times", p.id)
	t.writeSecrets(p, secrets)
	t.writeComponents(p, times, config.Resource{Name: p.id}.Unit(), config.Resource{Name: p.id}.Monitor())
	switch {
	case p.name == "ldirectord":
		t.notef(importer.Differs, p.element, "%s keeps programming IPVS, which cssc itself does not", p.id)
	case isAmong(p.name, "VirtualDomain Xen docker podman lxc"):
		t.notef(importer.Differs, p.element, "the end of a lease does not kill what %s starts, so require_stopped is on by default", p.id)
	}
}

// split takes all pairs, and separates the secret ones.
func (t *translation) split(p *primitive, pairs settings) (public, secret map[string]string) {
	public = map[string]string{}
	secret = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		switch pair, value := pairs[name], pairs.take(name); {
		case value == "lrm://":
			t.notef(importer.Lost, pair, "cibsecret keeps %.80s of %.80s outside the CIB; put it into a secrets file, see cssc.toml(5)", name, p.id)
		case value == "" || value == "#default": // Pacemaker passes the first, and removes the second
			if value == "" && p.kind != kindFence {
				public[name] = ""
			}
		case isSecret(name, value):
			secret[name] = value
		default:
			public[name] = value
		}
	}

	return public, secret
}

func isSecret(name, value string) bool {
	if isAmong(name, "passwd_script password_script snmp_priv_passwd_script") {
		return strings.Contains(value, " ") // as in "echo PASSWORD"
	}

	return config.Resource{}.IsSecret(name) || passwordPattern.MatchString(value) || strings.HasSuffix(name, "cookie") ||
		strings.Contains(strings.ToLower(name), "password") && !strings.HasPrefix(value, "/") && !strings.HasSuffix(name, "script")
}

// secretsPath returns the path of a primitive's secrets file, or "" if it needs none.
func (t *translation) secretsPath(p *primitive, secrets map[string]string) string {
	if len(secrets) == 0 {
		return ""
	}
	name := p.id
	if !namePattern.MatchString(name) {
		name = "line-" + strconv.Itoa(p.element.line)
	}

	return filepath.Join(cmp.Or(t.SecretsDir, SecretsDir), name+".toml")
}

func (t *translation) writeSecrets(p *primitive, secrets map[string]string) {
	t.hasSecrets = t.hasSecrets || len(secrets) > 0
	switch path, keys := t.secretsPath(p, secrets), strings.Join(slices.Sorted(maps.Keys(secrets)), ", "); {
	case path == "":
	case t.SecretsDir == "" && t.isAdopting:
		t.notef(importer.Same, p.element, "%.200s of %.80s is secret; the commands write it to %s", keys, p.id, path)
	case t.SecretsDir == "":
		t.notef(importer.Lost, p.element, "%.200s of %.80s is secret, and is not copied; import again with --secrets %s", keys, p.id, SecretsDir)
	default:
		t.builder.Secret(path, secrets)
		t.notef(importer.Todo, p.element, "%.200s of %.80s is in %s, which every eligible node needs, with mode 0600", keys, p.id, path)
	}
}

func (t *translation) writeAddress(p *primitive) {
	text, length, _ := strings.Cut(p.parameters.take("ip", "ipv6addr"), "/")
	address, err := netip.ParseAddr(text)
	if err != nil {
		t.omitf(importer.Lost, p, "its parameter ip is not an IP address; add it with: cssc address add ADDRESS/LENGTH")

		return
	}
	device, label, _ := strings.Cut(p.parameters.take("nic"), ":")
	bits := prefixLength(cmp.Or(p.parameters.take("cidr_netmask", "netmask"), length))
	// The agent looks up what is missing in the routing table.
	if bits == 0 || bits == address.BitLen() && device == "" {
		name, network := t.findNetwork(address, device)
		switch {
		case !network.IsValid():
			bits = map[bool]int{true: 24, false: 64}[address.Is4()]
			t.notef(importer.Todo, p.element, "%.80s: neither the CIB nor this machine shows the network of %s, so /%d is a guess",
				p.id, address, bits)
		case bits == 0:
			bits = network.Bits()
		default:
			device = name
		}
	}
	if label = cmp.Or(p.parameters.take("iflabel"), label); label != "" && device == "" {
		device, _ = t.findNetwork(address, "")
	}
	if label != "" && (device == "" || !address.Is4()) {
		t.notef(importer.Lost, p.element, "%.80s: a label needs an IPv4 address and its interface; set interface and label", p.id)
		label = ""
	} else if label != "" {
		label = device + ":" + label
	}
	ip := netip.PrefixFrom(address, bits)
	source := importer.UnlessZero("source", t.Base.NeedsSource(ip, address.Is6() && t.avoidsAsSource(p)))
	if t.add(p, "address", importer.F("ip", ip.String()), importer.F("interface", device), importer.F("label", label), source) {
		t.notef(importer.Same, p.element, "%.80s becomes the [[address]] %s, which cssc watches itself, without the times of the agent", p.id, ip)
		t.explain(p.parameters, explainAddress)
	}
}

// avoidsAsSource reports whether the agent keeps its IPv6 address from being the source, by a lifetime or by an address label.
func (t *translation) avoidsAsSource(p *primitive) bool {
	lifetime := p.parameters.take("preferred_lft")
	label := p.parameters.take("lvs_ipv6_addrlabel")
	switch {
	case p.name == "IPv6addr":
		return false
	case cmp.Or(lifetime, "forever") != "forever":
		return true
	case label != "":
		return isTrue(label)
	case t.AddressAgent == "":
		t.notef(importer.Differs, p.element, "%.80s: this machine lacks IPaddr2, whose version decides whether the address is the source of "+
			"outgoing connections; if it was, add source = true", p.id)

		return true
	default:
		return strings.Contains(t.AddressAgent, "lvs_ipv6_addrlabel_default=true")
	}
}

// prefixLength reads 24 or 255.255.255.0, and returns 0 for anything else.
func prefixLength(text string) int {
	if mask, err := netip.ParseAddr(text); err == nil {
		bits, _ := net.IPMask(mask.AsSlice()).Size()

		return bits
	}

	return max(score(text), 0)
}

// findNetwork returns the interface and the network of this machine that contain an address.
func (t *translation) findNetwork(address netip.Addr, device string) (name string, network netip.Prefix) {
	for _, one := range t.Base.Interfaces {
		for _, own := range one.Addresses {
			if own.Contains(address) && own.Addr() != address && own.Bits() > network.Bits() && cmp.Or(device, one.Name) == one.Name {
				name = one.Name
				network = own
			}
		}
	}

	return name, network
}

func explainAddress(name, value string) (importer.Kind, string) {
	switch {
	case strings.HasPrefix(strings.ToLower(name), "arp_"), isAmong(name, "send_arp_opts run_arping nodad flush_routes"):
		return importer.Usual, "cssc probes for the address and announces it by itself, see cssc-address(8)"
	case strings.HasPrefix(name, "lvs_") && isTrue(value):
		return importer.Lost, insteadOfIPVS
	case isAmong(name, "lvs_support lvs_ipv6_addrlabel noprefixroute") && isFalse(value), value == "",
		name == "preferred_lft" && value == "forever":
		return importer.Same, "cssc always behaves so"
	case name == "broadcast":
		return importer.Differs, "it is not copied; broadcasts to the last address of the network still arrive"
	case name == "lvs_ipv6_addrlabel_value":
		return importer.Same, "cssc needs no address label to keep an address from being the source"
	case isAmong(name, "clusterip_hash mac unique_clone_address"):
		return importer.Same, "the agent uses this only in a clone"
	default:
		return "", ""
	}
}

// attribute returns the node attribute in which a ping or an ethmonitor stores its result.
func (p *primitive) attribute() string {
	if p.name == "ethmonitor" {
		return cmp.Or(p.parameters.peek("name"), "ethmonitor-"+p.parameters.peek("interface"))
	}

	return cmp.Or(p.parameters.peek("name"), "pingd")
}

func (t *translation) writeChecks(p *primitive, times operations) {
	if !p.isPreferred && (!p.isRequired || p.parameters["failure_score"] == nil) {
		t.omitf(importer.Fault, p, "no rule that is translated reads its result, so it can never move a service")

		return
	}
	p.parameters.take("name")
	key := "ping"
	targets := strings.Fields(p.parameters.take("host_list"))
	if p.name == "ethmonitor" {
		key = "link"
		targets = strings.Fields(p.parameters.take("interface"))
	}
	const maxTargets = 64
	if len(targets) == 0 || len(targets) > maxTargets {
		t.omitf(importer.Lost, p, "want 1 to %d hosts, or an interface; add a [[check]] with %s", maxTargets, key)

		return
	}
	isMinor := !p.isRequired || len(targets) > 1
	timeout := t.time(p.element, p.parameters.take("timeout"))
	for i, target := range targets {
		name := p.id
		if len(targets) > 1 {
			name += "-" + strconv.Itoa(i+1)
		}
		if !t.addCheck(p, name, importer.F(key, target), importer.UnlessZero("interval", times.interval),
			importer.UnlessZero("timeout", timeout), importer.UnlessZero("minor", isMinor)) {
			return
		}
	}
	t.notef(importer.Same, p.element, "%s becomes a [[check]] with %s for each target, on every eligible node", p.id, key)
	if p.isRequired && isMinor {
		t.notef(importer.Differs, p.element, "the checks of %s are minor, because any one host is enough: none makes a node unhealthy", p.id)
	}
	t.explain(p.parameters, func(name, _ string) (importer.Kind, string) {
		if isAmong(name, "dampen multiplier attempts failure_score use_fping debug pidfile repeat_count repeat_interval link_status_only "+
			"pktcnt_timeout arping_count arping_timeout arping_cache_entries") {
			return importer.Differs, "a check has no score, and decides by its keys fall and rise"
		}

		return "", ""
	})
}
