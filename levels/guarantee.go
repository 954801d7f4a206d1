package levels

// GuaranteeKind names the rule by which a cluster replaces a lost master. Later releases may add kinds.
type GuaranteeKind string

// The kinds of guarantees.
const (
	GuaranteeNone           GuaranteeKind = "none"            // the nodes form several clusters
	GuaranteeSingle         GuaranteeKind = "single"          // only one node can be master
	GuaranteePaused         GuaranteeKind = "paused"          // no node takes over
	GuaranteeHold           GuaranteeKind = "hold"            // a takeover needs an operator
	GuaranteeFence          GuaranteeKind = "fence"           // a takeover needs a power-off
	GuaranteeAvailable      GuaranteeKind = "available"       // a takeover needs a vacant address, so two masters are possible
	GuaranteeMajority       GuaranteeKind = "majority"        // a takeover needs a majority of the voters
	GuaranteeRequireStopped GuaranteeKind = "require-stopped" // an automatic takeover waits until the last master has stopped
)

// Guarantee says how many masters a cluster can have now, and what a takeover needs. It does not say whether a node is fit for one.
type Guarantee struct {
	Kind GuaranteeKind `json:"kind"`
	Text string        `json:"text"`
}
