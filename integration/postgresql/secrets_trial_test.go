//go:build integration && trials

package postgresql_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPasswordIsPrivate types the page, whose joins prompt, and joins again as a script does. The user nobody finds no secret.
func TestTrialPasswordIsPrivate(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie, HasWitness: true})
	primary, standby := d.Servers[0], d.Servers[1]
	password := strings.TrimSpace(primary.Run(t, "cat", "/etc/cssc-postgresql/password"))
	token := fixture.RunWithToken(t, standby, "cssc-postgresql join --token "+primary.Run(t, "cssc-postgresql", "token"))
	for _, node := range d.Nodes() {
		fixture.RequirePrivate(t, node, password, token)
	}
}
