package resource

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// guestAgents start a virtual machine or a container. A helper of theirs may stay in the unit, and its end proves nothing.
	guestAgents = "VirtualDomain Xen vmware ManageVE docker docker-compose podman lxc rkt machine-info"

	drbdPrefix = "/dev/drbd"
)

// Work is what the master of a group mounts and runs.
type Work struct {
	Resources []config.Resource
	Mounts    []Mount
}

// WorkOf selects the master's share of a group's resources and mounts.
func WorkOf(c *config.Config, mounts []Mount) Work {
	return Work{
		Resources: lists.Filter(c.Resources, func(r config.Resource) bool { return r.Role() == levels.RoleMaster.String() }),
		Mounts:    lists.Filter(mounts, func(m Mount) bool { return m.IsOfMaster }),
	}
}

// Risks returns the work that the end of a lease does not stop, and that may write to storage which the next master uses. A node cannot
// tell whether others see a disk, so every disk counts as shared. root is empty except in tests.
func (w Work) Risks(ctx context.Context, root string) (risks []serviceunit.StopRisk) {
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	devices := blockDevices(root)
	isOnDRBD := false
	addDisk := func(subject string, m Mount, names []string) {
		if len(names) > 0 && devices.areOnDRBD(names) || strings.HasPrefix(m.What, drbdPrefix) {
			isOnDRBD = true
		} else if isOpen, isKnown := m.admitsTwoWriters(ctx); isOpen {
			isCertain := isKnown && (len(names) > 0 || !devices.hasDRBD())
			risks = append(risks, serviceunit.StopRisk{Subject: subject, IsDisk: true, IsCertain: isCertain})
		}
	}
	for _, m := range w.Mounts {
		addDisk(m.Unit, m, devices.at(devicePath(m.What)))
	}
	for _, r := range w.Resources {
		isOnDRBD = isOnDRBD || slices.ContainsFunc(slices.Collect(maps.Values(r.Parameters)), func(value string) bool {
			return strings.HasPrefix(value, drbdPrefix)
		})
		if m, isDisk := diskOf(r); isDisk && !r.ExclusiveDisk {
			addDisk("resource "+r.Name, m, devices.of(r))
		}
	}

	return append(risks, lists.FilterMap(w.Resources, func(r config.Resource) (serviceunit.StopRisk, bool) {
		risk, isRisk := outsideRisk(r)
		if !isRisk || !isOnDRBD {
			return risk, isRisk
		}
		found := devices.placeOf(ctx, r) // a replicated disk is there to keep the data, unless the resource names other storage
		if found == unseen {
			risk.IsDisk = true
			risk.IsCertain = false
		}

		return risk, found != onDRBD
	})...)
}

// outsideRisk judges a resource that is no disk.
func outsideRisk(r config.Resource) (risk serviceunit.StopRisk, isRisk bool) {
	kind := r.Kind()
	_, isDisk := diskOf(r)
	risk = serviceunit.StopRisk{Subject: "resource " + r.Name, IsCertain: slices.Contains(strings.Fields(guestAgents), kind)}
	if !risk.IsCertain {
		risk.Unit = r.Unit()
	}

	return risk, !isDisk && r.MayWrite() && !r.ExclusiveDisk
}

// blockDevices reads the block devices of the system below a root.
type blockDevices string

func (b blockDevices) glob(pattern string) []string {
	paths, _ := filepath.Glob(string(b) + "/sys/class/block/" + pattern) // the names of devices have no special characters

	return paths
}

func (b blockDevices) hasDRBD() bool { return len(b.glob("drbd*")) > 0 }

// at returns the kernel's name of the device at a path, if there is one.
func (b blockDevices) at(path string) []string {
	if !strings.HasPrefix(path, "/dev/") {
		return nil
	}
	device, err := filepath.EvalSymlinks(string(b) + path)
	if err != nil {
		return nil
	}

	return []string{filepath.Base(device)}
}

// of returns the devices of a resource that exist now. A volume group has none until it is active.
func (b blockDevices) of(r config.Resource) []string {
	if !strings.HasPrefix(r.Kind(), "LVM") {
		return b.at(devicePath(r.Disk()))
	}
	volume := regexp.MustCompile("^" + regexp.QuoteMeta(strings.ReplaceAll(r.Disk(), "-", "--")) + "-[^-]")

	return lists.FilterMap(b.glob("dm-*"), func(folder string) (string, bool) {
		name, _ := os.ReadFile(folder + "/dm/name") // it may have gone

		return filepath.Base(folder), volume.Match(name)
	})
}

// areOnDRBD reports whether all writes to the devices go to DRBD.
func (b blockDevices) areOnDRBD(names []string) bool {
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, "drbd") && !b.areOnDRBD(lists.Map(b.glob(name+"/slaves/*"), filepath.Base))
	})
}
