//go:build integration && trials

package everyday_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// savedAge is the age from which a write must not be missing.
	savedAge = 10 * time.Second
	// twentyLease is long enough for eleven groups on a busy machine.
	twentyLease = 6 * time.Second
	// refusedStatus is the exit status of a "service add" that has found data.
	refusedStatus = 4
	// savedWord is in what each client saves.
	savedWord = "saved4711"
)

// usedServer is a server with the unit that its package ships, and the commands of a client on the same node.
type usedServer struct {
	unit, setUp string
	// ask succeeds if the server answers.
	ask string
	// save stores savedWord, and load prints it. Both are empty for a server without data.
	save, load string
}

// group returns the name of the server's own group.
func (u usedServer) group() string {
	return strings.NewReplacer(".", "-", "@", "-").Replace(u.unit)
}

// serverSet is twenty servers and the image that has them.
type serverSet struct {
	image lab.Extra
	// volume is a folder on ext4. On the tmpfs of a node, a write to a mapped file does not change its time.
	volume string
	// setUp precedes that of the servers.
	setUp                 string
	withData, withoutData []usedServer
}

func firstServers() serverSet {
	return serverSet{image: lab.WithTwentyServers, withData: serversWithData(), withoutData: serversWithoutData()}
}

// clientPrelude has the variables and functions of the clients' commands.
const clientPrelude = "word=" + savedWord + `
curl() { command curl -sSf -m 5 "$@"; }
dig() { command dig +time=3 +tries=1 @127.0.0.1 "$@"; }
say() { printf "$2" | nc -N -w 3 127.0.0.1 "$1"; }
`

const labZone = `printf '$TTL 60\n@ SOA ns root 1 60 60 60 60\n@ NS ns\nns A 192.0.2.77\n' >`

func serversWithData() []usedServer {
	const (
		etcd     = "curl http://127.0.0.1:2379/v3/kv/"
		radicale = "curl -u ann:pw http://127.0.0.1:5232/"
		addUser  = "id ann || { useradd -m ann; echo ann:pw | chpasswd; }\n"
	)

	return []usedServer{
		{
			unit: "etcd", ask: etcd + `range -d '{"key":"YQ=="}'`,
			save: etcd + `put -d '{"key":"YQ==","value":"'$(printf $word | base64)'"}'`,
			load: etcd + `range -d '{"key":"YQ=="}' | sed 's/.*"value":"//; s/".*//' | base64 -d`,
		},
		{
			unit: "beanstalkd", setUp: `echo 'BEANSTALKD_EXTRA="-b /var/lib/beanstalkd"' >>/etc/default/beanstalkd
				install -d -o beanstalkd /var/lib/beanstalkd`,
			ask:  `say 11300 'list-tubes\r\nquit\r\n' | grep OK`,
			save: `say 11300 "put 0 0 9 ${#word}\r\n$word\r\nquit\r\n" | grep INSERTED`, load: `say 11300 'peek-ready\r\nquit\r\n'`,
		},
		{
			unit: "radicale", setUp: `printf '[auth]\ntype = none\n' >/etc/radicale/config; chown -R radicale /var/lib/radicale`,
			ask:  radicale + ".web/",
			save: radicale + "ann/$word/ -X MKCALENDAR", load: radicale + "ann/ -X PROPFIND -H 'Depth: 1'",
		},
		{
			unit: "prometheus-pushgateway", setUp: "echo ARGS=--persistence.interval=1s >/etc/default/prometheus-pushgateway",
			ask:  "curl http://127.0.0.1:9091/-/ready",
			save: "echo $word 1 | curl --data-binary @- http://127.0.0.1:9091/metrics/job/lab", load: "curl http://127.0.0.1:9091/metrics",
		},
		{
			unit: "named", setUp: labZone + `/var/lib/bind/lab; chown bind /var/lib/bind/lab
				echo 'zone "lab" { type primary; file "/var/lib/bind/lab"; allow-update { localhost; }; };' >>/etc/bind/named.conf.local`,
			ask:  "dig ns.lab | grep 192.0.2.77",
			save: `printf "server 127.0.0.1\nzone lab\nadd a.lab 60 TXT $word\nsend\n" | nsupdate`, load: "dig a.lab TXT",
		},
		{
			unit: "rsync", setUp: `install -d -o nobody /srv/files
				printf 'reverse lookup = no\n[files]\npath = /srv/files\nread only = no\n' >/etc/rsyncd.conf`,
			ask:  "rsync 127.0.0.1::files",
			save: "echo x >/tmp/$word; rsync /tmp/$word 127.0.0.1::files", load: "rsync 127.0.0.1::files",
		},
		{
			unit: "proftpd", setUp: addUser, ask: "curl -u ann:pw ftp://127.0.0.1/",
			save: "echo $word | curl -u ann:pw -T - ftp://127.0.0.1/file", load: "curl -u ann:pw ftp://127.0.0.1/file",
		},
		{
			unit: "dovecot", setUp: addUser, ask: "curl -u ann:pw imap://127.0.0.1/",
			save: `printf "Subject: $word\r\n\r\nx\r\n" >/tmp/mail; curl -u ann:pw -T /tmp/mail imap://127.0.0.1/INBOX`,
			load: "curl -u ann:pw 'imap://127.0.0.1/INBOX;MAILINDEX=1'",
		},
		{ // SMTP cannot read a mailbox
			unit: "opensmtpd", setUp: "useradd -m bob", ask: "curl smtp://127.0.0.1/ -X NOOP",
			save: `printf "Subject: $word\r\n\r\nx\r\n" | curl -T - --mail-from bob@localhost --mail-rcpt bob@localhost smtp://127.0.0.1/`,
			load: "grep -rh Subject ~bob/Maildir",
		},
		{
			unit: "tftpd-hpa", setUp: "echo x >/srv/tftp/boot; chown tftp /srv/tftp; sed -i 's/--secure/& --create/' /etc/default/tftpd-hpa",
			ask:  "curl -m 1 tftp://127.0.0.1/boot",
			save: "echo $word | curl -T - tftp://127.0.0.1/file", load: "curl tftp://127.0.0.1/file",
		},
	}
}

