//go:build integration

package lab_test

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

func bootNode(t *testing.T, l *lab.Lab, config lab.NodeConfig) *lab.Node {
	n := l.Node(t, config)
	n.Boot(t)

	return n
}

// waitOutput waits until the output of a script contains the text.
func waitOutput(t *testing.T, n *lab.Node, script, want string) {
	t.Helper()
	lab.Eventually(t, time.Minute, fmt.Sprintf("%q from %q", want, script), func() error {
		output, _, err := n.Exec("bash", "-c", script)
		if err == nil && !strings.Contains(output, want) {
			err = errors.New(output)
		}

		return err
	})
}

// TestPowerCutIsSilent holds a connection on each network. Both are still established when the server has booted again.
func TestPowerCutIsSilent(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	client, server := bootNode(t, l, lab.NodeConfig{ClientNetwork: true}), bootNode(t, l, lab.NodeConfig{ClientNetwork: true})
	server.Run(t, "systemd-run", "systemd-socket-activate", "--listen=7000", "--accept", "sleep", "infinity")
	waitOutput(t, server, "ss -Hltn", ":7000")
	for _, address := range []string{server.Address, server.ClientAddress} {
		client.Run(t, "systemd-run", "bash", "-c", "cat </dev/tcp/"+address+"/7000")
	}
	waitOutput(t, server, "pgrep -c sleep", "2")
	server.PowerCut(t)
	server.Boot(t)
	waitOutput(t, client, ": </dev/tcp/"+server.Address+"/7000", "refused")
	if got := client.Run(t, "ss", "-Htn"); strings.Count(got, "ESTAB") != 2 {
		t.Errorf("connections after the power cut:\n%swant two established ones", got)
	}
}

// TestCarrierLossAffectsOnlyClients also checks that the loss outlasts a boot.
func TestCarrierLossAffectsOnlyClients(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	n, host := bootNode(t, l, lab.NodeConfig{Suite: lab.Trixie, ClientNetwork: true}), l.HostAddress(t)
	connect := func(address string) string { return "timeout 1 bash -c ': </dev/tcp/" + address + "/9'" }
	waitOutput(t, n, connect(lab.ClientHostAddress), "refused")
	n.CutCarrier(t)
	waitOutput(t, n, "ip link show "+lab.ClientInterface, "<NO-CARRIER,BROADCAST,MULTICAST,UP>")
	n.Reboot(t)
	waitOutput(t, n, connect(host), "refused")
	if output, _, err := n.Exec("sh", "-c", connect(lab.ClientHostAddress)); err != nil || strings.Contains(output, "refused") {
		t.Errorf("without a carrier: got %q (%v), want no response", output, err)
	}
	n.RestoreCarrier(t)
	waitOutput(t, n, connect(lab.ClientHostAddress), "refused")
}

// blockWriter freezes the disk and starts a process that tries to create the file. SIGKILL does not end it.
func blockWriter(t *testing.T, n *lab.Node, file string) {
	t.Helper()
	n.FreezeDisk(t)
	n.Run(t, "systemd-run", "--collect", "--unit=writer", "touch", file)
	waitOutput(t, n, "timeout -s KILL 1 tail --pid=$(pgrep -x touch) -s 0.1 -f /dev/null; echo $?", "137")
	n.Signal(t, "writer.service", "KILL")
	waitOutput(t, n, "ps -o stat= -C touch", "D")
}

