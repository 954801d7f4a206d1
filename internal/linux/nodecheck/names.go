package nodecheck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/routing"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// Machine is where names are looked for. Files and users are those that this process sees, so the agent's sandbox will not do for them.
type Machine struct {
	Interfaces []config.Interface
	// LoadState returns that property of a unit.
	LoadState func(unit string) (string, error)
}

// MissingNames returns the needs of a configuration that this machine does not meet.
func MissingNames(ctx context.Context, c *config.Config) ([]needs.Missing, error) {
	wanted := needs.Of(c, c.Levels.Node)
	if len(wanted) == 0 {
		return nil, nil
	}
	all, err := config.Interfaces()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	system := units.NewSystem(units.Options{})
	if slices.ContainsFunc(wanted, func(need needs.Need) bool { return need.Kind == needs.Unit }) {
		go func() { _ = system.Run(ctx) }()
	}
	loadState := func(unit string) (string, error) {
		properties, err := system.UnitProperties(ctx, unit)

		return properties.Text("LoadState"), err
	}

	return Machine{Interfaces: all, LoadState: loadState}.Missing(c, wanted), nil
}

// Missing tests each need. A user other than root gets no finding about a file that is closed to that user.
func (m Machine) Missing(c *config.Config, wanted []needs.Need) (missing []needs.Missing) {
	for _, need := range wanted {
		if err := m.find(c, need.Name); err != nil && !errors.Is(err, fs.ErrPermission) {
			missing = append(missing, needs.Missing{Need: need, Reason: err.Error()})
		}
	}

	return missing
}

func (m Machine) find(c *config.Config, name needs.Name) (err error) {
	switch name.Kind {
	case needs.Program:
		err = findProgram(name.Text, name.RunAs)
	case needs.User:
		_, err = findUser(name.Text)
	case needs.SystemUser:
		err = findSystemUser(name.Text)
	case needs.Node:
		if !needs.IsEligible(c, levels.NodeID(name.Text)) {
			err = fmt.Errorf("%s is not an eligible node of the cluster; correct the key node", name.Text)
		}
	case needs.Interface:
		if !slices.ContainsFunc(m.Interfaces, func(one config.Interface) bool { return one.Name == name.Text }) {
			err = fmt.Errorf("interface %s does not exist; create it, or correct the name", name.Text)
		}
	case needs.Network:
		_, err = name.Address.InterfaceOf(m.Interfaces)
	case needs.IP:
		err = m.findIP(name.Text)
	case needs.Table:
		_, err = routing.TableNumber("/", name.Text)
	case needs.File:
		if _, err = os.Stat(name.Text); errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("file %s does not exist; copy it to this node", name.Text)
		}
	case needs.OwnDisk:
		return checkOwnDisk(c.Resources, name.Text)
	case needs.Unit:
		err = m.findUnit(name.Text)
	}

	return err
}

func (m Machine) findIP(ip string) error {
	for _, one := range m.Interfaces {
		if slices.ContainsFunc(one.Addresses, func(own netip.Prefix) bool { return own.Addr().String() == ip }) {
			return nil
		}
	}

	return fmt.Errorf("%s is neither an [[address]] nor one of the node's own; add it, or correct it", ip)
}

func (m Machine) findUnit(unit string) error {
	switch state, err := m.LoadState(unit); {
	case err != nil:
		return fmt.Errorf("it is not known whether %s exists: %w", unit, err)
	case state == "loaded":
		return nil
	case state == "not-found":
		return fmt.Errorf("unit %s does not exist; install it on this node", unit)
	default:
		return fmt.Errorf("unit %s has the load state %s; see: systemctl status %s", unit, state, shell.Quote(unit))
	}
}

// checkOwnDisk finds a resource of another group that reaches the disk by another path.
func checkOwnDisk(resources []config.Resource, disk string) error {
	own, _ := lists.Find(resources, func(r config.Resource) bool { return r.Disk() == disk })
	file, _ := os.Stat(disk) // SameFile is false for nil
	for _, r := range resources {
		if other, _ := os.Stat(r.Disk()); r.Group != own.Group && os.SameFile(file, other) {
			return fmt.Errorf("%s is the disk of the resource %s in %s; keep it in one group", disk, r.Name, config.DescribeGroup(r.Group))
		}
	}

	return nil
}
