package pacemaker_test

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
)

func TestServicesOnDRBDWaitForItsAdoption(t *testing.T) {
	t.Parallel()
	text := cib(wrap("master", "m", primitive("disk", "ocf:linbit:drbd", "drbd_resource=r0"))+wrap("group", "g",
		primitive("fs", "ocf:heartbeat:Filesystem", "device=/dev/drbd0", "directory=/srv/data/"),
		primitive("server", "ocf:heartbeat:nfsserver"), unit("db")),
		`<rsc_colocation id="c" rsc="g" with-rsc="m" with-rsc-role="Master" score="INFINITY"/>`+
			`<rsc_order id="o" first="m" first-action="promote" then="g" then-action="start"/>`, "")
	check(t, pacemaker.Options{}, []example{
		{"before", text, []string{"drbdadm up r0;", "master: cssc-drbd adopt r0 --mount /srv/data;", "![[service]]\n", "![[resource]]\n"}},
	})
	dir := t.TempDir()
	adopted, err := config.Check(dir, "[[service]]\nunit = 'srv-data.mount'\nlevel = 0\n")
	if err != nil {
		t.Fatal(err)
	}
	check(t, pacemaker.Options{Base: importer.Base{Dir: dir, Config: adopted}}, []example{
		{"after", text, []string{"db.service", "nfsserver", "level = 1", `!agent = "ocf:heartbeat:Filesystem"`, "!cssc-drbd adopt"}},
	})
}
