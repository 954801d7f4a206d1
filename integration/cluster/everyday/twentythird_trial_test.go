//go:build integration && trials

package everyday_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialTwentyThirdServers is TestTrialTwentyServers with servers that were chosen after the observer had passed the first forty,
// again without reading it.
func TestTrialTwentyThirdServers(t *testing.T) {
	tryServers(t, thirdServers())
}

func thirdServers() serverSet {
	return serverSet{
		image: lab.WithThirdServers, withData: append(thirdFileStores(), thirdRecordStores()...),
		withoutData: append(thirdProxies(), thirdResponders()...), volume: "/var/lib/rrdcached",
		// No server may ask the host's resolver. The proxies have their backends on each node, and memcached is one of them.
		setUp: `echo nameserver 127.0.0.1 >/etc/resolv.conf
			systemctl disable cups kresd.target isc-dhcp-server rrdcached uwsgi
			backend() {
				printf '[Service]\nExecStart=%s\n[Install]\nWantedBy=multi-user.target\n' "$2" >/etc/systemd/system/$1.service
				systemctl enable $1
			}
			mkdir -p /srv/web; echo backend >/srv/web/index.html
			backend lab-web 'busybox httpd -f -p 127.0.0.1:8001 -h /srv/web'
			backend lab-dns 'dnsmasq -k --no-resolv --port 5353 --local=/#/ --host-record=ns.lab,192.0.2.77'
			backend lab-lan 'sh -ec "ip link add lan0 up type veth peer lan1; ip link set lan1 up; ip addr add 198.51.100.1/24 dev lan0"'`,
	}
}

func thirdFileStores() []usedServer {
	const (
		sftp   = "curl -k -u ann:pw sftp://127.0.0.1/~/"
		restic = "curl http://127.0.0.1:8000/lab/"
		blob   = "data/$(echo $word | sha256sum | cut -c-64)"
	)

	return []usedServer{
		{ // SMTP cannot read a mailbox
			unit: "postfix", setUp: "useradd -m bob; postconf myhostname=mail.lab mydestination=localhost default_transport=error",
			ask:  "curl smtp://127.0.0.1/ -X NOOP",
			save: `printf "Subject: $word\r\n\r\nx\r\n" | curl -T - --mail-from bob@localhost --mail-rcpt bob@localhost smtp://127.0.0.1/`,
			load: "grep Subject /var/mail/bob",
		},
		{
			unit: "cyrus-imapd", setUp: `sed -i -E '/^\s*(pop3|nntp|http)\s/d' /etc/cyrus.conf
				echo pw | saslpasswd2 -p -c -u "$(cat /etc/hostname)" cat`,
			ask:  "curl -u cat:pw imap://127.0.0.1/",
			save: `printf "Subject: $word\r\n\r\nx\r\n" >/tmp/mail; curl -u cat:pw -T /tmp/mail imap://127.0.0.1/INBOX`,
			load: "curl -u cat:pw 'imap://127.0.0.1/INBOX;MAILINDEX=1'",
		},
		{ // as a server of SFTP
			unit: "ssh", setUp: "useradd -m ann; echo ann:pw | chpasswd",
			ask: sftp, save: "echo $word | " + sftp + "file -T -", load: sftp + "file",
		},
		{
			unit: "restic-rest-server", setUp: `install -d -o restic-rest-server /srv/restic
				printf 'LISTEN=:8000\nBACKUP_DIR=/srv/restic\nARGS=--no-auth\n' >/etc/default/restic-rest-server`,
			ask:  restic + "config --no-fail | grep 'Not Found'",
			save: restic + "?create=true -X POST; echo $word | " + restic + blob + " --data-binary @-", load: restic + blob,
		},
		{ // the printer is paused, so the job waits
			unit: "cups", setUp: `sed -i 's/^IdleExitTimeout.*/IdleExitTimeout 0/' /etc/cups/cupsd.conf; echo DirtyCleanInterval 0 >>/etc/cups/cupsd.conf
				printf '<Printer lab>\nDeviceURI ipp://127.0.0.1:8631/\nState Stopped\nAccepting Yes\n</Printer>\n' >/etc/cups/printers.conf`,
			ask:  "lpstat -h 127.0.0.1 -a lab",
			save: "echo x | lp -h 127.0.0.1 -U $word -d lab -o raw", load: "lpstat -h 127.0.0.1 -U $word -o",
		},
	}
}

