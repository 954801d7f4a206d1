package simulation

import "github.com/cssc-ha/cssc/levels"

// falsePortClaim names what a status says wrongly about ports and cluster states, or is empty. It requires a report only if a closed port
// is the only kind of fault, and the master serves.
func (j *judge) falsePortClaim(m *machine, status *levels.Status) string {
	w := j.world
	hasOtherFault := w.find(func(one *machine) bool {
		return len(one.faults) > 1 || len(one.faults) == 1 && !one.has(faultPortClosed)
	}) != nil
	hasClosedPort := w.find(func(one *machine) bool { return one.has(faultPortClosed) }) != nil
	for i := range status.Nodes {
		node := &status.Nodes[i]
		other := w.machine(string(node.Node))
		isWatched := node.Role == levels.RoleVice && status.IsServing() && m.hearsOf(other)
		switch {
		case node.PortClosed && !other.has(faultPortClosed) && m.isLinked(other):
			return "port-closed"
		case hasOtherFault:
		case node.StateLags && !hasClosedPort:
			return "state-lags"
		case isWatched && !node.PortClosed && other.has(faultPortClosed):
			return "port-open"
		}
	}

	return ""
}
