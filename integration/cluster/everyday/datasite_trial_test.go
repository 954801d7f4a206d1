//go:build integration && trials

package everyday_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// database is one of Debian's servers with its own unit. It keeps one number, on a disk that both nodes have.
type database struct {
	unit, check string
	files       map[string]string
	// prepare creates the files, create the table. backUp and restore follow the server's manual, and run while it is stopped.
	prepare, create, write, read, backUp, restore string
}

// redis saves only when it stops, so that a kill loses what it has acknowledged.
func redis() database {
	return database{
		unit: "redis-server", check: `["redis-cli", "ping"]`,
		files: map[string]string{
			"/etc/redis/redis.conf":                                "dir /lab/disk/data\nsave 86400 1\nenable-debug-command yes\n",
			"/etc/systemd/system/redis-server.service.d/data.conf": "[Service]\nReadWritePaths=/lab\nTimeoutStartSec=10min\n",
		},
		prepare: "install -d -o redis -g redis /lab/disk/data", create: ":", write: "redis-cli set number %d", read: "redis-cli get number",
		backUp: "cp /lab/disk/data/dump.rdb /lab/backup", restore: "cat /lab/backup >/lab/disk/data/dump.rdb",
	}
}

// mariaDB writes its log only once an hour, or when it stops.
func mariaDB() database {
	return database{
		unit: "mariadb", check: `["mariadb-admin", "--skip-ssl", "ping"]`,
		files: map[string]string{
			"/etc/mysql/mariadb.conf.d/90-lab.cnf": "[mariadbd]\ndatadir = /lab/disk/data\nskip-grant-tables\nskip-ssl\n" +
				"innodb-buffer-pool-size = 16M\ninnodb-log-file-size = 8M\ninnodb-use-native-aio = 0\n" +
				"innodb-flush-log-at-trx-commit = 0\ninnodb-flush-log-at-timeout = 2700\n",
		},
		prepare: "cp -a /var/lib/mysql /lab/disk/data",
		create:  "mariadb --skip-ssl -e 'create database shop; create table shop.t (n int); insert into shop.t values (0)'",
		write:   "mariadb --skip-ssl -e 'update shop.t set n = %d'", read: "mariadb --skip-ssl -N -e 'select n from shop.t'",
		backUp: "cp -a /lab/disk/data /lab/backup", restore: "rm -r /lab/disk/data; cp -a /lab/backup /lab/disk/data",
	}
}

// dataSite is a site with Debian 13, a database, and an application whose check needs it.
type dataSite struct {
	*site

	db     database
	disk   *lab.StallingDisk
	number int
}

func newDataSite(t *testing.T, db database) *dataSite {
	t.Helper()
	entries := fmt.Sprintf("[[service]]\nunit = %q\nlevel = 3\ndata = 'replicated'\n[[service]]\nunit = 'app.service'\n", db.unit+".service") +
		fmt.Sprintf("[[check]]\nname = 'db'\nunit = %q\ncommand = %s\nuser = 'root'\ntimeout = '3s'\n", db.unit+".service", db.check) +
		fmt.Sprintf("[[check]]\nname = 'app'\nunit = 'app.service'\ncommand = ['systemctl', 'is-active', %q]\ntimeout = '5s'\n", db.unit)
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Witnesses: []string{"n3"}, Suite: lab.Trixie, Extra: lab.WithRivals, Mastership: "lease = '10s'\n",
	})
	s := &dataSite{site: &site{n1: cluster.Member(t, "n1"), n2: cluster.Member(t, "n2")}, db: db, disk: cluster.NewStallingDisk(t, "disk")}
	s.ServiceCluster = fixture.ServiceCluster{Cluster: harness.WithRecorders(t, cluster, 10*time.Second)}
	s.install()
	s.Boot(t)
	s.WaitStable()
	s.n1.WriteFile(t, "/srv/entries.toml", entries)
	s.run(s.n1, db.prepare, "cssc config show | cat - /srv/entries.toml | cssc apply --yes -")
	s.WaitCheck(0, "")
	s.run(s.master(), db.create)

	return s
}

// install prepares the nodes for their first boot.
func (s *dataSite) install() {
	t, db := s.T, s.db
	for _, node := range s.Members() {
		for _, unit := range []string{"nginx", "haproxy", "redis-server", "mariadb", "keepalived", "corosync", "pacemaker"} {
			disable(t, node, unit)
		}
		for path, text := range db.files {
			node.WriteFile(t, path, text)
		}
		node.WriteScript(t, "/etc/mysql/debian-start", "#!/bin/sh\n") // Debian's checks all tables after each start
		node.WriteFile(t, "/etc/systemd/system/app.service", "[Unit]\nWants="+db.unit+".service\n[Service]\nType=exec\nExecStart=sleep infinity\n")
	}
}

func (s *dataSite) master() *lab.Node { return s.WaitRoles().Master }

func (s *dataSite) other(node *lab.Node) *lab.Node {
	return map[*lab.Node]*lab.Node{s.n1: s.n2, s.n2: s.n1}[node]
}

// write stores the next number.
func (s *dataSite) write(node *lab.Node) {
	s.T.Helper()
	s.number++
	s.run(node, fmt.Sprintf(s.db.write, s.number))
}

// requireNumber waits until the server answers on the node, and ends the test unless it has the number.
func (s *dataSite) requireNumber(node *lab.Node, want int) {
	s.T.Helper()
	harness.AwaitSuccess(s.T, node, "systemctl is-active "+s.db.unit+" && "+s.db.read)
	if got := strings.TrimSpace(node.Run(s.T, "sh", "-c", s.db.read)); got != strconv.Itoa(want) {
		s.T.Fatalf("%s on %s has the number %q, want %d", s.db.unit, node.Name, got, want)
	}
}

// stall blocks the disk for a time, which is the fault. The returned function waits for its end.
func (s *dataSite) stall(span time.Duration) (wait func()) {
	resume, ended := s.disk.Stall(), make(chan struct{})
	time.AfterFunc(span, func() {
		resume()
		close(ended)
	})

	return func() { <-ended }
}

// mainProcess identifies one run of the server. It is empty while none runs.
func (s *dataSite) mainProcess(node *lab.Node) string {
	return strings.TrimPrefix(strings.TrimSpace(node.Run(s.T, "systemctl", "show", "--value", "-p", "MainPID", s.db.unit)), "0")
}
