//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// pacemakerDatabase takes the agent and its parameters. The constraints are those of both agents' guides.
const pacemakerDatabase = `<configuration>
<crm_config>
  <cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set>
</crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>
<clone id="shop-clone">
  <meta_attributes id="meta">
    <nvpair id="promotable" name="promotable" value="true"/><nvpair id="notify" name="notify" value="true"/>
  </meta_attributes>
  <primitive id="shop" class="ocf" provider="heartbeat" type="%s">
    <instance_attributes id="parameters">%s</instance_attributes>
    <operations>
      <op id="primary" name="monitor" interval="3s" role="Promoted"/><op id="standby" name="monitor" interval="4s" role="Unpromoted"/>
    </operations>
  </primitive>
</clone>
<primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
  <instance_attributes id="network">
    <nvpair id="ip" name="ip" value="192.0.2.100"/><nvpair id="mask" name="cidr_netmask" value="24"/>
  </instance_attributes>
</primitive>
</resources>
<constraints>
  <rsc_colocation id="together" score="INFINITY" rsc="address" with-rsc="shop-clone" with-rsc-role="Promoted"/>
  <rsc_order id="up" first="shop-clone" first-action="promote" then="address" then-action="start" symmetrical="false" kind="Mandatory"/>
  <rsc_order id="down" first="shop-clone" first-action="demote" then="address" then-action="stop" symmetrical="false" kind="Mandatory"/>
</constraints>
<op_defaults><meta_attributes id="operations"><nvpair id="timeout" name="timeout" value="90s"/></meta_attributes></op_defaults>
</configuration>
`

const (
	debianData   = "/var/lib/postgresql/15/main"
	debianConfig = "/etc/postgresql/15/main"
	debianBin    = "/usr/lib/postgresql/15/bin"
)

// TestTrialPostgreSQLFromPacemaker
//
// Goal: the commands of the verdict move a running Pacemaker cluster to cssc-postgresql without a lost row or a new copy.
// Method: n2 has the primary, and clients write all the time. With pgsql, a cssc cluster exists whose master is n1; with PAF, the
// commands make it. A switchover and a power cut follow.
func TestTrialPostgreSQLFromPacemaker(t *testing.T) {
	t.Parallel()
	for agent, parameters := range map[string]string{
		"pgsql": "pgctl=" + debianBin + "/pg_ctl pgdata=" + debianData + " config=" + debianConfig + "/postgresql.conf rep_mode=sync " +
			"node_list=n1&#32;n2 master_ip=192.0.2.100 socketdir=/var/run/postgresql tmpdir=/var/lib/postgresql/tmp replication_slot_name=old",
		"pgsqlms": "bindir=" + debianBin + " pgdata=" + debianConfig + " datadir=" + debianData + " pghost=/var/run/postgresql",
	} {
		t.Run(agent, func(t *testing.T) {
			t.Parallel()
			l, n1, n2 := bootPacemakerDatabase(t, agent, parameters)
			writers := database.StartWriters(t, l, 5432, harness.SharedAddress)
			writers.Await(t, "under Pacemaker")
			if agent == "pgsql" {
				reader := manual.Open(t, l, "docs/from-pacemaker.md")
				reader.TypeUntil("Move the group")
			}
			verdict := n1.Run(t, "sh", "-c", "cssc import pacemaker 2>&1 >/dev/null; test $? = 6")
			t.Log(verdict)
			begin := time.Now()
			manual.OpenVerdict(t, l, verdict).TypeRest()
			writers.Await(t, "after the move")
			t.Logf("the clients have waited for %v", writers.LongestPause(begin))
			harness.Shell(t, n1, "! journalctl -u 'cssc-postgresql*' | grep 'copy all data'")
			harness.AwaitOutput(t, n2, "slots: 0", "su", "-", "postgres", "-c",
				`psql -Atc "select 'slots: ' || count(*) from pg_replication_slots where slot_name not like 'cssc%'"`)

			n2.Run(t, "cssc", "switchover", "--yes")
			writers.Await(t, "after a switchover")
			harness.AwaitOutput(t, n1, "healthy: 0", "sh", "-c", "cssc insync list; cssc status --check; echo healthy: $?")
			n1.PowerCut(t)
			writers.Await(t, "after a power cut")
		})
	}
}

// bootPacemakerDatabase returns when Pacemaker runs the primary on n2, and n1 streams from it.
func bootPacemakerDatabase(t *testing.T, agent, parameters string) (l *lab.Lab, n1, n2 *lab.Node) {
	t.Helper()
	l = lab.New(t)
	server := lab.NodeConfig{Suite: lab.Bookworm, Extra: lab.WithPostgreSQLPacemaker}
	manual.Boot(t, l, []lab.NodeConfig{server, server, {Name: "w"}})
	n1, n2 = l.Nodes()[0], l.Nodes()[1]
	for _, node := range []*lab.Node{n1, n2} {
		node.WriteFile(t, "/etc/corosync/corosync.conf", lab.CorosyncPair(10*time.Second))
		harness.Shell(t, node, "systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*; systemctl start pacemaker\n"+
			"systemctl disable postgresql; systemctl stop postgresql@15-main; cd "+debianConfig+"\n"+
			`printf 'host all shop 192.0.2.0/24 scram-sha-256\nhost replication postgres 192.0.2.0/24 trust\n' >>pg_hba.conf`+"\n"+
			`printf "listen_addresses = '*'\nwal_keep_size = '64MB'\n" >>postgresql.conf`)
		if agent == "pgsqlms" {
			harness.Shell(t, node, `echo "primary_conninfo = 'host=192.0.2.100 application_name=$(hostname)'" >>`+debianConfig+"/postgresql.conf")
		} else { // Debian 12's crm_attribute takes the next option for the value of -p, so pgsql could not set its score
			harness.Shell(t, node, `sed -i 's/crm_attribute -p /crm_attribute --promotion=shop /' /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs`)
		}
	}
	harness.Shell(t, n2, "pg_ctlcluster 15 main start\n"+
		`su - postgres -c "psql -c \"create role shop login password 'change me'\" -c 'create database shop owner shop'"`)
	harness.Shell(t, n1, "rm -r "+debianData+"; su - postgres -c 'pg_basebackup -h 192.0.2.2 -c fast -D "+debianData+
		" && touch "+debianData+"/standby.signal'")
	harness.Shell(t, n2, "su - postgres -c \"psql -c 'create table ahead ()'\"; pg_ctlcluster 15 main stop")
	var pairs strings.Builder
	for parameter := range strings.FieldsSeq(parameters) {
		name, value, _ := strings.Cut(parameter, "=")
		fmt.Fprintf(&pairs, `<nvpair id="%s" name="%[1]s" value="%s"/>`, name, value)
	}
	n1.WriteFile(t, "/run/cib.xml", fmt.Sprintf(pacemakerDatabase, agent, &pairs))
	harness.AwaitOutput(t, n1, "Online: [ n1 n2 ]", "crm_mon", "-1")
	n1.Run(t, "cibadmin", "--replace", "--scope", "configuration", "--xml-file", "/run/cib.xml")
	harness.AwaitOutput(t, n2, "streaming", "su", "-", "postgres", "-c", "psql -Atc 'select state from pg_stat_replication'")

	return l, n1, n2
}
