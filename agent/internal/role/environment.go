package role

import (
	"net"
	"strconv"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/levels"
)

// roleEnvironment is everything on which the environment file depends.
type roleEnvironment struct {
	levels.Info

	config *config.Config
}

func (e roleEnvironment) variables() []string {
	return []string{
		"CSSC_NODE=" + string(e.Node),
		"CSSC_CLUSTER=" + e.Cluster,
		"CSSC_ROLE=" + e.Role.String(),
		"CSSC_TERM=" + strconv.FormatUint(uint64(e.Term), 10),
		"CSSC_MASTER=" + string(e.Master),
		"CSSC_MASTER_ADDRESS=" + e.hostOf(e.Master),
		"CSSC_VICE=" + string(e.Vice),
		"CSSC_VICE_ADDRESS=" + e.hostOf(e.Vice),
	}
}

// hostOf returns the address of a node without the port, which belongs to the agent.
func (e roleEnvironment) hostOf(node levels.NodeID) string {
	entry, _ := core.FindNode(e.config, node)
	host, _, _ := net.SplitHostPort(entry.Address) // empty in a cluster of one

	return host
}

// updateEnvironment writes the environment file if a value has changed. An error does not stop units that do not read it.
func (r *Role) updateEnvironment() {
	wanted := roleEnvironment{Info: r.Levels.UnitInfo(), config: r.Config()}
	wanted.State = 0 // not in the file
	if wanted == r.files.environment {
		return
	}
	err := r.files.port.SetEnvironment(wanted.variables())
	r.Problems.Check("role environment", levels.ProblemStateUnwritable, err)
	r.files.environment = wanted
	if err != nil {
		r.files.environment = roleEnvironment{}
	}
}
