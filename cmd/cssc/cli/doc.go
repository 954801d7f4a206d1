// Package cli has what all commands of cssc need. [App] holds the streams, the clocks and the client. [Poll] is the one way to wait
// for a condition, [AskAll] the one way to ask several nodes, and the Print methods of App the one way to print. Errors carry an exit
// status and hints, see [Fail].
package cli
