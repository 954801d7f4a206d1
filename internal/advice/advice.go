// Package advice words what an operator should type. The table has one constant for each message, on one line so that grep finds it. A
// constant is a format of package fmt: a machine chooses it and supplies the arguments.
package advice

import "fmt"

// Failover returns the command that declares nodes off, or accepts a loss of data, or both. Commas separate the nodes.
func Failover(off string, acceptsLoss bool) string {
	switch {
	case !acceptsLoss:
		return fmt.Sprintf(failoverFenced, off)
	case off == "":
		return failoverLoss
	}

	return fmt.Sprintf(failoverBoth, off)
}
