package units

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxSettingsFiles and maxSettingsSize bound the search in the configuration of one service.
	maxSettingsFiles = 200
	maxSettingsSize  = 1 << 20
)

var (
	bindWord = regexp.MustCompile(`(?i)bind|listen`)
	// interfaceOption matches the option of Postfix, which looks for its addresses on the interfaces. ip_nonlocal_bind does not help it.
	interfaceOption = regexp.MustCompile(`^inet_interfaces\s*=`)
	// freeBindWord matches the options with which a program binds an address that the node lacks.
	freeBindWord = regexp.MustCompile(`(?i)transparent|freebind`)
	addressWord  = regexp.MustCompile(`[0-9a-fA-F.:]+`)
)

// CheckBinds returns advice for each member below root that would bind one of the addresses while the node lacks it. It finds the
// address on lines with "bind", "listen" or "inet_interfaces": in the unit's files, and for NAME.service in
// /etc/NAME, /etc/NAME.conf and /etc/NAME.d.
func (l Listed) CheckBinds(root string, addresses []Address) []string {
	if len(addresses) == 0 {
		return nil
	}
	installed := l.Scan(root)
	targetsOf := map[string][]levels.Target{}
	for _, name := range sortedUnits(installed.Wanted) {
		if target, _ := parseTarget(name); !target.Momentary() {
			for _, member := range installed.Wanted[name] {
				targetsOf[member] = append(targetsOf[member], target)
			}
		}
	}
	var out []string
	for _, unit := range sortedUnits(targetsOf) {
		places := installed.tree.boundAddresses(unit)
		for _, a := range addresses {
			place, isBound := places[a.IP.Addr()]
			if !isBound {
				continue
			}
			advice := bindAdvice(root, a, targetsOf[unit])
			if place.needsInterface {
				advice = interfaceAdvice(unit, a, targetsOf[unit])
			}
			if advice != "" {
				out = append(out, fmt.Sprintf("%s binds %s (%s), %s", unit, a.IP.Addr(), place.line, advice))
			}
		}
	}

	return out
}

// bindAdvice says why a member of the targets cannot bind the address and what to change. It returns "" if it can.
func bindAdvice(root string, a Address, targets []levels.Target) string {
	family := "ipv6"
	if a.IP.Addr().Is4() {
		family = "ipv4"
	}
	setting := nonlocalBindPath(root, family)
	text, err := os.ReadFile(setting)
	_, notMarked := os.Stat(nonlocalBindMarker(filepath.Join(root, names.RunDir), family))
	if err == nil && strings.TrimSpace(string(text)) == "1" && notMarked != nil {
		return ""
	}
	permanently := fmt.Sprintf("on every node, run: echo net.%s.ip_nonlocal_bind=1 >>/etc/sysctl.d/60-cssc.conf && sysctl --system", family)
	isOfOtherRole := func(t levels.Target) bool {
		return t.Group != a.Target.Group && (!a.Fallback || t.Group != levels.RoleMaster.String())
	}
	isFixed := err != nil || errors.Is(unix.Access(setting, unix.W_OK), unix.EROFS)
	startsTooEarly := func(t levels.Target) bool { return startOrder(t) <= startOrder(a.Target) }
	switch {
	case slices.ContainsFunc(targets, isOfOtherRole):
		return fmt.Sprintf("but also starts on nodes that are not %s; attach it only to that role, or, %s", a.Target.Group, permanently)
	case a.Fallback:
		return "but cannot restart while the other role has that address; " + permanently
	case slices.ContainsFunc(targets, startsTooEarly) && isFixed:
		return fmt.Sprintf("but starts before that address is added, and net.%s.ip_nonlocal_bind cannot be changed on this node; "+
			"set level = 0 in its [[address]], and attach the unit to a higher level", family)
	default:
		return ""
	}
}

