// Package election elects the master of a cluster. It corresponds to Raft's leader election without a log,
// with a lease for the master. See docs/internals/voters.md for the rules and their reasons.
//
// The package is pure: it has no clock, no goroutine, no log and no I/O.
//
// # Files
//
// Begin with machine.go, vote_candidate.go, vote_voter.go, master.go and master_lease.go. The first word of a file's name is its part:
//
//	api        the exported types
//	machine    the step, and what is saved before it acts
//	vote       how a node follows, votes and stands
//	master     the lease, the vice and the release of the role
//	record     who the voters are
//	register   the replicated value, with the pause and the in-sync sets
//	fence      retirements and power-offs
//	vacancy    the takeover of an available pair
//	statement  what an operator may declare, and the advice on that
//
// # Model
//
// [Machine.Step] takes one [Event] and the time of the node's lease clock. It returns a [Result]: the
// [State] to save, and the [Action] values to perform. The owner saves in the background, and reports the end with [Persisted] or
// [PersistFailed]. Until then the machine keeps back what depends on that save (machine_saving.go).
// The node passes through these phases:
//
//	            quorum of pre-votes      quorum of votes
//	following ────────▶ pre-voting ────────▶ campaigning ────────▶ leading ◀─┐ a quorum answers
//	 ▲  ▲  ▲                │ rejected             │ lost             │      │ before demote acts
//	 │  │  └────────────────┴──────────────────────┘         0.6 L    ▼      │
//	 │  │                                                          ceasing ──┘
//	 │  │         all services have stopped                            │ demote acts, lease ends
//	 │  └────────────────────────────── restoring ◀───────────────────┘
//	 └── forming: it has no record, and waits for a master or founds the cluster
//
// A voter is identified by its state file ([VoterID]). A node that has lost the file is a new voter. The
// [Record] lists the voters with one or two votes each. A quorum has more than half of all votes. Each node
// saves the newest record that it has received, and does not answer nodes with an older one.
//
// Only the master changes the record. It changes one vote at a time, and only after a quorum has saved the
// current record. So quorums of two successive records share a voter. A new master gives the record the
// number of its own term. The node table ([Config]) only says which voters the master should add; see
// record_reconfigure.go.
//
// A vote or a renewal asks for a promise. For L(1+ρ) after its receipt the voter answers no other node and
// accepts no other node's record. A promise to a candidate ends when a master of the same or a higher term
// appears.
//
// A master may act until L(1−ρ) after it sent the newest renewal that a quorum has answered; master_lease.go has
// the arithmetic. The lease of a master that is a quorum by itself does not end. The master sends the
// next renewal L/5 after one that is answered, or L/20 after one that is not (see [AnsweredInterval]). They also contain
// the vice and the progress of the master's init.
//
// The register replicates one [Value], the cluster state. Only a master writes it, and every later master has what a quorum
// has saved (register.go). The election reads two parts of it. A pause is a long promise to one node (register_pause.go). In-sync sets
// limit the candidates to the nodes that have every acknowledged write (register_insync.go).
//
// What outlasts a lease ends when its voter is retired, on some [Evidence] (fence_retirement.go). A node that cannot save or stop asks
// for that ([Resignation]). The machine decides every power-off ([Machine.Attempt]), and its owner performs it. After a boot, a node
// asks the others whether it was retired before it votes (record_inquiry.go).
//
// With [Config.Available], one of two nodes also retires a silent one when ARP probes find nobody with the master's addresses
// (vacancy.go). That evidence can be false, so this setting gives up the first guarantee below.
//
// Power-off, pause, register, vacancy and retirements each have a named part of [Machine], which only their own files write. A comment
// such as "rule 6" refers to the tables of docs/internals/fencing.md.
//
// A cluster begins with one voter, the first eligible voter of the node table. It founds the cluster when
// all listed nodes have answered that they know none. An operator can also found it (record_founding.go).
//
// # Guarantees
//
//   - [Machine.MayAct] is true on at most one node at any time. This holds while voters are added, removed and replaced. It
//     requires that clock rates are within ρ, senders are authentic, files keep what was synced, and [Config.Available] is off.
//   - A term has at most one master, and the terms of masterships rise with time.
//   - All later records follow from a record that a quorum has saved.
//   - Promise, term, vote and record are saved before the message that depends on them. Only a cluster of one node, and one of a pair
//     with [Config.Available], leads in a term that it could not save.
//   - A master whose Step comes after the end of its lease first loses the role. It neither votes nor is a candidate until
//     [ServingChanged] reports that its services have stopped.
//   - Equal machines that take equal steps return equal results.
//
// # What is not guaranteed
//
//   - There is no master without a quorum. After the last fault there is one within three leases.
//   - Of two nodes, the one with one vote becomes master only with the other's vote, or after its retirement.
//   - With [Config.Available], both nodes are master while the clients' network separates them.
//   - There may be no master while a master that crashed during a change of the record is still down.
//   - A clock that stops while its machine is paused, or whose error exceeds ρ, can make two masters. Storage must check the
//     term as a fencing token.
//   - A state file that is replaced by an older copy, or cloned, can make two masters, because the voter has forgotten its
//     promises.
//   - A wrong statement of an operator ([FencingConfirmed], [ResetRequested]) can make two masters. So can retired voters that
//     return and get no answer from a member.
//   - The vice may lose the election. It is only a preference.
//   - A removed node may get a vote again after a change of master, because [RemovalRequested] is not saved.
//
// # Concurrency
//
// A machine must be used by one goroutine at a time. Results and views are copies.
//
// # Errors
//
// [Result.Err] rejects a request with one of the errors in api_errors.go. Invalid messages are not errors. They
// are counted ([View.Dropped]) and sometimes logged.
//
// # Testing
//
// testdata/scenarios holds a case for every decision, with the resulting messages. explore_test.go covers
// the interleavings of a small cluster. Package sim simulates whole clusters with random faults. All save in the background. Models
// check the rules: model/lease.m the lease with inexact clocks, model/voters the changes of the record, model/fencing the retirement.
// "make mutants" shows which test finds which planted bug.
package election
