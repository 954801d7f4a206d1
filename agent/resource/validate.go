package resource

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// unimplemented is the status of an agent that does not know the action.
	unimplemented = 3
	// hostCheckLevel makes validate-all check the node as well. At level 0 it checks only the parameters.
	hostCheckLevel = 10
	// validateTimeout limits all checks of Validate together.
	validateTimeout = 10 * time.Second
	// maxValidations is the maximum number of agents that check at a time.
	maxValidations = 4
)

// Validation asks the agents whether their resources can start on this node. It needs root, and no sandbox.
type Validation struct {
	Config config.Config
	// Changed names resources that are checked even if another one starts before them. Such a check may fail only because
	// that one is active elsewhere, as with a file system in a volume group.
	Changed []string
	// Timeout limits all checks together.
	Timeout time.Duration
}

// Validate lets the agents check the resources that need no other one before them. It returns a warning for each refusal.
func Validate(ctx context.Context, root string, c config.Config) []config.Problem {
	return Validation{Config: c, Timeout: validateTimeout}.Run(ctx, root)
}

// Run returns a warning for each resource that fails its check, or whose check does not end in time.
func (v Validation) Run(ctx context.Context, root string) []config.Problem {
	if !v.Config.Levels.Eligible {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, v.Timeout, fmt.Errorf("not checked within %s", v.Timeout.Round(time.Second)))
	defer cancel()
	found := async.MapParallel(v.Config.Resources, maxValidations, func(r config.Resource) []config.Problem { return v.check(ctx, root, r) })

	return slices.Concat(found...)
}

func (v Validation) check(ctx context.Context, root string, r config.Resource) []config.Problem {
	r, err := v.Config.InstanceOf(r).WithSecrets()
	if err != nil {
		return []config.Problem{problem(r, "secrets_file", "%v", err)}
	}
	a, err := Find(root, r.Agent)
	isFirst := startsFirst(v.Config.Resources, r)
	if err != nil || !isFirst && !slices.Contains(v.Changed, r.Name) {
		return nil // Verify reports a missing agent
	}
	switch err := a.validate(ctx, r); {
	case err == nil:
		return nil
	case isFirst:
		return []config.Problem{problem(r, "parameters", "%v", err)}
	default:
		return []config.Problem{problem(r, "parameters", "%v (expected if it needs an earlier resource that is not running there)", err)}
	}
}

// startsFirst reports whether no resource of the same role starts before this one.
func startsFirst(all []config.Resource, r config.Resource) bool {
	first, _ := lists.Find(all, func(other config.Resource) bool { return other.Target == r.Target })
	isLower := func(other config.Resource) bool {
		return other.Target.Group == r.Target.Group && other.Target.Level < r.Target.Level
	}

	return first.Name == r.Name && !slices.ContainsFunc(all, isLower)
}

func (a Agent) validate(ctx context.Context, r config.Resource) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// Filesystem passes its own check without the device.
	if device := devicePath(r.Parameters["device"]); a.kind == "Filesystem" && strings.HasPrefix(device, "/dev/") {
		if _, err := os.Stat(device); errors.Is(err, fs.ErrNotExist) {
			return errors.New("the device does not exist, so the start would fail; correct the parameter, or attach the disk")
		}
	}
	r.MonitorDepth = hostCheckLevel
	result := NewRunner(a, nil).Run(ctx, Call{Action: "validate-all", Limit: defaultLimit, Resource: r})
	if result.Status == unimplemented {
		return nil
	}

	return result.Err
}
