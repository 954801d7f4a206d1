//go:build integration && trials

package pages_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const (
	databasesPage = "docs/mariadb-redis.md"
	// databaseLimit allows for a recovery of InnoDB, or a second election of Sentinel, on a busy machine.
	databaseLimit = 7 * time.Minute
	shopAccount   = `mariadb -e "create user shop identified by 'shop'; grant all on shop.* to shop"`
	shopClient    = "mariadb --connect-timeout 3 -h " + harness.SharedAddress + " -ushop -pshop -Nse "
)

// databaseSite is a cluster with Debian's MariaDB and Redis. Its clients use the virtual IP.
type databaseSite struct {
	*lab.Cluster

	t      *testing.T
	stores []dataStore
	items  []string // those that the stores have acknowledged
}

// dataStore has the commands of a client. write adds the item $1, also if repeated, and read prints all items.
type dataStore struct{ write, read string }

func mariaDBStore() dataStore {
	return dataStore{write: shopClient + `"insert into shop.orders values ('$1')"`, read: shopClient + "'select item from shop.orders'"}
}

// redisStore waits for the replicas, because the page does not promise a write that they lack.
func redisStore(password string, replicas int) dataStore {
	client := "timeout 10 redis-cli --no-auth-warning -h " + harness.SharedAddress + " -a " + strings.TrimSpace(password)

	return dataStore{
		write: fmt.Sprintf(`printf 'sadd items %%s\nwait %d 5000\n' $1 | %s | xargs | grep -x '[01] [%[1]d-2]'`, replicas, client),
		read:  client + " -e smembers items",
	}
}

// newDatabaseSite boots three nodes, on which only the given ones of the installed servers are enabled.
func newDatabaseSite(t *testing.T, suite string, witnesses []string, servers ...string) *databaseSite {
	t.Helper()
	s := &databaseSite{t: t, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Suite: suite, Extra: lab.WithMariaDBRedis, Witnesses: witnesses, Mastership: "lease = '6s'\n",
	})}
	for _, node := range s.Members() {
		for _, server := range []string{"mariadb", "redis-server", "redis-sentinel"} {
			if !slices.Contains(servers, server) || slices.Contains(witnesses, node.Name) {
				node.RunInRoot(t, "rm /etc/systemd/system/multi-user.target.wants/"+server+".service")
			}
		}
	}
	s.Boot(t)
	s.awaitHealth()

	return s
}

// section returns a reader that skips the installation, because the lab has no uplink.
func (s *databaseSite) section(page, heading string, replacements ...string) *manual.Reader {
	return manual.OpenSection(s.t, s.Lab, page, heading, append(replacements, "apt-get install -y", "dpkg-query --show")...)
}

func (s *databaseSite) running() []*lab.Node {
	return slices.DeleteFunc(s.Members(), func(node *lab.Node) bool { return !node.Running() })
}

// await repeats a script until it succeeds, and returns its output.
func (s *databaseSite) await(node *lab.Node, script string, args ...string) (output string) {
	s.t.Helper()
	lab.Eventually(s.t, databaseLimit, script+" on "+node.Name, func() (err error) {
		var code int
		if output, code, err = node.Exec(append([]string{"sh", "-c", script, "sh"}, args...)...); err == nil && code != 0 {
			err = fmt.Errorf("status %d: %s", code, output)
		}

		return err
	})

	return output
}

func (s *databaseSite) awaitHealth() {
	s.t.Helper()
	for _, node := range s.Members() {
		s.await(node, "cssc status --check")
	}
}

// master returns the node that has the virtual IP.
func (s *databaseSite) master() (master *lab.Node) {
	s.t.Helper()
	lab.Eventually(s.t, databaseLimit, "a node with the virtual IP", func() error {
		for _, master = range s.running() {
			if master.HasAddress(harness.SharedAddress) {
				return nil
			}
		}

		return os.ErrNotExist
	})

	return master
}

// writeAndRead writes one more item to each store, and then requires all items.
func (s *databaseSite) writeAndRead(item string) {
	s.t.Helper()
	begin, client := time.Now(), s.running()[0]
	s.items = append(s.items, item)
	for _, store := range s.stores {
		s.await(client, store.write, item)
		got := strings.Fields(s.await(client, store.read))
		if slices.ContainsFunc(s.items, func(item string) bool { return !slices.Contains(got, item) }) {
			s.t.Fatalf("%s: got %q, want %q", store.read, got, s.items)
		}
	}
	s.t.Logf("%s: %s serves all items after %v", item, s.master().Name, time.Since(begin).Round(time.Second))
}

