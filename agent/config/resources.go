package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxResourceName leaves room in the names of the units.
	maxResourceName = 64
	// maxParameters and maxParameterSize bound the environment of an agent.
	maxParameters    = 256
	maxParameterSize = 16 << 10
)

// Resource is one [[resource]] entry: something that an OCF resource agent starts, monitors and stops.
type Resource struct {
	Name string
	// Agent is the name of the resource agent, such as "ocf:heartbeat:Filesystem".
	Agent string
	// Target is the target of the master or the vice at which the resource starts. For [RoleAll] it is a level of init.
	Target levels.Target
	// Parameters are passed to the agent.
	Parameters map[string]string `json:",omitempty"`
	// StartTimeout, StopTimeout, MonitorTimeout and MonitorInterval replace the times that the agent names, unless
	// they are 0.
	StartTimeout, StopTimeout, MonitorTimeout, MonitorInterval time.Duration
	// MonitorDepth selects the thoroughness of the monitor. The agent's description has its values.
	MonitorDepth int
	// ExclusiveDisk is the operator's statement that two nodes cannot write to the disk at once. It then needs no proof of a stop.
	ExclusiveDisk bool `json:",omitempty"`
	// Data is as in [Service].
	Data string `json:",omitempty"`
	// SecretsFile is the path of a file with more parameters, or "". Only [Resource.WithSecrets] reads it.
	SecretsFile string `json:",omitempty"`
	// SecretNames are the parameters that [Resource.WithSecrets] has added.
	SecretNames []string `json:",omitempty"`
	// Instance is the number of this node among the Instances of a resource of all nodes, from 0. Only [Config.InstanceOf] sets them.
	Instance  int `json:",omitempty"`
	Instances int `json:",omitempty"`
	// Group is the [[group]] of the resource, or empty.
	Group string `json:",omitempty"`
}

// Role returns "master", "vice" or [RoleAll].
func (r Resource) Role() string { return Service{Target: r.Target}.Role() }

// IsOfAllNodes reports whether every eligible node runs an instance, like an anonymous clone of Pacemaker.
func (r Resource) IsOfAllNodes() bool { return r.Role() == RoleAll }

// InstanceOf returns the resource as this node runs it.
func (c Config) InstanceOf(r Resource) Resource {
	if r.IsOfAllNodes() {
		eligible := c.EligibleNodes()
		r.Instance = max(0, nodeIndex(eligible, c.Levels.Node))
		r.Instances = max(1, len(eligible))
	}

	return r
}

// Unit returns the unit that starts and stops the resource, such as "cssc-resource@data.service".
func (r Resource) Unit() string { return names.ResourcePrefix + r.Name + ".service" }

// Monitor returns the unit that monitors the resource.
func (r Resource) Monitor() string { return names.MonitorPrefix + r.Name + ".service" }

// RemovedResources returns the units of the resources that the next configuration does not have any more, or only for
// another role. A node that is no longer eligible also loses the resources of all nodes.
func RemovedResources(now, next Config) []string {
	var units []string
	for _, r := range now.Resources {
		losesInstance := r.IsOfAllNodes() && now.Levels.Eligible && !next.Levels.Eligible
		if losesInstance || !slices.ContainsFunc(next.Resources, func(other Resource) bool {
			return r.Name == other.Name && r.Target.Group == other.Target.Group
		}) {
			units = append(units, r.Monitor(), r.Unit())
		}
	}

	return units
}

// resource reads one [[resource]] entry.
func (r *reader) resource(t *table) {
	entry := Resource{Target: levels.RoleTarget(levels.RoleMaster, 0)}
	t.require("name", `every [[resource]] needs one, which becomes part of its units`)
	valid := r.name(t, "name", &entry.Name) && t.limitLength(entry.Name, maxResourceName)
	t.require("agent", `every [[resource]] needs one, like agent = "ocf:heartbeat:Filesystem"`)
	if t.text("agent", &entry.Agent) && !agentPattern.MatchString(entry.Agent) {
		t.problem("agent", "%q is not the name of a resource agent; want ocf:provider:type, like %q", entry.Agent, "ocf:heartbeat:Filesystem")
	}
	t.choice("role", []string{levels.RoleMaster.String(), levels.RoleVice.String(), RoleAll}, &entry.Target.Group)
	if entry.Target.Group == RoleAll {
		entry.Target.Group = levels.Init.String()
	}
	t.level(func(level levels.Level) { entry.Target.Level = level })
	t.agentTable("parameters", `{ device = "/dev/sdb" }`, func(t *table) { r.parameters(t, &entry) })
	t.flag("exclusive_disk", &entry.ExclusiveDisk)
	t.choice("data", DataKinds(), &entry.Data)
	if t.text("secrets_file", &entry.SecretsFile) && !filepath.IsAbs(entry.SecretsFile) {
		t.problem("secrets_file", `want an absolute path, like "/etc/cssc/secrets/db.toml"`)
	}
	t.duration("start_timeout", time.Second, maxDuration, &entry.StartTimeout)
	t.duration("stop_timeout", time.Second, maxDuration, &entry.StopTimeout)
	t.duration("monitor_timeout", time.Second, maxDuration, &entry.MonitorTimeout)
	t.duration("monitor_interval", time.Second, maxDuration, &entry.MonitorInterval)
	t.integer("monitor_depth", 0, 100, &entry.MonitorDepth)
	if !valid {
		return
	}
	if first, twice := r.resources[entry.Name]; twice {
		t.problem("name", "resource %q is listed twice, first at %s:%d; rename one", entry.Name, first.File, first.Line)

		return
	}
	r.resources[entry.Name] = t.position("name")
	r.config.Resources = append(r.config.Resources, entry)
}

// agentPattern matches the names of OCF agents. They are parts of a path.
var agentPattern = regexp.MustCompile(`^ocf:[A-Za-z0-9_][A-Za-z0-9_.-]*:[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// parameters reads the parameters of an agent. All values become text, as an agent receives them.
func (r *reader) parameters(t *table, entry *Resource) {
	entry.Parameters = map[string]string{}
	if r.convertsNumbers {
		t.values = upgrade.ConvertNumbers(t.values)
	}
	for _, name := range t.known {
		text, converted, isValid := t.agentValue(name)
		if !isValid {
			continue
		}
		if text != converted {
			r.config.Settings[tomltext.KeyPath(tomltext.KeyPath("resource", entry.Name)+".parameters", name)] = text
		}
		t.check(name, checkParameter(name, text))
		entry.Parameters[name] = text
	}
}

// checkParameter returns an error if a parameter cannot be an environment variable.
func checkParameter(name, value string) error {
	switch {
	case !isBareName(name):
		return errors.New("a parameter name may contain only letters, digits, '_' and '-'")
	case strings.ContainsRune(value, 0):
		return errors.New("the value contains a NUL character, which cannot be passed to a program")
	case len(value) > maxParameterSize:
		return fmt.Errorf("the value has %d bytes, limit %d", len(value), maxParameterSize)
	default:
		return nil
	}
}

// checkResources checks the levels of the resources.
func (r *reader) checkResources() {
	for _, resource := range r.config.Resources {
		r.checkLevel(r.resources[resource.Name], resource.Target)
	}
}

// HealthyMonitorStatus begins the STATUS= of a resource's monitor that has no warning. A monitor keeps running through an
// upgrade of the agent, so the text must stay.
const HealthyMonitorStatus = "the resource runs, monitored"

// Kind returns the last part of the agent's name, such as "Filesystem".
func (r Resource) Kind() string { return r.Agent[strings.LastIndexByte(r.Agent, ':')+1:] }
