package keepalived

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// The keywords of load balancing in each block. keepalived goes on reading them, without its VRRP process.
const (
	balancerRootWords   = "virtual_server virtual_server_group SSL net_namespace_ipvs"
	balancerGlobalWords = `lvs_timeouts lvs_flush lvs_flush_on_stop lvs_flush_onstop lvs_sync_daemon nftables_ipvs nftables_ipvs_priority
		nftables_ipvs_start_fwmark lvs_notify_fifo lvs_notify_fifo_script`
	balancerInstanceWords = "lvs_sync_daemon_interface"
	// parentWords name scripts that keepalived's first process runs, with or without VRRP.
	parentWords = "startup_script shutdown_script"
)

// findBalancer returns the place of the first virtual_server, or the zero value.
func findBalancer(statements []*statement) importer.Place {
	if at := slices.IndexFunc(statements, func(s *statement) bool { return s.keyword() == "virtual_server" }); at >= 0 {
		return statements[at].Place
	}

	return importer.Place{}
}

func (m *machine) balances() bool { return m.balancer != importer.Place{} }

// balancing reads the keywords of load balancing.
func (r *reader) balancing(block int, s *statement) bool {
	words := map[int]string{inRoot: balancerRootWords, inGlobals: balancerGlobalWords, inInstance: balancerInstanceWords}[block]
	if block == inGlobals && r.balances() {
		words += " " + parentWords
	}
	switch keyword := s.keyword(); {
	case !slices.Contains(strings.Fields(words), keyword):
		return false
	case !r.balances():
		r.Samef(s.Place, "%s: without a virtual_server, keepalived balances no load", keyword)
	case syncFollowsInstance(s):
		r.Lostf(s.Place, "%s follows a VRRP instance, so a failover would break established connections; "+
			"on all nodes, write it in global_defs without one: lvs_sync_daemon %.40s id 1", keyword, s.word(1))
	case keyword == "virtual_server":
		r.noteSuspension(s)
	default:
		r.Samef(s.Place, "%s: keepalived still reads this, in %s", keyword, names.IPVSUnit)
	}

	return true
}

// syncFollowsInstance reports whether the statement leaves the kernel's sync daemon to keepalived's VRRP process.
func syncFollowsInstance(s *statement) bool {
	if s.keyword() != "lvs_sync_daemon" {
		return s.keyword() == balancerInstanceWords
	}
	options := []string{"", "id", "maxlen", "port", "ttl", "group"}

	return slices.Contains(s.words, "inst") || !slices.Contains(options, s.word(2))
}

// noteSuspension notes ha_suspend. keepalived counts each renewal of an address's lifetime as one more address.
func (r *reader) noteSuspension(server *statement) {
	for _, s := range server.block {
		if s.keyword() == "ha_suspend" {
			r.Differsf(s.Place, "ha_suspend: a node that has had the address may go on checking the real servers without it")
		}
	}
}

// writeBalancer keeps keepalived for IPVS. It runs on all nodes, so that a standby knows the state of the real servers.
func (t *translation) writeBalancer() {
	var at importer.Place
	for _, m := range t.machines {
		at = cmp.Or(at, m.balancer)
	}
	if at == (importer.Place{}) {
		return
	}
	for _, m := range t.machines {
		if !m.balances() {
			t.Lostf(m.Place, "this file has no virtual_server, but %s runs on all nodes; copy the one of %s", names.IPVSUnit, at)
		}
	}
	if t.add(at, "virtual_server", "service", importer.F("unit", names.IPVSUnit), importer.F("role", config.RoleAll)) {
		t.Differsf(at, "virtual_server: keepalived goes on balancing on all nodes, without VRRP, as %[1]s; "+
			"keep it installed, and after a change of %[2]s run: systemctl reload %[1]s", names.IPVSUnit, DefaultFile)
	}
}
