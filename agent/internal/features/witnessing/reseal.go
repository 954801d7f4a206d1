package witnessing

import (
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// addResealing lets the master of a named group write its state after a change of the keys. Otherwise the witness would keep a copy that
// no node can decrypt. In the default group, the change is such a write.
func addResealing(h *host.Host) {
	writer := h.Register.NewKeeper("reseal", register.RetryInterval)
	var version uint64
	deadline := func() levels.Instant {
		isStale := version != 0 && version != h.Register.Stored().SealedFor

		return writer.Deadline(isStale && h.Config().Witness.Name != "" && h.Election.HasLease())
	}
	h.Add(host.Hooks{Deadline: deadline, Follow: func(now levels.Instant) {
		if cluster := h.Family.Agreed.Load(); cluster != nil {
			version = cluster.KeysVersion
		}
		if next := version; now >= deadline() {
			writer.Write(func(state *agreed.State) error {
				state.SealedFor = next

				return nil
			})
		}
	}})
}
