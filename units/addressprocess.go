package units

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// processDropIn sorts before the drop-ins of administrators, so that theirs override it.
const processDropIn = "0-cssc-address-process.conf"

const addressCommand = names.ProgramDir + "/" + names.AddressProgram

// processSettings turns the oneshot unit of an address into a service whose main process keeps the address.
const processSettings = `# Made by cssc-generator: this address has a process of its own, see cssc-address(8).
[Service]
Type=notify
RemainAfterExit=no
ExecStart=
` + "ExecStart=" + addressCommand + ` $OPTIONS --role=${ROLE} --interface=${INTERFACE} ${ADDRESS}
Environment=` + addressunit.ConnectionsVariable + `=reset
WatchdogSec=2s
WatchdogSignal=SIGKILL
MemorySwapMax=0
LimitMEMLOCK=infinity
CapabilityBoundingSet=CAP_NET_RAW
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK AF_PACKET
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
SystemCallErrorNumber=EPERM
SystemCallFilter=~@clock @cpu-emulation @debug @module @mount @obsolete @raw-io @reboot @swap
`

// processKey matches the settings that supervise, schedule or place a running process.
var processKey = regexp.MustCompile(`^(Type|Restart|RemainAfterExit|Watchdog.*|RuntimeMaxSec|Nice|CPU.*|IO.*|NUMA.*|Allowed.*|` +
	`Memory(Min|Low|High|Max|Limit|SwapMax)|OOM.*|Limit.*|Slice|TimerSlackNSec|NetworkNamespacePath)$`)

// GenerateAddressProcesses renders the drop-ins that give an address a process of its own, if the administrator's drop-ins expect one.
// The keys are paths as in [Generated].
func (i *Installed) GenerateAddressProcesses(addresses []Address) map[string]string {
	files := map[string]string{}
	for _, a := range addresses {
		if !addressunit.IsShared(a.Unit) && i.tree.needsAddressProcess(a.Unit) {
			files[a.Unit+".d/"+processDropIn] = processSettings
		}
	}

	return files
}

// needsAddressProcess reports whether the drop-ins of an address expect a main process. The unit stays as it is written if they also
// need a oneshot service, or if the administrator has replaced the whole unit.
func (t *tree) needsAddressProcess(name string) bool {
	if path, ok := t.path(name); !ok || !strings.HasSuffix(filepath.Dir(path), "/lib/systemd/system") {
		return false
	}
	isExpected := false
	commands := []string{""} // that of the template
	for _, path := range t.unitPaths(name)[1:] {
		for _, option := range t.read(path) {
			switch {
			case option.Section != "Service":
			case option.Name == "Type" && option.Value == "oneshot":
				return false
			case option.Name == "ExecStart" && option.Value == "":
				commands = nil
			case option.Name == "ExecStart":
				isExpected = true
				commands = append(commands, option.Value)
			case expectsProcess(option):
				isExpected = true
			}
		}
	}

	return isExpected && len(commands) <= 1 && !slices.ContainsFunc(commands, t.requestsAddress)
}

func expectsProcess(option *unit.UnitOption) bool {
	return processKey.MatchString(option.Name) || addressunit.NamesMainProcess(option.Value)
}

// requestsAddress reports whether a command, or a script that it names, runs "cssc-address --start".
func (t *tree) requestsAddress(command string) bool {
	return addressunit.HasStartOption(command) || slices.ContainsFunc(strings.Fields(command), func(word string) bool {
		path := strings.Trim(word, `-@+!:"'`)

		return filepath.IsAbs(path) && addressunit.HasStartOption(readScript(filepath.Join(t.root, path)))
	})
}

// readScript returns the text of a file, or "" if it is no text.
func readScript(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxUnitFileSize {
		return ""
	}
	text, _ := os.ReadFile(path)
	if slices.Contains(text, 0) {
		return ""
	}

	return string(text)
}
