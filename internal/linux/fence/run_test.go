package fence

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// fakeDevice returns a device of n2 whose agent is testdata/fence_fake under another name.
func fakeDevice(t *testing.T, name string, options map[string]string, secrets string) config.Fence {
	t.Helper()
	dir := t.TempDir()
	device := config.Fence{Node: "n2", Number: 1, Method: 1, Agent: filepath.Join(dir, name), Options: options, Timeout: time.Minute}
	script, err := filepath.Abs("testdata/fence_fake")
	if err == nil {
		err = os.Symlink(script, device.Agent)
	}
	if err == nil && secrets != "" {
		device.Secrets = filepath.Join(dir, "secrets")
		err = os.WriteFile(device.Secrets, []byte(secrets), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}

	return device
}

// TestOnlyExitStatusZeroConfirms runs agents that end in every way.
func TestOnlyExitStatusZeroConfirms(t *testing.T) {
	const off, on, status, failed = levels.FenceActionOff, levels.FenceActionOn, levels.FenceActionStatus, levels.FenceFailed
	switchedOff, maySleep := Result{State: levels.FenceOff, Effect: levels.FenceSwitchedOff}, Result{State: levels.FenceOff, Effect: levels.FenceOffOrSuspended}
	for _, c := range []struct {
		name, agent string
		action      levels.FenceAction
		do          string
		want        Result
	}{
		{"off", "fence_fake", off, "echo 'ERROR: only a warning' >&2", switchedOff},
		{"it was off", "fence_fake", off, `test "$(value action)" = off || exit 2`, maySleep},
		{"it says that it was off", "fence_fake", off, "echo 'Success: Already OFF'", maySleep},
		{"it cannot tell", "fence_blind", off, "true", maySleep},
		{"on", "fence_fake", on, "true", Result{State: levels.FenceOn}},
		{"status on", "fence_fake", status, "true", Result{State: levels.FenceOn}},
		{"status off", "fence_fake", status, "exit 2", Result{State: levels.FenceOff}},
		{"2 is off only for status", "fence_fake", off, "echo Success; exit 2", Result{State: failed, Error: "exit status 2: Success"}},
		{
			"the error line", "fence_fake", status, `echo '2026-01-01 ERROR: no	route' >&2; echo bye >&2; echo "ERROR: use '-h' for usage" >&2; exit 1`,
			Result{State: failed, Error: "exit status 1: no route"},
		},
		{"killed", "fence_fake", off, "kill -9 $$", Result{State: failed, Error: "signal: killed"}},
		{"a child keeps the output open", "fence_fake", off, "(while echo; do sleep 1; done) &", switchedOff},
		{"much output", "fence_fake", off, "yes | head -c 3000000", switchedOff},
		{"no action status", "fence_blind", status, `test "$(value action)" = monitor`, Result{State: levels.FenceReachable}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log strings.Builder
			device := fakeDevice(t, c.agent, map[string]string{"do": c.do}, "")
			if got := Run(t.Context(), Request{device, c.action}, &log); got != c.want || log.Len() > 2*maxOutput {
				t.Errorf("got %+v and %d bytes of output, want %+v", got, log.Len(), c.want)
			}
		})
	}
}

