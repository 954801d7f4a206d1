// Package compatfiles writes the files that keep the behavior of earlier releases after an upgrade. The packages create them from
// contrib/dist/compat, agent/config reads them, and the cluster agrees on their texts.
package compatfiles

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// markName is the file with the ID of the last agreement that this node has installed. It tells a file that an operator has deleted from
// one that the node never had. It lies beside the files, so that it is lost and restored with them.
const markName = ".compat-agreed"

// text04 is contrib/dist/compat/0.4.toml.
const text04 = `# An upgrade wrote this file, so that the cluster behaves as with cssc 0.4 and earlier. cssc.toml overrides it.
# For the current behavior on all nodes, run: ` + advice.EndCompat + `
# See [compat] in cssc.toml(5).

[compat]
# A service that was stopped with systemctl or by a package script stays stopped.
keep_stopped_units = true
`

// text05 is contrib/dist/compat/0.5.toml.
const text05 = `# An upgrade wrote this file, so that the cluster behaves as with cssc 0.5 and earlier. cssc.toml overrides it.
# For the current behavior on all nodes, run: ` + advice.EndCompat + `
# See [compat] in cssc.toml(5).

[compat]
# A service that systemd skips because of a condition has not failed.
allow_skipped_services = true
# A held run waits for the operator even in a shutdown of all nodes.
hold_shutdowns = true
# A check or a service of all nodes that names no group counts only for the default group.
separate_groups = true
`

// text06 is contrib/dist/compat/0.6.toml.
const text06 = `# An upgrade wrote this file, so that the cluster behaves as with cssc 0.6 and earlier. cssc.toml overrides it.
# For the current behavior on all nodes, run: ` + advice.EndCompat + `
# See [compat] in cssc.toml(5).

[compat]
# A service whose demote callback has not succeeded keeps running, although it may still be primary.
spare_callback_services = true
# A callback whose unit does not run at its level is not a problem of the status.
allow_unreached_callbacks = true
# In a shutdown of all nodes with an in-sync set or a group, each program with callbacks counts as a replica.
callbacks_replicate = true
# Only a check notices that the daemon of an active unit has died, or accepts no connections.
ignore_listeners = true
`

// Texts has the text of each file by its name. A missing file has the empty text.
type Texts = map[string]string

// Names returns the names of the files.
func Names() []string {
	return []string{names.CompatName, names.Compat04Name, names.Compat05Name, names.Compat06Name}
}

// Differing returns the names of the files whose texts differ.
func Differing(a, b Texts) []string {
	return lists.Filter(Names(), func(name string) bool { return a[name] != b[name] })
}

// Complete returns the texts with an entry for each file, so that Write removes the missing ones.
func Complete(texts Texts) Texts {
	all := Texts{}
	for _, name := range Names() {
		all[name] = texts[name]
	}

	return all
}

// OfMember returns what a new node writes, given the texts that a member has sent. A member has an entry for each file that it knows. If
// one is missing, it runs an earlier release, so the new node upgrades that cluster.
func OfMember(sent Texts) Texts {
	texts := Texts{names.Compat04Name: text04, names.Compat05Name: text05, names.Compat06Name: text06}
	maps.Copy(texts, sent)

	return texts
}

// Write replaces or removes each file that has an entry.
func Write(dir string, texts Texts) error {
	for _, name := range Names() {
		text, hasEntry := texts[name]
		if !hasEntry {
			continue
		}
		if err := write(filepath.Join(dir, name), text); err != nil {
			return err
		}
	}

	return nil
}

func write(path, text string) error {
	switch present, err := os.ReadFile(path); {
	case err == nil && string(present) == text, text == "" && errors.Is(err, fs.ErrNotExist):
		return nil
	case text == "":
		return os.Remove(path)
	default:
		return keyring.ReplaceFile(path, []byte(text), 0o644)
	}
}

// Mark returns the ID of the agreement that the node has installed last, or "".
func Mark(dir string) string {
	id, _ := os.ReadFile(filepath.Join(dir, markName))

	return string(id)
}

// SetMark records the ID of an installed agreement.
func SetMark(dir, id string) error { return write(filepath.Join(dir, markName), id) }
