package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The supported suites.
const (
	Bookworm = "bookworm" // systemd 252, dbus-daemon
	Trixie   = "trixie"   // systemd 257, dbus-broker
	Bullseye = "bullseye" // systemd 247, dbus-daemon; it stands in for Ubuntu 22.04, and only CSSC_SUITE selects it
)

// forcedSuite returns the suite that every node gets, whichever a test asks for, or "".
func forcedSuite() string { return os.Getenv("CSSC_SUITE") }

// Suites returns the suites, the older one first.
func Suites() []string {
	if suite := forcedSuite(); suite != "" {
		return []string{suite}
	}

	return []string{Bookworm, Trixie}
}

// imageVersion is part of the names in the cache. Raise it with every change to the content of the root file systems.
const imageVersion = "v2"

// makeLimit bounds the creation of one root file system.
const makeLimit = 10 * time.Minute

// CacheFolder returns the folder of the root file systems, which are kept between runs.
func CacheFolder() string {
	if folder := os.Getenv("CSSC_LAB_CACHE"); folder != "" {
		return folder
	}

	return "/var/cache/cssc-lab"
}

// Extra names the packages of a root file system beyond the base.
type Extra string

// The extras, each with a separate root file system.
const (
	Bare            Extra = ""
	WithPolkit      Extra = "with-polkit"       // the daemon polkitd
	WithHAProxy     Extra = "with-haproxy"      // a load balancer
	WithKeepalived  Extra = "with-keepalived"   // for comparison only
	WithPython      Extra = "with-python"       // for the Python client
	WithShells      Extra = "with-shells"       // with completion: bash-completion, fish and zsh
	WithPostgreSQL  Extra = "with-postgresql"   // a database server
	WithPatroni     Extra = "with-patroni"      // with PostgreSQL and etcd, for comparison only
	WithAgents      Extra = "with-agents"       // resource agents of the field
	WithCockpit     Extra = "with-cockpit"      // the web console, without its other pages
	WithFenceAgents Extra = "with-fence-agents" // fence_ipmilan, which has a package of its own only on Trixie
	WithNginx       Extra = "with-nginx"        // the web server of the README
	WithPostfix     Extra = "with-postfix"      // on Bookworm, a service whose daemon is in another unit
	WithNTPsec      Extra = "with-ntpsec"       // a server that follows the addresses of its node
	WithPodman      Extra = "with-podman"       // with Quadlet only on Trixie; BusyBox is the content of a container
	WithServices    Extra = "with-services"     // nginx, unbound, Redis and Postfix, with curl and nftables

	WithPolkitPython Extra = "with-polkit-python" // for a Python client that is not root

	WithNginxSSH Extra = "with-nginx-ssh" // with sudo and Python, as a host for Ansible

	WithNginxKeepalived  Extra = "with-nginx-keepalived"  // a cluster to migrate from
	WithNginxPacemaker   Extra = "with-apache-pacemaker"  // another one, with nginx and Apache
	WithKeepalivedPodman Extra = "with-keepalived-podman" // the first, with Podman

	WithPostgreSQLPacemaker Extra = "with-postgresql-pacemaker" // with the agents pgsql and pgsqlms

	WithRivals Extra = "with-rivals" // only on Trixie: the services, tools and cluster managers of the comparison

	WithDocker Extra = "with-docker" // only on Trixie: with Compose; BusyBox is the content of a container

	WithServers Extra = "with-ten-servers" // only on Trixie: small servers that no other test uses, and keepalived

	WithTwentyServers Extra = "with-twenty-servers" // only on Trixie: ten servers that save data, ten that do not, and their clients
	WithOtherServers  Extra = "with-other-servers"  // only on Trixie: twenty more of both kinds
	WithThirdServers  Extra = "with-third-servers"  // only on Trixie: another twenty

	WithFencedPostgreSQL Extra = "with-postgresql-fence-agents" // both; only on Trixie

	WithBackups        Extra = "with-postgresql-pgbackrest" // PostgreSQL and pgBackRest
	WithTwoPostgreSQLs Extra = "with-postgresql-15-17"      // only on Trixie: the same, and PostgreSQL 15 of Bookworm

	WithMaintenance Extra = "with-postgresql-nginx-nut" // with Network UPS Tools, and what makes an archive of packages

	WithPgBouncer Extra = "with-postgresql-pgbouncer" // PostgreSQL and a pool of connections

	WithProxiedPostgreSQL Extra = "with-postgresql-haproxy" // both
	WithPostgreSQLPython  Extra = "with-postgresql-python"  // both

	WithMariaDBRedis Extra = "with-mariadb-redis" // both, with Galera and Sentinel

	WithAllFenceAgents Extra = "with-all-fence-agents" // every fence agent of the suite, but not the libraries of the clouds

	WithDRBD          Extra = "with-drbd"           // its tools; the driver needs a [VM]
	WithDRBDMariaDB   Extra = "with-drbd-mariadb"   // and a database server
	WithDRBDNFS       Extra = "with-drbd-nfs"       // and the tools of NFS, for servers and clients
	WithDRBDFencing   Extra = "with-drbd-fencing"   // and fence_ipmilan
	WithDRBDPacemaker Extra = "with-drbd-pacemaker" // for comparison only
)

