package serviceunit_test

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

func TestAdaptersReplaceTheUnitsOfDistributions(t *testing.T) {
	t.Parallel()
	for pair, want := range map[[2]string]bool{
		{"cssc-postgresql.service", "postgresql.service"}:               true,
		{"cssc-postgresql-spare.service", "postgresql@17-main.service"}: true,
		{"cssc-postgresql.service", "postgresql-17.service"}:            true,
		{"cssc-drbd@data.service", "drbd@data.target"}:                  true,
		{"cssc-drbd@data.service", "drbd.service"}:                      true,
		{"cssc-drbd@data.service", "postgresql.service"}:                false,
		{"cssc-postgresql.service", "pgbouncer.service"}:                false,
	} {
		if got := serviceunit.Replaces(pair[0], pair[1]); got != want {
			t.Errorf("%q: got %t", pair, got)
		}
	}
}
