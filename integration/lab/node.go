package lab

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/godbus/dbus/v5"
)

// NodeConfig describes a node to create.
type NodeConfig struct {
	// IPv6 gives the node only an address of that family.
	IPv6 bool
	// Name is the host name, unique in the lab; by default "n1", "n2", ….
	Name string
	// Suite is the operating system; by default Bookworm.
	Suite string
	// Extra is installed in addition to the base system; by default Bare.
	Extra Extra
	// Tree is a folder, such as that of [InstallTree], whose files the node has without a copy. It must outlast the lab.
	Tree string
	// DBusDaemon selects dbus-daemon on every suite. [FirstRelease] cannot be operated under dbus-broker.
	DBusDaemon bool
	// StateDisk puts /var/lib/cssc on a file system that can be slow, full or frozen.
	StateDisk bool
	// Volume is a folder that is on a block device of its own, which can be slow or stall.
	Volume string
	// ClientNetwork connects the node to a second network, by [ClientInterface].
	ClientNetwork bool
	// SecondNetwork connects the node to a second network between the nodes, [Second].
	SecondNetwork Family
	// Containers allows the system calls with which runc and crun give a container its device rules and its session keyring.
	Containers bool
}

// Node is a container with its own systemd.
type Node struct {
	Name  string
	Suite string
	// Address is the node's address in the lab's network.
	Address string
	// ClientAddress is the node's address in the client network, or empty.
	ClientAddress string
	// SecondAddress is the node's address in the network [Second], or empty.
	SecondAddress string

	network string // the prefix length of the address, and flags
	lab     *Lab
	machine string // unique on the machine; names the network link
	folder  string
	layers  string // the options of the root's overlay
	group   string
	disk    *stateDisk // or nil
	volume  *stateDisk // with the file behind the block device, or nil
	vm      *VM        // or nil

	hasContainers bool

	mutex        sync.Mutex
	run          *nodeBoot // nil before the first boot
	isCarrierCut bool

	busMutex sync.Mutex
	busConn  *dbus.Conn // to the node's bus, or nil
	busOf    int        // the PID 1 to which busConn belongs
}

// Node creates a node and does not boot it.
func (l *Lab) Node(t TB, config NodeConfig) *Node {
	t.Helper()
	node, err := l.MakeNode(context.Background(), config)
	if err != nil {
		t.Fatalf("make node %q: %v", config.Name, err)
	}

	return node
}

// MakeNode is Node without a test.
func (l *Lab) MakeNode(ctx context.Context, config NodeConfig) (*Node, error) {
	config.Suite = cmp.Or(forcedSuite(), config.Suite, Bookworm)
	base, err := Prepare(ctx, config.Suite, config.Extra)
	if err != nil {
		return nil, err
	}
	if config.Tree != "" {
		base = config.Tree + ":" + base
	}
	node := l.addNode(config)
	if err := node.build(base); err != nil {
		return nil, err
	}
	if config.StateDisk {
		if err := node.mountStateDisk(); err != nil {
			return nil, fmt.Errorf("state disk: %w", err)
		}
	}
	if config.Volume != "" {
		if err := node.mountVolume(ctx, config.Volume); err != nil {
			return nil, fmt.Errorf("volume: %w", err)
		}
	}
	if config.ClientNetwork {
		if err := l.buildClientNetwork(ctx); err != nil {
			return nil, fmt.Errorf("client network: %w", err)
		}
	}
	if config.SecondNetwork != 0 {
		if err := node.buildSecondNetwork(ctx, config.SecondNetwork); err != nil {
			return nil, fmt.Errorf("second network: %w", err)
		}
	}
	if config.DBusDaemon {
		// Both are installed, and this alias selects dbus-broker.
		return node, os.RemoveAll(filepath.Join(node.Root(), "etc/systemd/system/dbus.service"))
	}

	return node, nil
}

