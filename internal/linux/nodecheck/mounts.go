package nodecheck

import (
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/units"
)

// RoleMounts returns the mount units of the roles of a group. root is empty except in tests.
func RoleMounts(root string, c *config.Config) []resource.Mount {
	mounts := units.Listed(activeconfig.Services(c)).RoleMounts(root)

	return lists.Map(mounts, func(mount units.RoleMount) resource.Mount { return resource.Mount(mount) })
}
