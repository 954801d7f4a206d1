//go:build integration

package fence

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

const devicePassword = "Hunter2Secret"

// machine is what a mock of a device switches. Its state is a file, which scripts can read too: on, off or suspended.
type machine struct {
	t   *testing.T
	dir string
}

func newMachine(t *testing.T) machine {
	t.Helper()
	m := machine{t, t.TempDir()}
	m.set("on")
	m.write("secrets", "password = '"+devicePassword+"'")

	return m
}

func (m machine) write(name, text string) string {
	path := filepath.Join(m.dir, name)
	// Another process writes, because a fork of this one could keep a script open for writing.
	writer := exec.Command("install", "-m", "700", "/dev/stdin", path)
	if writer.Stdin = strings.NewReader(text); writer.Run() != nil {
		m.t.Errorf("cannot write %s", path)
	}

	return path
}

func (m machine) set(state string) { m.write("state", state) }

func (m machine) state() string {
	text, _ := os.ReadFile(filepath.Join(m.dir, "state"))

	return strings.TrimSpace(string(text))
}

// entry loads a [[fence]] entry with the options, given as TOML.
func (m machine) entry(agent, options string) config.Fence {
	m.t.Helper()
	c, err := config.Check(m.dir, twoNodes+fmt.Sprintf("[[fence]]\nnode = \"n2\"\nagent = %q\ntimeout = \"2m\"\nsecrets = \"%s/secrets\"\n"+
		"options = { ip = \"127.0.0.1\", username = \"fence\", power_wait = 0.0, %s }\n", agent, m.dir, options))
	if err != nil {
		m.t.Fatal(err)
	}

	return c.Fences[0]
}

// expect runs an action, and checks its result, the state of the machine, and that the log has no password.
func (m machine) expect(device config.Fence, action levels.FenceAction, want levels.FenceState, state string) (Result, string) {
	m.t.Helper()
	var output strings.Builder
	got := Run(m.t.Context(), Request{device, action}, &output)
	if got.State != want || m.state() != state || strings.Contains(output.String()+got.Error, devicePassword) {
		m.t.Fatalf("%s with %v: %+v, the machine is %s; want %s, %s and no password\n%s", action, device.Options, got, m.state(), want, state, &output)
	}

	return got, output.String()
}

// cycle switches the machine off and on. It then finds the machine in a state that the device calls off.
func (m machine) cycle(device config.Fence, dormant string) {
	m.t.Helper()
	m.expect(device, levels.FenceActionStatus, levels.FenceOn, "on")
	if got, _ := m.expect(device, levels.FenceActionOff, levels.FenceOff, "off"); got.Effect != levels.FenceSwitchedOff {
		m.t.Errorf("the power-off of a running machine has the effect %q", got.Effect)
	}
	m.expect(device, levels.FenceActionOn, levels.FenceOn, "on")
	m.set(dormant)
	want := levels.FenceOffOrSuspended
	if dormant == "off" && !isVirtualMachine(m.t.Context()) {
		want = levels.FenceWasOff
	}
	if got, _ := m.expect(device, levels.FenceActionOff, levels.FenceOff, dormant); got.Effect != want {
		m.t.Errorf("the power-off of a machine that is %s has the effect %q, want %q", dormant, got.Effect, want)
	}
	m.set("on")
}

// serve returns the option for the port of an HTTPS server, whose certificate no client trusts.
func (m machine) serve(handle func(*http.Request) any) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, hasLogin := r.BasicAuth(); hasLogin && password != devicePassword {
			w.WriteHeader(http.StatusUnauthorized)
		} else if err := json.NewEncoder(w).Encode(handle(r)); err != nil {
			m.t.Log(err)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	m.t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())

	return "ipport = " + port
}

type object = map[string]any

func TestRealAgentOfRedfish(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	port := m.serve(func(r *http.Request) any {
		var reset struct{ ResetType string }
		if json.NewDecoder(r.Body).Decode(&reset) == nil {
			m.set(map[string]string{"On": "on", "ForceOff": "off"}[reset.ResetType])
		}

		return object{
			"PowerState": map[string]string{"on": "On", "off": "Off"}[m.state()],
			"Actions":    object{"#ComputerSystem.Reset": object{"target": "/reset"}},
		}
	}) + `, systems_uri = "/system", verbose = true`
	m.cycle(m.entry("fence_redfish", port+", ssl_insecure = true"), "off")
	strict := m.entry("fence_redfish", port+", ssl_insecure = false")
	if _, output := m.expect(strict, levels.FenceActionOff, levels.FenceFailed, "on"); !strings.Contains(output, "CERTIFICATE_VERIFY_FAILED") {
		t.Errorf("it has failed, but not for the certificate:\n%s", output)
	}
}

