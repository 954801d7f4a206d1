package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
)

const (
	// firstRetry and lastRetry are the delays after failed stops. They double from one to the other.
	firstRetry = time.Second
	lastRetry  = 10 * time.Second
	// systemctlLimit bounds a request to systemd.
	systemctlLimit = 10 * time.Second
)

// control starts, stops and monitors one resource.
type control struct {
	name                    string
	configDir, runDir, root string
	log                     io.Writer
	// systemctl runs systemctl and returns its output; notify sends a state to systemd. Tests replace them.
	systemctl func(ctx context.Context, args ...string) (string, error)
	notify    func(state string)
}

func (c *control) unit() string { return unitOf(c.name) }

func unitOf(name string) string { return config.Resource{Name: name}.Unit() }

// instance is a resource with its agent.
type instance struct {
	*record

	runner *resource.Runner
}

func (i *instance) stop(ctx context.Context) resource.Result {
	return i.runner.Run(ctx, resource.Call{Action: "stop", Limit: i.Limits.Stop, Resource: i.Resource})
}

// probe is a monitor without an interval, which tells the agent that the resource need not run.
func (i *instance) probe(ctx context.Context) resource.Result {
	r := i.Resource
	r.MonitorDepth = 0 // a deeper check may write to a shared disk

	return i.runner.Run(ctx, resource.Call{Action: "monitor", Limit: i.Limits.Monitor, Resource: r})
}

// configured returns the resource from the active configuration, and whether this node can have a role.
func (c *control) configured() (r config.Resource, isEligible bool, err error) {
	loaded, err := activeconfig.LoadMerged(c.runDir, c.configDir)
	if err != nil {
		return r, false, fmt.Errorf("the configuration is not valid, see \"cssc verify\": %w", err)
	}
	index := slices.IndexFunc(loaded.Resources, func(r config.Resource) bool { return r.Name == c.name })
	if index < 0 {
		return r, false, fmt.Errorf("%s has no [[resource]] with this name", c.configDir)
	}

	return loaded.InstanceOf(loaded.Resources[index]), loaded.Levels.Eligible, nil
}

// prepare adds the secrets, the agent and its time limits to a configured resource.
func (c *control) prepare(ctx context.Context, r config.Resource) (*instance, error) {
	agent, err := resource.Find(c.root, r.Agent)
	if err != nil {
		return nil, err
	}
	if r, err = r.WithSecrets(); err != nil {
		return nil, err
	}
	described, err := agent.ReadMetadata(ctx)
	if err != nil {
		return nil, err
	}

	return &instance{&record{Resource: r, Limits: described.Limits(r)}, resource.NewRunner(agent, c.log)}, nil
}

// start starts the resource. If that fails, systemd calls cleanUp.
func (c *control) start(ctx context.Context) error {
	r, _, err := c.configured()
	if err != nil {
		return err
	}
	i, err := c.prepare(ctx, r)
	if err != nil {
		return err
	}
	unlock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := c.save(i.record); err != nil {
		return err // without the record it could not be stopped
	}
	if err := cmp.Or(c.stopUnmanaged(ctx, i), context.Cause(ctx)); err != nil {
		return err
	}
	i.runner.Relay = c
	result := i.runner.Run(ctx, resource.Call{Action: "start", Limit: i.Limits.Start, Resource: i.Resource})
	if result.Status == 0 { // otherwise it is degraded, and the monitor shows for how long
		i.Warning = result.Warning
	}
	if result.IsRefusal() {
		i.Refused = result.Status
	}
	_ = c.save(i.record) // the first record is enough to stop it
	if result.Err != nil {
		c.endLeftovers()
	}

	return result.Err
}

// restart starts a resource again that has failed.
func (c *control) restart(ctx context.Context) error {
	if err := c.stop(ctx); err != nil {
		return err
	}

	return c.start(ctx)
}

// stop stops the resource. If the record was removed, it uses the configuration.
func (c *control) stop(ctx context.Context) error {
	started, err := c.load()
	if err != nil || started != nil {
		return c.cleanUp(ctx)
	}
	r, _, err := c.configured()
	if err == nil {
		r, err = r.WithSecrets()
	}
	if err != nil {
		return fmt.Errorf("cannot stop it without a record or a configuration: %w", err)
	}
	if err := c.save(&record{Resource: r, Limits: resource.Metadata{}.Limits(r)}); err != nil {
		return err
	}

	return c.cleanUp(ctx)
}

// cleanUp stops what was started, if anything was. It tries again until the resource is known to be stopped, because another
// node may start it as soon as this unit is inactive.
func (c *control) cleanUp(ctx context.Context) error {
	defer c.endLeftovers()
	for delay := firstRetry; ; delay = min(2*delay, lastRetry) {
		err := c.tryStop(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || c.isSystemStopping(ctx) { // the system shutdown stops everything
			return err
		}
		text := fmt.Sprintf("%s, retrying in %s: %v", names.StopFailed, delay, err)
		_, _ = fmt.Fprintf(c.log, "<3>%s: %s\n", c.name, text)
		c.notify("STATUS=" + text)
		async.Sleep(ctx, delay)
	}
}

func (c *control) isSystemStopping(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, systemctlLimit)
	defer cancel()
	state, _ := c.systemctl(ctx, "is-system-running") // its exit status also reports failed units

	return strings.TrimSpace(state) == "stopping"
}

func (c *control) tryStop(ctx context.Context) error {
	started, err := c.load()
	if err != nil || started == nil {
		return err
	}
	agent, err := resource.Find(c.root, started.Resource.Agent)
	if err != nil {
		return err
	}
	i := &instance{started, resource.NewRunner(agent, c.log)}
	if stopped := i.stop(ctx); stopped.Err != nil {
		if !isStopped(started.Refused, stopped, i.probe(ctx)) {
			return stopped.Err
		}
		_, _ = fmt.Fprintf(c.log, "<4>%s: it is not running, so the failed stop is ignored: %v\n", c.name, stopped.Err)
	}

	return c.forget()
}

// isStopped reports whether a resource does not run although its stop has failed. Either the probe says so, or the agent
// still gives the refusal with which it has started nothing.
func isStopped(refused int, stopped, probed resource.Result) bool {
	return probed.Status == statusNotRunning ||
		refused != 0 && probed.Err != nil && (stopped.Status == refused || probed.Status == refused)
}

// systemctl runs systemctl. The program does not use D-Bus itself.
func systemctl(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "systemctl", args...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	output, err := command.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		err = errors.New(strings.TrimSpace(string(exit.Stderr)))
	}

	return string(output), err
}
