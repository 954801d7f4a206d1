package levels

// Handicap ranks a node by what it could not serve as master; the lower one serves better. From the highest bits down, it counts the ways
// on which clients do not reach the node, its services that do not work, and its other faults.
type Handicap uint8

// The handicaps of single faults.
const (
	HandicapMinor       Handicap = 1
	HandicapHalfService Handicap = 1 << 2 // clients may use the service on other nodes
	HandicapService     Handicap = 2 << 2
	HandicapAllServices Handicap = 15 << 2
	HandicapReach       Handicap = 1 << 6
	HandicapCarrier     Handicap = 2 << 6 // unlike a silence, it cannot be the fault of the gateway
)

// Plus adds each count up to its maximum, so that no number of lesser faults outweighs a greater one.
func (h Handicap) Plus(other Handicap) (sum Handicap) {
	for _, mask := range []Handicap{3 * HandicapMinor, HandicapAllServices, 3 * HandicapReach} {
		sum |= h&mask + min(other&mask, mask-h&mask)
	}

	return sum
}

// IsUnreachable reports whether clients do not reach the node.
func (h Handicap) IsUnreachable() bool { return h >= HandicapReach }

// AffectsClients reports whether clients would notice a fault.
func (h Handicap) AffectsClients() bool { return h >= HandicapHalfService }
