package main

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// explainUnit explains a unit of this node. notNode is the error if the name is no unit of a level either.
func (a *app) explainUnit(status *levels.Status, name string, notNode error) error {
	unit, err := units.UnitName(name)
	if err != nil {
		return notNode
	}
	reasons := diagnose.Unit(status, unit)
	if len(reasons) == 0 {
		if unit == name {
			return newFailure(exitRefused, fmt.Errorf("unit %q: belongs to no level of this node", name), "the units of the levels: cssc members", "add it: cssc attach "+name+" --init 3")
		}

		return notNode
	}
	self, err := onlyNode(status.Nodes, string(status.Node))
	if err != nil {
		return err
	}
	a.showReasons(self[0], reasons)

	return nil
}
