package keepalived

import (
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

func TestVirtualServerStaysWithKeepalived(t *testing.T) {
	t.Parallel()
	const (
		server  = "virtual_server 192.0.2.100 80 { real_server 192.0.2.11 80 { weight 1 } }\n"
		service = "[[service]]\nunit = \"cssc-ipvs.service\"\nrole = \"all\""
	)
	globals := func(lines string) string { return "global_defs {\n" + lines + "\n}\n" }
	check(t, importer.Base{}, []example{
		one("plain", web()+server, service, "differs: n1.conf:6: virtual_server", "!lost:"),
		one("its settings", globals("lvs_flush\nlvs_timeouts tcp 9\nstartup_script /bin/marks")+web()+server, service, "!lost:", "!fault:"),
		one("settings alone", globals("lvs_flush")+web("lvs_sync_daemon_interface eth0"), "!cssc-ipvs", "!lost:", "!fault:"),
		one("script alone", globals("startup_script /bin/marks")+web(), "lost: …startup_script"),
		one("ha_suspend", web()+"virtual_server 192.0.2.100 80 { ha_suspend }", "differs: …ha_suspend", "!lost:"),
		one("sync by itself", globals("lvs_sync_daemon eth1 id 7")+web()+server, "!lost:"),
		one("sync by name", globals("lvs_sync_daemon eth1 web")+web()+server, "lost: …lvs_sync_daemon eth1 id 1"),
		one("sync by inst", globals("lvs_sync_daemon eth1 id 7 inst web")+web()+server, "lost: …follows a VRRP instance"),
		one("sync in the instance", web("lvs_sync_daemon_interface eth1")+server, "lost: …lvs_sync_daemon eth1 id 1"),
		{"on one node", []string{web() + server, web()}, []string{"lost:    n2.conf: this file has no virtual_server"}},
	})
}
