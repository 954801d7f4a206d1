package compare

import (
	"context"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cssc-ha/cssc/integration/lab"
)

// setUpLimit bounds each wait before the steps.
const setUpLimit = time.Minute

//go:embed files
var builtIn embed.FS

// network has clients, a gateway, and an address that follows the master.
type network struct {
	iface, bridge, prefix string
	// home is the index of the server that has the address at first. An active-active pair lists each network for both.
	home int
}

// secondGroup is the group that prefers n2.
const secondGroup = "second"

func (n network) address() string { return fmt.Sprint(n.prefix, 100+n.home) }
func (n network) gateway() string { return n.prefix + "253" }

func clusterNetwork() network { return network{lab.First.Interface(), "br0", "192.0.2.", 0} }
func clientNetwork() network  { return network{lab.ClientInterface, lab.ClientBridge, "198.51.100.", 0} }

func (s *Scenario) clientNetworks() []network {
	all := map[string][]network{"one": {clusterNetwork()}, "separate": {clientNetwork()}, "both": {clientNetwork(), clusterNetwork()}}[s.networks]
	for _, n := range all {
		if n.home = 1; s.spared != "" {
			all = append(all, n)
		}
	}

	return all
}

// site is the machines on which one system plays a row.
type site struct {
	t       lab.TB
	row     Row
	system  string
	manager manager
	lab     *lab.Lab
	servers []*lab.Node
	witness *lab.Node // or nil
	boards  []*lab.Board
	// networks have clients. The first one is what steps call "clients".
	networks []network
}

// newSite returns when n1 serves.
func newSite(t lab.TB, row Row, system string) *site {
	t.Helper()
	s := &site{t: t, row: row, system: system, manager: row.managerOf(system), lab: lab.New(t), networks: row.clientNetworks()}
	s.addMachines()
	s.lab.HostAddress(t)
	for _, n := range s.networks {
		s.inNetwork("", "ip", "address", "replace", n.gateway()+"/24", "dev", n.bridge)
	}
	s.manager.configure(s)
	for _, node := range s.servers {
		node.RunInRoot(s.t, row.files["setup"])
	}
	t.Cleanup(func() { s.lab.LogJournals(t) })
	s.manager.start(s)
	lab.Eventually(t, setUpLimit, "the address on n1", s.isOnFirst)
	lab.Eventually(t, setUpLimit, "the last address", func() error { return s.isAtHome(s.networks[len(s.networks)-1]) })

	return s
}

// withoutServices undoes what the packages have enabled.
const withoutServices = `cd /etc/systemd/system/multi-user.target.wants
rm -f nginx.service haproxy.service redis-server.service mariadb.service keepalived.service corosync.service pacemaker.service
`

func (s *site) addMachines() {
	tree, err := s.manager.tree()
	if err != nil {
		s.t.Fatalf("build cssc: %v", err)
	}
	add := func(name string) *lab.Node {
		node := s.lab.Node(s.t, lab.NodeConfig{
			Name: name, Suite: lab.Trixie, Extra: lab.WithRivals, Tree: tree, ClientNetwork: s.row.networks != "one",
			StateDisk: s.row.has("disk") && name != "w",
		})
		node.RunInRoot(s.t, withoutServices)

		return node
	}
	s.servers = []*lab.Node{add("n1"), add("n2")}
	switch s.row.Cluster {
	case three:
		s.servers = append(s.servers, add("n3"))
	case witnessed:
		s.witness = add("w")
	case fenced:
		for _, node := range s.servers {
			s.boards = append(s.boards, node.NewBoard(s.t))
			node.SetBoardPassword(s.t, lab.BoardPassword)
		}
	}
	for _, node := range s.servers {
		node.RunInRoot(s.t, "rm /etc/nginx/sites-enabled/default; truncate -s 100k /srv/download")
		node.WriteFiles(s.t, builtInFiles("server"))
		node.WriteFiles(s.t, s.row.files)
		s.enable(node, "web@9000")
	}
	s.shareData()
}

