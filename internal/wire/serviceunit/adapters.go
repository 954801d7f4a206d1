package serviceunit

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

func isPostgreSQL(unit string) bool {
	return unit == names.PostgreSQLUnit || unit == names.PostgreSQLSpareUnit
}

// AdapterAdvice says how to restart or stop the unit of a replicated service. It is empty for any other unit.
func AdapterAdvice(unit string) string {
	restart := "to restart it, run on its node: systemctl restart " + shell.Quote(unit)
	switch {
	case isPostgreSQL(unit):
		return restart + advice.StopInPause + shell.Quote(unit)
	case strings.HasPrefix(unit, names.DRBDUnitPrefix):
		return restart + advice.StopMount
	default:
		return ""
	}
}

// Replaces reports whether an adapter does the work of a distribution's unit.
func Replaces(adapter, unit string) bool {
	stem := unit[:strings.IndexAny(unit+".", "@-.")]

	return isPostgreSQL(adapter) && stem == "postgresql" || strings.HasPrefix(adapter, names.DRBDUnitPrefix) && stem == "drbd"
}