// debianPackages returns the packages of the extra.
func (e Extra) debianPackages() []string {
	switch e {
	case WithPolkit:
		return []string{"polkitd"}
	case WithHAProxy, WithKeepalived, WithNginx, WithPostfix, WithNTPsec, WithPostgreSQL:
		return []string{strings.TrimPrefix(string(e), "with-")}
	case WithPython:
		return []string{"python3-dbus", "python3-gi"}
	case WithPolkitPython:
		return append(WithPolkit.debianPackages(), WithPython.debianPackages()...)
	case WithBackups:
		return []string{"postgresql", "pgbackrest"}
	case WithProxiedPostgreSQL:
		return []string{"postgresql", "haproxy"}
	case WithPostgreSQLPython:
		return append(WithPostgreSQL.debianPackages(), WithPython.debianPackages()...)
	case WithMaintenance:
		return []string{"postgresql", "nginx", "nut-server", "nut-client", "dpkg-repack", "apt-utils"}
	case WithMariaDBRedis:
		return []string{"mariadb-server", "redis-server", "redis-sentinel"}
	case WithPgBouncer:
		return []string{"postgresql", "pgbouncer"}
	case WithTwoPostgreSQLs:
		return []string{"postgresql-15", "postgresql-17", "pgbackrest"}
	case WithPostgreSQLPacemaker:
		return []string{"postgresql", "pacemaker", "pacemaker-cli-utils", "corosync", "resource-agents", "resource-agents-paf", "psmisc"}
	case WithPatroni:
		return []string{"postgresql", "patroni", "python3-etcd", "etcd-server"}
	case WithAgents:
		return []string{"resource-agents", "kmod", "psmisc"}
	case WithFenceAgents:
		return []string{"fence-agents-ipmilan", "ipmitool"}
	case WithAllFenceAgents:
		return []string{"python3-pexpect", "python3-pycurl", "python3-requests", "python3-suds", "ipmitool", "openipmi", "fence-virt"}
	case WithFencedPostgreSQL:
		return append(WithPostgreSQL.debianPackages(), WithFenceAgents.debianPackages()...)
	case WithCockpit:
		return []string{"cockpit-ws", "cockpit-system"}
	case WithServices:
		return []string{"nginx", "unbound", "redis-server", "postfix", "curl", "nftables"}
	case WithNginxSSH:
		return []string{"nginx", "openssh-server", "sudo", "python3-apt"}
	case WithNginxKeepalived:
		return []string{"nginx", "keepalived", "curl"}
	case WithKeepalivedPodman:
		return append(WithNginxKeepalived.debianPackages(), "podman", "crun")
	case WithNginxPacemaker:
		return []string{"nginx", "apache2", "curl", "pacemaker", "pacemaker-cli-utils", "corosync", "pcs", "resource-agents", "kmod", "psmisc"}
	case WithDRBD, WithDRBDMariaDB, WithDRBDNFS, WithDRBDFencing, WithDRBDPacemaker:
		return append([]string{"drbd-utils", "e2fsprogs", "kmod"}, map[Extra][]string{
			WithDRBDMariaDB: {"mariadb-server"}, WithDRBDNFS: {"nfs-kernel-server"}, WithDRBDFencing: {"fence-agents", "ipmitool"},
			WithDRBDPacemaker: {"pacemaker", "pacemaker-cli-utils", "corosync", "resource-agents", "psmisc", "fence-agents", "ipmitool"},
		}[e]...)
	case WithRivals:
		return append(WithFenceAgents.debianPackages(), "nginx", "haproxy", "redis-server", "mariadb-server", "curl", "nftables",
			"iputils-ping", "keepalived", "pacemaker", "pacemaker-cli-utils", "corosync", "resource-agents", "kmod", "psmisc")
	case WithServers, WithTwentyServers, WithOtherServers, WithThirdServers:
		return e.serverPackages()
	case WithPodman:
		return []string{"podman", "crun", "busybox-static"}
	case WithDocker:
		return []string{"docker.io", "docker-cli", "docker-compose", "busybox-static"}
	case WithShells:
		return []string{"bash-completion", "fish", "zsh"}
	case Bare:
	}

	return nil
}

