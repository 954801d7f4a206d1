//go:build integration && trials

package services_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// partUnit counts its starts, which fail while /run/broken exists.
const partUnit = `[Unit]
StartLimitIntervalSec=0
[Service]
ExecStartPre=/bin/sh -c 'echo %i >>/run/starts; test ! -e /run/broken'
ExecStart=/usr/bin/tail -f /dev/null
[Install]
WantedBy=cssc-master-1.target
`

// TestTrialManyFailuresCostNoLease
//
// Goal: the decisions about 80 failed services never keep a master from renewing its lease, so a sound service and the address stay.
// Method: all are killed at once beside a locked standby, and cannot start until each has been tried four times on average.
func TestTrialManyFailuresCostNoLease(t *testing.T) {
	const parts, tries = 80, 4
	w := newWebCluster(t, "cssc-master-1.target", "", func(node *lab.Node) {
		node.WriteFile(t, "/etc/systemd/system/part@.service", partUnit)
		node.RunInRoot(t, fmt.Sprintf("systemctl enable $(seq -f part@%%g.service %d)", parts))
	})
	harness.Shell(t, w.n1, "cssc lock n2 --yes")
	process := harness.MainPIDs(t, w.n1, webUnit)
	awaitCount := func(what, command string, want int) {
		lab.Eventually(t, 3*harness.SettleLimit, what, func() error {
			answer, _, err := w.client.Exec("timeout", "5", "/usr/bin/probe", "get", "http://"+harness.SharedAddress+":8080/")
			if !strings.HasPrefix(answer, "200") {
				t.Fatalf("the client gets %q, %v", answer, err)
			}
			output, _, _ := w.n1.Exec("sh", "-c", command)
			if got, _ := strconv.Atoi(strings.TrimSpace(output)); got < want {
				return fmt.Errorf("got %d, want %d", got, want)
			}

			return nil
		})
	}
	harness.Shell(t, w.n1, "touch /run/broken; : >/run/starts; systemctl kill --signal KILL 'part@*'")
	awaitCount("the failed starts", "wc -l </run/starts", parts*tries)
	harness.Shell(t, w.n1, "rm /run/broken")
	awaitCount("the return of all services", "grep -lx tail /proc/[0-9]*/comm | wc -l", parts)
	if now := harness.MainPIDs(t, w.n1, webUnit); now != process {
		t.Errorf("the sound service has the process %s, and had %s", now, process)
	}
}
