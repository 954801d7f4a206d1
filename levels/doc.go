// Package levels has the types in which cssc and its clients speak of a cluster: sequences, levels, roles, requests, errors and the
// [Status]. Those that dbusapi.Client takes and returns are stable.
//
// The package holds no state and takes no decision. Package machine below it runs the sequences of a node, and package recovery decides
// what follows a fault.
package levels
