package resource

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Verify compares the resources with the descriptions of their agents on this node. It returns a problem for each
// resource that cannot start, and warnings about what may surprise. Neither quotes the value of a parameter.
func Verify(ctx context.Context, root string, c config.Config) (problems, warnings []config.Problem) {
	if !c.Levels.Eligible {
		return nil, nil // this node never has a role
	}
	known := map[string]*description{}
	for _, r := range c.Resources {
		if r.IsOfAllNodes() && mayShareDisk(ctx, r) { // require_stopped does not prevent that
			problems = append(problems, problem(r, "role", "if its disk is shared, all nodes would write to it and destroy the data; "+
				`set role = "master", or exclusive_disk = true if each node has its own disk`))
		}
		described := known[r.Agent]
		if described == nil {
			described = describe(ctx, root, r.Agent)
			known[r.Agent] = described
		}
		if described.err != nil {
			problems = append(problems, problem(r, "agent", "%v", described.err))

			continue
		}
		r, err := r.WithSecrets()
		switch {
		case err == nil:
			problems = append(problems, described.missingParameters(r)...)
		case !errors.Is(err, fs.ErrPermission): // that is left to Validate, which runs as root
			problems = append(problems, problem(r, "secrets_file", "%v", err))
		}
		wrong, doubtful := described.checkValues(r)
		problems = slices.Concat(problems, wrong, described.unknownParameters(r))
		warnings = slices.Concat(warnings, doubtful, described.warnings(r, c))
	}

	return problems, warnings
}

// description is the metadata of an agent, or the error from reading it.
type description struct {
	Metadata
	script string
	err    error
}

func describe(ctx context.Context, root, name string) *description {
	a, err := Find(root, name)
	if err != nil {
		return &description{err: err}
	}
	m, err := a.ReadMetadata(ctx)

	return &description{m, a.script(), err}
}

func problem(r config.Resource, key, format string, args ...any) config.Problem {
	return config.Problem{Key: "resource " + r.Name + " " + key, Text: fmt.Sprintf(format, args...)}
}

// pacemakerTools returns the programs of Pacemaker that the agent names.
func (d *description) pacemakerTools() []string {
	code := regexp.MustCompile(`(?s)<longdesc.*?</longdesc>`).ReplaceAllString(d.script, "")
	code = strings.ReplaceAll(code, "ocf_promotion_score", "crm_attribute") // a wrapper in ocf-shellfuncs
	tools := regexp.MustCompile(`\b(crm_(attribute|failcount|master|mon|node|resource|standby|ticket)|attrd_updater|cibadmin)\b`)

	return lists.Union(tools.FindAllString(code, -1))
}

// warnings names agents that do less than their users may expect, and time limits that do not fit.
func (d *description) warnings(r config.Resource, c config.Config) []config.Problem {
	var out []config.Problem
	if kind := r.Kind(); kind == "sg_persist" || kind == "mpathpersist" {
		out = append(out, problem(r, "agent", "%s reserves a disk only when it is promoted, which cssc never does, so it protects nothing; "+
			"see cssc-safety(7)", r.Agent))
	} else if _, promotable := d.action("promote", 0); promotable {
		out = append(out, problem(r, "agent", "%s can also promote one of several instances, with Pacemaker's tools; "+
			"this cluster never promotes it", r.Agent))
	}
	if tools := d.pacemakerTools(); len(tools) > 0 {
		out = append(out, problem(r, "agent", "%s can call Pacemaker (%s); under cssc such calls fail, and the agent may still report success; "+
			"test that it does its job with these parameters", r.Agent, strings.Join(tools, ", ")))
	}
	limits := d.Limits(r)
	starts := levels.Promote
	stops := levels.Demote
	if r.IsOfAllNodes() {
		starts = levels.Init
		stops = levels.Shut
	}
	for _, one := range []struct {
		sequence levels.Sequence
		action   string
		limit    time.Duration
	}{{starts, "start", limits.Start}, {stops, "stop", limits.Stop}} {
		if level := unitTimeout(c, one.sequence, r); one.limit > level {
			out = append(out, problem(r, one.action+"_timeout", "the agent may take %s, but %s gives a unit %s; "+
				"add a [[component]] with name = %q and timeout = %q", one.limit, one.sequence, level, r.Unit(), one.limit.String()))
		}
	}

	return out
}

// unitTimeout returns the time that a sequence gives to the unit of the resource.
func unitTimeout(c config.Config, sequence levels.Sequence, r config.Resource) time.Duration {
	settings := c.Levels.Sequences[sequence]
	return cmp.Or(c.Levels.Components[r.Unit()].Timeout, settings.Levels[r.Target.Level].Timeout, settings.Timeout)
}
