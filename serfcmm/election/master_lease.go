package election

import "time"

// The lease rule. L is the lease that a request names, ρ the maximum error of any clock's rate. The master
// counts a shortened lease from before it sent the request. The voter counts a lengthened promise from
// after it received it:
//
//	master  sent ────────────── L(1−ρ) ──────────────┤ stops acting
//	voter        received ────────────────── L(1+ρ) ──────────────────┤ may support another node
//
// With both clock rates within 1 ± ρ, the lease ends at most L after the request was sent. The promise ends
// at least L after its receipt, which is not earlier. A voter supports one node at a time, and every
// mastership needs a quorum. So two masterships cannot exist at the same time.

const permille = 1000

// masterLease returns how long a master may act after it has sent the request, rounded down.
func (c Config) masterLease(lease time.Duration) time.Duration {
	return lease - driftMargin(lease, c.DriftPermille)
}

// promiseLength returns how long a voter supports no other node after the receipt, rounded up.
func (c Config) promiseLength(lease time.Duration) time.Duration {
	return lease + driftMargin(lease, c.DriftPermille)
}

// driftMargin returns drift thousandths of the lease, rounded up.
func driftMargin(lease time.Duration, drift int) time.Duration {
	whole := int64(lease) / permille
	rest := int64(lease) % permille
	part := int64(drift)

	return time.Duration(whole*part + (rest*part+permille-1)/permille)
}