// TestStateDiskFaults writes to a slow, a full and a frozen disk.
func TestStateDiskFaults(t *testing.T) {
	t.Parallel()
	const file, delay = "/var/lib/cssc/file", 500 * time.Millisecond
	n := bootNode(t, lab.New(t), lab.NodeConfig{StateDisk: true})
	n.SlowDisk(t, delay)
	begin := time.Now()
	n.Run(t, "sh", "-c", "echo kept >"+file+" && sync /var/lib/cssc "+file)
	if took := time.Since(begin); took < 2*delay {
		t.Errorf("two calls of fsync took %v, want %v each", took, delay)
	}
	n.FillDisk(t)
	waitOutput(t, n, "echo lost >>"+file, "No space left on device")
	waitOutput(t, n, "stat -f -c '%a free' "+file+" | grep ^0", "0 free")
	blockWriter(t, n, file+"-late")
	n.HealDisk(t)
	waitOutput(t, n, "pgrep -cx touch", "0")
	blockWriter(t, n, file+"-lost")
	n.PowerCut(t)
	n.Boot(t)
	if got := n.Run(t, "sh", "-c", "cd /var/lib/cssc; echo more >>file; cat file; ls"); got != "kept\nmore\nfile\nfile-late\n" {
		t.Errorf("content and files after the power cut: got %q", got)
	}
}

// TestCrashLeavesNoFrozenDisk kills a process whose lab has a blocked writer. The next lab removes that one.
func TestCrashLeavesNoFrozenDisk(t *testing.T) {
	t.Parallel()
	if os.Getenv("CSSC_LAB_CRASH") != "" {
		l := lab.New(t)
		blockWriter(t, bootNode(t, l, lab.NodeConfig{StateDisk: true}), "/var/lib/cssc/file")
		fmt.Println(l.Shared())
		<-t.Context().Done()
	}
	owner := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=5m")
	owner.Env = append(os.Environ(), "CSSC_LAB_CRASH=1")
	output, err := owner.StdoutPipe()
	if err = errors.Join(err, owner.Start()); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(output).ReadString('\n')
	directory := strings.TrimSpace(line)
	if _, err = os.Stat(directory); err != nil {
		t.Fatalf("the lab of the other process: %v", err)
	}
	_, _ = owner.Process.Kill(), owner.Wait()
	lab.New(t) // fails if a process of the other lab does not end
	if _, err = os.Stat(directory); !os.IsNotExist(err) {
		t.Errorf("%s still exists (%v)", directory, err)
	}
}

// TestHungServiceIgnoresItsStop stops a service that exits on SIGTERM, once while it hangs and once after it has resumed.
func TestHungServiceIgnoresItsStop(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	for _, suite := range lab.Suites() {
		n := bootNode(t, l, lab.NodeConfig{Suite: suite})
		for result, timeout := range map[string]string{"timeout": "1s", "success": "1min"} {
			unit := result + ".service"
			n.Run(t, "systemd-run", "--unit="+unit, "-p", "TimeoutStopSec="+timeout, "sh", "-c", "trap 'exit 0' TERM; sleep infinity & wait")
			waitOutput(t, n, "pgrep -cx sleep", "1")
			if resume := n.Hang(t, unit); result == "success" {
				resume()
			}
			n.Run(t, "systemctl", "stop", unit)
			if got := n.Run(t, "systemctl", "show", "-P", "Result", unit); got != result+"\n" {
				t.Errorf("%s: the stop ended with %q, want %s", suite, got, result)
			}
		}
	}
}

// TestGeneratorsSeeAnEditedConfiguration installs a generator that copies the file.
func TestGeneratorsSeeAnEditedConfiguration(t *testing.T) {
	t.Parallel()
	n := bootNode(t, lab.New(t), lab.NodeConfig{})
	n.WriteFile(t, "/etc/cssc/cssc.toml", "# valid\n")
	n.WriteScript(t, "/etc/systemd/system-generators/copy", "#!/bin/sh\ncp /etc/cssc/cssc.toml $1/seen\n")
	restore := n.BreakConfig(t)
	broken := n.ReadFile(t, "/run/systemd/generator/seen")
	restore()
	if restored := n.ReadFile(t, "/run/systemd/generator/seen"); !strings.Contains(broken, "bogus") || restored != "# valid\n" {
		t.Errorf("the generator saw %q and then %q, want the broken file and then the original", broken, restored)
	}
}
