// Package pair is a log of numbers with a primary and a secondary, in place of a real service. It needs two facts from
// cssc: the term, which distinguishes the present primary from former ones, and the [NodeStatus] of its node. The
// program in the parent directory provides them.
//
// # Model
//
//	                 TakeOver           AcceptClients
//	     ┌──────────────────────▶ primary ──▶ open: clients may put
//	idle ┤                           │  ▲       │
//	     │  Follow                   │  └───────┘ HandOver: everything is on the secondary
//	     └─────────▶ secondary       │
//	        ◀────────────┴───────────┘ Retire; or a newer term was received
//
// # Guarantees
//
// An acknowledged number is on the disks of the primary and of its secondary, once, after the lower ones of the same
// client. A primary without a secondary acknowledges alone, but only while its node is certainly the master. A copy that
// has received a term rejects older ones from clients, primaries and secondaries. TakeOver continues with the longest
// copy that answers.
//
// # What is not guaranteed
//
// Numbers that a primary acknowledged alone are lost with its disk. The numbers of the last two copies are lost if only a
// third, older one starts again. A silent secondary is dropped after a timeout. There is no authentication, and the log
// only grows.
package pair