// cutMaster returns the former master, which stays off.
func (s *databaseSite) cutMaster() *lab.Node {
	s.t.Helper()
	master := s.master()
	master.PowerCut(s.t)
	s.writeAndRead("after-power-cut")

	return master
}

func (s *databaseSite) shutDown(flags ...string) {
	s.t.Helper()
	nodes := s.running()
	s.master().Background(s.t, append([]string{"cssc", "shutdown", "--all", "--poweroff", "--yes"}, flags...)...)
	for _, node := range nodes {
		node.WaitExitWithin(s.t, databaseLimit)
	}
}

func onEachSuite(t *testing.T, test func(t *testing.T, suite string)) {
	t.Helper()
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) { test(t, suite) })
	}
}

// TestTrialMariaDBAndRedisOnADisk
//
// Goal: the MariaDB of docs/drbd.md and the Redis of the page keep their data through a power cut and a shutdown of all nodes.
// Method: a container has no DRBD, so a bind mount of a folder that the nodes share stands in for the disk. A power cut keeps the page
// cache here, so the test cannot see a missing fsync. integration/drbd tests the disk itself.
func TestTrialMariaDBAndRedisOnADisk(t *testing.T) {
	t.Parallel()
	onEachSuite(t, func(t *testing.T, suite string) {
		s := newDatabaseSite(t, suite, []string{"n3"}, "mariadb", "redis-server")
		n1 := s.Member(t, "n1")
		for _, node := range s.Members()[:2] {
			node.WriteFile(t, "/etc/systemd/system/srv-data.mount", "[Mount]\nWhat=/lab/disk\nWhere=/srv/data\nOptions=bind\n")
			harness.Shell(t, node, "mkdir -p /lab/disk; systemctl daemon-reload")
		}
		harness.Shell(t, n1, "cssc service add srv-data.mount --level 0 --yes; findmnt /srv/data || cssc switchover --yes")
		s.section("docs/drbd.md", "The service").TypeRest()
		s.section(databasesPage, "On a replicated disk").TypeRest()
		harness.Shell(t, n1, shopAccount)
		s.section("docs/drbd.md", "Test it").TypeRest()

		config, err := os.ReadFile(filepath.Join(s.Shared(), "disk/redis/cluster.conf"))
		if err != nil {
			t.Fatal(err)
		}
		_, password, _ := strings.Cut(string(config), "requirepass ")
		s.stores = []dataStore{mariaDBStore(), redisStore(password, 0)}
		s.writeAndRead("first")
		s.Boot(t, s.cutMaster())
		s.awaitHealth()
		s.shutDown()
		s.Boot(t)
		s.writeAndRead("after-shutdown")
		s.awaitHealth()
	})
}

// TestTrialGalera
//
// Goal: the page's Galera loses no row in a power cut of the master, and starts after a shutdown as the page says.
// Method: the first master stays off until the others have shut down, so that it has old data at the start.
func TestTrialGalera(t *testing.T) {
	t.Parallel()
	const section, restart = "MariaDB with Galera", "Start Galera after a shutdown"
	onEachSuite(t, func(t *testing.T, suite string) {
		s := newDatabaseSite(t, suite, nil, "mariadb")
		s.section(databasesPage, section, "highest#", "n1#").TypeUntil(restart)
		harness.Shell(t, s.master(), shopAccount+`; mariadb -e 'create database shop; create table shop.orders (item text)'
			mariadb -e 'create table shop.old (item text) engine MyISAM' 2>&1 | grep 'ERROR.*Galera'`)
		s.stores = []dataStore{mariaDBStore()}
		s.writeAndRead("first")
		s.blockDonor()
		s.cutMaster()

		s.shutDown("--force")
		for _, node := range s.Members() {
			node.PowerOn(t)
		}
		reader := s.section(databasesPage, section, "highest#", s.highestGaleraNode().Name+"#")
		reader.SkipUntil(restart)
		reader.TypeRest()
		s.writeAndRead("after-shutdown")
		s.awaitHealth()

		s.CutPower(t, s.Members()...)
		s.Boot(t)
		s.writeAndRead("after-blackout")
		s.awaitHealth()
	})
}

