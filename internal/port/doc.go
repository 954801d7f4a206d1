// Package port has the complete interfaces through which the agent reaches its surroundings. The released ones in package agent
// cannot gain methods; they document those that they have, and agent/compat.go adds the others to a foreign implementation.
//
// Our own implementations and fakes are passed as port.Units(x), port.Store(x) and so on, so that a missing method does not compile.
package port
