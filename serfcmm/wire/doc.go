// Package wire defines the binary format of the messages between nodes: [Envelope] for election messages
// and [RPC] for peer requests. It is pure; package serfcmm sends and receives them.
//
// # Model
//
// An election message is one datagram of at most [MaxSize] bytes:
//
//	byte 0     Mark; all other datagrams belong to Serf
//	byte 1     version
//	bytes 2-9  Origin: the machine that sent it, independent of the node name
//	byte 10    kind
//	bytes 11+  flags, From, To, Term, Round, Serial, then each field that a flag announces
//	           then more fields, each with its tag and length (fields.go)
//
// An RPC message has RPCMark, version, Origin, kind, ID and Session (eight bytes each), From and To. The
// rest is data.
//
// Numbers of an election message are varints. Texts are a length and bytes. Fields that are zero are
// omitted, so every message has exactly one encoding. [Append] restores what [Decode] has read, except
// unknown tagged fields.
//
// # Guarantees
//
//   - Sizes and lengths are checked before they are used. Decode allocates at most a constant multiple of the size of
//     its input.
//   - A decoded message is within the ranges of [Check].
//   - The meaning of the bytes of one version never changes. Golden bytes in the tests ensure that.
//
// # What is not guaranteed
//
// The package does not authenticate the sender, and Origin is only a claim. The caller decrypts,
// authenticates and checks the node table. The election checks whether the fields of a message fit its
// kind.
//
// # Concurrency
//
// All functions are safe for concurrent use.
//
// # Errors
//
// The functions return the sentinel errors of errors.go. A receiver drops and counts the message in every case.
//
// # Testing
//
// message_test.go has the golden bytes and checks that Decode inverts Append. fuzz_test.go covers arbitrary
// input.
package wire
