// Package fence switches the power of nodes with the standard fence agents.
//
// [Run] is the only adapter to the agents: it translates the options, limits the time, removes secrets from the output, and says
// whether a power-off has stopped the machine. cssc-resource calls it in a unit of its own, so that passwords never enter
// the coordinator. A [Driver] combines such runs: it tries the methods of a node in order, checks them, and tests their wiring.
// A [Log] keeps the attempts and the methods that were found to switch another machine. [Verify] compares the options of the
// configuration with the metadata of the agents.
//
// Only exit status 0 of the action off, from every device of one method, confirms that a node is off. The package does not
// decide when a node may be fenced.
package fence
