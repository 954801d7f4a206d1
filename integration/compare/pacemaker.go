package compare

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// pacemaker has a group of the services, their checks and the addresses. It fences only where cssc has boards too. Corosync has its
// default times.
type pacemaker struct{}

const pacemakerCIB = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options">%s</cluster_property_set></crm_config>
<nodes/>
<resources>%s</resources>
<constraints><rsc_location id="first" rsc="all" node="n1" score="100000"/>%s</constraints>
<rsc_defaults><meta_attributes id="defaults">%s</meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id="operations">%s</meta_attributes></op_defaults>
</configuration><status/></cib>
`

func (pacemaker) tree() (string, error) { return "", nil }

func (p pacemaker) configure(s *site) {
	var corosync strings.Builder
	corosync.WriteString("quorum {\n  provider: corosync_votequorum\n")
	if len(s.lab.Nodes()) == 2 {
		corosync.WriteString("  two_node: 1\n")
	}
	corosync.WriteString("}\nnodelist {\n")
	for i, node := range s.lab.Nodes() {
		fmt.Fprintf(&corosync, "  node {\n    ring0_addr: %s\n    name: %s\n    nodeid: %d\n  }\n", node.Address, node.Name, i+1)
	}
	for _, node := range s.lab.Nodes() {
		node.WriteFiles(s.t, builtInFiles("pacemaker"))
		node.WriteFile(s.t, "/etc/corosync/corosync.conf", node.ReadFile(s.t, "/etc/corosync/corosync.conf")+corosync.String()+"}\n")
		node.WriteFile(s.t, "/var/lib/pacemaker/cib/cib.xml", p.cib(s))
		node.RunInRoot(s.t, "chown hacluster: /var/lib/pacemaker/cib/cib.xml; systemctl -q enable corosync pacemaker")
	}
}

func (pacemaker) cib(s *site) string {
	var resources, group, constraints strings.Builder
	clone := func(id, content string) {
		fmt.Fprintf(&resources, `<clone id="%s-clone">%s</clone>`, id, content)
		constraints.WriteString(avoidWitness(s, id+"-clone"))
	}
	for _, v := range s.row.services {
		members := primitive(v.id(), `class="systemd" type="`+v.fullName()+`"`, 2)
		if command := v.checkCommand(); command != "" {
			members += primitive(v.id()+"-check", `class="ocf" provider="lab" type="check"`, 1, "command", command)
		}
		if !v.isOnAll {
			group.WriteString(members)

			continue
		}
		clone(v.id(), `<group id="`+v.id()+`-group">`+members+`</group>`)
		fmt.Fprintf(&constraints, `<rsc_colocation id="with-%[1]s" rsc="all" with-rsc="%[1]s-clone" score="INFINITY"/>`, v.id())
	}
	for _, n := range s.networks {
		group.WriteString(primitive(n.iface, `class="ocf" provider="heartbeat" type="IPaddr2"`, 5, "ip", n.address(), "cidr_netmask", "24"))
	}
	if s.row.hasGateway || s.row.networks != "one" { // nothing else tells Pacemaker of the clients' network
		clone("ping", primitive("ping", `class="ocf" provider="pacemaker" type="ping"`, 2,
			"host_list", s.networks[0].gateway(), "multiplier", "1000", "attempts", "2", "timeout", "1", "dampen", "3s"))
		constraints.WriteString(`<rsc_location id="reachable" rsc="all"><rule id="reachable-rule" score-attribute="pingd">` +
			`<expression id="pinged" attribute="pingd" operation="defined"/></rule></rsc_location>`)
	}
	for i, board := range s.boards {
		name := s.servers[i].Name
		resources.WriteString(primitive("board-"+name, `class="stonith" type="fence_ipmilan"`, 60, "pcmk_host_list", name, "ip", board.Address,
			"username", "fence", "password", lab.BoardPassword, "lanplus", "1", "cipher", "3", "power_wait", "0"))
	}
	// The node with the services wins a race to fence. dc-deadtime only shortens the first start.
	options := pairs("options", "stonith-enabled", fmt.Sprint(len(s.boards) > 0), "priority-fencing-delay", "3s", "dc-deadtime", "3s")

	return fmt.Sprintf(pacemakerCIB, options, resources.String()+`<group id="all">`+group.String()+`</group>`, constraints.String()+avoidWitness(s, "all"),
		pairs("defaults", "resource-stickiness", "100", "migration-threshold", "1", "failure-timeout", "15s", "priority", "1"),
		pairs("operations", "timeout", "100s"))
}

func avoidWitness(s *site, id string) string {
	if s.witness == nil {
		return ""
	}

	return fmt.Sprintf(`<rsc_location id="%[1]s-not-w" rsc="%[1]s" node="w" score="-INFINITY" resource-discovery="never"/>`, id)
}

// primitive returns a resource that is monitored at the interval in seconds.
func primitive(id, agent string, interval int, parameters ...string) string {
	return fmt.Sprintf(`<primitive id="%[1]s" %[2]s><instance_attributes id="%[1]s-parameters">%[3]s</instance_attributes>`+
		`<operations><op id="%[1]s-monitor" name="monitor" interval="%[4]ds"/></operations></primitive>`+"\n", id, agent, pairs(id, parameters...), interval)
}

func pairs(id string, namesAndValues ...string) string {
	var text strings.Builder
	for i := 0; i < len(namesAndValues); i += 2 {
		fmt.Fprintf(&text, `<nvpair id="%s-%[2]s" name="%[2]s" value="%s"/>`, id, namesAndValues[i], namesAndValues[i+1])
	}

	return text.String()
}

func (pacemaker) start(s *site) {
	s.boot(s.lab.Nodes()...)
	lab.Eventually(s.t, setUpLimit, "the address on n1", s.isOnFirst)
	s.await(s.servers[0], `crm_resource --wait --timeout=30s && ! crm_mon -1 | grep -E 'OFFLINE|UNCLEAN|pending|Stopped'`)
	s.servers[0].Run(s.t, "cibadmin", "--delete", "--xml-text", `<rsc_location id="first"/>`)
}

func (pacemaker) commands() map[string]string {
	return map[string]string{
		"switchover": "crm_resource -r all --ban && crm_resource --wait && crm_resource -r all --clear",
		"lock":       "crm_standby -v on",
		"unlock":     "crm_standby -v off",
		"pause":      "crm_attribute -n maintenance-mode -v true",
		"resume":     "crm_attribute -n maintenance-mode -v false",
		"service": `id=$(echo "${2%.service}" | tr @. --); case $1 in restart) crm_resource -r "$id" --restart ;;
			stop) crm_resource -r "$id" --meta -p target-role -v Stopped ;; start) crm_resource -r "$id" --meta -d target-role ;; esac`,
		"manager": unitCommand("pacemaker"),
		"confirm": `corosync-quorumtool -e 1; stonith_admin --confirm "$1"`,
		"report":  "crm_mon -1 -rf",
	}
}
