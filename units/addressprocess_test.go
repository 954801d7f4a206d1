package units

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

const testAddressUnit = "cssc-address@192.0.2.100.service"

func addressRoot(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	writeBelow(t, root, "usr/lib/systemd/system/cssc-address@.service", "[Service]\nType=oneshot\nExecStart=/usr/sbin/cssc-address --start\n")

	return root
}

func generateProcess(root string) string {
	return Listed{}.Scan(root).GenerateAddressProcesses([]Address{{Unit: testAddressUnit}})[testAddressUnit+".d/"+processDropIn]
}

// TestDropInsChooseTheFormOfAnAddress has drop-ins of the template and of the instance.
func TestDropInsChooseTheFormOfAnAddress(t *testing.T) {
	t.Parallel()
	for lines, wantsProcess := range map[string]bool{
		"":                                 false,
		"Environment=OPTIONS=--force":      false,
		"ExecStartPre=/bin/true":           false,
		"ExecStartPost=/usr/bin/move-ip":   false,
		"ProtectHome=yes":                  false,
		"Restart=always":                   true,
		"WatchdogSec=5s":                   true,
		"CPUSchedulingPolicy=fifo":         true,
		"ExecStartPost=renice -5 $MAINPID": true,
		"ExecStart=\nExecStart=/usr/sbin/cssc-address --interface=eth1 ${ADDRESS}":   true,
		"ExecStart=\nExecStart=/opt/keeps":                                           true,
		"ExecStart=\nExecStart=/bin/sh /opt/requests\nNice=-5":                       false,
		"ExecStart=\nExecStart=/usr/sbin/cssc-address --start ${ADDRESS}\nNice=-5":   false,
		"ExecStart=/usr/bin/logger added\nNice=-5":                                   false,
		"ExecStart=\nExecStart=/bin/true\nExecStart=/opt/keeps\nRestart=on-abnormal": false,
		"Nice=-5\nType=oneshot":                                                      false,
	} {
		for _, name := range []string{"cssc-address@.service", testAddressUnit} {
			root := addressRoot(t)
			writeBelow(t, root, "opt/keeps", "exec cssc-address $ADDRESS\n")
			writeBelow(t, root, "opt/requests", "cssc-address --start $ADDRESS\n")
			writeBelow(t, root, "etc/systemd/system/"+name+".d/override.conf", "[Service]\n"+lines+"\n")
			if text := generateProcess(root); (text != "") != wantsProcess {
				t.Errorf("%q for %s: want a process: %v, got:\n%s", lines, name, wantsProcess, text)
			}
		}
	}
}

// TestCopyOfTheAddressUnitStays checks the result of "systemctl edit --full", whose start command a drop-in would replace.
func TestCopyOfTheAddressUnitStays(t *testing.T) {
	t.Parallel()
	root := addressRoot(t)
	writeBelow(t, root, "etc/systemd/system/cssc-address@.service", "[Service]\nType=notify\nExecStart=/usr/sbin/cssc-address ${ADDRESS}\n")
	writeBelow(t, root, "etc/systemd/system/cssc-address@.service.d/a.conf", "[Service]\nRestart=always\n")
	if text := generateProcess(root); text != "" {
		t.Errorf("got:\n%s", text)
	}
}

// TestRemovedAddressIsNotReadByProperty checks the agent's and the guard's readings. systemd loads a unit that nothing refers to
// again for each call.
func TestRemovedAddressIsNotReadByProperty(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.set(func() { f.add(testAddressUnit, &fakeUnit{}) })
	ended, err := newDriver(t, f).Ended(limited(t), []string{testAddressUnit})
	if err != nil || len(ended) != 1 || ended[0].Outcome != levels.OutcomeDone {
		t.Errorf("got %v, %v; want it stopped", ended, err)
	}
	if members, err := newPrivateConn(t, f).MasterMembers(limited(t), []string{testAddressUnit}); err != nil || len(members) > 0 {
		t.Errorf("the guard got %v, %v; want no member", members, err)
	}
	if f.count("Get ") > 0 || f.count("GetAll") > 1 {
		t.Errorf("the calls were:\n%s", strings.Join(f.log(), "\n"))
	}
}