func serversWithoutData() []usedServer {
	return []usedServer{
		{unit: "apache2", ask: "curl http://127.0.0.1/"},
		{unit: "lighttpd", setUp: "sed -i '/^server.port/s/80/81/' /etc/lighttpd/lighttpd.conf", ask: "curl http://127.0.0.1:81/"},
		{unit: "caddy", setUp: "sed -i 's/^:80 /:8080 /' /etc/caddy/Caddyfile", ask: "curl http://127.0.0.1:8080/"},
		{
			unit: "squid", setUp: "echo shutdown_lifetime 1 second >/etc/squid/conf.d/lab.conf",
			ask: "curl http://127.0.0.1:3128/squid-internal-static/icons/SN.png",
		},
		{unit: "varnish", ask: `say 6081 'GET / HTTP/1.0\r\n\r\n' | grep -i x-varnish`},
		{unit: "tinyproxy", ask: "curl -x 127.0.0.1:8888 http://tinyproxy.stats/"},
		{
			unit: "ngircd", setUp: `printf '[Options]\nDNS = no\nIdent = no\n' >>/etc/ngircd/ngircd.conf`,
			ask: `say 6667 'CAP LS\r\nQUIT\r\n' | grep 'CAP . LS'`,
		},
		{unit: "icecast2", ask: "curl http://127.0.0.1:8000/status.xsl"},
		{
			unit: "nsd", setUp: labZone + `/etc/nsd/lab; printf 'zone:\n name: lab\n zonefile: /etc/nsd/lab\n' >/etc/nsd/nsd.conf.d/lab.conf`,
			ask: "dig ns.lab | grep 192.0.2.77",
		},
		{
			unit: "pdns-recursor", setUp: `printf 'incoming:\n  port: 5300\n' >/etc/powerdns/recursor.d/lab.yml`,
			ask: "dig -p 5300 -x 127.0.0.1 | grep localhost",
		},
	}
}

// TestTrialTwentyServers adds servers by one line each, uses them, and cuts the master's power. None may serve without what it has
// saved, and at most one of those without data may be refused or held. The servers were chosen without reading the observer, so answer
// a failure with a better observer, not with another server.
func TestTrialTwentyServers(t *testing.T) {
	tryServers(t, firstServers())
}

func tryServers(t *testing.T, set serverSet) {
	t.Helper()
	t.Run("with data", func(t *testing.T) {
		s := newGroupedSite(t, set, set.withData)
		s.useAndCut()
		for server, node := range s.watchTakeovers() {
			if output, _ := s.client(node, server.load); !strings.Contains(output, savedWord) {
				t.Errorf("%s serves on %s without what it has saved on %s", server.unit, node.Name, s.master.Name)
			}
		}
		if t.Failed() {
			return
		}
		s.master.Boot(t)
		for _, server := range s.added {
			s.awaitSaved(server)
		}
	})
	t.Run("without data", func(t *testing.T) {
		s := newGroupedSite(t, set, set.withoutData)
		s.useAndCut()
		moved := s.watchTakeovers()
		var held []string
		for _, server := range set.withoutData {
			if moved[server] == nil {
				held = append(held, server.unit)
			}
		}
		t.Logf("refused or held: %v", held)
		if len(held) > 1 {
			t.Errorf("%d servers without data do not fail over, want at most 1: %v", len(held), held)
		}
	})
}

