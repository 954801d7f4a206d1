//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// storeUnit saves what a client writes into /run/store/in, and closes the file. It saves /run/store/unsaved when it stops. Its log and
// its PID file are beside the data. A read finds the end of the pipe if the last client still had it open.
const storeUnit = `[Service]
StateDirectory=store
RuntimeDirectory=store
WorkingDirectory=/var/lib/store
ExecStartPre=/usr/bin/mkfifo /run/store/in
ExecStart=/bin/sh -c 'exec 3>>store.log; echo up >&3; echo 1 >store.pid; while :; do read -r row </run/store/in && echo $$row >>rows; done'
ExecStopPost=-/bin/cp /run/store/unsaved /var/lib/store/dump
`

func newStoreCluster(t *testing.T, config lab.ClusterConfig) (*harness.Cluster, harness.Roles) {
	c := harness.NewStoppedCluster(t, config, harness.CalmLease)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/store.service", storeUnit)
	}
	c.Boot(t)
	roles := c.WaitStable()
	c.WaitVotes(roles.Master)

	return c, roles
}

// TestServiceStaysWithItsData
//
// Goal: no node serves without a row that the service has saved, until the operator allows it.
// Method: a switchover before the first row, one that a save at the stop undoes, a power cut, and each end of the hold.
func TestServiceStaysWithItsData(t *testing.T) {
	t.Parallel()
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 3})
	harness.Shell(t, roles.Master, "mkdir /var/lib/store; echo 1 >/var/lib/store/shipped")
	c.Expect(roles.Master, 0, "cssc service add store --yes")
	c.Expect(roles.Master, 0, "chmod 600 /var/lib/store/shipped; cssc switchover --yes")
	roles = c.WaitStable()
	master, other := roles.Master, roles.Vice

	c.Expect(master, 1, "echo 1 >/run/store/unsaved; cssc switchover --yes", "/var/lib/store/dump")
	harness.AwaitSuccess(t, master, "systemctl is-active store")
	c.WaitCheck(6, "store.service has written /var/lib/store/dump, which is only on "+master.Name)
	c.Expect(master, 4, "cssc switchover --yes")

	c.Fault("the power of %s fails", master.Name)
	master.PowerCut(t)
	harness.AwaitOutput(t, other, "the data is on "+master.Name, "sh", "-c", "cssc status | tr -s ' \n' ' '")
	c.SleepLeases(2)
	for _, node := range c.Without(master) {
		harness.Shell(t, node, "! systemctl is-active store")
	}
	c.Boot(t, master)
	harness.AwaitSuccess(t, master, "systemctl is-active store")
	c.WaitStable()

	before := harness.MainPIDs(t, master, "store.service")
	c.Expect(other, 0, "cssc service add store --data disposable --yes")
	c.WaitCheck(0, "")
	if after := harness.MainPIDs(t, master, "store.service"); after != before {
		t.Errorf("the key data has restarted the service: process %s, before %s", after, before)
	}
	c.Expect(other, 0, "cssc service add store --data '' --yes")
	harness.Shell(t, master, "echo 2 >/run/store/in")
	c.WaitCheck(6, "/var/lib/store/rows")
	c.Expect(master, 0, "cssc insync delete files:store --yes")
	c.WaitCheck(0, "")
	c.Expect(master, 0, "cssc switchover --yes")
}

// TestFileLeftOnACutOffMasterIsNamed
//
// Goal: every node names a file that the next master lacks, until the service has it again.
// Method: the service saves its first file when a cut stops it. Its node loses power before it is back.
func TestFileLeftOnACutOffMasterIsNamed(t *testing.T) {
	t.Parallel()
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 3, More: "[[service]]\nunit = \"store\"\n"})
	former := roles.Master
	harness.AwaitSuccess(t, former, "echo 1 >/run/store/unsaved")
	c.Isolate(t, former)
	harness.AwaitSuccess(t, roles.Vice, "systemctl is-active store")
	harness.AwaitSuccess(t, former, "grep /var/lib/store/dump /var/lib/cssc/unreported.json")
	former.PowerCut(t)
	c.HealNetwork()
	c.Boot(t, former)
	c.WaitCheck(6, "store.service wrote /var/lib/store/dump on "+former.Name+" just before a failover")
	harness.Shell(t, roles.Vice, "! test -e /var/lib/store/dump")

	c.WaitStable()
	c.Expect(roles.Vice, 0, "cssc switchover --yes --to "+former.Name)
	c.WaitCheck(6, "/var/lib/store/dump, which is only on "+former.Name)
	c.Expect(former, 0, "cssc service add store --data disposable --yes")
	c.WaitCheck(0, "")
}

