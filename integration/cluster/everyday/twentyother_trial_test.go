//go:build integration && trials

package everyday_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialTwentyOtherServers is TestTrialTwentyServers with servers that were chosen after the observer had passed the first twenty,
// again without reading it.
func TestTrialTwentyOtherServers(t *testing.T) {
	tryServers(t, otherServers())
}

func otherServers() serverSet {
	return serverSet{
		image: lab.WithOtherServers, withData: append(otherDatabases(), otherStores()...), withoutData: otherServersWithoutData(),
		// No server may ask the host's resolver. The proxies have their backends on each node.
		setUp: `echo nameserver 127.0.0.1 >/etc/resolv.conf
			systemctl disable nmbd krb5-kdc
			backend() {
				printf '[Service]\nExecStart=%s\n[Install]\nWantedBy=multi-user.target\n' "$2" >/etc/systemd/system/$1.service
				systemctl enable $1
			}
			mkdir -p /srv/web/debian/pool; echo backend | tee /srv/web/index.html >/srv/web/debian/pool/a_1_all.deb
			backend lab-web 'busybox httpd -f -p 127.0.0.1:8000 -h /srv/web'
			backend lab-dns 'dnsmasq -k --no-resolv --port 5353 --local=/#/ --host-record=ns.lab,192.0.2.77'`,
	}
}

func otherDatabases() []usedServer {
	const (
		influx = "curl http://127.0.0.1:8086/"
		isql   = " | isql-fb -b -q -u ann -p pw 127.0.0.1:/var/lib/firebird/4.0/data/lab.fdb"
		kadmin = "kadmin -p ann/admin -w pw "
		kea    = " | nc -U -w 3 /run/kea/kea4-ctrl-socket"
	)

	return []usedServer{
		{
			unit: "influxdb", ask: influx + "ping",
			save: influx + "query -d 'q=create database lab'; " + influx + `write?db=lab -d "load,host=$word value=1"`,
			load: influx + "query?db=lab -d 'q=select * from load'",
		},
		{
			unit: "firebird4.0", setUp: `echo "create database '/var/lib/firebird/4.0/data/lab.fdb'; create user ann password 'pw';
				create table words (word varchar(20)); commit; grant all on words to ann; commit;" | runuser -u firebird -- isql-fb -b -q -u sysdba`,
			ask:  "echo 'select count(*) from words;'" + isql,
			save: `echo "insert into words values ('$word'); commit;"` + isql, load: "echo 'select * from words;'" + isql,
		},
		{
			unit: "pdns", setUp: `db=/var/lib/powerdns/pdns.sqlite3
				printf 'launch+=gsqlite3\ngsqlite3-database=%s\ndnsupdate=yes\n' $db >/etc/powerdns/pdns.d/lab.conf
				sqlite3 $db </usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql
				pdnsutil create-zone lab ns.lab; pdnsutil add-record lab ns A 192.0.2.77; chown -R pdns: /var/lib/powerdns`,
			ask:  "dig ns.lab | grep 192.0.2.77",
			save: `printf "server 127.0.0.1\nzone lab\nadd a.lab 60 TXT $word\nsend\n" | nsupdate`, load: "dig a.lab TXT",
		},
		{ // kadmin gets its ticket from the node's own KDC
			unit: "krb5-admin-server", setUp: `printf '[libdefaults]\ndefault_realm = EXAMPLE.COM\ndns_lookup_kdc = false\n' >/etc/krb5.conf
				printf '[realms]\nEXAMPLE.COM = {\nkdc = 127.0.0.1\nadmin_server = 127.0.0.1\n}\n' >>/etc/krb5.conf
				echo '*/admin *' >/etc/krb5kdc/kadm5.acl
				kdb5_util create -s -P pw; kadmin.local addprinc -pw pw ann/admin; systemctl enable krb5-kdc`,
			ask: kadmin + "getprinc ann/admin", save: kadmin + "addprinc -pw pw $word", load: kadmin + "listprincs",
		},
		{
			unit: "kea-dhcp4-server", setUp: `echo '{"Dhcp4": {"interfaces-config": {"interfaces": ["host0"]},
				"control-socket": {"socket-type": "unix", "socket-name": "kea4-ctrl-socket"}, "lease-database": {"type": "memfile"},
				"hooks-libraries": [{"library": "libdhcp_lease_cmds.so"}],
				"subnet4": [{"id": 1, "subnet": "192.0.2.0/24", "pools": [{"pool": "192.0.2.150-192.0.2.199"}]}]}}' >/etc/kea/kea-dhcp4.conf`,
			ask: `echo '{"command": "status-get"}'` + kea + " | grep uptime",
			save: `echo '{"command": "lease4-add",
				"arguments": {"ip-address": "192.0.2.150", "hw-address": "02:00:00:00:01:50", "hostname": "'$word'"}}'` + kea + " | grep added",
			load: `echo '{"command": "lease4-get-all"}'` + kea,
		},
	}
}