func thirdRecordStores() []usedServer {
	const (
		dhcp = "busybox udhcpc -i lan1 -fnq -t 2 -T 1 -s /bin/true"
		nats = `request() { printf 'CONNECT {}\r\nSUB r 1\r\nPUB %s r %s\r\n%s\r\n' $1 ${#2} $2 | nc -w 3 127.0.0.1 4222; }; request `
		xmpp = `xmpp() { echo "<stream:stream to='localhost' version='1.0' xmlns='jabber:client'
			xmlns:stream='http://etherx.jabber.org/streams'>$1" | nc -w 2 127.0.0.1 5222; }; xmpp `
		rrd = " --daemon unix:/run/rrdcached.sock /var/lib/rrdcached/db/load.rrd"
	)

	return []usedServer{
		{ // each node has its own network of clients, and DHCP cannot list leases
			unit: "isc-dhcp-server", setUp: `echo INTERFACESv4=lan0 >/etc/default/isc-dhcp-server
				echo 'ping-check false; subnet 198.51.100.0 netmask 255.255.255.0 { range 198.51.100.10 198.51.100.99; }' >>/etc/dhcp/dhcpd.conf`,
			ask: dhcp, save: dhcp + " -x hostname:$word -x 61:01020000000150", load: "grep hostname /var/lib/dhcp/dhcpd.leases",
		},
		{
			unit: "nats-server", setUp: `install -d -o nats /var/lib/nats; echo 'jetstream { store_dir: /var/lib/nats }' >>/etc/nats-server.conf`,
			ask:  `say 4222 'PING\r\n' | grep INFO`,
			save: nats + `'$JS.API.STREAM.CREATE.jobs' '{"name":"jobs","subjects":["jobs.*"]}'; request jobs.$word x | grep seq`,
			load: nats + `'$JS.API.STREAM.MSG.GET.jobs' '{"seq":1}'`,
		},
		{
			unit: "gearman-job-server", setUp: `install -d -o gearman /var/lib/gearman
				sed -i 's|--daemon|& -q libsqlite3 --libsqlite3-db=/var/lib/gearman/queue.db|' /etc/default/gearman-job-server`,
			ask: "gearadmin --server-version", save: "gearman -b -f $word x", load: "gearadmin --status",
		},
		{ // the client registers an account, and logs in
			unit: "prosody", setUp: `sed -i -e '1i allow_registration = true; c2s_require_encryption = false; allow_unencrypted_plain_auth = true' \
				-e '1i registration_invite_only = false' /etc/prosody/prosody.cfg.lua`,
			ask: xmpp + "'</stream:stream>' | grep features",
			save: xmpp + `"<iq type='set' id='1'><query xmlns='jabber:iq:register'><username>$word</username><password>pw</password></query></iq>" |
				grep result`,
			load: xmpp + `"<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>$(printf '\0%s\0pw' $word | base64)</auth>" |
				grep '<success' && echo $word`,
		},
		{ // an RRD has only numbers
			unit: "rrdcached", setUp: `mkdir -p /var/lib/rrdcached/db
				rrdtool create /var/lib/rrdcached/db/load.rrd --step 1 DS:load:GAUGE:600:U:U RRA:LAST:0.5:1:600`,
			ask:  "rrdtool last" + rrd,
			save: "rrdtool update" + rrd + " N:${word#saved}",
			load: "rrdtool lastupdate" + rrd + " | sed 's/: /: saved/'",
		},
	}
}