// TestOptionalServiceStaysDownWithoutItsData
//
// Goal: the files of an optional service prevent no switchover, and it runs only on the node that has them.
func TestOptionalServiceStaysDownWithoutItsData(t *testing.T) {
	t.Parallel()
	const entries = "[[service]]\nunit = \"store\"\n[[component]]\nname = \"store.service\"\non_failure = \"continue\"\n"
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 2, More: entries})
	harness.Shell(t, roles.Master, "echo 1 >/run/store/in")
	harness.AwaitSuccess(t, roles.Master, "test -s /var/lib/store/rows")
	c.Expect(roles.Master, 0, "cssc switchover --yes")
	c.WaitStable()
	harness.Shell(t, roles.Vice, "! systemctl is-active store")
	harness.AwaitOutput(t, roles.Vice, "only on "+roles.Master.Name, "sh", "-c", "cssc status | tr -s ' \n' ' '")
	c.Expect(roles.Vice, 0, "cssc switchover --yes")
	harness.Shell(t, roles.Master, "systemctl is-active store")
}

// TestOpenFileIsRefusedAndHeld has a service that keeps its file open, in a folder that its unit does not name.
func TestOpenFileIsRefusedAndHeld(t *testing.T) {
	t.Parallel()
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 2})
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/open.service",
			"[Service]\nExecStart=/bin/sh -c 'exec 3>>/srv/table; echo 1 >&3; exec sleep infinity'\n")
	}
	harness.Shell(t, roles.Vice, "systemctl daemon-reload; systemctl start open")
	harness.AwaitSuccess(t, roles.Vice, "test -s /srv/table")
	c.Expect(roles.Master, 4, "cssc service add open --yes", "/srv/table", "--data")
	harness.Shell(t, roles.Vice, "systemctl stop open")
	c.Expect(roles.Master, 0, "cssc service add open --yes")
	c.WaitCheck(6, "open.service has written /srv/table")
	c.Expect(roles.Master, 0, "cssc service add open --role all --yes", "/srv/table")
	c.WaitCheck(0, "")
	c.Expect(roles.Master, 0, "cssc service add open --role master --data replicated --yes")
	c.WaitCheck(0, "")
}

// TestAvailablePairWaitsForItsData cuts the power of a master whose probe is proven, after the service has saved a row.
func TestAvailablePairWaitsForItsData(t *testing.T) {
	t.Parallel()
	const entries = "[[address]]\nip = \"" + harness.SharedAddress + "/24\"\n[[service]]\nunit = \"store\"\n"
	cluster := lab.NewCluster(t, lab.ClusterConfig{Size: 2, Mastership: "two_node = \"available\"\nlease = \"3s\"\n", More: entries})
	c := &harness.Cluster{Cluster: cluster, T: t, Lease: harness.CalmLease}
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/store.service", storeUnit)
	}
	c.Boot(t)
	c.WaitCheck(0, "")
	master, vice := c.Members()[0], c.Members()[1]
	if _, code, _ := master.Exec("systemctl", "is-active", "store"); code != 0 {
		master, vice = vice, master
	}
	harness.Shell(t, master, "echo 1 >/run/store/in")
	c.WaitCheck(6, "/var/lib/store/rows")
	master.PowerCut(t)
	harness.AwaitOutput(t, vice, "the data is on "+master.Name, "sh", "-c", "cssc status | tr -s ' \n' ' '")
	c.SleepLeases(4)
	harness.Shell(t, vice, "! systemctl is-active store")
	c.Boot(t, master)
	harness.AwaitSuccess(t, master, "systemctl is-active store")
	harness.AwaitSuccess(t, master, "cssc service add store --data disposable --yes")
	c.WaitCheck(0, "")
}

// TestUsersFileCountsOnlyForShortChildren
//
// Goal: a web server that replaces a worker is not held for a user's mail, and a server that saves by a child of that user is.
// Method: one service of root does both on request. Each switchover begins with a whole look at its files.
func TestUsersFileCountsOnlyForShortChildren(t *testing.T) {
	t.Parallel()
	const server = `sleep infinity & worker=$!
while :; do
	read -r request </run/server/in || continue
	case $request in
	reload) kill $worker; wait $worker; sleep infinity & worker=$! ;;
	save) setpriv --reuid 4711 sh -c 'echo 1 >/var/mail/drop/saved' ;;
	esac
	echo >/run/server/done
done`
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 2})
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/server.bash", server)
		node.WriteFile(t, "/etc/systemd/system/server.service",
			"[Service]\nRuntimeDirectory=server\nExecStartPre=/usr/bin/mkfifo /run/server/in\nExecStart=/bin/bash /etc/server.bash\n")
		harness.Shell(t, node, "systemctl daemon-reload; install -d -m 1777 /var/mail/drop")
	}
	ask := func(node *lab.Node, request string) {
		harness.AwaitSuccess(t, node, "test -p /run/server/in")
		harness.Shell(t, node, "echo "+request+" >/run/server/in")
		harness.AwaitSuccess(t, node, "rm /run/server/done")
	}
	c.Expect(roles.Master, 0, "cssc service add server --yes")
	c.SleepLeases(2)
	harness.Shell(t, roles.Master, "setpriv --reuid 4711 sh -c 'echo 1 >/var/mail/drop/foreign'")
	ask(roles.Master, "reload")
	c.SleepLeases(2)
	c.Expect(roles.Master, 0, "cssc switchover --yes")
	roles = c.WaitStable()
	ask(roles.Master, "save")
	c.WaitCheck(6, "server.service has written /var/mail/drop/saved")
}

