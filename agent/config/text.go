package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// MaxSize bounds a configuration file that nodes send to each other, in bytes.
const MaxSize = 180 << 10

// Normalize decodes a file that is written on every node, and converts its line ends to "\n".
func Normalize(data []byte) (string, error) {
	text := textfile.Normalize(data)
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	if len(text) > MaxSize {
		return "", fmt.Errorf("it has %d bytes, limit %d; move the settings of individual services to conf.d on each node", len(text), MaxSize)
	}

	return text, nil
}

// localMark precedes the table that JoinLocal adds, so that SplitLocal returns the original text.
const localMark = "\n# This table belongs to this node alone; cssc apply keeps it.\n"

// SplitLocal removes the table [local] from the text of a file. Its lines become empty, so that the
// line numbers stay the same. local contains its keys.
func SplitLocal(text string) (shared, local string) {
	if _, deep := tomltext.FindDeepKey(text); deep {
		return text, "" // the check of the file refuses it
	}
	for _, comment := range tomltext.Scan(text).Comments {
		if comment.Start == 0 || !strings.HasPrefix(text[comment.Start-1:], localMark) {
			continue
		}
		shared, local = cutLocal(text[:comment.Start-1])
		more, own := cutLocal(text[comment.Start-1+len(localMark):])
		if strings.TrimSpace(more) != "" {
			shared += more
		}

		return shared, local + own
	}

	return cutLocal(text)
}

func cutLocal(text string) (shared, local string) {
	var kept, own strings.Builder
	file := tomltext.Scan(text)
	from := 0
	hasHeader := false
	isLocal := func(s tomltext.Span) bool { return s.Path == "local" || strings.HasPrefix(s.Path, "local.") }
	for _, statement := range file.Statements {
		if !isLocal(statement) || statement.Start < from {
			continue
		}
		rest, _, _ := strings.Cut(text[statement.End:], "\n")
		lines := text[statement.Start : statement.End+len(rest)]
		if strings.HasPrefix(lines, "[") {
			hasHeader = true
		} else if hasHeader {
			own.WriteString(strings.TrimSpace(lines) + "\n")
		}
		kept.WriteString(strings.TrimRight(text[from:statement.Start], " \t") + strings.Repeat("\n", 1+strings.Count(lines, "\n")))
		from = min(statement.Start+len(lines)+1, len(text))
	}
	for _, value := range file.Values {
		if !hasHeader && isLocal(value) { // dotted keys, or an inline table
			fmt.Fprintf(&own, "%s = %s\n", strings.TrimPrefix(value.Path, "local."), text[value.Start:value.End])
		}
	}

	return kept.String() + text[from:], own.String()
}

// JoinLocal appends the table [local] of one node to the shared text.
func JoinLocal(shared, local string) string {
	if local == "" {
		return shared
	}

	return shared + localMark + "[local]\n" + local
}

// flatten stores the values of all keys of a file. It skips nodes, which are compared separately,
// and [local], which belongs to one node.
func flatten(into map[string]string, path string, values map[string]any) {
	for _, key := range sortedKeys(values) {
		full := tomltext.KeyPath(path, key)
		switch value := values[key].(type) {
		case map[string]any:
			if full != "local" {
				flatten(into, full, value)
			}
		case []map[string]any:
			for _, entry := range value {
				name, named := entry["name"].(string)
				if full == "address" {
					name, named = entry["ip"].(string)
					flattenList(into, entry)
				}
				if named && full != "node" && full != "witness" {
					flatten(into, tomltext.KeyPath(full, name), entry)
				}
			}
		case string:
			into[full] = fmt.Sprintf("%q", value)
		default:
			into[full] = fmt.Sprint(value)
		}
	}
}

// flattenList stores each of the ips of an [[address]] like an entry of its own.
func flattenList(into map[string]string, entry map[string]any) {
	ips, _ := entry["ips"].([]any)
	for _, ip := range ips {
		one := maps.Clone(entry)
		one["ips"] = ip
		flatten(into, tomltext.KeyPath("address", fmt.Sprint(ip)), one)
	}
}

