//go:build integration

package roles_test

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// busctl returns the command that calls a method of the agent.
func busctl(method ...string) []string {
	return append([]string{"busctl", "call", "org.cssc.Agent1", "/org/cssc/Agent1", "org.cssc.Agent1.Manager"}, method...)
}

// requireShorthandRefusals checks what busctl prints for a wrong mode, a wrong node and an ordinary user.
func requireShorthandRefusals(c *harness.Cluster, node *lab.Node) {
	c.T.Helper()
	for want, call := range map[string][]string{
		`mode "nobot", want one of ["reboot"`: busctl("Shutdown", "s", "nobot"),
		`no such node: "n8"`:                  busctl("Lock", "s", "n8"),
		"n9 is not in the node table":         busctl("Switchover", "s", "n9"),
		"Access denied":                       append([]string{"setpriv", "--reuid=nobody"}, busctl("Shutdown", "s", "noboot")...),
	} {
		if output, code, err := node.Exec(call...); err != nil || code == 0 || !strings.Contains(output, want) {
			c.T.Errorf("%q: exit status %d, %v: %s\nwant a failure with %q", call, code, err, output, want)
		}
	}
}

// installEnvironmentReaders adds a service to the first target of each role. It saves the variables that systemd gives it.
func installEnvironmentReaders(c *harness.Cluster) {
	c.T.Helper()
	for _, node := range c.Members() {
		for _, target := range []string{"master-0", "vice-0", "spare", "offline"} {
			harness.NodeOf(c.T, node).InstallUnit("read-"+target+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"+
				"EnvironmentFile=/run/cssc/role.env\nStandardOutput=truncate:/run/seen\n"+
				"ExecStart=/bin/echo ${CSSC_ROLE} ${CSSC_TERM} ${CSSC_MASTER} ${CSSC_MASTER_ADDRESS}\n"+
				"[Install]\nWantedBy=cssc-"+target+".target\n")
		}
	}
}

// requireEnvironment checks on each node what a shell of an ordinary user reads from the environment file, and what the
// service of the role has read at its start. Services of the other roles may have started under an earlier master.
func requireEnvironment(c *harness.Cluster, master *lab.Node, nodes ...*lab.Node) {
	c.T.Helper()
	const show = `. /run/cssc/role.env; echo "$CSSC_ROLE $CSSC_TERM $CSSC_MASTER $CSSC_MASTER_ADDRESS"; cat /run/seen`
	for _, node := range nodes {
		lab.Eventually(c.T, harness.SettleLimit, "the environment on "+node.Name, func() error {
			view, err := node.View(c.T.Context())
			if err != nil {
				return err
			}
			want := fmt.Sprintf("%s %d %s %s\n%[1]s ", view.Role, view.Term, master.Name, master.Address)
			if node == master {
				want += fmt.Sprintf("%d %s %s\n", view.Term, master.Name, master.Address)
			}
			if got := node.Run(c.T, "setpriv", "--reuid=nobody", "sh", "-c", show); !strings.HasPrefix(got, want) {
				return fmt.Errorf("got %q, want %q", got, want)
			}

			return nil
		})
	}
}