func TestRealAgentOfVMware(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	port := m.serve(func(r *http.Request) any {
		switch name := r.URL.Query().Get("filter.names"); {
		case name == "slow":
			time.Sleep(6 * time.Second) // the agent's own limit is 5 s

			fallthrough
		case name == "1.10":
			state := map[string]string{"on": "POWERED_ON", "off": "POWERED_OFF", "suspended": "SUSPENDED"}[m.state()]

			return object{"value": []object{{"vm": "vm-1", "power_state": state}}}
		case strings.Contains(r.URL.Path, "/vm-1/power/"):
			m.set(map[string]string{"start": "on", "stop": "off"}[filepath.Base(r.URL.Path)])
		}

		return object{"value": ""}
	}) + ", verbose = true"
	m.cycle(m.entry("fence_vmware_rest", port+", ssl_insecure = true, plug = 1.10"), "suspended")
	m.expect(m.entry("fence_vmware_rest", port+`, ssl_insecure = true, plug = "slow"`), levels.FenceActionStatus, levels.FenceOn, "on")
	own := m.entry("fence_vmware_rest", port+`, ssl_insecure = true, plug = "slow", shell_timeout = 1`)
	m.expect(own, levels.FenceActionStatus, levels.FenceFailed, "on")
	late := m.entry("fence_vmware_rest", port+", ssl_insecure = true, plug = 1.10, delay = 120")
	m.expect(late, levels.FenceActionStatus, levels.FenceFailed, "on")
	strict := m.entry("fence_vmware_rest", port+", ssl_insecure = false, plug = 1.10")
	if _, output := m.expect(strict, levels.FenceActionOff, levels.FenceFailed, "on"); !strings.Contains(output, "certificate") {
		t.Errorf("it has failed, but not for the certificate:\n%s", output)
	}
}

// TestRealAgentOfLibvirt replaces ssh by a shell with a virsh that knows the domain n2.
func TestRealAgentOfLibvirt(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.write("virsh", `#!/bin/sh
test "$2" = n2 || { echo "error: failed to get domain '$2'"; exit 1; }
case $1 in
domstate) test "$(cat state)" = on && echo running || echo 'shut off' ;;
destroy) echo off >state ;;
start) echo on >state ;;
esac
`)
	ssh := fmt.Sprintf("verbose = true, quiet = true, use_sudo = false, ssh_path = %q", m.write("ssh", fmt.Sprintf(`#!/bin/sh
cd %s; printf 'password: '; read -r password; test "$password" = %s || exit 255
PATH=$PWD:$PATH PS1='[EXPECT]# ' exec dash -i
`, m.dir, devicePassword)))
	m.cycle(m.entry("fence_virsh", ssh+`, plug = "n2"`), "suspended")
	m.expect(m.entry("fence_virsh", ssh+`, plug = "migrated", missing_as_off = false`), levels.FenceActionOff, levels.FenceFailed, "on")
	m.expect(m.entry("fence_virsh", ssh+`, plug = "migrated", missing_as_off = true`), levels.FenceActionOff, levels.FenceOff, "on")

	scripted := m.entry("fence_virsh", ssh+fmt.Sprintf(`, plug = "n2", password_script = %q`, m.write("print", "#!/bin/sh\necho "+devicePassword)))
	scripted.Secrets = ""
	if _, output := m.expect(scripted, levels.FenceActionStatus, levels.FenceOn, "on"); !strings.Contains(output, "Sent: [left out]") {
		t.Errorf("the log lacks the login:\n%s", output)
	}

	m.write("virsh", "#!/bin/sh\necho 'sudo: a password is required'\n")
	m.expect(m.entry("fence_virsh", ssh+`, plug = "n2"`), levels.FenceActionOff, levels.FenceFailed, "on")
}

func TestRealAgentOfIPMI(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	free, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free.LocalAddr().String())
	_ = free.Close()
	power := m.write("power", "#!/bin/sh\ncd "+m.dir+`
case "$*" in
*'get power') test "$(cat state)" = on && echo power:1 || echo power:0 ;;
*'set power 0') echo off >state ;;
*'set power 1') echo on >state ;;
esac
`)
	board := exec.CommandContext(t.Context(), "ipmi_sim", "-n", "-s", m.dir, "-c", m.write("lan.conf", fmt.Sprintf(`name "board"
set_working_mc 0x20
startlan 1
  addr 127.0.0.1 %s
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control %q
user 2 true "fence" %q admin 10 md5
`, port, power, devicePassword)), "-f", m.write("commands", "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n"))
	if err := board.Start(); err != nil { // ipmitool repeats its first request until the board listens
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = board.Wait() })
	options := "verbose = true, cipher = 3, ipport = " + port
	m.cycle(m.entry("fence_ipmilan", options+", lanplus = true"), "off")
}
