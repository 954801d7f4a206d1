package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

const firstPort = 7788

func (c *config) addFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&c.Mount, "mount", "", "the `DIRECTORY` on which the master mounts the file system")
	flags.StringVar(&c.Options, "options", "", "the mount options")
	flags.StringVar((*string)(&c.Peer), "peer", "", "the `NODE` with the other copy, if more than two are eligible")
	flags.Var(&c.Group, "group", "the group whose master mounts it")
	_ = command.MarkFlagRequired("mount") // the flag exists
}

// newDisk has the arguments of setup.
type newDisk struct {
	config
	storage

	ends      ends
	mayFormat bool
}

// ends has the arguments for the link.
type ends struct {
	address, peerAddress string
	port                 uint16
}

func (e *ends) addFlags(flags *pflag.FlagSet, defaultPort string) {
	flags.StringVar(&e.address, "address", "", "the `IP` address of this node for replication (default: that in the cluster)")
	flags.StringVar(&e.peerAddress, "peer-address", "", "the same `IP` of the other node")
	flags.Uint16Var(&e.port, "port", 0, "the TCP port on both nodes (default: "+defaultPort+")")
}

func setupCommand() *cobra.Command {
	var d newDisk
	command := &cobra.Command{
		Use: "setup NAME DEVICE", Short: "Replicate a device of this node, which must be the master", Args: cobra.ExactArgs(2),
		RunE: withSession(func(ctx context.Context, s *session, args []string) (err error) {
			if d.Name, err = parseName(args[0]); err != nil {
				return err
			}
			d.device = args[1]
			d.Mount = cleanPath(d.Mount)
			d.Group = s.group

			return s.setUp(ctx, &d)
		}),
	}
	d.config.addFlags(command)
	d.storage.addFlags(command.Flags())
	d.ends.addFlags(command.Flags(), "7788 plus the number of the DRBD device")
	command.Flags().BoolVar(&d.mayFormat, "format", false, "make a new ext4 file system")

	return command
}

func cleanPath(path string) string { return cmp.Or(strings.TrimRight(path, "/"), path) }

func (s *session) setUp(ctx context.Context, d *newDisk) error {
	err := cmp.Or(d.Group.CheckSole(ctx, d.Name.component()), s.requireMaster(), s.choosePeer(&d.config), checkInstallable(ctx, &d.config))
	if err != nil {
		return err
	}
	isRepeated, err := isSetUp(ctx, &d.config, d.device)
	if err != nil {
		return err
	}
	if !isRepeated {
		if err = s.create(ctx, d); err != nil {
			return err
		}
	}
	if err = s.install(ctx, &d.config); err != nil {
		return err
	}
	text, err := s.token(ctx, d.config)
	if err == nil {
		s.say("%s is mounted on %s. No other node can be master until it has a copy. On %s, run:", d.Name, d.Mount, d.Peer)
		replicated.SayJoin(s.command, "cssc-drbd join DEVICE", text)
		s.say("Keep the token secret. To print it again: cssc-drbd token %s", d.Name)
	}

	return err
}

// isSetUp reports whether the same command has already prepared the device. A repetition must not touch it.
func isSetUp(ctx context.Context, c *config, device string) (bool, error) {
	if !mayExist(c.Name.configPath()) {
		return false, nil
	}
	old, err := loadConfig(c.Name.String())
	if err != nil {
		return false, err
	}
	r, err := loadResource(ctx, c.Name)
	if err == nil && (old != *c || device != "" && !isSameDevice(device, r.device)) {
		err = fmt.Errorf("the disk %s is already set up here, with %s on %s; see replace and remove in cssc-drbd(8)", c.Name, r.device, old.Mount)
	}

	return true, err
}