// Prepare returns the folder of the suite's root file system with the extra, and creates it if it is not
// cached. Processes may call it concurrently; one creates it, and the others wait.
func Prepare(ctx context.Context, suite string, extra Extra) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, makeLimit)
	defer cancel()
	name := suite + "-" + imageVersion
	base, err := cached(ctx, name, func(into string) error { return makeBase(ctx, suite, into) })
	if err != nil || extra == Bare {
		return base, err
	}

	return cached(ctx, name+"-"+string(extra), func(into string) error { return makeExtra(ctx, suite, base, into, extra) })
}

// cached returns a folder of the cache, which build creates if it is missing.
func cached(ctx context.Context, name string, build func(into string) error) (string, error) {
	if err := os.MkdirAll(CacheFolder(), 0o755); err != nil {
		return "", fmt.Errorf("lab cache: %w; set CSSC_LAB_CACHE to a folder that can be written", err)
	}

	return makeOnce(ctx, filepath.Join(CacheFolder(), name), build)
}

// makeOnce returns the folder. If it is missing, one process lets build create it under a temporary name.
func makeOnce(ctx context.Context, folder string, build func(into string) error) (string, error) {
	if _, err := os.Stat(folder); err == nil {
		return folder, nil
	}
	unlock, err := lock(ctx, folder+".lock")
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err = os.Stat(folder); err == nil {
		return folder, nil // another process has created it
	}
	temporary := folder + ".making"
	_ = syscall.Unmount(filepath.Join(temporary, "proc"), syscall.MNT_DETACH) // left by a process that died in installPackages
	if err = os.RemoveAll(temporary); err != nil {
		return "", fmt.Errorf("lab cache: %w", err)
	}
	if err = build(temporary); err != nil {
		return "", fmt.Errorf("make %s: %w", filepath.Base(folder), err)
	}
	if err = os.Rename(temporary, folder); err != nil {
		return "", fmt.Errorf("lab cache: %w", err)
	}

	return folder, nil
}

func makeBase(ctx context.Context, suite, into string) error {
	packages := "systemd,systemd-sysv,dbus,iproute2,procps"
	err := command(ctx, "debootstrap", "--variant=minbase", "--include="+packages, suite, into)
	if err != nil {
		return err
	}
	more := []string{"libpam-systemd"}
	if suite == Trixie {
		more = append(more, "dbus-broker")
	}
	if err = installPackages(ctx, into, more); err != nil || suite != Bullseye {
		return err
	}

	return command(ctx, "chroot", into, "sh", "-ec", poseAs249)
}

// poseAs249 installs a package that satisfies the dependency of cssc-agent, and has Wants= where systemd 247 ignores Upholds=.
const poseAs249 = `mkdir -p /tmp/pose/DEBIAN; cd /tmp/pose
	printf '%s\n' 'Package: lab-systemd' 'Version: 1' 'Architecture: all' 'Provides: systemd (= 249)' \
		'Maintainer: lab' 'Description: stand-in' >DEBIAN/control
	for folder in usr/lib/systemd/system/cssc-address@.service.d usr/lib/systemd/system/cssc-addresses@.service.d; do
		mkdir -p $folder; printf '[Unit]\nWants=cssc-address.service\n' >$folder/lab.conf
	done
	TMPDIR=/tmp dpkg-deb --build . ../pose.deb; dpkg --install ../pose.deb; rm -r /tmp/pose /tmp/pose.deb`

// makeExtra installs packages into a copy of the base, because debootstrap cannot configure every package. An
// overlay would not work if the cache itself is on an overlay.
func makeExtra(ctx context.Context, suite, base, into string, extra Extra) error {
	if err := command(ctx, "cp", "-a", base, into); err != nil {
		return err
	}
	packages := extra.debianPackages()
	if i := slices.Index(packages, "fence-agents-ipmilan"); i >= 0 && suite != Trixie {
		packages[i] = "fence-agents"
	}
	if extra == WithTwoPostgreSQLs || suite == Bullseye && extra == WithPostgreSQL { // Bullseye's own PostgreSQL is too old
		if err := command(ctx, "sed", "-i", "p; s/"+suite+"/"+Bookworm+"/", filepath.Join(into, "etc/apt/sources.list")); err != nil {
			return err
		}
	}
	if err := installPackages(ctx, into, packages); err != nil || extra != WithAllFenceAgents {
		return err
	}

	// Their dependencies on the libraries of the clouds would take a gigabyte, and the metadata need none of them.
	return command(ctx, "chroot", into, "sh", "-ec", `cd "$(mktemp -d)"; apt-get download '?name(^fence-agents)'
		for package in *.deb; do dpkg-deb --fsys-tarfile "$package" | tar -xC / --keep-directory-symlink; done; rm -r "$PWD"`)
}