// blockDonor lets the master's server do what the donor of a full copy does, until a client has written through the address.
func (s *databaseSite) blockDonor() {
	s.t.Helper()
	donor := s.master()
	harness.Shell(s.t, donor, `systemd-run --unit donor mariadb -e 'flush tables with read lock; do sleep(600)'`)
	s.await(donor, `mariadb -e 'show status like "wsrep_local_state_comment"' | grep Donor`)
	s.await(donor, "! ip address | grep -F "+harness.SharedAddress)
	s.writeAndRead("beside-the-donor")
	harness.Shell(s.t, donor, "systemctl stop donor")
	s.awaitHealth()
}

// highestGaleraNode compares the positions as the page's reader does, when each server has given up or waits for the others.
func (s *databaseSite) highestGaleraNode() (highest *lab.Node) {
	s.t.Helper()
	best := -1
	for _, node := range s.Members() {
		s.await(node, "systemctl is-failed mariadb || ss -ltn | grep :4567")
	}
	for _, node := range s.Members() {
		node.Run(s.t, "sh", "-c", strings.TrimPrefix(manual.Line(s.t, databasesPage, "systemctl kill"), "all# "))
		output := strings.TrimSpace(node.Run(s.t, "galera_recovery"))
		position, err := strconv.Atoi(output[strings.LastIndex(output, ":")+1:])
		if err != nil {
			s.t.Fatalf("the position of %s in %q: %v", node.Name, output, err)
		}
		s.t.Logf("%s has the position %d", node.Name, position)
		if position > best {
			best, highest = position, node
		}
	}

	return highest
}

// TestTrialSentinel
//
// Goal: the virtual IP follows Redis's master. The keys that a replica has survive the setup, a crash of the master's Redis, a power
// cut, a planned stop, and a shutdown of all nodes.
// Method: after the crash, a write waits for a replica, so the replica has copied the restarted master by then.
func TestTrialSentinel(t *testing.T) {
	t.Parallel()
	onEachSuite(t, func(t *testing.T, suite string) {
		s := newDatabaseSite(t, suite, nil, "redis-server", "redis-sentinel")
		n1 := s.Member(t, "n1")
		harness.Shell(t, n1, "redis-cli sadd items before-setup")
		s.section(databasesPage, "Redis with Sentinel").TypeRest()
		s.stores, s.items = []dataStore{redisStore(n1.ReadFile(t, "/etc/redis.pass"), 1)}, []string{"before-setup"}
		s.awaitSentinels()
		s.writeAndRead("first")
		s.loseSuccessors()

		s.master().Signal(t, "redis-server", "KILL")
		s.writeAndRead("after-crash")
		s.awaitSentinels()
		s.Boot(t, s.cutMaster())
		s.awaitSentinels()

		master := s.master()
		harness.Shell(t, master, "systemctl stop redis-server")
		s.writeAndRead("after-stop")
		harness.Shell(t, master, "systemctl start redis-server")
		s.awaitSentinels()

		s.shutDown()
		s.Boot(t)
		s.writeAndRead("after-shutdown")
		s.awaitSentinels()
	})
}

// loseSuccessors requires that the status names a missing replica or Sentinel, and a master that refuses writes.
func (s *databaseSite) loseSuccessors() {
	s.t.Helper()
	master := s.master()
	others := slices.DeleteFunc(s.running(), func(node *lab.Node) bool { return node == master })
	for _, step := range []struct {
		node        *lab.Node
		unit, fault string
	}{
		{others[0], "redis-sentinel", others[0].Name + ".*check sentinel fails"},
		{others[0], "redis-server", others[0].Name + ".*check redis fails"},
		{others[1], "redis-server", master.Name + ".*check redis-master fails"},
	} {
		harness.Shell(s.t, step.node, "systemctl stop "+step.unit)
		s.await(master, "! cssc status --check >/run/status && grep '^attention.*"+step.fault+"' /run/status")
	}
	for _, node := range others {
		harness.Shell(s.t, node, "systemctl start redis-server redis-sentinel")
	}
	s.awaitSentinels()
}

// awaitSentinels waits until a failover is possible: the master has both replicas, and each Sentinel knows all servers.
func (s *databaseSite) awaitSentinels() {
	s.t.Helper()
	const client = "REDISCLI_AUTH=$(cat /etc/redis.pass) timeout 10 redis-cli "
	for _, node := range s.Members() {
		s.await(node, client+"-p 26379 info sentinel | grep 'status=ok.*slaves=2,sentinels=3'")
		s.await(node, "test $("+client+"-h "+harness.SharedAddress+" info replication | grep -c state=online) = 2")
	}
	s.awaitHealth()
}
