package downgrade

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// addition is a table, a key or a value that a release has added.
type addition struct {
	since Release
	// key matches the whole key, without the numbers of entries. value is empty if the key itself is new.
	key, value string
}

// additions lists what earlier releases refuse. integration/packages/check_test.go compares it with their programs.
func additions() []addition {
	return []addition{
		{V02, `address|resource|role|mastership\.stray`, ""},
		{V02, `security\.remote_operations`, "apply"},

		{V03, `service|check|alert|fence|fencing`, ""},
		{V03, `node\.more_addresses|address\.fallback|component\.restart_on_demote|resource\.(secrets_file|exclusive_disk)`, ""},
		{V03, `mastership\.(failback|require_stopped|watchdog|watchdog_timeout)`, ""},
		{V03, `mastership\.two_node`, "fence"},
		{V03, `(sequence\..*|component)\.on_failure`, "retry"},

		{V04, `compat|witness|check\.host|check\.probe|service\.stopped|limits\.arp_rate`, ""},
		{V04, `address\.(ips|label|mac)`, ""},
		{V04, `hook|routing|check\.minor`, ""},
		{V04, `mastership\.two_node`, "available"},
		{V04, `security\.remote_operations`, "pause|keys|fence|failover"},

		{V05, `service\.unit`, `cssc-ipvs(\.service)?`},
		{V05, `check\.(keepalived|counts|stand_in)|hook\.keepalived`, ""},
		{V05, `group|(service|address|resource|check|hook|component|routing)\.group`, ""},
		{V05, `address\.source`, ""},
		{V05, `resource\.role`, "all"},
		{V05, `compat\.keep_stopped_units`, ""},

		{V06, `check\.one_node`, ""},
		{V06, `limits\.port_check`, ""},
		{V06, `compat\.(allow_skipped_services|hold_shutdowns|separate_groups)`, ""},

		{V07, `compat\.(spare_callback_services|allow_unreached_callbacks|callbacks_replicate|ignore_listeners)`, ""},
	}
}

// Settings names the settings in the directory's files that the release refuses, so that its agent would not start.
func Settings(dir string, release Release) []string {
	loaded, err := config.LoadEarly(dir)
	if err != nil {
		return []string{fmt.Sprintf("the configuration is not valid; correct it: %v", err)}
	}
	var found []string
	firstReaders := map[string]Release{
		filepath.Join(dir, names.CompatName): V04, filepath.Join(dir, names.Compat04Name): V05,
		filepath.Join(dir, names.Compat05Name): V06, filepath.Join(dir, names.Compat06Name): V07,
	}
	for _, name := range loaded.Files {
		if release.lacks(firstReaders[name]) {
			continue
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return []string{err.Error()}
		}
		text, _ := textfile.Text(data) // it has just been loaded
		if release.lacks(V04) && hasOnlyCR(data) {
			found = append(found, name+`: its lines end with "\r"; save it with "\n"`)
		}
		if release.lacks(V04) && hasCRLFInString(string(data), text) && !loaded.Levels.Compat.Has(levels.CompatHashLineEnds) {
			found = append(found, name+`: a string has Windows line ends, so the settings would differ; save the file with "\n"`)
		}
		refused := refusedIn(text, release)
		for _, offset := range slices.Sorted(maps.Keys(refused)) {
			found = append(found, fmt.Sprintf("%s:%d: %s", name, 1+strings.Count(text[:offset], "\n"), refused[offset]))
		}
	}
	found = append(found, refusedIfAvailable(&loaded, release)...)
	keys, _ := os.ReadFile(loaded.Security.Keyring) // no release starts with a keyring that cannot be read
	if text, _ := textfile.Editable(keys); release.lacks(V04) && text != string(keys) {
		found = append(found, loaded.Security.Keyring+`: save it as UTF-8 without a byte-order mark, with "\n" at the end of each line`)
	}

	return found
}

func refusedIfAvailable(c *config.Config, release Release) []string {
	switch {
	case !c.IsAvailable():
	case release.lacks(V05) && len(c.Resources) > 0:
		return []string{`two_node = "available" allows no [[resource]]; replace each by a [[service]], or set "hold" and add a witness`}
	case release.lacks(V06) && len(c.Addresses) == 0 && len(c.Services)+len(c.Resources) > 0:
		return []string{`two_node = "available" needs an address in the default group, which has services; move one there`}
	}

	return nil
}

func hasCRLFInString(saved, text string) bool {
	return strings.Contains(saved, "\r\n") && slices.ContainsFunc(tomltext.Scan(text).Values, func(value tomltext.Span) bool {
		return strings.Contains(text[value.Start:value.End], "\n")
	})
}

func hasOnlyCR(data []byte) bool {
	return bytes.ContainsRune(data, '\r') && !bytes.ContainsRune(data, '\n')
}

// refusedIn returns the findings of one file by their offsets.
func refusedIn(text string, release Release) map[int]string {
	file, refused := tomltext.Scan(text), map[int]string{}
	entryNumber, unknown := regexp.MustCompile(`\[\d+\]`), map[string]bool{}
	for _, added := range additions() {
		if !release.lacks(added.since) {
			continue
		}
		isKey := regexp.MustCompile(`^(` + added.key + `)$`)
		isValue := regexp.MustCompile(`^["']+(` + added.value + `)["']+$`)
		for path, offset := range file.Places {
			key := entryNumber.ReplaceAllString(path, "")
			if table, _, isInTable := strings.Cut(key, "."); added.value == "" && isKey.MatchString(key) && (!isInTable || !unknown[table]) {
				refused[offset], unknown[key] = key+" is unknown; remove it", true
			}
		}
		for _, span := range file.Values {
			key, value := entryNumber.ReplaceAllString(span.Path, ""), text[span.Start:span.End]
			if added.value != "" && isKey.MatchString(key) && isValue.MatchString(value) {
				refused[span.Start] = fmt.Sprintf("%s cannot be %s; change it", key, value)
			}
		}
	}
	lists := []string{"node", "component", "service", "address", "resource", "check", "alert", "fence"}
	for _, statement := range file.Statements {
		if release.lacks(V04) && slices.Contains(lists, statement.Path) && text[statement.Start] != '[' {
			refused[statement.Start] = fmt.Sprintf("%s is a list in brackets; write its entries as [[%[1]s]]", statement.Path)
		}
	}

	return refused
}