func installPackages(ctx context.Context, root string, names []string) error {
	resolver, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return err
	}
	if err = os.WriteFile(filepath.Join(root, "etc/resolv.conf"), resolver, 0o644); err != nil {
		return err
	}
	// A daemon that a package starts here would run in the network of the host.
	policy := filepath.Join(root, "usr/sbin/policy-rc.d")
	if err = os.WriteFile(policy, []byte("#!/bin/sh\nexit 101\n"), 0o755); err != nil {
		return err
	}
	proc := filepath.Join(root, "proc")
	if err = syscall.Mount("proc", proc, "proc", 0, ""); err != nil {
		return fmt.Errorf("mount proc: %w", err)
	}
	steps := [][]string{
		{"apt-get", "update"},
		append([]string{"apt-get", "install", "-y", "--no-install-recommends", "-o", "Dpkg::Options::=--force-unsafe-io"}, names...),
	}
	for _, step := range steps {
		if err == nil {
			err = command(ctx, "chroot", append([]string{root, "env", "DEBIAN_FRONTEND=noninteractive"}, step...)...)
		}
	}

	return errors.Join(err, syscall.Unmount(proc, 0), os.Remove(policy), emptyArchives(root))
}

func emptyArchives(root string) error {
	archives, err := filepath.Glob(filepath.Join(root, "var/cache/apt/archives/*.deb"))
	for _, archive := range archives {
		err = errors.Join(err, os.Remove(archive))
	}

	return err
}

// command runs a tool of the host. An error has the end of its output.
func command(ctx context.Context, name string, args ...string) error {
	output, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err == nil {
		return nil
	}
	lines := strings.Split(strings.TrimSpace(string(output)), "\n")
	if len(lines) > 15 {
		lines = lines[len(lines)-15:]
	}

	return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, strings.Join(lines, "\n"))
}

// lock creates the lock file with its folder and takes it, and waits for it until ctx ends. The kernel releases
// the lock if the process dies.
func lock(ctx context.Context, path string) (unlock func(), err error) {
	if err = os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}
	err = Await(ctx, makeLimit, func() error {
		return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), file.Close())
	}

	return func() { _ = file.Close() }, nil
}

func (e Extra) serverPackages() []string {
	if e == WithServers {
		return []string{"lighttpd", "memcached", "tinyproxy", "dnsmasq", "icecast2", "vsftpd", "beanstalkd", "ngircd", "rsync", "dovecot-imapd", "keepalived"}
	}
	if e == WithOtherServers {
		return []string{
			"samba", "influxdb", "rabbitmq-server", "pdns-server", "pdns-backend-sqlite3", "kea-dhcp4-server", "docker-registry",
			"exim4-daemon-light", "nbd-server", "krb5-admin-server", "firebird4.0-server",
			"freeradius", "kamailio", "dnsdist", "chrony", "coturn", "php8.4-fpm", "stunnel4", "apt-cacher-ng", "pound", "knot",
			"curl", "bind9-dnsutils", "netcat-openbsd", "smbclient", "amqp-tools", "sqlite3", "libnbd-bin", "freeradius-utils", "libfcgi-bin",
			"busybox", "dnsmasq-base",
		}
	}
	if e == WithThirdServers {
		return []string{
			"postfix", "cyrus-imapd", "openssh-server", "restic-rest-server", "cups-daemon", "isc-dhcp-server", "nats-server",
			"gearman-job-server", "prosody", "rrdcached",
			"pgbouncer", "nutcracker", "knot-resolver", "sslh", "privoxy", "hitch", "opendkim", "snmpd", "inspircd", "uwsgi",
			"curl", "bind9-dnsutils", "netcat-openbsd", "sasl2-bin", "libsasl2-modules", "cups-client", "gearman-tools", "rrdtool",
			"postgresql-client", "opendkim-tools", "miltertest", "snmp", "uwsgi-plugin-python3", "busybox", "memcached", "ssl-cert",
			"dnsmasq-base",
		}
	}

	return []string{
		"etcd-server", "beanstalkd", "radicale", "prometheus-pushgateway", "bind9", "rsync", "proftpd-core", "dovecot-imapd", "opensmtpd",
		"tftpd-hpa", "apache2", "lighttpd", "caddy", "squid", "varnish", "tinyproxy", "ngircd", "icecast2", "nsd", "pdns-recursor",
		"curl", "bind9-dnsutils", "netcat-openbsd",
	}
}
