package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/resource"
)

// Exit statuses of the OCF resource agent API.
const (
	statusBadArguments = 2
	statusNotInstalled = 5
	statusNotRunning   = 7
)

// finding says whether a resource runs outside its unit. units.Driver.Probe reads these words.
type finding string

const (
	absent  finding = "absent"
	active  finding = "active"
	unknown finding = "unknown"
	// unprobed means that the agent could not be asked, or has rejected the probe.
	unprobed finding = "unprobed"
)

// classifyProbe returns what the answer to a probe means, and the reason of an unclear one.
func classifyProbe(result resource.Result) (finding, error) {
	switch {
	case result.Outcome == resource.Succeeded:
		return active, nil
	case slices.Contains([]int{statusNotRunning, statusNotInstalled, statusBadArguments}, result.Status):
		return absent, nil // the last two are usual where its files are on a disk of the master
	case result.IsRefusal(), result.Outcome == resource.NotExecuted:
		return unprobed, result.Err
	default:
		return unknown, result.Err
	}
}

// probe records whether the resource runs outside its unit.
func (c *control) probe(ctx context.Context) error {
	return c.saveFinding(c.examine(ctx, func(i *instance) (finding, error) { return classifyProbe(i.probe(ctx)) }))
}

// evict tries once to stop a resource that runs outside its unit, and records what is left.
func (c *control) evict(ctx context.Context) error {
	unlock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	found, why := c.examine(ctx, func(i *instance) (finding, error) { return i.evict(ctx) })

	return errors.Join(why, c.saveFinding(found, why))
}

// evict stops the resource and checks the result.
func (i *instance) evict(ctx context.Context) (finding, error) {
	stopped := i.stop(ctx)
	switch probed := i.probe(ctx); {
	case probed.Err == nil && stopped.Err == nil:
		return active, errors.New("it is still running after its agent stopped it; disable whatever else starts it")
	case probed.Err == nil:
		return active, stopped.Err
	case stopped.Err == nil, probed.Status == statusNotRunning:
		return absent, nil
	default:
		return unknown, stopped.Err
	}
}

// examine calls ask unless a unit manages the resource or this node cannot have it.
func (c *control) examine(ctx context.Context, ask func(*instance) (finding, error)) (finding, error) {
	r, isEligible, err := c.configured()
	if err != nil {
		return unprobed, err
	}
	if _, missing := resource.Find(c.root, r.Agent); missing != nil {
		return absent, nil //nolint:nilerr // "cssc verify" reports it where it is needed
	}
	i, err := c.prepare(ctx, r)
	switch {
	case err != nil && isEligible:
		return unprobed, err
	case err != nil, c.isManaged(ctx, i):
		return absent, nil //nolint:nilerr // a witness needs no secrets file
	}
	found, why := ask(i)
	if found != absent && c.isManaged(ctx, i) { // its unit has started meanwhile
		return absent, nil
	}

	return found, why
}

// isManaged reports whether a unit has started the resource. That may be under another name, if master and vice both have it.
func (c *control) isManaged(ctx context.Context, i *instance) bool {
	return c.hasRunningUnit(ctx, c.name) || c.hasTwin(ctx, i)
}

// hasTwin reports whether the unit of another resource with the same agent and parameters runs.
func (c *control) hasTwin(ctx context.Context, i *instance) bool {
	paths, _ := filepath.Glob(c.path("*.json"))

	return slices.ContainsFunc(paths, func(path string) bool {
		other, _ := loadRecord(path)

		return other != nil && other.Resource.Name != c.name && other.Resource.Agent == i.Resource.Agent &&
			maps.Equal(other.Resource.Parameters, i.Resource.Parameters) && c.hasRunningUnit(ctx, other.Resource.Name)
	})
}

// hasRunningUnit reports whether a resource has a record that its unit has not left behind.
func (c *control) hasRunningUnit(ctx context.Context, name string) bool {
	if _, err := os.Stat(c.path(name + ".json")); err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, systemctlLimit)
	defer cancel()
	state, _ := c.systemctl(ctx, "is-active", unitOf(name))

	return !slices.Contains([]string{"inactive", "failed"}, strings.TrimSpace(state))
}

func (c *control) saveFinding(found finding, why error) error {
	text := string(found)
	if why != nil {
		text += " " + why.Error()
	}
	if err := writePrivate(c.path(c.name+".probe"), []byte(text)); err != nil {
		return fmt.Errorf("record the probe: %w", err)
	}

	return nil
}

// stopUnmanaged stops a resource that runs before its start. The agent would report a successful start and leave its
// daemons outside the unit, where they outlive a lost lease.
func (c *control) stopUnmanaged(ctx context.Context, i *instance) error {
	if hasNoDaemon(i.Resource.Agent) || c.hasTwin(ctx, i) {
		return nil
	}
	found, _ := classifyProbe(i.probe(ctx))
	if found != active && found != unknown {
		return nil
	}
	_, _ = fmt.Fprintf(c.log, "<4>%s: its state before the start is %s; stopping it, so that it runs in its unit\n", c.name, found)
	if stopped := i.stop(ctx); stopped.Err != nil {
		return fmt.Errorf("it may be running outside its unit and cannot be stopped: %w", stopped.Err)
	}

	return nil
}

// hasNoDaemon reports whether the agent is known to change only the state of the kernel. A restart would gain nothing, and
// would kill the users of a file system.
func hasNoDaemon(agent string) bool {
	return slices.Contains([]string{
		"Filesystem", "LVM", "LVM-activate", "Raid1", "mdraid", "crypt", "ZFS", "iscsi", "exportfs",
		"IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "Route", "iface-bridge", "iface-vlan", "portblock", "symlink",
	}, strings.TrimPrefix(agent, "ocf:heartbeat:"))
}
