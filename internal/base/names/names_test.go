package names_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestInstalledFilesHaveTheseNames(t *testing.T) {
	t.Parallel()
	for dir, files := range map[string][]string{
		"systemd/system": {
			names.AgentUnit, names.GuardUnit, names.LeaveUnit, names.StandaloneUnit, names.CheckUnit, names.AddressHolder,
			names.AddressPrefix + ".service", names.ResourcePrefix + ".service", names.MonitorPrefix + ".service",
			names.ProbePrefix + ".service", names.EvictPrefix + ".service",
		},
		"dbus-1/interfaces": {
			names.ManagerInterface + ".xml", names.NodeInterface + ".xml", names.OperationInterface + ".xml", names.RegistrationInterface + ".xml",
		},
		"dbus-1/system.d":  {names.Bus + ".conf"},
		"polkit-1/actions": {filepath.Base(names.PolkitPolicy)},
	} {
		for _, file := range files {
			if _, err := os.Stat(filepath.Join("../../../contrib/dist", dir, file)); err != nil {
				t.Error(err)
			}
		}
	}
}
