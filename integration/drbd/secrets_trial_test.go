//go:build integration && trials

package drbd_test

import (
	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

// secrets lets the user nobody search for the token and the secret of the link, while a full pipe keeps a join from ending.
func (s *story) secrets() {
	for _, server := range s.Servers {
		server.Run(s.t, "umask 077; cssc-drbd token "+drbd.Name+` >/srv/secrets
			sed -n 's/.*shared-secret *"*\([^";]*\).*/\1/p' /etc/drbd.d/`+drbd.Name+`.res | grep . >>/srv/secrets
			echo '{ head -c 65536 /dev/zero; exec cssc-drbd join `+lab.DataDiskPath+`-missing --token $(head -n 1 /srv/secrets); } 2>&1 |
				sleep infinity' >/srv/join
			systemd-run --unit join sh /srv/join`)
		server.Await(s.t, "pgrep -f '^cssc-drbd join .*--token xxx'")
		server.Run(s.t, "umask 077; setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "+shell.Quote(fixture.Visible)+` >/srv/seen
			systemctl stop join
			grep -aq 'ro:.*ds:UpToDate' /srv/seen
			if grep -aF -f /srv/secrets /srv/seen; then exit 1; fi`)
	}
}