func otherStores() []usedServer {
	const (
		smb      = "smbclient -N //127.0.0.1/files -c "
		registry = "curl -u ann:pw http://127.0.0.1:5000/v2/"
		digest   = "sha256:$(echo $word | sha256sum | cut -c-64)"
	)

	return []usedServer{
		{
			unit: "smbd", setUp: `install -d -o nobody /srv/files
				printf '[files]\npath = /srv/files\nread only = no\nguest ok = yes\n' >>/etc/samba/smb.conf`,
			ask: smb + "ls", save: "echo $word | " + smb + "'put - file'", load: smb + "'get file -'",
		},
		{ // the reader puts the message back
			unit: "rabbitmq-server", ask: "amqp-declare-queue -s 127.0.0.1 -q ''",
			save: "amqp-declare-queue -s 127.0.0.1 -d -q jobs; amqp-publish -s 127.0.0.1 -p -r jobs -b $word",
			load: "amqp-consume -s 127.0.0.1 -q jobs -c 1 -- sh -c 'cat; false'",
		},
		{
			unit: "docker-registry", setUp: `php -r 'echo "ann:", password_hash("pw", PASSWORD_BCRYPT);' >/etc/docker/registry/htpasswd`,
			ask: registry,
			save: "upload=$(" + registry + "lab/blobs/uploads/ -X POST -w '%header{location}')\n" +
				`echo $word | curl -u ann:pw -T - "$upload&digest=` + digest + `"`,
			load: registry + "lab/blobs/" + digest,
		},
		{ // SMTP cannot read a mailbox
			unit: "exim4", setUp: "useradd -m bob", ask: "curl smtp://127.0.0.1/ -X NOOP",
			save: `printf "Subject: $word\r\n\r\nx\r\n" | curl -T - --mail-from bob@localhost --mail-rcpt bob@localhost smtp://127.0.0.1/`,
			load: "grep Subject /var/mail/bob",
		},
		{
			unit: "nbd-server", setUp: `truncate -s 1M /srv/disk.img; chown nbd: /srv/disk.img
				printf '[disk]\nexportname = /srv/disk.img\nflush = true\n' >/etc/nbd-server/conf.d/lab.conf`,
			ask:  "nbdinfo --size nbd://127.0.0.1/disk",
			save: "echo $word | nbdcopy --flush - nbd://127.0.0.1/disk", load: `nbdcopy nbd://127.0.0.1/disk - | tr -d '\0'`,
		},
	}
}

func otherServersWithoutData() []usedServer {
	return []usedServer{
		{
			unit: "freeradius", setUp: `sed -i '1i ann Cleartext-Password := "pw"' /etc/freeradius/3.0/mods-config/files/authorize`,
			ask: "echo User-Name=ann,User-Password=pw | radclient -r 1 -t 1 127.0.0.1 auth testing123",
		},
		{
			unit: "kamailio",
			ask: `say 5060 'OPTIONS sip:127.0.0.1 SIP/2.0\r\nVia: SIP/2.0/TCP 127.0.0.1;branch=z9hG4bK1\r\nFrom: <sip:ann@127.0.0.1>;tag=1\r\n'\
'To: <sip:127.0.0.1>\r\nCall-ID: 1\r\nCSeq: 1 OPTIONS\r\nMax-Forwards: 9\r\nContent-Length: 0\r\n\r\n' | grep 'SIP/2.0 200'`,
		},
		{
			unit: "dnsdist", setUp: `printf 'setLocal("127.0.0.1:5300")\nnewServer({address="127.0.0.1:5353", checkName="ns.lab"})\n' \
				>>/etc/dnsdist/dnsdist.conf`,
			ask: "dig -p 5300 ns.lab | grep 192.0.2.77",
		},
		{
			unit: "knot", setUp: labZone + `/var/lib/knot/lab.zone
				printf 'server:\n  listen: 127.0.0.1@53\nzone:\n  - domain: lab\n' >>/etc/knot/knot.conf`,
			ask: "dig ns.lab | grep 192.0.2.77",
		},
		{ // the clock is that of the host, so a node lacks the right to set it, and -x needs none
			unit: "chrony", setUp: `echo 'DAEMON_OPTS="-F 1 -x"' >/etc/default/chrony; sed -i '/^pool/d; /^rtcsync/d' /etc/chrony/chrony.conf
				printf 'local stratum 8\nallow 127.0.0.1\n' >/etc/chrony/conf.d/lab.conf
				cd /etc/systemd/system; mkdir chrony.service.d; printf '[Unit]\nConditionCapability=\n' >chrony.service.d/lab.conf`,
			ask: `printf '#%47s' x | nc -u -W 1 -w 1 127.0.0.1 123 | wc -c | grep 48`,
		},
		{
			unit: "coturn", setUp: `printf 'lt-cred-mech\nuser=ann:pw\nrealm=lab\n' >>/etc/turnserver.conf`,
			ask: "timeout 1 turnutils_stunclient 127.0.0.1 | grep reflexive",
		},
		{
			unit: "php8.4-fpm", setUp: `echo '<?php echo 6 * 7;' >/srv/web/index.php`,
			ask: "SCRIPT_FILENAME=/srv/web/index.php REQUEST_METHOD=GET cgi-fcgi -bind -connect /run/php/php8.4-fpm.sock | grep 42",
		},
		{
			unit: "stunnel@web", setUp: `printf '%s\n' 'foreground = yes' 'setuid = stunnel4' '[web]' 'accept = 443' 'connect = 127.0.0.1:8000' \
				'cert = /etc/ssl/certs/ssl-cert-snakeoil.pem' 'key = /etc/ssl/private/ssl-cert-snakeoil.key' >/etc/stunnel/web.conf`,
			ask: "curl -k https://127.0.0.1/ | grep backend",
		},
		{
			unit: "pound", setUp: `printf '%s\n' 'User "www-data"' 'Group "www-data"' ListenHTTP 'Address 127.0.0.1' 'Port 80' \
				Service Backend 'Address 127.0.0.1' 'Port 8000' End 'End' End >/etc/pound.cfg`,
			ask: "curl http://127.0.0.1/ | grep backend",
		},
		{
			unit: "apt-cacher-ng", setUp: "echo http://127.0.0.1:8000/debian/ >/etc/apt-cacher-ng/backends_debian",
			ask: "curl http://127.0.0.1:3142/debian/pool/a_1_all.deb | grep backend",
		},
	}
}
