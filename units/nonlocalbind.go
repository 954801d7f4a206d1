package units

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// SetNonlocalBind lets programs bind addresses of the family, "ipv4" or "ipv6", that the node does not have, or ends that. It leaves
// the setting alone if an administrator has enabled it. It may be repeated, also by the next agent.
func (r RoleFiles) SetNonlocalBind(family string, isAllowed bool) error {
	setting := nonlocalBindPath(r.Root, family)
	marker := nonlocalBindMarker(cmp.Or(r.RunDir, names.RunDir), family)
	change := restoreSetting
	if isAllowed {
		change = enableSetting
	}
	if err := change(setting, marker); err != nil {
		return fmt.Errorf("change net.%s.ip_nonlocal_bind: %w", family, err)
	}

	return nil
}

func nonlocalBindPath(root, family string) string {
	return filepath.Join(cmp.Or(root, "/"), "proc/sys/net", family, "ip_nonlocal_bind")
}

// nonlocalBindMarker returns the file that exists while the setting may differ from the administrator's.
func nonlocalBindMarker(runDir, family string) string {
	return filepath.Join(runDir, "nonlocal-bind-"+family)
}

func enableSetting(setting, marker string) error {
	if text, err := os.ReadFile(setting); err != nil || strings.TrimSpace(string(text)) != "0" {
		return err
	}
	if err := os.WriteFile(marker, nil, 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(setting, []byte("1\n"), 0o644); err != nil {
		return errors.Join(err, os.Remove(marker))
	}

	return nil
}

func restoreSetting(setting, marker string) error {
	if _, err := os.Stat(marker); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.WriteFile(setting, []byte("0\n"), 0o644); err != nil {
		return err
	}

	return os.Remove(marker)
}