func TestAgentThatHangsOrIsMissingFails(t *testing.T) {
	hanging := fakeDevice(t, "fence_fake", map[string]string{"do": "trap '' TERM; sleep 600"}, "")
	hanging.Timeout = 100 * time.Millisecond
	missing, noSecrets := hanging, hanging
	missing.Agent, noSecrets.Secrets = "fence_no_such", "/nonexistent"
	for want, device := range map[string]config.Fence{
		"no result within 100ms": hanging, "install the package fence-agents-no-such": missing, "create it with mode 0600": noSecrets,
	} {
		got := Run(t.Context(), Request{device, levels.FenceActionOff}, new(strings.Builder))
		if got.State != levels.FenceFailed || !strings.Contains(got.Error, want) {
			t.Errorf("got %+v, want a failure with %q", got, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := Run(ctx, Request{fakeDevice(t, "fence_fake", nil, ""), levels.FenceActionOff}, new(strings.Builder)); got.State != levels.FenceFailed {
		t.Errorf("a canceled run returns %+v, want a failure", got)
	}
}

// TestSecretsReachOnlyTheAgent lets the agent compare the password and print its input.
func TestSecretsReachOnlyTheAgent(t *testing.T) {
	do := `test "$(value password)" = "it's/sec""ret" || exit 9; exit 1`
	device := fakeDevice(t, "fence_fake", map[string]string{"do": do, "plug": " 1"},
		"\uFEFFpassword = \"it's/secret\"\r\nsnmp_priv_passwd = 'xy'")
	var log strings.Builder
	got := Run(t.Context(), Request{device, levels.FenceActionOff}, &log)
	want := "password=[left out]\nplug=\" 1\"\nsnmp_priv_passwd=[left out]\naction=off\n"
	if !strings.HasPrefix(got.Error, "exit status 1") || !strings.HasPrefix(log.String(), "arguments: 0\n") || !strings.HasSuffix(log.String(), want) {
		t.Errorf("got %+v with the output\n%swant exit status 1, no arguments, and at the end\n%s", got, &log, want)
	}
	encoded := `-P 'it'"'"'s/secret' p=it%27s%2Fsecret aXQncy9zZWNyZXQ= 'it\'s/secret'` + "\n> Authorization: Basic dTpw\n"
	want = "-P '[left out]' p=[left out] [left out] '[left out]'\n> Authorization: [left out]\n"
	if got := outputRedactor(t.Context(), metadata{}, map[string]string{"password": "it's/secret"}, nil)(encoded); got != want {
		t.Errorf("redact = %q, want %q", got, want)
	}
}

func TestVerifyComparesOptionsWithMetadata(t *testing.T) {
	type options = map[string]string
	for _, c := range []struct {
		name, agent string
		options     options
		secrets     string
		want        string
	}{
		{"valid", "fence_apc", options{"ipaddr": "b", "power-wait": "0.5", "ssl": "Yes", "auth": "MD5"}, "password = 'x'", ""},
		{"required in the secrets", "fence_apc", nil, "ip = 'b'", ""},
		{"required", "fence_apc", nil, "", "error: AGENT requires the option ip"},
		{"both names", "fence_apc", options{"ip": "b", "ipaddr": "c"}, "", "error: option ipaddr is also set under its other name; keep only ip"},
		{"typo", "fence_apc", options{"ip": "b", "sssl": "1"}, "", `error: AGENT has no option sssl; did you mean "ssl"?`},
		{"Pacemaker", "fence_apc", options{"ip": "b", "pcmk_host_list": "n2"}, "", "error: option pcmk_host_list belongs to Pacemaker"},
		{"boolean", "fence_apc", options{"ip": "b", "ssl": "2"}, "", `error: option ssl: want true or false, got "2"`},
		{"unit", "fence_apc", options{"ip": "b", "power_wait": "2s"}, "", "error: option power_wait: want a number without a unit"},
		{"choice", "fence_apc", options{"ip": "b", "auth": "sha"}, "", "error: option auth: want one of md5, none"},
		{"password as a name", "fence_apc", options{"ip": "b"}, "hunter2 = 'x'", "error: secrets file FILE has an option that AGENT does not know"},
		{"secret value", "fence_apc", options{"ip": "b"}, "auth = 'hunter2'", "error: secrets file FILE: option auth: want one of"},
		{"secrets without quotes", "fence_apc", options{"ip": "b"}, "password=hunter2", "error: secrets file FILE: line 1 is not valid"},
		{"secret action", "fence_apc", options{"ip": "b"}, "action = 'reboot'", "error: secrets file FILE: action selects"},
		{"missing_as_off", "fence_apc", options{"ip": "b", "missing_as_off": "1"}, "", "warning: with missing_as_off"},
		{"delay", "fence_apc", options{"ip": "b", "delay": "15"}, "", "warning: delay only slows"},
		{"missing_as_off is false", "fence_apc", options{"ip": "b", "missing_as_off": "0"}, "", ""},
		{"missing_as_off in the secrets", "fence_apc", options{"ip": "b"}, "missing_as_off = 'yes'", "warning: with missing_as_off"},
		{"delay and the default power_wait", "fence_apc", options{"ip": "b", "delay": "58"}, "", "error: delay and power_wait take 1m0s"},
		{"long power_wait", "fence_apc", options{"ip": "b", "power_wait": "30"}, "", "warning: delay and power_wait take 30s"},
		{"security groups", "fence_aws_vpc_net", options{"ip": "b"}, "", "warning: AGENT changes security groups"},
		{"unknown agent", "fence_own", options{"ip": "b"}, "", "warning: AGENT is not known to stop a node"},
		{"no power switch", "fence_fabric", options{"ip": "b"}, "", "error: AGENT does not switch the power off"},
	} {
		t.Run(c.name, func(t *testing.T) {
			device := fakeDevice(t, c.agent, c.options, c.secrets)
			got := strings.ReplaceAll(verified(t, device, "n1", true), device.Agent, "AGENT")
			if device.Secrets != "" {
				got = strings.ReplaceAll(got, device.Secrets, "FILE")
			}
			if !strings.HasPrefix(got, c.want) || strings.Count(got, "\n") != min(1, len(c.want)) || strings.Contains(got, "hunter2") {
				t.Errorf("got %q, want one finding that begins with %q", got, c.want)
			}
		})
	}
}

// TestSlowAgentHidesNoMistake lets one agent hang. The entry of the other one must be checked, and its own must be named.
func TestSlowAgentHidesNoMistake(t *testing.T) {
	slow, wrong := fakeDevice(t, "fence_slow", nil, ""), fakeDevice(t, "fence_apc", map[string]string{"ip": "b", "sssl": "1"}, "")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	problems, warnings := Verify(ctx, config.Config{Fences: []config.Fence{slow, wrong}}, false)
	if len(problems) != 1 || len(warnings) == 0 || !strings.HasPrefix(warnings[0].Text, "options not checked") {
		t.Errorf("got %v and %v, want the misspelled option and a warning about the slow agent", problems, warnings)
	}
}

// TestAgentWithoutMetadataGetsNoHarmfulFlag also checks that a 0 that may be a number stays.
func TestAgentWithoutMetadataGetsNoHarmfulFlag(t *testing.T) {
	device := config.Fence{Options: map[string]string{"missing-as-off": "0", "ssl_insecure": "false", "plug": "0"}}
	if got := input("off", metadata{}.options(device, nil)); got != "plug=0\nssl=1\naction=off\n" {
		t.Errorf("the agent gets %q", got)
	}
}

// TestBoardOfVirtualMachineMayHideSuspension runs the agent of a board that was off, on each kind of machine.
func TestBoardOfVirtualMachineMayHideSuspension(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(fakeDevice(t, "x", nil, "").Agent, filepath.Join(dir, "systemd-detect-virt")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for virt, want := range map[string]levels.FenceEffect{"": levels.FenceWasOff, "--container --vm": levels.FenceWasOff, "--vm": levels.FenceOffOrSuspended} {
		t.Setenv("MACHINE", virt)
		device := fakeDevice(t, "fence_redfish", map[string]string{"do": "echo 'Success: Already OFF'"}, "")
		if got := Run(t.Context(), Request{device, levels.FenceActionOff}, new(strings.Builder)); got.Effect != want {
			t.Errorf("on the machine %q: %+v, want %s", virt, got, want)
		}
	}
}

func TestOutputLacksOptionsOfAnyName(t *testing.T) {
	options := map[string]string{"ssh_options": "-o hunter2", "ip": "board", "ssl": "true"}
	if got := outputRedactor(t.Context(), metadata{}, options, nil)("ssh board -o hunter2 true"); got != "ssh board [left out] true" {
		t.Errorf("got %q", got)
	}
}

func TestRedactorKnowsEverySecretButNoUserName(t *testing.T) {
	device := fakeDevice(t, "fence_apc", map[string]string{"api-key": "four4", "ip": "board"},
		"username = 'fence'\ncommunity = 'one1'\nhexadecimal_kg = '2222'\nunheard_of = 'th/ree'\nssl = 'true'")
	want := "fence board true -c [left out] -y [left out] [left out] [left out]"
	if got := Redactor(device).Replace("fence board true -c one1 -y 2222 th%2Free four4"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestVerifyRequiresFilesOnlyWhereTheyAreUsed checks a device whose agent and secrets file are missing.
func TestVerifyRequiresFilesOnlyWhereTheyAreUsed(t *testing.T) {
	device := config.Fence{Node: "n2", Number: 1, Agent: "fence_no_such", Secrets: "/nonexistent", Timeout: time.Minute}
	if got := verified(t, device, "n1", true); strings.Count(got, "error: ") != 2 {
		t.Errorf("on the other node: %q, want two errors", got)
	}
	if got := verified(t, device, "n2", true); got != "" {
		t.Errorf("on the node of the device: %q, want nothing", got)
	}
	if got := verified(t, device, "n1", false); !strings.HasPrefix(got, "warning: options not checked") {
		t.Errorf("on another machine: %q, want a warning", got)
	}
}

func verified(t *testing.T, device config.Fence, self levels.NodeID, isNode bool) (lines string) {
	t.Helper()
	problems, warnings := Verify(t.Context(), config.Config{Levels: levelsmachine.DefaultConfig(self), Fences: []config.Fence{device}}, isNode)
	for _, problem := range problems {
		lines += "error: " + problem.Text + "\n"
	}
	for _, warning := range warnings {
		lines += "warning: " + warning.Text + "\n"
	}

	return lines
}