// shareData creates the databases' folders on the disk that all servers have.
func (s *site) shareData() {
	for _, v := range s.row.services {
		if v.isDatabase() {
			folder := map[string]string{redisUnit: "redis", mariaDBUnit: "mysql"}[v.unit]
			s.inNetwork("", "cp", "-a", "--sparse=always", s.servers[0].Root()+"/var/lib/"+folder, s.lab.Shared())
		}
	}
}

// startReader cuts the power of all machines, and boots one that runs only the database.
func (s *site) startReader(v service) *lab.Node {
	for _, node := range s.lab.Nodes() {
		node.Machine().Kill()
	}
	reader := s.lab.Node(s.t, lab.NodeConfig{Name: fmt.Sprint("reader", len(s.lab.Nodes())), Suite: lab.Trixie, Extra: lab.WithRivals})
	reader.RunInRoot(s.t, withoutServices+"rm /etc/nginx/sites-enabled/default")
	reader.WriteFiles(s.t, builtInFiles("server"))
	const format = "/etc/redis/redis.conf" // it says which file has the data
	reader.WriteFile(s.t, format, s.servers[0].ReadFile(s.t, format))
	s.enable(reader, v.fullName())
	s.boot(reader)

	return reader
}

func builtInFiles(name string) map[string]string {
	text, _ := builtIn.ReadFile("files/" + name + ".txtar") // it is part of the program
	files := map[string]string{}
	for _, file := range txtar.Parse(text).Files {
		files[file.Name] = string(file.Data)
	}

	return files
}

// enable is "systemctl enable", without its slow detour to the init scripts.
func (s *site) enable(node *lab.Node, units ...string) {
	node.RunInRoot(s.t, "SYSTEMCTL_SKIP_SYSV=1 systemctl -q enable "+strings.Join(units, " "))
}

// inNetwork runs a program of the host in the lab's network.
func (s *site) inNetwork(input string, argv ...string) {
	command := s.lab.Command(context.Background(), argv...)
	command.Stdin = strings.NewReader(input)
	if output, err := command.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", strings.Join(argv, " "), err, output)
	}
}

// boot does not wait for the end of the boot, which a slow service would delay.
func (s *site) boot(nodes ...*lab.Node) {
	for _, node := range nodes {
		node.PowerOn(s.t)
	}
}

// await repeats a script until it succeeds.
func (s *site) await(node *lab.Node, script string) {
	lab.Eventually(s.t, setUpLimit, "set-up of "+node.Name, func() error {
		output, code, err := node.Exec("sh", "-c", script)
		if err == nil && code != 0 {
			<-time.After(400 * time.Millisecond) // other rows need the processor
			err = fmt.Errorf("status %d: %s", code, output)
		}

		return err
	})
}

// runs reports whether the unit has a process, or another process accepts connections on the service's port.
func (s *site) runs(node *lab.Node, v service) bool {
	if !node.Running() {
		return false
	}
	if has := hasProcess(node, v.fullName()); has || v.port == 0 {
		return has
	}
	socket, err := s.lab.DialTCP(fmt.Sprintf("%s:%d", node.Address, v.port), interval/10)

	return err == nil && socket.Close() == nil
}

// hasProcess includes the groups below that of the unit, in which containers and hung processes are.
func hasProcess(node *lab.Node, unit string) bool {
	for _, slice := range []string{"*.slice", "*.slice/*.slice"} {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/root/sys/fs/cgroup/%s/%s/cgroup.events", node.PID(), slice, unit))
		for _, file := range files {
			if events, _ := os.ReadFile(file); strings.Contains(string(events), "populated 1") { // the unit may just have ended
				return true
			}
		}
	}

	return false
}

func (s *site) isOnFirst() error { return s.isAtHome(s.networks[0]) }

func (s *site) isAtHome(n network) error {
	for i, node := range s.servers {
		if has := node.HasAddress(n.address()); has != (i == n.home) {
			return fmt.Errorf("%s has it: %t", node.Name, has)
		}
	}

	return nil
}