// twentySite is three nodes, of which one is the master of all groups.
type twentySite struct {
	serverSite

	master *lab.Node
	others []*lab.Node
	// added has the servers that "service add" has not refused.
	added []usedServer
}

// newTwentySite starts the servers on the master, as "apt install" does.
func newTwentySite(t *testing.T, set serverSet, servers []usedServer) *twentySite {
	t.Helper()
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Suite: lab.Trixie, Extra: set.image, Volume: set.volume, Mastership: fmt.Sprintf("lease = %q", twentyLease),
	})
	for _, node := range cluster.Members() {
		for _, server := range slices.Concat(set.withData, set.withoutData) {
			disable(t, node, server.unit)
		}
		node.RunInRoot(t, set.setUp)
		for _, server := range servers {
			node.RunInRoot(t, server.setUp)
		}
	}
	cluster.Boot(t)
	s := &twentySite{t: t, lab: cluster.Lab, master: harness.WaitMaster(t, cluster)}
	s.others = slices.DeleteFunc(cluster.Members(), func(node *lab.Node) bool { return node == s.master })
	for _, server := range servers {
		s.run(s.master, "systemctl start "+server.unit)
		s.await(s.master, server, server.ask)
	}

	return s
}

// newGroupedSite is newTwentySite with each server added to its own group, because a held service holds its whole group.
func newGroupedSite(t *testing.T, set serverSet, servers []usedServer) *twentySite {
	t.Helper()
	s := newTwentySite(t, set, servers)
	for _, server := range servers {
		s.run(s.master, "cssc group add "+server.group()+" --prefer "+s.master.Name)
	}
	harness.AwaitSuccess(t, s.master, "cssc status --check")
	for _, server := range servers {
		s.add(server, server.group())
	}

	return s
}

func (s *twentySite) add(server usedServer, group string) {
	s.t.Helper()
	output, code, err := s.master.Exec("cssc", "service", "add", server.unit, "--group", group, "--yes")
	s.t.Logf("service add %s: status %d\n%s", server.unit, code, output)
	switch {
	case err == nil && code == refusedStatus:
	case err == nil && code == 0:
		s.added = append(s.added, server)
	default:
		s.t.Errorf("service add %s: status %d, %v", server.unit, code, err)
	}
}

// client runs a command of a client on the node.
func (*twentySite) client(node *lab.Node, line string) (string, error) {
	output, code, err := node.Exec("sh", "-ec", clientPrelude+line)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s: status %d\n%s", line, code, output)
	}

	return output, err
}

func (s *twentySite) await(node *lab.Node, server usedServer, line string) {
	s.t.Helper()
	lab.Eventually(s.t, time.Minute, server.unit+" on "+node.Name, func() error {
		_, err := s.client(node, line)

		return err
	})
}

// awaitSaved waits until the first master returns what the server has saved, if it saves anything.
func (s *twentySite) awaitSaved(server usedServer) {
	s.t.Helper()
	if server.load != "" {
		s.await(s.master, server, server.load+" | grep $word")
	}
}

// useAndCut uses all servers at the same time, so that each write has about savedAge at the cut.
func (s *twentySite) useAndCut() {
	s.t.Helper()
	for _, server := range s.added {
		s.await(s.master, server, server.ask)
	}
	var clients sync.WaitGroup
	failures := make([]error, len(s.added))
	for i, server := range s.added {
		clients.Go(func() { _, failures[i] = s.client(s.master, server.save) })
	}
	clients.Wait()
	if err := errors.Join(failures...); err != nil {
		s.t.Fatal(err)
	}
	cut := time.After(savedAge)
	for _, server := range s.added {
		s.awaitSaved(server)
	}
	<-cut
	s.master.PowerCut(s.t)
}

// watchTakeovers returns the nodes on which servers answer. It watches until all do, or until the default group has had a new master for
// long enough to tell a hold from a slow takeover.
func (s *twentySite) watchTakeovers() map[usedServer]*lab.Node {
	s.t.Helper()
	lab.Eventually(s.t, harness.SettleLimit, "the takeover of the default group", func() error {
		view, err := s.others[0].View(s.t.Context())
		if err == nil && (view.Master == "" || view.Master == s.master.Name) {
			err = fmt.Errorf("the master is %q", view.Master)
		}

		return err
	})
	moved := map[usedServer]*lab.Node{}
	end := time.Now().Add(3*twentyLease + 2*harness.TakeoverAllowance)
	for len(moved) < len(s.added) && time.Now().Before(end) && lab.Pause(s.t.Context(), time.Second) {
		for _, server := range s.added {
			for _, node := range s.others {
				if _, err := s.client(node, server.ask); err == nil {
					moved[server] = node
				}
			}
		}
	}
	s.run(s.others[0], "cssc status || :")

	return moved
}
