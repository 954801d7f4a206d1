package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/units"
)

const (
	// agentsTimeout is the time that the resource agents have for their checks. Each changed resource after the first adds timePerResource.
	agentsTimeout   = 5 * time.Second
	timePerResource = 2 * time.Second
	// unitTime is the time for the start and the end of the service.
	unitTime = 2 * time.Second
)

// validationTime returns the time for the agents. It leaves time to report those that have not finished.
func validationTime(ctx context.Context, changed int) time.Duration {
	limit := agentsTimeout + time.Duration(max(0, changed-1))*timePerResource
	if end, isLimited := ctx.Deadline(); isLimited {
		return min(limit, time.Until(end)-unitTime)
	}

	return limit
}

// ValidateResources runs "cssc-resource validate" as a service, since agents need what the sandbox of this process hides.
func (f configFiles) ValidateResources(ctx context.Context, c config.Config, changed []string) ([]config.Problem, error) {
	limit := validationTime(ctx, len(changed))
	request := resource.Validation{Config: c, Changed: changed, Timeout: limit}
	return askProgram[[]config.Problem](ctx, f.system, [2]string{names.ResourceProgram, "validate"}, request, units.Transient{
		Unit: validationUnit(), Description: "Resource check for cssc apply", Timeout: limit + 2*agentsTimeout, RunDir: f.runDir,
	})
}

// validationUnit returns a new name for the service of a check.
func validationUnit() string { return names.ValidatePrefix + rand.Text()[:8] + ".service" }

// askProgram runs a command of a program of cssc as the service, sends it the request, and returns its answer. Both are JSON.
func askProgram[T any](ctx context.Context, system *units.System, command [2]string, request any, service units.Transient) (T, error) {
	var answer, none T
	self, err := os.Executable()
	if err != nil {
		return none, err
	}
	service.Command = []string{filepath.Join(filepath.Dir(self), command[0]), command[1]}
	conn, err := system.StartTransient(ctx, service)
	if err != nil {
		return none, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(conn).Decode(&answer)
	}
	if err != nil {
		return none, fmt.Errorf("%s returned no result: %w", service.Unit, err)
	}
	return answer, nil
}
