package resource

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

func (d *description) missingParameters(r config.Resource) []config.Problem {
	return lists.FilterMap(d.Parameters, func(p Parameter) (config.Problem, bool) {
		_, given := r.Parameters[p.Name]

		return problem(r, "parameters", "%s is missing; %s needs it", p.Name, r.Agent), !given && p.isRequired()
	})
}

func (d *description) unknownParameters(r config.Resource) []config.Problem {
	var problems []config.Problem
	names := lists.Map(d.Parameters, func(p Parameter) string { return p.Name })
	for _, name := range slices.Sorted(maps.Keys(r.Parameters)) {
		if slices.Contains(names, name) || strings.HasPrefix(name, "trace_") { // all agents of resource-agents know those
			continue
		}
		advice := "valid choices: " + strings.Join(slices.Sorted(slices.Values(names)), ", ")
		if near := config.Closest(name, names); near != "" {
			advice = fmt.Sprintf("did you mean %q? %s", near, advice)
		}
		key := "parameters"
		if slices.Contains(r.SecretNames, name) {
			key = "secrets_file"
		}
		problems = append(problems, problem(r, key, "%s has no parameter %s; %s", r.Agent, name, advice))
	}

	return problems
}

// checkValues compares the values with the types in the description. Some types are wrong: pingd calls a list of hosts an
// integer. So a mismatch is only a warning if no default confirms the type, or if the value may be a number with a unit.
func (d *description) checkValues(r config.Resource) (problems, warnings []config.Problem) {
	for _, p := range d.Parameters {
		value, given := r.Parameters[p.Name]
		switch {
		case !given:
		case d.misreadsTrue(p, value):
			problems = append(problems, problem(r, "parameters",
				"%[1]s is not valid; %[2]s would read this spelling as false; write %[1]s = true", p.Name, r.Agent))
		case p.accepts(value):
		case p.Content.Default == "" || p.Content.Type == "integer" && strings.IndexAny(value, "0123456789") == 0:
			warnings = append(warnings, problem(r, "parameters",
				"%s is not %s, which the metadata of %s requires; check the agent's manual", p.Name, p.wanted(), r.Agent))
		default:
			problems = append(problems, problem(r, "parameters", "%s is not valid; %s wants %s", p.Name, r.Agent, p.wanted()))
		}
	}

	return problems, warnings
}

// misreadsTrue reports whether the value means true, in a spelling that the libraries of resource-agents take as false.
func (d *description) misreadsTrue(p Parameter, value string) bool {
	lower := strings.ToLower(value)
	switch {
	case !slices.Contains([]string{"true", "yes", "on"}, lower), value == lower, value == strings.ToUpper(value):
		return false
	case value == "True" && !strings.Contains(d.script, "ocf.is_true("): // only the Python library lacks it
		return false
	case regexp.MustCompile(`ocf_is_true\s+"?\$\{?OCF_RESKEY_` + regexp.QuoteMeta(p.Name) + `\b`).MatchString(d.script):
		return true
	default:
		return p.Content.Type == "boolean" && value != p.Content.Default
	}
}

// isRequired reports whether the agent has no value of its own.
func (p Parameter) isRequired() bool {
	return (p.Required == "1" || p.Required == "true") && p.Content.Default == ""
}

// accepts reports whether the value has the type of the parameter. Some agents accept more, such as Filesystem force_unmount
// = "safe"; their description then has the value in quotes. A default that does not have the type shows that the agent
// names a wrong one.
func (p Parameter) accepts(value string) bool {
	pattern := p.pattern()

	return pattern == nil || pattern.MatchString(value) || p.Content.Default != "" && !pattern.MatchString(p.Content.Default) ||
		strings.Contains(p.Description, `"`+value+`"`)
}

func (p Parameter) pattern() *regexp.Regexp {
	switch p.Content.Type {
	case "integer":
		return regexp.MustCompile(`^[-+]?[0-9]+$`)
	case "boolean":
		return regexp.MustCompile(`^(?i:true|false|yes|no|on|off|1|0)$`)
	default:
		return nil
	}
}

func (p Parameter) wanted() string {
	if p.Content.Type == "integer" {
		return "a whole number"
	}

	return "true or false"
}
