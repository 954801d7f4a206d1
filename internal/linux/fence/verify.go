package fence

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// metadataTimeout bounds the time in which all agents describe themselves.
	metadataTimeout = 10 * time.Second
	useOtherAgent   = "use the agent of its BMC, power switch or hypervisor"
)

// Verify compares the [[fence]] entries with the agents and the secrets files of this machine. It contacts no device. What only
// this machine lacks is a problem if the node would use the device, and isNode says that c is the configuration of this machine.
func Verify(ctx context.Context, c config.Config, isNode bool) (problems, warnings []config.Problem) {
	agents := describeAll(ctx, c.Fences)
	for _, device := range c.Fences {
		agent := agents[device.Agent]
		v := verifier{device: device, isUsed: isNode && c.Levels.Eligible && device.Node != c.Levels.Node}
		secrets, isComplete := v.readSecrets()
		switch {
		case errors.Is(agent.err, errNotInstalled) && v.isUsed:
			v.refuse("%v", agent.err)
		case errors.Is(agent.err, errNotInstalled) && isNode: // another node checks the entry
		case agent.err != nil:
			v.warn("options not checked, because the agent gives no metadata: %v", agent.err)
			v.checkEffect(metadata{}, secrets)
		case !agent.switchesPower():
			v.refuse("%s does not switch the power off, so the node could still serve; %s", device.Agent, useOtherAgent)
		default:
			v.checkOptions(agent.metadata, secrets, isComplete)
			v.checkEffect(agent.metadata, secrets)
		}
		problems = append(problems, v.problems...)
		warnings = append(warnings, v.warnings...)
	}

	return problems, warnings
}

type description struct {
	metadata

	err error
}

// describeAll asks the agents of the devices in parallel, so that a slow one costs the others no time.
func describeAll(ctx context.Context, devices []config.Fence) map[string]*description {
	ctx, cancel := context.WithTimeoutCause(ctx, metadataTimeout, fmt.Errorf("no result within %s", metadataTimeout))
	defer cancel()
	agents := map[string]*description{}
	var runs sync.WaitGroup
	for _, device := range devices {
		if agents[device.Agent] == nil {
			agent := new(description)
			agents[device.Agent] = agent
			runs.Go(func() { agent.metadata, agent.err = describe(ctx, device.Agent) })
		}
	}
	runs.Wait()

	return agents
}

// verifier collects the findings about one device.
type verifier struct {
	device config.Fence
	// isUsed means that this node would run the agent.
	isUsed             bool
	problems, warnings []config.Problem
}

func (v *verifier) finding(format string, args []any) config.Problem {
	return config.Problem{Key: "fence " + v.device.Name(), Text: fmt.Sprintf(format, args...)}
}

func (v *verifier) refuse(format string, args ...any) {
	v.problems = append(v.problems, v.finding(format, args))
}

func (v *verifier) warn(format string, args ...any) {
	v.warnings = append(v.warnings, v.finding(format, args))
}

// readSecrets returns the options of the secrets file, and whether they could be read.
func (v *verifier) readSecrets() (map[string]string, bool) {
	secrets, err := v.device.ReadSecrets()
	switch {
	case err == nil, !v.isUsed:
	case errors.Is(err, fs.ErrPermission):
		v.warn("not checked: %v", err)
	default:
		v.refuse("%v", err)
	}

	return secrets, err == nil
}

func (v *verifier) checkOptions(agent metadata, secrets map[string]string, isComplete bool) {
	given := map[string]bool{"action": true}
	for _, name := range slices.Sorted(maps.Keys(v.device.Options)) {
		if given[agent.currentName(name)] {
			v.refuse("option %s is also set under its other name; keep only %s", name, agent.currentName(name))
		}
		given[agent.currentName(name)] = true
		v.checkOption(agent, name, agent.optionText(v.device, name))
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		given[agent.currentName(name)] = true
		if p, isKnown := agent.parameter(name); !isKnown { // the name may be a misplaced password
			v.refuse("secrets file %s has an option that %s does not know%s", v.device.Secrets, v.device.Agent, suggestion(agent, name))
		} else if want := agent.mismatch(p, secrets[name]); want != "" {
			v.refuse("secrets file %s: option %s: want %s", v.device.Secrets, p.Name, want)
		}
	}
	for _, p := range agent.Parameters {
		if name := agent.currentName(p.Name); isComplete && p.Required == "1" && p.Content.Default == "" && !given[name] {
			given[name] = true
			v.refuse("%s requires the option %s", v.device.Agent, name)
		}
	}
	// Agents that take the address as ip or as plug mark neither as required.
	if _, takesEither := agent.parameter("port_as_ip"); takesEither && isComplete && !given["ip"] && !given["plug"] {
		v.refuse("%s requires the option ip", v.device.Agent)
	}
}