func thirdProxies() []usedServer {
	return []usedServer{
		{
			unit: "pgbouncer", setUp: `echo '"ann" "pw"' >/etc/pgbouncer/userlist.txt
				sed -i 's/^;stats_users.*/stats_users = ann/; /^.databases/a lab = host=127.0.0.1' /etc/pgbouncer/pgbouncer.ini`,
			ask: "psql postgresql://ann:pw@127.0.0.1:6432/pgbouncer -c 'show databases' | grep lab",
		},
		{
			unit: "nutcracker", setUp: `mkdir -p /etc/nutcracker
				printf 'lab:\n  listen: 127.0.0.1:22121\n  servers:\n   - 127.0.0.1:11211:1\n' >/etc/nutcracker/nutcracker.yml`,
			ask: `say 22121 'set a 0 0 1\r\nx\r\nquit\r\n' | grep STORED`,
		},
		{
			unit: "sslh", setUp: `echo 'DAEMON_OPTS="--user sslh --listen 127.0.0.1:443 --tls 127.0.0.1:8443 --http 127.0.0.1:8001"' \
				>>/etc/default/sslh`,
			ask: "curl http://127.0.0.1:443/ | grep backend",
		},
		{unit: "privoxy", ask: "curl -x 127.0.0.1:8118 http://127.0.0.1:8001/ | grep backend"},
		{
			unit: "hitch", setUp: `cat /etc/ssl/private/ssl-cert-snakeoil.key /etc/ssl/certs/ssl-cert-snakeoil.pem >/etc/hitch/lab.pem
				printf '%s\n' 'frontend = "[*]:8443"' 'backend = "[127.0.0.1]:8001"' 'pem-file = "/etc/hitch/lab.pem"' \
				'user = "_hitch"' 'group = "_hitch"' >/etc/hitch/hitch.conf`,
			ask: "curl -k https://127.0.0.1:8443/ | grep backend",
		},
	}
}

func thirdResponders() []usedServer {
	return []usedServer{
		{ // it forwards all queries, and asks no root server
			unit: "kresd@1", setUp: `printf '%s\n' "modules.unload('priming')" "modules.unload('detect_time_skew')" "trust_anchors.remove('.')" \
				"policy.add(policy.all(policy.STUB('127.0.0.1@5353')))" >>/etc/knot-resolver/kresd.conf`,
			ask: "dig ns.lab | grep 192.0.2.77",
		},
		{
			unit: "opendkim", setUp: `opendkim-genkey -D /etc/dkimkeys -d lab -s mail; chown opendkim /etc/dkimkeys/mail.private
				printf '%s\n' 'Mode s' 'Domain lab' 'Selector mail' 'KeyFile /etc/dkimkeys/mail.private' >>/etc/opendkim.conf`,
			ask: `echo 'c = mt.connect("unix:/run/opendkim/opendkim.sock"); mt.conninfo(c, "localhost", "127.0.0.1"); mt.mailfrom(c, "ann@lab")
				mt.header(c, "From", "ann@lab"); mt.eoh(c); mt.bodystring(c, "x"); mt.eom(c); print(mt.getheader(c, "DKIM-Signature", 0))' |
				miltertest | grep d=lab`,
		},
		{unit: "snmpd", ask: "snmpget -v 2c -c public -r 0 127.0.0.1 1.3.6.1.2.1.1.5.0"},
		{unit: "inspircd", ask: `printf 'NICK ann\r\nUSER ann 0 * ann\r\n' | nc -W 1 -w 3 127.0.0.1 6667 | grep '^:'`},
		{
			unit: "uwsgi", setUp: `printf 'def application(env, start):\n start("200 OK", [])\n return [b"%%d" %% (6 * 7)]\n' >/srv/web/app.py
				printf '[uwsgi]\nplugin = python3\nhttp-socket = 127.0.0.1:3031\nchdir = /srv/web\nmodule = app\n' >/etc/uwsgi/apps-enabled/lab.ini`,
			ask: "curl http://127.0.0.1:3031/ | grep 42",
		},
	}
}
