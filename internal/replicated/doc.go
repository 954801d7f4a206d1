// Package replicated connects the adapter of a replicated service, such as cssc-postgresql, to the local agent. It turns the
// sequences into three calls, follows the status, changes the in-sync set, and reports on the copies.
//
// The adapter decides what to do. For any service with one primary it must keep these rules, or acknowledged writes get lost:
//
//   - A write waits for every node that may be in the in-sync set: from before its addition until its removal has succeeded.
//     An addition whose answer is lost may have taken effect.
//   - A lost copy is removed only after the primary has shown that it can still write. A failing primary would otherwise
//     remove the healthy copy, and be the only member.
//   - A node follows or copies only a primary that shows the present term of the master.
package replicated
