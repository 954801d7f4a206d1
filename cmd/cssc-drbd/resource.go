package main

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// setting is an option of DRBD on which the guarantee depends.
type setting struct {
	section, name, value string
	// isDefault means that DRBD omits it when it shows its settings.
	isDefault bool
}

// safeSettings begins with the two that adopt does not change, because their users would notice.
func safeSettings(name diskName) []setting {
	return []setting{
		{"net", "protocol", "C", true},
		{"net", "allow-two-primaries", "no", true},
		{"net", "after-sb-0pri", "disconnect", true},
		{"net", "after-sb-1pri", "disconnect", true},
		{"net", "after-sb-2pri", "disconnect", true},
		{"net", "rr-conflict", "disconnect", true},
		{"net", "on-congestion", "block", true},
		{"disk", "fencing", "resource-and-stonith", false},
		{"disk", "on-io-error", "call-local-io-error", false},
		{"disk", "disk-flushes", "yes", true},
		{"disk", "disk-drain", "yes", true},
		{"disk", "md-flushes", "yes", true},
		{"options", "on-no-data-accessible", "io-error", true},
		{"handlers", "fence-peer", `"test -e ` + name.permitPath() + ` && exit 7; exit 1"`, false},
		{"handlers", "local-io-error", `"touch ` + name.markPath() + ` && sync ` + names.DRBDStateDir + `"`, false},
	}
}

// unsafeSetting describes the first of the settings that differs, or returns "".
func unsafeSetting(settings []setting, values map[string]string) string {
	for _, s := range settings {
		if value, isSet := values[s.name]; value != s.value && (isSet || !s.isDefault) {
			return fmt.Sprintf("DRBD needs %s { %s %s; }", s.section, s.name, s.value)
		}
	}

	return ""
}

// statementPattern matches a line of "drbdadm dump" and "drbdsetup show".
var statementPattern = regexp.MustCompile(`(?m)^[ \t]*([a-z][\w-]*)[ \t]*(.*?);[ \t]*(?:#[^"\n]*)?$`)

func statements(text string) map[string]string {
	values := map[string]string{}
	for _, match := range statementPattern.FindAllStringSubmatch(text, -1) {
		values[match[1]] = match[2]
	}

	return values
}

// resource is DRBD's configuration of a disk, as it applies to this node.
type resource struct {
	name          diskName
	minor         int
	device        string
	local, remote netip.AddrPort
	// options include those of the section "common".
	options map[string]string
	// text is the normalized definition.
	text string
}

func loadResource(ctx context.Context, name diskName) (*resource, error) {
	text, err := output(ctx, drbdadm("dump", name.String())...)
	if err != nil {
		return nil, err
	}
	commands, err := output(ctx, drbdadm("--dry-run", "up", name.String())...)
	if err != nil {
		return nil, err
	}

	return parseResource(name, text, commands)
}

var (
	attachPattern  = regexp.MustCompile(`(?m)^\S+ attach (\d+) (\S+)`)
	connectPattern = regexp.MustCompile(`(?m)^\S+ connect \S+ ipv[46]:(\S+)\sipv[46]:(\S+)`)
	optionPattern  = regexp.MustCompile(` --([\w-]+)=((?:\\.|\S)*)`)
	escapePattern  = regexp.MustCompile(`\\(.)`)
)

// parseResource takes the options from the commands that would set the resource up, because only those have the inherited ones.
func parseResource(name diskName, text, commands string) (*resource, error) {
	unescape := func(word string) string { return escapePattern.ReplaceAllString(word, "$1") }
	attach := attachPattern.FindAllStringSubmatch(commands, -1)
	connect := connectPattern.FindStringSubmatch(commands)
	if len(attach) != 1 || connect == nil || strings.Contains(text, "stacked-on-top-of") || strings.Contains(text, "proxy on") {
		return nil, fmt.Errorf("the resource %s is not supported; want DRBD 8.4 with one volume on two hosts; see: drbdadm dump %[1]s", name)
	}
	r := &resource{name: name, device: unescape(attach[0][2]), options: statements(text), text: text}
	for _, match := range optionPattern.FindAllStringSubmatch(commands, -1) {
		r.options[match[1]] = unescape(match[2])
	}
	var err error
	if r.minor, err = strconv.Atoi(attach[0][1]); err != nil {
		return nil, err
	}
	if r.local, err = netip.ParseAddrPort(unescape(connect[1])); err != nil {
		return nil, err
	}
	r.remote, err = netip.ParseAddrPort(unescape(connect[2]))

	return r, err
}

var runningPattern = regexp.MustCompile(
	`(?s)_remote_host {\s*address\s+ipv[46] (\S+);|` +
		`_this_host {\s*(?:address\s+ipv[46] (\S+);)?.*?device\s+minor (\d+);(?:\s*disk\s+"([^"]*)";)?`)

// runningResource returns what the kernel knows of the resource, which lacks the options and the text. It returns nil if that is down.
func runningResource(ctx context.Context, name diskName) *resource {
	shown, _ := output(ctx, drbdsetup("show", name.String())...) // it fails while the resource is down

	return parseRunning(name, shown)
}