func (v *verifier) checkOption(agent metadata, name, value string) {
	p, isKnown := agent.parameter(name)
	switch want := agent.mismatch(p, value); {
	case strings.HasPrefix(name, "pcmk_"):
		v.refuse("option %s belongs to Pacemaker; remove it: node, method and timeout of the entry replace such options", name)
	case !isKnown:
		v.refuse("%s has no option %s%s", v.device.Agent, name, suggestion(agent, name))
	case want != "":
		v.refuse("option %s: want %s, got %.40q", name, want, value)
	}
}

// checkEffect reports what could confirm a power-off while the node runs, or keep a power-off from being confirmed.
func (v *verifier) checkEffect(agent metadata, secrets map[string]string) {
	name := v.device.Agent
	options := agent.options(v.device, secrets)
	switch instead := insteadOfPowerOff(name); {
	case instead != "":
		v.warn("%s %s, so a fenced node could still serve; %s", name, instead, useOtherAgent)
	case isTrue(agent.effective(options, "network_fencing")):
		v.warn("with network_fencing, the network is cut instead of the power, so a fenced node could still serve; remove it")
	case !isKnownToStop(name):
		v.warn(advice.FenceAgentUnknown, name, v.device.Node)
	}
	if p, _ := agent.parameter("missing_as_off"); isTrue(p.Content.Default) {
		v.warn(advice.PlugUnproven, name, v.device.Node)
	} else if isTrue(agent.given(options, "missing_as_off")) {
		v.warn("with missing_as_off, a mistyped plug number would look like successful fencing; remove the option if you can")
	}
	delay := agent.given(options, "delay")
	switch err, idle := agent.checkTime(options, v.device.Timeout), agent.idleTime(options); {
	case err != nil:
		v.refuse("%v", err)
	case 2*idle >= v.device.Timeout: // some agents wait twice
		v.warn("delay and power_wait take %s, which leaves a power-off little of timeout = %q; raise timeout", idle, v.device.Timeout)
	case delay != "" && delay != "0":
		v.warn("delay only slows the takeover down, because two nodes never fence each other; remove it")
	}
	if agent.given(options, "debug_file") != "" && agent.isStandard() {
		v.warn("with debug_file, the agent may write its password into that file; remove it, and see: journalctl -u 'cssc-fence-*'")
	}
}

func suggestion(agent metadata, name string) string {
	names := lists.Map(agent.Parameters, func(p parameter) string { return agent.currentName(p.Name) })
	if near := config.Closest(name, names); near != "" {
		return fmt.Sprintf("; did you mean %q?", near)
	}

	return `; its man page lists them under "STDIN PARAMETERS"`
}

// mismatch describes the allowed values if the value is not among them, and returns "" otherwise.
func (m metadata) mismatch(p parameter, value string) string {
	switch p.Content.Type {
	case "boolean":
		if !isFalse(value) && !isTrue(value) {
			return "true or false"
		}
	case "integer", "second":
		if _, err := strconv.ParseFloat(value, 64); err != nil {
			return "a number without a unit"
		}
		if _, err := strconv.Atoi(value); err != nil && m.isStandard() {
			return "a whole number"
		}
	case "select":
		choices := lists.Map(p.Content.Choices, func(c choice) string { return c.Value })
		if len(choices) > 0 && !slices.ContainsFunc(choices, func(choice string) bool { return strings.EqualFold(choice, value) }) {
			return "one of " + strings.Join(choices, ", ")
		}
	}

	return ""
}
