package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/BurntSushi/toml"
	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	privateMode   = 0o600
	publicMode    = 0o644
	directoryMode = 0o755
)

// diskName is the name of a DRBD resource. All other names follow from it.
type diskName string

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,31}$`)

func parseName(text string) (diskName, error) {
	if !namePattern.MatchString(text) || text == "all" || strings.HasPrefix(text, "minor-") {
		return "", fmt.Errorf("%.80q is not a name for a disk; want up to 32 letters, digits, - and _, like data", text)
	}

	return diskName(text), nil
}

func (n diskName) String() string    { return string(n) }
func (n diskName) component() string { return "drbd-" + string(n) }
func (n diskName) unit() string      { return names.DRBDUnitPrefix + string(n) + ".service" }
func (n diskName) configPath() string {
	return rootDir + names.DRBDConfigDir + "/" + string(n) + ".toml"
}
func (n diskName) resourcePath() string { return rootDir + "/etc/drbd.d/" + string(n) + ".res" }
func (n diskName) dropInPath() string   { return rootDir + names.DRBDDropInPrefix + string(n) + ".toml" }

func (n diskName) startUnit(ctx context.Context) error {
	return execute(ctx, systemctl("start", n.unit()))
}

func (n diskName) statePath(suffix string) string { return stateDir() + "/" + string(n) + suffix }

// markPath exists from a failure of the disk until it has been compared with the peer's.
func (n diskName) markPath() string { return n.statePath(".failed") }

// oldMarkPath is a mark that is being cleared, and still counts.
func (n diskName) oldMarkPath() string { return n.markPath() + ".old" }

func (n diskName) isMarked() bool { return mayExist(n.markPath()) || mayExist(n.oldMarkPath()) }

// unflushedPath exists from the power cut of a standby until its disk has been compared with the peer's.
func (n diskName) unflushedPath() string { return n.statePath(".unflushed") }

// unsharedPath exists while this copy may have writes that the peer lacks. It has the count of accepted losses at the time of those writes.
func (n diskName) unsharedPath() string { return n.statePath(".unshared") }

// keepPeerPath exists on a restored master until an operator gives up the peer's copy.
func (n diskName) keepPeerPath() string { return n.statePath(".keep-peer") }

func (n diskName) markShared() error {
	return errors.Join(atomicfile.Remove(n.unsharedPath()), atomicfile.Remove(n.keepPeerPath()))
}

// voterPath is the file of an [origin].
func (n diskName) voterPath() string { return n.statePath(".voter") }

func (n diskName) removeMarks() error {
	return errors.Join(atomicfile.Remove(n.markPath()), atomicfile.Remove(n.oldMarkPath()), atomicfile.Remove(n.unflushedPath()),
		n.markShared())
}

// permitPath exists while DRBD may take the peer as fenced.
func (n diskName) permitPath() string { return rootDir + names.DRBDRunDir + "/" + string(n) + ".alone" }

var groupPattern = regexp.MustCompile(`(?m)^group = "([\w-]+)"`)

// group returns the group whose promotions wait for the disk. That one must also hear of an error in the disk's own file.
func (n diskName) group() replicated.Group {
	text, _ := os.ReadFile(n.dropInPath()) // checkGroup notices the loss of a file that names one
	if match := groupPattern.FindSubmatch(text); match != nil {
		return replicated.Group(match[1])
	}

	return ""
}

// config is what DRBD's own configuration does not say.
type config struct {
	Name    diskName         `json:"n"           toml:"-"`
	Peer    levels.NodeID    `json:"p"           toml:"peer"`
	Mount   string           `json:"m"           toml:"mount"`
	Options string           `json:"o,omitempty" toml:"options,omitempty"`
	Group   replicated.Group `json:"g,omitempty" toml:"group,omitempty"`
}

func loadConfig(text string) (c config, err error) {
	if c.Name, err = parseName(text); err != nil {
		return c, err
	}
	if _, err = toml.DecodeFile(c.Name.configPath(), &c); errors.Is(err, fs.ErrNotExist) {
		return c, fmt.Errorf("the disk %s is not set up on this node: %w", c.Name, err)
	} else if err != nil {
		return c, fmt.Errorf("%s: %w", c.Name.configPath(), err)
	}

	return c, cmp.Or(c.check(), c.checkGroup(c.Name.group()))
}

// checkGroup refuses an edited group, whose master knows nothing of the in-sync set.
func (c *config) checkGroup(active replicated.Group) error {
	if c.Group == active {
		return nil
	}

	return fmt.Errorf("%s names the group %s, but the disk runs in the group %s, by %s; undo that change, restart %s, and see GROUPS in "+
		"cssc-drbd(8)", c.Name.configPath(), c.Group, active, c.Name.dropInPath(), c.Name.unit())
}

func (c *config) check() error {
	isUnfit := func(text string) bool {
		return strings.ContainsFunc(text, func(r rune) bool { return r == '\\' || !unicode.IsPrint(r) }) || strings.TrimSpace(text) != text
	}
	if !filepath.IsAbs(c.Mount) || c.Mount != filepath.Clean(c.Mount) || c.Mount == "/" || isUnfit(c.Mount) {
		return fmt.Errorf("%.200q is not a mount point; want an absolute path, like /srv/data", c.Mount)
	}
	if isUnfit(c.Options) {
		return fmt.Errorf("%.200q is not a list of mount options; want one like noatime,nodev", c.Options)
	}
	_, err := parseName(string(c.Name))

	return err
}

func (c *config) mountUnit() string     { return unit.UnitNamePathEscape(c.Mount) + ".mount" }
func (c *config) mountUnitPath() string { return rootDir + "/etc/systemd/system/" + c.mountUnit() }

// mountUnitText orders the mount only by its level and this program, whose unit is stopped before the network.
func (c *config) mountUnitText(minor int) string {
	literal := strings.NewReplacer("%", "%%").Replace

	return fmt.Sprintf(`%s
[Unit]
Description=Replicated disk %s
Documentation=man:cssc-drbd(8)
DefaultDependencies=no
After=%s
Before=%s umount.target
Conflicts=umount.target

[Mount]
What=%s
Where=%s
Options=%s

[Install]
WantedBy=%[4]s
`, writtenBy, c.Name, c.Name.unit(), c.Group.Target("master-0"), devicePath(minor), literal(c.Mount), literal(c.Options))
}

const writtenBy = "# Written by cssc-drbd(8)."

// save writes the configuration last, because it says that the node is set up.
func (c *config) save(minor int) error {
	dropIn := fmt.Sprintf("%s\n[[component]]\nname = %q\nrequired = [\"init:0\", \"promote:0\"]\n", writtenBy, c.Name.component())
	err := errors.Join(os.MkdirAll(c.Mount, directoryMode),
		writeFile(c.mountUnitPath(), c.mountUnitText(minor), publicMode), writeFile(c.Name.dropInPath(), dropIn+c.Group.Line(), publicMode))
	if err != nil {
		return err
	}

	return c.saveOwn()
}

func (c *config) saveOwn() error {
	text, err := toml.Marshal(c)
	if err != nil {
		return err
	}

	return writeFile(c.Name.configPath(), string(text), publicMode)
}

func writeFile(path, text string, mode fs.FileMode) error {
	options := atomicfile.Options{Mode: mode, DirectoryMode: directoryMode, IgnoreUmask: true, Durability: atomicfile.Durable}

	return atomicfile.Write(path, []byte(text), options)
}

// mayExist is true also if the file cannot be examined.
func mayExist(path string) bool {
	_, err := os.Lstat(path)

	return !errors.Is(err, fs.ErrNotExist)
}