func parseRunning(name diskName, shown string) *resource {
	r := &resource{name: name, minor: -1}
	for _, match := range runningPattern.FindAllStringSubmatch(shown, -1) { // a device without a link has no addresses
		if match[1] != "" {
			r.remote, _ = netip.ParseAddrPort(match[1])
		} else {
			r.local, _ = netip.ParseAddrPort(match[2])
			r.minor, _ = strconv.Atoi(match[3])
			r.device = match[4]
		}
	}
	if r.minor < 0 {
		return nil
	}

	return r
}

var originPattern = regexp.MustCompile(`(?m)^# defined at (.*):\d+$`)

// path returns the file that defines the resource.
func (r *resource) path() string {
	if origin := originPattern.FindStringSubmatch(r.text); origin != nil {
		return origin[1]
	}

	return r.name.resourcePath()
}

// findUnsafe examines the files, and the kernel if the disk is attached. The kernel knows no handlers.
func (r *resource) findUnsafe(ctx context.Context) string {
	settings := safeSettings(r.name)
	if found := unsafeSetting(settings, r.options); found != "" {
		return found + " in " + r.path()
	}
	shown, _ := output(ctx, drbdsetup("show", r.name.String())...) // it fails while the resource is down
	values := statements(shown)
	found := unsafeSetting(slices.DeleteFunc(settings, func(s setting) bool { return s.section == "handlers" }), values)
	if found == "" || values["meta-disk"] == "" {
		return ""
	}

	return found + "; run: drbdadm adjust " + r.name.String()
}

// withSafeSettings returns a definition, as "drbdadm dump" prints it, with the safe settings and without Pacemaker's handlers.
func withSafeSettings(name diskName, text string) string {
	missing := map[string]string{}
	for _, s := range safeSettings(name) {
		missing[s.section] += fmt.Sprintf("        %s %s;\n", s.name, s.value)
	}
	var result strings.Builder
	result.WriteString(writtenBy + " It names the settings that must stay.\n")
	for line := range strings.Lines(text) {
		values := statements(line)
		isReplaced := slices.ContainsFunc(safeSettings(name), func(s setting) bool { _, has := values[s.name]; return has })
		isUnwanted := strings.Contains(line, "/crm-") || values["pri-on-incon-degr"] != "" // abandon calls it, and it usually reboots
		if isReplaced || isUnwanted || strings.HasPrefix(line, "#") || line == "\n" {
			continue
		}
		if line == "}\n" {
			for _, section := range slices.Sorted(maps.Keys(missing)) {
				fmt.Fprintf(&result, "    %s {\n%s    }\n", section, missing[section])
			}
		}
		result.WriteString(line)
		if section := strings.TrimSuffix(strings.TrimPrefix(line, "    "), " {\n"); missing[section] != "" {
			result.WriteString(missing[section])
			delete(missing, section)
		}
	}

	return result.String()
}

var (
	hostPattern     = regexp.MustCompile(`(?ms)^    (?:on|floating) .*?^    }$`)
	diskPattern     = regexp.MustCompile(`(?m)^( +disk) +[^{\n]*;$`)
	metaDiskPattern = regexp.MustCompile(`(?m)^( +)(?:flexible-)?meta-disk .*;$`)
)

// withStorage returns the definition with other devices for this node.
func (r *resource) withStorage(s *storage) string {
	return hostPattern.ReplaceAllStringFunc(r.text, func(host string) string {
		if !strings.Contains(host, " "+r.local.String()) {
			return host
		}

		return metaDiskPattern.ReplaceAllString(diskPattern.ReplaceAllString(host, `$1 "`+s.device+`";`), "${1}meta-disk "+s.metaDisk()+";")
	})
}

// link is what both nodes must know of a new resource.
type link struct {
	Minor     int            `json:"i"`
	Local     netip.AddrPort `json:"l"`
	Remote    netip.AddrPort `json:"r"`
	Algorithm string         `json:"a,omitempty"`
	Secret    string         `json:"k,omitempty"`
}

// definition returns a new resource, which notices a lost peer about as soon as the cluster does. Only the section of this host counts,
// and the address in the other.
func (l *link) definition(name diskName, host string, s *storage, lease time.Duration) string {
	const tenth, maxTimeout = 100 * time.Millisecond, 30 * time.Second
	lease = min(max(lease, time.Second), maxTimeout)
	var text strings.Builder
	fmt.Fprintf(&text, "resource %q {\n", name)
	for i, address := range []netip.AddrPort{l.Local, l.Remote} {
		fmt.Fprintf(&text, "    on %q {\n        device minor %d;\n        disk %q;\n        meta-disk %s;\n        address %s %s;\n    }\n",
			[]string{host, "peer-of-" + host}[i], l.Minor, s.device, s.metaDisk(), family(address), address)
	}
	text.WriteString("    net {\n")
	if l.Algorithm != "" {
		fmt.Fprintf(&text, "        cram-hmac-alg %q;\n        shared-secret %q;\n", l.Algorithm, l.Secret)
	}
	fmt.Fprintf(&text, `        ping-int %d;
        ping-timeout %d;
        connect-int %d;
        socket-check-timeout 2;
        ko-count 3;
        max-buffers 8000;
    }
    disk {
        c-fill-target 1M;
        c-min-rate 10M;
    }
}
`, max(1, lease/2/time.Second), lease/tenth, max(2, lease/2/time.Second))

	return withSafeSettings(name, text.String())
}

func family(address netip.AddrPort) string {
	if address.Addr().Is4() {
		return "ipv4"
	}

	return "ipv6"
}
