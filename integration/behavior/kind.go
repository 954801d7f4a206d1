package behavior

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	address = "192.0.2.100"
	// otherAddress is that of the default group, if the service has a group of its own.
	otherAddress = "192.0.2.101"
	ownGroup     = "second"
)

// kind has the sections of its parts by their names.
type kind map[string]string

func loadKind(files fs.FS, name string) (kind, error) {
	k := kind{}
	for part := range strings.SplitSeq(name, "+") {
		if err := addSections(k, files, "parts/"+part+".txt"); err != nil {
			return nil, err
		}
	}
	for section := range k {
		if !path.IsAbs(section) && !slices.Contains([]string{"cssc.toml", "services", "keys", "group", "setup", "past", "import", "image"}, section) {
			return nil, fmt.Errorf("a part has the unknown section %q", section)
		}
	}

	return k, nil
}

func (k kind) image() lab.Extra { return lab.Extra(strings.TrimSpace(k["image"])) }

func (k kind) hasGroup() bool { return k["group"] != "" }

func (k kind) services() []string {
	return append([]string{"server.service"}, strings.Fields(k["services"])...)
}

// config returns the entries of cssc.toml with which the cluster boots.
func (k kind) config() string {
	if k["import"] != "" {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "[[address]]\nip = \"%s/24\"\n%s", address, k["group"])
	for i, unit := range k.services() {
		fmt.Fprintf(&text, "[[service]]\nunit = %q\n%s%s", unit, when(i == 0, k["keys"]), k["group"])
	}

	return text.String() + strings.ReplaceAll(k["cssc.toml"], "{{group}}\n", k["group"])
}

// setUp returns the script for a node's root. It enables the units first, as their packages would.
func (k kind) setUp() string {
	var script strings.Builder
	for _, unit := range k.services() {
		if k["/usr/lib/systemd/system/"+unit] != "" {
			fmt.Fprintln(&script, "SYSTEMCTL_SKIP_SYSV=1 systemctl -q enable", unit)
		}
	}

	return script.String() + k["setup"]
}
