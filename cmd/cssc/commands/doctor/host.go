package doctor

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/freespace"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// readHost reads the state of the operating system from systemd, logind and files, and the time limits of the members.
// The address of this node identifies its network interface. It starts nothing.
func readHost(ctx context.Context, members []levels.MemberView, address, group string) (checks.Host, checks.Fact[[]checks.Member]) {
	ctx, cancel := context.WithTimeout(ctx, 2*cli.SystemTimeout)
	defer cancel()
	system := cli.ConnectSystemd(ctx)
	host := checks.Host{
		PersistentJournal: cli.Exists("/var/log/journal"),
		StateSpace:        checks.FactOf(freespace.Of(names.StateDir)), RunSpace: checks.FactOf(freespace.Of(names.RunDir)),
		Standalone: cli.Exists(filepath.Join(names.StateDir, "standalone")), StandaloneBoot: cli.IsStandaloneBoot(names.RunDir),
		MTU: mtuOf(address),
	}
	_, listErr := os.ReadDir(names.StateDir)
	host.IsStateHidden = os.IsPermission(listErr)
	host.Damaged, _ = filepath.Glob(filepath.Join(names.DirOf(group, names.StateDir), "*.damaged-*"))
	host.Targets = cli.Exists("/run/systemd/generator/" + names.ReadyTarget)
	enforce, _ := os.ReadFile("/sys/fs/selinux/enforce")
	host.SELinux = string(enforce) == "1"
	const policy = "/dbus-1/system.d/" + names.Bus + ".conf"
	host.BusPolicy = cli.Exists("/usr/share"+policy) || cli.Exists("/etc"+policy)
	host.PolkitActions = cli.Exists(names.PolkitPolicy)
	// The first request waits for the bus. If it fails, the others are skipped.
	first, done := context.WithTimeout(ctx, cli.SystemTimeout/2)
	defer done()
	manager, err := system.ManagerProperties(first)
	if err != nil {
		host.MarkUnknown(err.Error())

		return host, checks.Fact[[]checks.Member]{Why: host.Window.Why}
	}
	host.Systemd = checks.FactOf(systemdVersion(manager.Text("Version")))
	host.HardwareWatchdog.Value = manager.Span("RuntimeWatchdogUSec")
	host.Virtualization = manager.Text("Virtualization")
	host.Window = checks.FactOf(system.InhibitDelay(ctx))
	host.Delayers, _ = system.Delayers(ctx) // Window has the failure
	host.Blockers, _ = system.Inhibitors(ctx)
	host.StopTimeout = checks.FactOf(system.StopTimeout(ctx, names.LeaveUnit))
	host.Synchronized = checks.FactOf(system.ClockSynchronized(ctx))
	host.Polkit = checks.FactOf(system.Activatable(ctx, "org.freedesktop.PolicyKit1"))
	host.Enabled = map[string]checks.Fact[string]{}
	for _, unit := range []string{names.AgentUnit, names.LeaveUnit, names.StandaloneUnit} {
		host.Enabled[unit] = checks.FactOf(system.EnabledState(ctx, unit))
	}
	firewall, err := system.UnitProperties(ctx, "firewalld.service")
	host.Firewalld = checks.FactOf(firewall.Text("ActiveState") == "active", err)
	agent, err := system.UnitProperties(ctx, names.AgentUnit)
	host.AgentWatchdog = checks.FactOf(agent.Span("WatchdogUSec"), err)
	if err == nil && agent.Text("ActiveState") != "active" {
		host.AgentWatchdog.Why = checks.NoAgent // systemd shows the time only after a start
	}
	guard, err := system.UnitProperties(ctx, names.UnitOf(group, names.GuardUnit))
	host.GuardWatchdog = checks.FactOf(guard.Span("WatchdogUSec"), err)
	host.GuardActive = checks.FactOf(guard.Text("ActiveState"), err)

	return host, memberLimits(ctx, system, members)
}

// memberLimits reads the time limits of the members, with one entry per target.
func memberLimits(ctx context.Context, system *units.System, members []levels.MemberView) checks.Fact[[]checks.Member] {
	var limits []checks.Member
	read := map[string]units.Properties{}
	for _, member := range lists.Head(members, cli.MaxMembers) {
		properties, known := read[member.Unit]
		if !known {
			var err error
			if properties, err = system.UnitProperties(ctx, member.Unit); err != nil {
				return checks.Fact[[]checks.Member]{Value: limits, Why: err.Error()}
			}
			read[member.Unit] = properties
		}
		limits = append(limits, checks.Member{
			Name: member.Unit, Target: member.Target,
			Start: properties.Span("TimeoutStartUSec"), Stop: properties.Span("TimeoutStopUSec"),
			Job: shorter(properties.Span("JobTimeoutUSec"), properties.Span("JobRunningTimeoutUSec")),
		})
	}

	return checks.Fact[[]checks.Member]{Value: limits}
}

// shorter returns the shorter of two limits; 0 = none.
func shorter(one, other time.Duration) time.Duration {
	if one == 0 || (other != 0 && other < one) {
		return other
	}

	return one
}

// systemdVersion returns the major version in a text such as "257.8-1~deb13u1".
func systemdVersion(text string) (int, error) {
	var number int
	if _, err := fmt.Sscanf(text, "%d", &number); err != nil {
		return 0, fmt.Errorf("cannot parse the systemd version %q", text)
	}

	return number, nil
}

// mtuOf returns the MTU of the interface that has the address.
func mtuOf(address string) checks.Fact[int] {
	wanted, err := netip.ParseAddrPort(address)
	if err != nil {
		return checks.Fact[int]{Why: fmt.Sprintf("this node's address %q is not an IP address", address)}
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return checks.Fact[int]{Why: err.Error()}
	}
	if link := findLink(interfaces, wanted.Addr().Unmap()); link.Interface != "" {
		return checks.Fact[int]{Value: link.MTU}
	}

	return checks.Fact[int]{Why: fmt.Sprintf("no interface has the address %s", wanted.Addr())}
}

// linkFacts describes the interfaces of a node with several networks. It omits a first address that is a host name.
func linkFacts(c *config.Config) ([]checks.Link, error) {
	self, _ := setup.OwnEntry(c)
	if len(self.MoreAddresses.List()) == 0 {
		return nil, nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var links []checks.Link
	for i, text := range self.Addresses() {
		if address, err := netip.ParseAddrPort(text); err == nil {
			link := findLink(interfaces, address.Addr())
			link.Network = i + 1
			link.IP = address.Addr().String()
			links = append(links, link)
		}
	}

	return links, nil
}

func findLink(interfaces []net.Interface, ip netip.Addr) checks.Link {
	for _, card := range interfaces {
		addresses, _ := card.Addrs() // an interface without readable addresses is skipped
		for _, address := range addresses {
			if prefix, _ := netip.ParsePrefix(address.String()); prefix.Addr() == ip {
				return checks.Link{
					Interface: card.Name, Subnet: prefix.Masked().String(), MTU: card.MTU,
					IsUp: card.Flags&net.FlagUp != 0, HasCarrier: card.Flags&net.FlagRunning != 0,
				}
			}
		}
	}

	return checks.Link{}
}