func (l *Lab) addNode(config NodeConfig) *Node {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	number := len(l.nodes) + 1
	if config.Name == "" {
		config.Name = fmt.Sprintf("n%d", number)
	}
	node := &Node{
		Name: config.Name, Suite: config.Suite, Address: fmt.Sprintf("192.0.2.%d", number), network: "/24",
		lab: l, machine: fmt.Sprintf("%sn%d", l.name, number),
		folder: filepath.Join(l.folder, config.Name),
		group:  filepath.Join(l.groups, config.Name),

		hasContainers: config.Containers,
	}
	if config.IPv6 {
		node.Address, node.network = fmt.Sprintf("2001:db8::%d", number), "/64 nodad"
	}
	if config.ClientNetwork {
		node.ClientAddress = fmt.Sprintf("198.51.100.%d", number)
	}
	node.SecondAddress = config.SecondNetwork.address(number)
	l.nodes = append(l.nodes, node)

	return node
}

func (n *Node) build(base string) error {
	upper, work := filepath.Join(n.folder, "upper"), filepath.Join(n.folder, "work")
	for _, folder := range []string{upper, work, n.Root(), n.group} {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return err
		}
	}
	n.layers = fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", base, upper, work)
	if err := syscall.Mount("overlay", n.Root(), "overlay", 0, n.layers); err != nil {
		return fmt.Errorf("mount overlay on %s: %w", n.Root(), err)
	}

	return n.configure()
}

// configure writes the node's identity, and masks units that only slow its boot.
func (n *Node) configure() error {
	id := sha256.Sum256([]byte(n.machine))
	files := map[string]string{
		"etc/hostname":   n.Name + "\n",
		"etc/hosts":      "127.0.0.1 localhost\n" + n.Address + " " + n.Name + "\n",
		"etc/machine-id": hex.EncodeToString(id[:16]) + "\n",
		"etc/systemd/system/lab-network.service": "[Unit]\nDefaultDependencies=no\nBefore=network-pre.target\n" +
			"[Service]\nType=oneshot\nRemainAfterExit=yes\n" +
			"ExecStart=/bin/ip addr add " + n.Address + n.network + " dev host0\nExecStart=/bin/ip link set host0 up\n",
	}
	if n.ClientAddress != "" {
		files["etc/systemd/system/lab-network.service"] += fmt.Sprintf(
			"ExecStart=/bin/ip addr add %s/24 dev %[2]s\nExecStart=/bin/ip link set %[2]s up\n", n.ClientAddress, ClientInterface)
	}
	var all error
	for path, text := range files {
		all = errors.Join(all, os.WriteFile(filepath.Join(n.Root(), path), []byte(text), 0o644))
	}
	for _, folder := range []string{"var/log/journal", "etc/systemd/system/sysinit.target.wants"} {
		all = errors.Join(all, os.MkdirAll(filepath.Join(n.Root(), folder), 0o755))
	}
	units := filepath.Join(n.Root(), "etc/systemd/system")
	all = errors.Join(all, os.Symlink("../lab-network.service", filepath.Join(units, "sysinit.target.wants/lab-network.service")))
	for _, unit := range slowUnits() {
		path := filepath.Join(units, unit)
		_ = os.Remove(path)
		all = errors.Join(all, os.Symlink("/dev/null", path))
	}

	return all
}

func slowUnits() []string {
	return []string{
		"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer",
		"e2scrub_reap.service", "fstrim.timer", "systemd-pstore.service", "ldconfig.service",
		"systemd-journal-catalog-update.service", "console-getty.service", "getty@tty1.service",
		"systemd-networkd.service", "systemd-networkd.socket", "dev-hugepages.mount",
	}
}

// Root returns the host's path of the node's root folder. It lacks /run and /tmp of a running node; see
// WriteFile.
func (n *Node) Root() string { return filepath.Join(n.folder, "root") }

// Port returns the name of the bridge port to which an interface of the node is connected, for rules in the lab's network.
func (n *Node) Port(iface string) string {
	return map[string]string{First.Interface(): n.link(), Second.Interface(): n.port(Second), ClientInterface: n.clientLink()}[iface]
}

// HasAddress asks the node's kernel for an IPv4 address. It also answers while the node's processes do not.
func (n *Node) HasAddress(address string) bool {
	if !n.Running() {
		return false
	}
	table, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/fib_trie", n.PID())) // the node may just have ended

	return strings.Contains(string(table), "-- "+address+"\n")
}

// link returns the name of the node's port on the lab's bridge.
func (n *Node) link() string { return "vb-" + n.machine }