// TestEachWayOfWritingIsSeen has one service for each way to write that leaves no file open, and one client of a container engine.
func TestEachWayOfWritingIsSeen(t *testing.T) {
	t.Parallel()
	const setUp = `install -o games -m 644 /etc/hostname /srv/disk.img
		install -m 4755 /bin/bash /usr/local/bin/mailer
		install -d -m 1777 /var/mail/drop
		mkdir -p /opt/shop /var/lib/docker/volumes/conf/_data /srv/root
		mkfifo -m 666 /run/image /run/mail /run/volume
		systemctl daemon-reload`
	onRequest := func(shell, name, command string) string {
		return "ExecStart=" + shell + " -c 'while :; do read -r x </run/" + name + " || continue; " + command + "; done'\n"
	}
	const deliver = `/usr/local/bin/mailer -pc "setpriv --reuid 4712 cp /etc/hostname /var/mail/drop/bob"`
	services := map[string]string{
		"image": "User=games\n" + onRequest("/bin/sh", "image", "echo 1 1<>/srv/disk.img"),
		"mail":  "User=daemon\n" + onRequest("/usr/local/bin/mailer", "mail", deliver),
		"shop":  "WorkingDirectory=/opt/shop\nExecStart=sleep infinity\n",
	}
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 2})
	for _, node := range c.Members() {
		for name, text := range services {
			node.WriteFile(t, "/etc/systemd/system/"+name+".service", "[Service]\n"+text)
		}
		harness.Shell(t, node, setUp)
	}
	master := roles.Master
	c.Expect(master, 0, "cssc service add shop.slice --level 1 --yes")
	harness.Shell(t, master, `systemd-run --slice shop.slice -p RootDirectory=/srv/root -p MountAPIVFS=yes \
		-p BindReadOnlyPaths='/usr /lib -/lib64 /run/volume' -p BindPaths=/var/lib/docker/volumes/conf/_data:/etc/hole \
		/usr/bin/sh -c 'read -r x </run/volume; echo 1 >/etc/hole/db; exec /usr/bin/sleep infinity'`)
	for name := range services {
		c.Expect(master, 0, "cssc service add "+name+" --yes")
	}
	c.SleepLeases(2)
	c.WaitCheck(0, "")
	harness.Shell(t, master, "echo new >/opt/shop/compose.yaml; for name in image mail volume; do echo >/run/$name; done")
	c.WaitCheck(6, "image.service has written /srv/disk.img")
	c.WaitCheck(6, "mail.service has written /var/mail/drop/bob")
	c.WaitCheck(6, "shop.slice has written /var/lib/docker/volumes/conf/_data/db")
	c.Expect(master, 0, "! cssc status | grep compose.yaml")
	for name := range services {
		c.Expect(master, 0, "cssc service add "+name+" --data disposable --yes")
	}
	c.WaitCheck(0, "")
}

// TestMoveOfTheFilesEndsTheHold leaves the old copy where it was, with one more file that the stop has saved.
// The new storage is a mount unit of the master.
func TestMoveOfTheFilesEndsTheHold(t *testing.T) {
	t.Parallel()
	c, roles := newStoreCluster(t, lab.ClusterConfig{Size: 2})
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/sbin/mount.labfs", // the shared folder itself is a tmpfs
			"#!/bin/sh\nexec mount -t overlay -o lowerdir=$1/lower,upperdir=$1/upper,workdir=$1/work disk $2\n")
		node.WriteFile(t, "/etc/systemd/system/srv-data.mount", "[Mount]\nWhat=/lab/disk\nWhere=/srv/data\nType=labfs\n")
		harness.Shell(t, node, "mkdir -p /lab/disk/lower /lab/disk/upper /lab/disk/work && systemctl daemon-reload")
	}
	master := roles.Master
	c.Expect(master, 0, "cssc service add srv-data.mount --level 0 --yes && cssc service add store --yes")
	harness.Shell(t, master, "echo 1 >/run/store/in")
	c.WaitCheck(6, "/var/lib/store/rows")
	for _, node := range c.Members() {
		harness.Shell(t, node, "sed -i 's|^WorkingDirectory=.*|WorkingDirectory=/srv/data|' /etc/systemd/system/store.service; systemctl daemon-reload")
	}
	c.Expect(master, 0, "echo 2 >/run/store/unsaved; cssc service stop store && cp /var/lib/store/* /srv/data && cssc service start store")
	c.WaitCheck(0, "")
	c.Expect(master, 0, "cssc switchover --yes")
	harness.Shell(t, roles.Vice, "systemctl is-active store && grep 1 /srv/data/rows")
}
