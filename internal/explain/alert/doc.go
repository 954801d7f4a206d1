// Package alert decides what one [[alert]] of one node reports, and when. It is pure: the time and the status are inputs.
//
// A [Machine] compares successive statuses. A condition is a missing master, an absent node or a problem. Its beginning and its
// end become a [Notice] once they have lasted for the delay. The notices wait in a queue with a rate limit; a summary replaces
// those that were suppressed or have failed.
//
// The nodes exchange nothing about alerts. Each one follows all conditions of the cluster and derives from its status which node
// reports them. In doubt two nodes report an event rather than none. cssc-agent(8) has the rules.
package alert
