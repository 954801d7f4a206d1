// Package eventlog decides what "cssc log" shows. It is pure: the time and the status are inputs.
//
// Each node records what it sees, and the nodes exchange nothing about it, so the log needs no majority and adds nothing to a failover.
// A command for another node is recorded on both, so that it outlasts the loss of either.
// An [Observer] turns changes of the status into entries, a [Limiter] keeps a fault that repeats from displacing older entries, and
// [Merge] joins the logs of the nodes when somebody reads them.
package eventlog