// interfaceAdvice is bindAdvice for a member that starts only while the node has the address.
func interfaceAdvice(unit string, a Address, targets []levels.Target) string {
	const everywhere = "on every node, run: postconf inet_interfaces=all"
	first := slices.MinFunc(targets, func(x, y levels.Target) int { return startOrder(x) - startOrder(y) })
	switch {
	case a.Fallback || slices.ContainsFunc(targets, func(t levels.Target) bool { return t.Group != a.Target.Group }):
		return "and fails to start on a node without that address; " + everywhere
	case startOrder(first) > startOrder(a.Target):
		return ""
	}
	fix := fmt.Sprintf("cssc address add %s --role %s --level 0", shell.Quote(a.IP.String()), a.Target.Group)
	if startOrder(first) == 0 {
		first.Level = levels.Last
		fix += " && " + serviceCommand(unit, first)
	}

	return "and fails at every takeover, because it starts before that address is added; run: " + fix + "; or, " + everywhere
}

// bindPlace is the file and line that makes a program bind an address.
type bindPlace struct {
	line           string
	needsInterface bool
}

// startOrder returns the position of a target among those of its role.
func startOrder(target levels.Target) int {
	switch {
	case target.Plain:
		return int(levels.MaxLevel) + 2
	case target.Level == levels.Last:
		return int(levels.MaxLevel) + 1
	default:
		return int(target.Level)
	}
}

// boundAddresses returns the addresses that the unit seems to bind, each with a file and a line. It skips unreadable files.
func (t *tree) boundAddresses(unit string) map[netip.Addr]bindPlace {
	places := map[netip.Addr]bindPlace{}
	for _, option := range t.options(unit) {
		if option.Name == "FreeBind" && isTrue(option.Value) {
			return places
		}
	}
	left := int64(maxSettingsSize)
	for _, path := range append(t.unitPaths(unit), t.settingsFiles(unit)...) {
		if info, err := os.Stat(path); err != nil || info.Size() > left {
			continue
		}
		text := t.readText(path)
		left -= int64(len(text))
		addBindPlaces(places, t.systemPath(path), string(text))
	}

	return places
}

// addBindPlaces keeps the first place of each address, and prefers one that needs it on an interface.
func addBindPlaces(places map[netip.Addr]bindPlace, path, text string) {
	needsInterface := false
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		isContinued := line == "" || line[0] == ' ' || line[0] == '\t'
		needsInterface = needsInterface && isContinued || interfaceOption.MatchString(line)
		if !needsInterface && (!bindWord.MatchString(line) || freeBindWord.MatchString(line)) {
			continue
		}
		for _, ip := range addressesIn(line) {
			if old, exists := places[ip]; !exists || needsInterface && !old.needsInterface {
				places[ip] = bindPlace{fmt.Sprintf("%s:%d", path, i+1), needsInterface}
			}
		}
	}
}

// settingsFiles returns the files in /etc that are named after the first word of a service, such as "redis" of redis-server.service.
func (t *tree) settingsFiles(unit string) []string {
	end := strings.IndexAny(unit, "-@.")
	if end <= 0 || !isService(unit) || strings.HasPrefix(unit, names.UnitPrefix) || strings.HasPrefix(unit, "systemd-") {
		return nil
	}
	var paths []string
	for _, suffix := range []string{"", ".conf", ".d"} {
		_ = filepath.WalkDir(filepath.Join(t.root, "etc", unit[:end]+suffix), func(path string, entry fs.DirEntry, err error) error {
			switch {
			case len(paths) >= maxSettingsFiles:
				return fs.SkipAll
			case err == nil && entry.IsDir() && strings.HasSuffix(path, "-available"): // as in nginx, where links enable them
				return fs.SkipDir
			case err == nil && !entry.IsDir():
				paths = append(paths, path)
			}

			return nil
		})
	}

	return paths
}

func addressesIn(line string) []netip.Addr {
	var found []netip.Addr
	for _, word := range addressWord.FindAllString(line, -1) {
		withoutPort := word[:max(strings.LastIndex(word, ":"), 0)]
		for _, text := range []string{word, withoutPort} {
			if ip, err := netip.ParseAddr(text); err == nil {
				found = append(found, ip)
			}
		}
	}

	return found
}