// Changes returns the differences of two configurations, one on each line, nodes first. It leaves out what may have a
// password: resource parameters, commands, and parts of URLs.
func Changes(from, to Config) []string {
	lines := slices.Concat(nodeChanges(from.Nodes, to.Nodes), witnessChanges(from.Witness, to.Witness),
		serviceChanges(from.Services, to.Services), groupChanges(from, to), fenceChanges(from.Fences, to.Fences))
	for _, key := range lists.Union(sortedKeys(from.Settings), sortedKeys(to.Settings)) {
		isGroupName := strings.HasPrefix(key, "group.") && strings.HasSuffix(key, ".name")
		leavesGroup := strings.HasPrefix(key, "address.") && strings.HasSuffix(key, ".group") && to.Settings[key] == ""
		if !isGroupName && !leavesGroup && from.Settings[key] != to.Settings[key] {
			lines = append(lines, fmt.Sprintf("%s: %s → %s", key, shownValue(from.Settings, key), shownValue(to.Settings, key)))
		}
	}

	return lines
}

func shownValue(settings map[string]string, key string) string {
	value, set := settings[key]
	switch {
	case !set:
		return "default"
	case isParameterSetting(key), isCommandSetting(key):
		return hiddenValue
	case isURLSetting(key):
		return strconv.Quote(plaintext.PublicURL(strings.Trim(value, `"`)))
	default:
		return value
	}
}

func nodeChanges(from, to []Node) []string {
	var lines, before, after []string
	for _, node := range from {
		index := nodeIndex(to, node.Name)
		if index < 0 {
			lines = append(lines, fmt.Sprintf("node %s is removed", node.Name))

			continue
		}
		before = append(before, string(node.Name))
		next := to[index]
		if next.Address != node.Address {
			lines = append(lines, fmt.Sprintf("node %s: address %s → %s", node.Name, orNone(node.Address), orNone(next.Address)))
		}
		if next.MoreAddresses != node.MoreAddresses {
			lines = append(lines, fmt.Sprintf("node %s: more_addresses %q → %q", node.Name, node.MoreAddresses.List(), next.MoreAddresses.List()))
		}
		if next.Vote != node.Vote || next.Eligible != node.Eligible {
			lines = append(lines, fmt.Sprintf("node %s: %s → %s", node.Name, duties(node), duties(next)))
		}
	}
	for _, node := range to {
		if nodeIndex(from, node.Name) >= 0 {
			after = append(after, string(node.Name))
		} else {
			lines = append(lines, fmt.Sprintf("node %s is added: %s, %s", node.Name, orNone(node.AddressesText()), duties(node)))
		}
	}
	if !slices.Equal(before, after) {
		lines = append(lines, fmt.Sprintf("order of preference: %s → %s", strings.Join(before, " "), strings.Join(after, " ")))
	}

	return lines
}

func orNone(address string) string { return cmp.Or(address, "no address") }

// duties describes whether a node votes and may hold a role.
func duties(node Node) string {
	switch {
	case node.Vote && node.Eligible:
		return "votes and may take a role"
	case node.Vote:
		return "votes and takes no role"
	case node.Eligible:
		return "has no vote and may take a role"
	default:
		return "has no vote and takes no role"
	}
}

// Check parses text as the new dir/cssc.toml, together with the current files of dir/conf.d.
func Check(dir, text string) (Config, error) {
	names, texts, problems := readFiles(dir, &text)

	return parse(names, texts, problems, hostName())
}

// NodeNames returns the names of the nodes in a file, or nil if it is not valid.
func NodeNames(text string) []levels.NodeID {
	type entry struct{ Name levels.NodeID }
	var file struct{ Node []entry }
	if !decodes(text, &file) {
		return nil
	}

	return lists.Map(file.Node, func(node entry) levels.NodeID { return node.Name })
}