func (s *session) create(ctx context.Context, d *newDisk) error {
	if err := s.checkFirst(ctx, &d.config); err != nil {
		return err
	}
	if err := d.checkContent(ctx); err != nil {
		return err
	}
	if err := d.makeMountPoint(); err != nil {
		return err
	}
	l, err := s.newLink(ctx, d)
	if err != nil {
		return err
	}
	r, err := define(ctx, d.Name, l, &d.storage)
	if err != nil {
		return err
	}
	if err = d.prepare(ctx, r); err == nil {
		err = s.createSet(ctx, d.Name)
	}
	if err != nil {
		ctx = context.WithoutCancel(ctx)

		return errors.Join(err, execute(ctx, drbdsetup("down", d.Name.String()), drbdadm("wipe-md", "--force", d.Name.String())),
			atomicfile.Remove(d.Name.resourcePath()))
	}

	return nil
}

func (d *newDisk) prepare(ctx context.Context, r *resource) error {
	if err := d.initialize(ctx, d.Name, !d.mayFormat); err != nil {
		return err
	}
	if err := r.attach(ctx); err != nil {
		return err
	}
	if err := r.withPermit(ctx, drbdsetup("primary", strconv.Itoa(r.minor), "--force")); err != nil || !d.mayFormat {
		return err
	}

	return execute(ctx, []string{"mkfs.ext4", "-q", devicePath(r.minor)})
}

// checkFirst refuses a second origin of the same disk.
func (s *session) checkFirst(ctx context.Context, c *config) error {
	members, err := s.client.InSync(ctx, c.Name.component())
	if err == nil && len(lists.Except(members, s.status.Node)) > 0 {
		err = fmt.Errorf("the cluster already has a disk %s; see: cssc insync list", c.Name)
	}

	return err
}

func (s *session) createSet(ctx context.Context, name diskName) error {
	return replicated.CreateSet(ctx, s.client, s.status, name.component())
}

func (d *newDisk) checkContent(ctx context.Context) error {
	data, room, err := d.examine(ctx)
	if err != nil {
		return err
	}

	return d.judge(data, room)
}

// judge refuses to destroy data without both flags, and to keep what DRBD's metadata could damage.
func (d *newDisk) judge(data content, room int64) error {
	const instead = "add --metadata DEVICE, or enlarge the device"
	switch {
	case d.mayFormat:
		return d.checkDisposable(d.device, data)
	case data.kind == "":
		return fmt.Errorf("%s is empty; to make a file system, add --format", d.device)
	case strings.Contains(data.kind, "drbd"):
		return fmt.Errorf("%s belongs to a DRBD resource; use cssc-drbd adopt, or destroy it with --format --overwrite", d.device)
	case data.fileSystemSize <= 0:
		return fmt.Errorf("%s holds %s, but only ext4 and XFS can be kept; to destroy it, add --format --overwrite", d.device, data.kind)
	case data.fileSystemSize <= room:
		return nil
	case data.kind == "xfs":
		return fmt.Errorf("the file system on %s leaves no room for DRBD's metadata; %s", d.device, instead)
	default:
		return fmt.Errorf("the file system on %s leaves no room for DRBD's metadata; %s, or run: e2fsck -f %[1]s && resize2fs %[1]s %[3]dK",
			d.device, instead, room>>10)
	}
}

func (s *session) newLink(ctx context.Context, d *newDisk) (*link, error) {
	l := &link{Algorithm: "sha256", Secret: rand.Text()}
	defined, _ := output(ctx, drbdadm("sh-minor", "all")...) // it fails without resources
	for slices.Contains(strings.Fields(defined), strconv.Itoa(l.Minor)) || mayExist(rootDir+devicePath(l.Minor)) {
		l.Minor++
	}

	return l, s.resolve(ctx, l, &d.ends, d.Peer, uint16(firstPort+l.Minor))
}

