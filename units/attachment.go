package units

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	attachSection = "X-cssc"
	removedLink   = "RemovedLink"
	addedFile     = "AddedFile"
	// busOverrides is the first directory in which dbus-daemon finds a service file.
	busOverrides = "/usr/local/share/dbus-1/system-services"
	// maxTakeovers bounds how often attach looks for starters. A removed link can uncover another one
	// in a directory of lower precedence.
	maxTakeovers = 4
)

// attachment is the content of the drop-in that cssc attach writes. The [Install] section keeps
// systemctl enable from starting the unit elsewhere. The section [X-cssc], which systemd ignores,
// says what cssc detach restores.
type attachment struct {
	targets []string
	// removed holds links as "PATH TARGET", and added the paths of new files.
	removed, added []string
}

func (a Attacher) dropIn(name string) string {
	return filepath.Join(a.Root, systemFolder, name+".d", attachDropIn)
}

// attachment reads the drop-in of a unit.
func (a Attacher) attachment(name string) attachment {
	var out attachment
	for _, option := range (&tree{root: a.Root}).read(a.dropIn(name)) {
		switch {
		case option.Section == "Install" && option.Name == "WantedBy":
			out.targets = append(out.targets, strings.Fields(option.Value)...)
		case option.Section == attachSection && option.Name == removedLink:
			out.removed = append(out.removed, option.Value)
		case option.Section == attachSection && option.Name == addedFile:
			out.added = append(out.added, option.Value)
		}
	}

	return out
}

// write replaces the drop-in of a unit.
func (a Attacher) write(name string, content attachment) error {
	var text strings.Builder
	text.WriteString("# Made by cssc attach. To remove it and restore what [" + attachSection + "] lists, run: " + advice.Detach +
		shell.Quote(name) + "\n[Install]\nWantedBy=\nRequiredBy=\n")
	for _, target := range content.targets {
		text.WriteString("WantedBy=" + target + "\n")
	}
	if len(content.removed)+len(content.added) > 0 {
		text.WriteString("\n[" + attachSection + "]\n")
	}
	for _, link := range content.removed {
		text.WriteString(removedLink + "=" + link + "\n")
	}
	for _, path := range content.added {
		text.WriteString(addedFile + "=" + path + "\n")
	}
	if err := atomicfile.Write(a.dropIn(name), []byte(text.String()), atomicfile.Options{Mode: 0o644, DirectoryMode: 0o755}); err != nil {
		return fmt.Errorf("write drop-in: %w", err)
	}

	return nil
}

// takeOver removes the links and the D-Bus activation that start a unit besides its level. It first
// lists in the drop-in what it is about to change.
func (a Attacher) takeOver(name string, content attachment) error {
	for range maxTakeovers {
		var steps []func() error
		starters := findStarters(a.Root, a.Group)
		for _, way := range starters.found[name] {
			path := starters.tree.systemPath(way.path)
			mask := filepath.Join(systemFolder, linkName(path))
			override := filepath.Join(busOverrides, filepath.Base(path))
			switch target, err := os.Readlink(way.path); {
			case way.kind == startedByLink && path == mask && err == nil:
				content.removed = lists.AppendNew(content.removed, path+" "+target)
				steps = append(steps, func() error { return removeFile(way.path) })
			case way.kind == startedByLink && path != mask:
				content.added = lists.AppendNew(content.added, mask)
				steps = append(steps, func() error { return makeLink(filepath.Join(a.Root, mask), os.DevNull) })
			case way.kind == startedByBus && path != override:
				content.added = lists.AppendNew(content.added, override)
				steps = append(steps, func() error { return a.overrideBus(override, name, way.by) })
			}
		}
		if len(steps) == 0 {
			return nil
		}
		if err := a.write(name, content); err != nil {
			return err
		}
		for _, step := range steps {
			if err := step(); err != nil {
				return fmt.Errorf("it is attached, but is also started elsewhere: %w", err)
			}
		}
	}

	return nil
}

// overrideBus writes a service file without SystemdService=, which dbus-daemon prefers.
func (a Attacher) overrideBus(path, name, bus string) error {
	text := "# Made by cssc attach: a call of this name does not start " + name + ". cssc detach removes this file.\n" +
		"[D-BUS Service]\nName=" + bus + "\nExec=/bin/false\nUser=root\n"
	if err := atomicfile.Write(filepath.Join(a.Root, path), []byte(text), atomicfile.Options{Mode: 0o644, DirectoryMode: 0o755}); err != nil {
		return fmt.Errorf("end the D-Bus activation: %w", err)
	}

	return nil
}

// restore undoes takeOver.
func (a Attacher) restore(content attachment) error {
	for _, path := range content.added {
		if err := removeFile(filepath.Join(a.Root, path)); err != nil {
			return err
		}
	}
	for _, link := range content.removed {
		path, target, _ := strings.Cut(link, " ")
		if err := makeLink(filepath.Join(a.Root, path), target); err != nil {
			return err
		}
	}

	return nil
}

// makeLink creates a link and its directory. An existing file stays.
func makeLink(path, target string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("create link: %w", err)
	}
	if err := os.Symlink(target, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create link: %w", err)
	}

	return nil
}

// removeFile removes a file, and its directory if it is then empty.
func removeFile(path string) error {
	if err := removeIfPresent(path); err != nil {
		return fmt.Errorf("remove link: %w", err)
	}
	_ = os.Remove(filepath.Dir(path)) // fails if the directory is not empty

	return nil
}

// disabled finds units whose drop-in names a level at which they are not enabled any more, for
// example after systemctl disable.
func (a Attacher) disabled() []Finding {
	var out []Finding
	for _, name := range unitsWithDropIn(a.Root, systemFolder, attachDropIn) {
		for _, text := range a.attachment(name).targets {
			if target, own := parseTarget(text); own && !exists(filepath.Join(a.Root, systemFolder, text+".wants", name)) {
				out = append(out, Finding{
					Kind: FindingDisabled, Unit: name,
					Text: fmt.Sprintf(advice.UnitDisabled, text, attachCommand(name, []levels.Target{target}), shell.Quote(name)),
				})
			}
		}
	}

	return out
}
