package units

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// MemberDropIn sorts after the drop-ins of administrators, like roleDropIn.
const MemberDropIn = "zz-cssc-member.conf"

// memberCondition holds whenever a generator of any release has run, so a file that an earlier release leaves behind blocks nothing.
// The verb is "Condition" or "Assert".
const memberCondition = "# Made by cssc-agent: the cluster decides where this unit runs, see cssc-units(7).\n" +
	"# Without cssc-generator, it starts only when this file or " + names.ConfigFile + " is removed.\n" +
	"[Unit]\n%[1]sPathExistsGlob=|" + normalOutput + "/" + names.UnitPrefix + "*.target\n%[1]sPathExists=|!" + names.ConfigFile + "\n"

// KeepConditions writes a drop-in to /etc for each unit that cssc-generator keeps from starting, and removes the others. Without the
// generator, as after the removal of the package, every node would otherwise start those that are enabled. A single machine gets
// none, because no other node can run its services. systemd need not reload, because of [MemberShadows].
//
// keptFor is the time of the generator's output that the drop-ins match, and before is that result of the last call. Nothing changes
// unless the output is new, and has the marker of the active configuration.
func (r RoleFiles) KeepConditions(marker string, isAlone bool, before time.Time) (keptFor time.Time, _ error) {
	generatedAt := r.generatedAt(marker)
	if generatedAt.IsZero() || generatedAt.Equal(before) {
		return before, nil
	}
	wanted := map[string]string{}
	if !isAlone {
		wanted = r.memberTexts()
	}
	if !r.generatedAt(marker).Equal(generatedAt) { // systemd has reloaded meanwhile, so the list may lack units
		return before, nil
	}
	var errs []error
	for _, name := range unitsWithDropIn(r.Root, systemFolder, MemberDropIn) {
		if _, isWanted := wanted[name]; !isWanted {
			errs = append(errs, os.Remove(r.memberPath(name)))
			_ = os.Remove(filepath.Dir(r.memberPath(name))) // fails if it has other drop-ins
		}
	}
	for name, text := range wanted {
		if present, _ := os.ReadFile(r.memberPath(name)); string(present) != text {
			errs = append(errs, writeMemberDropIn(r.memberPath(name), text))
		}
	}
	if err := errors.Join(errs...); err != nil && !errors.Is(err, syscall.EROFS) { // nothing can be kept in a read-only /etc
		return before, fmt.Errorf("keep the units of the roles from starting without cssc: %w", err)
	}

	return generatedAt, nil
}

// MemberShadows returns files for the generator's early directory that hide each drop-in which [RoleFiles.KeepConditions] has written
// or will write. So systemd sees no change when one comes or goes. A second reload would blind the agent just as a new service starts.
// generated has the generator's other files, with keys as in [Generated].
func MemberShadows(root string, generated map[string]string) map[string]string {
	members := unitsWithDropIn(root, systemFolder, MemberDropIn)
	for path := range generated {
		name, dropIn, _ := strings.Cut(path, ".d/")
		if slices.Contains(conditionDropIns(), dropIn) && !strings.HasPrefix(name, names.UnitPrefix) {
			members = append(members, name)
		}
	}
	shadows := map[string]string{}
	for _, name := range members {
		shadows[name+".d/"+MemberDropIn] = "# Made by cssc-generator: this hides the file of the same name in /etc, see cssc-units(7).\n"
	}

	return shadows
}

// conditionDropIns are those by which the generator keeps a unit from starting.
func conditionDropIns() []string { return []string{roleDropIn, names.StoppedDropIn, unlistedDropIn} }

func writeMemberDropIn(path, text string) error {
	if err := makePublicDir(filepath.Dir(path)); err != nil {
		return err
	}

	return atomicfile.Write(path, []byte(text), atomicfile.Options{Mode: 0o644, IgnoreUmask: true, Durability: atomicfile.Durable})
}

// makePublicDir creates a directory that all users can read, whatever the umask. It leaves an existing one alone.
func makePublicDir(path string) error {
	err := os.Mkdir(path, 0o755)
	if err == nil {
		return os.Chmod(path, 0o755) //nolint:gosec // like the other directories of systemd
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}

	return err
}

func (r RoleFiles) generatedAt(marker string) time.Time {
	info, err := os.Stat(filepath.Join(r.Root, normalOutput, marker))
	if err != nil {
		return time.Time{}
	}

	return info.ModTime()
}

func (r RoleFiles) memberPath(name string) string {
	return filepath.Join(r.Root, "/etc/systemd/system", name+".d", MemberDropIn)
}

// unitsWithDropIn returns the units that have a drop-in of that name in a directory below root.
func unitsWithDropIn(root, dir, dropIn string) (found []string) {
	paths, _ := filepath.Glob(filepath.Join(root, dir, "*.d", dropIn)) // the only error is a malformed pattern
	for _, path := range paths {
		found = append(found, folderUnit(filepath.Base(filepath.Dir(path))))
	}

	return found
}

// memberTexts returns the text for each unit. The units of cssc itself need none, because only its targets start them.
func (r RoleFiles) memberTexts() map[string]string {
	t := openTree(r.Root, loadPath())
	texts := map[string]string{}
	for _, dropIn := range conditionDropIns() {
		for _, name := range unitsWithDropIn(r.Root, normalOutput, dropIn) {
			switch {
			case strings.HasPrefix(name, names.UnitPrefix):
			case len(t.read(filepath.Join(r.Root, normalOutput, name+".d", dropIn))) == 0:
				texts[name] = "# Made by cssc-agent: this instance does not have the role of its template.\n"
			case t.hasTriggeringCondition(name): // one true condition with "|" would satisfy them all
				texts[name] = fmt.Sprintf(memberCondition, "Assert")
			default:
				texts[name] = fmt.Sprintf(memberCondition, "Condition")
			}
		}
	}

	return texts
}

func (t *tree) hasTriggeringCondition(name string) bool {
	isTriggering := func(o *unit.UnitOption) bool {
		return strings.HasPrefix(o.Name, "Condition") && strings.HasPrefix(o.Value, "|")
	}

	return slices.ContainsFunc(t.unitPaths(name), func(path string) bool {
		return filepath.Base(path) != MemberDropIn && slices.ContainsFunc(t.read(path), isTriggering)
	})
}