// resolve sets the two ends of the link.
func (s *session) resolve(ctx context.Context, l *link, e *ends, peer levels.NodeID, defaultPort uint16) error {
	hosts := replicated.HostsOf(s.status)
	port := cmp.Or(e.port, defaultPort)
	resolve := func(host string) (netip.AddrPort, error) {
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("the address for replication: %w", err)
		}

		return netip.AddrPortFrom(addresses[0].Unmap(), port), nil
	}
	if (e.address == "") != (e.peerAddress == "") {
		return errors.New("give both --address and --peer-address, or neither")
	}
	var localErr, remoteErr error
	l.Local, localErr = resolve(cmp.Or(e.address, hosts[string(s.status.Node)].Name))
	l.Remote, remoteErr = resolve(cmp.Or(e.peerAddress, hosts[string(peer)].Name))

	return cmp.Or(localErr, remoteErr)
}

// define writes DRBD's configuration of a new resource. It replaces only a file that an interrupted command has left.
func define(ctx context.Context, name diskName, l *link, s *storage) (*resource, error) {
	old, _ := os.ReadFile(name.resourcePath())
	if !strings.HasPrefix(string(old), writtenBy) && (len(old) > 0 || execute(ctx, drbdadm("dump", name.String())) == nil) {
		return nil, fmt.Errorf("DRBD already has a resource or a file for %s; choose another name, or use: cssc-drbd adopt", name)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", l.Local.String())
	if err != nil {
		return nil, fmt.Errorf("this node cannot replicate at %s: %w", l.Local, err)
	}
	cluster, loadErr := activeconfig.Load(rootDir+names.RunDir, rootDir+names.ConfigDir)
	host, hostErr := os.Hostname()
	if err = errors.Join(listener.Close(), loadErr, hostErr); err != nil {
		return nil, err
	}
	if err = writeFile(name.resourcePath(), l.definition(name, host, s, cluster.Mastership.Lease), privateMode); err != nil {
		return nil, err
	}
	r, err := loadResource(ctx, name)
	if err != nil {
		return nil, errors.Join(err, atomicfile.Remove(name.resourcePath()))
	}

	return r, nil
}

func joinCommand() *cobra.Command {
	var target storage
	var text string
	command := &cobra.Command{
		Use: "join DEVICE", Short: "Keep the second copy on a device of this node", Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			t, err := decodeToken(replicated.GivenToken(command, text))
			if err != nil {
				return err
			}
			target.device = args[0]

			return inGroup(command, t.Group, func(ctx context.Context, s *session) error { return s.join(ctx, &t, &target) })
		},
	}
	target.addFlags(command.Flags())
	command.Flags().StringVar(&text, "token", "", "the token that setup has printed (default or -: read it from standard input)")

	return command
}

func (s *session) join(ctx context.Context, t *token, target *storage) error {
	if t.Node != s.status.Node {
		return fmt.Errorf("the token is for the node %q, and this is %s", t.Node, s.status.Node)
	}
	if err := checkInstallable(ctx, &t.config); err != nil {
		return err
	}
	isRepeated, err := isSetUp(ctx, &t.config, target.device)
	if err != nil {
		return err
	}
	if !isRepeated {
		if err = cmp.Or(s.checkDispensable(ctx, &t.config), target.checkTarget(ctx, t.Size)); err != nil {
			return err
		}
		if err = t.makeMountPoint(); err != nil {
			return err
		}
		if _, err = define(ctx, t.Name, &t.link, target); err != nil {
			return err
		}
		if err = target.initialize(ctx, t.Name, false); err != nil {
			return err
		}
	}

	return s.install(ctx, &t.config)
}

var errMember = errors.New("this node is in the in-sync set, so its copy must stay")

// checkDispensable lets the master confirm that the peer has every write, and that nobody counts on this node.
func (s *session) checkDispensable(ctx context.Context, c *config) error {
	members, err := s.client.InSync(ctx, c.Name.component())
	switch set := setOf(members, s.status.Node, c.Peer); {
	case err != nil:
		return err
	case set.HasSelf:
		return fmt.Errorf("%w; see: cssc insync list", errMember)
	case !set.HasPeer:
		return fmt.Errorf("%s has no disk %s in this cluster; see: cssc insync list", c.Peer, c.Name)
	default:
		return nil
	}
}
