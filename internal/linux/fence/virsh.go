package fence

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// offResult tests an "off" that the agent has only read, and not caused. fence_virsh reports "off" for every output that it does not
// know, such as a refusal by sudo or a translation. It then does the same for a machine that cannot exist.
func (m metadata) offResult(ctx context.Context, agent string, options map[string]string, effect levels.FenceEffect) Result {
	confirmed := Result{State: levels.FenceOff, Effect: effect}
	if effect == levels.FenceSwitchedOff || filepath.Base(agent) != "fence_virsh" {
		return confirmed
	}
	options = maps.Clone(options)
	maps.DeleteFunc(options, func(name, _ string) bool {
		return slices.Contains([]string{"plug", "port", "uuid", "missing_as_off"}, m.currentName(name))
	})
	options["plug"] = "cssc-no-such-machine"
	switch exit, err := execute(ctx, agent, "status", options); {
	case err != nil:
		return Failure(err)
	case exit.status == exitOff:
		return Failure(errors.New(`it reports "off" even for a machine that does not exist; ` +
			`make sure that "virsh domstate" works for its user on the hypervisor, without a password for sudo, and in English`))
	default:
		return confirmed
	}
}
