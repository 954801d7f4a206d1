//go:build integration && trials

package drbd_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// unsyncedFolder has the files that nobody syncs, and boundFolder is where a bind mount shows it.
	unsyncedFolder = drbd.Mount + "/unsynced"
	boundFolder    = "/mnt/bound"
	checksum       = "cat " + unsyncedFolder + "/* | cksum"
	// holder starts a process outside the cluster's services.
	holder = "systemd-run -q --collect -p Type=exec -p TimeoutStopSec=5 "
)

// hindrance is something that keeps the master's file system in use. Its script runs after the unsynced writes.
type hindrance struct{ name, script string }

func hindrances() []hindrance {
	return []hindrance{
		{"a bind mount", "mkdir -p " + boundFolder + "; mount --bind " + unsyncedFolder + " " + boundFolder},
		{"an idle shell", holder + `sh -c 'trap "" TERM; cd ` + drbd.Mount + `; sleep infinity'`},
		{"a container", holder + "unshare --mount sleep infinity"},
		{"a namespace without a process", "mkdir -p /run/kept; mountpoint -q /run/kept || mount --make-private -t tmpfs none /run/kept; " +
			"unshare --mount=$(mktemp -p /run/kept) true"},
		{"foreign mounts", "cd " + drbd.Mount + "; mkdir -p tmp dev; mount -t tmpfs none tmp; mount --rbind /dev dev; " +
			holder + "sh -c 'cd " + drbd.Mount + "/tmp; exec sleep infinity'"},
	}
}

// dirty leaves 20 small files and a large one in the master's cache, and returns their checksum.
func (s *story) dirty(mebibytes int, hindrances ...hindrance) string {
	s.t.Helper()
	script := fmt.Sprintf("echo 60000 >/proc/sys/vm/dirty_expire_centisecs\n"+
		"rm -rf %[1]s; mkdir %[1]s; read -r text </proc/sys/kernel/random/uuid\n"+
		"for i in $(seq 20); do echo $i $text >%[1]s/$i; done; yes $text 2>&- | head -c %dM >%[1]s/large\n", unsyncedFolder, mebibytes)
	for _, h := range hindrances {
		s.Logf("%s has %s", s.master.Name, h.name)
		script += "(" + h.script + ") >&2\n"
	}

	return s.master.Run(s.t, script+checksum)
}

// requireKept waits for the service, and ends the test unless its node has the files of dirty.
func (s *story) requireKept(sum, when string, by *drbd.Server) {
	s.t.Helper()
	server := s.AwaitWrites(when, by)
	if got, _ := server.Exec(checksum); got != sum {
		s.t.Fatalf("%s, the unsynced files on %s have the checksum %q, want %q", when, server.Name, got, sum)
	}
}

// slowSwitchover lets the write-back take that many seconds. The link must stay, and so must the mounts and the sandboxes of others.
func (s *story) slowSwitchover(seconds int, hindrances ...hindrance) {
	s.t.Helper()
	const (
		losses = "dmesg | grep -c 'Connection closed' || true"
		// QEMU would pass the whole cache as one request, which looks like a disk that hangs.
		smallRequests = "echo 64 >/sys/block/vda/queue/max_sectors_kb; "
	)
	mebibytes := max(6, seconds/4)
	before := s.master.Run(s.t, smallRequests+holder+"-u sandbox -p PrivateMounts=yes sleep infinity; "+losses)
	sum := s.dirty(mebibytes, hindrances...)
	s.master.Disk.Throttle(s.t, mebibytes<<20/seconds)
	s.Switchover()
	s.master.Disk.Throttle(s.t, 0)
	s.requireKept(sum, "after the switchover", s.standby)
	after := s.master.Run(s.t, "grep -q ro:Secondary /proc/drbd; mountpoint -q /dev/pts; systemctl -q is-active sandbox; systemctl stop sandbox; "+losses)
	if after != before {
		s.t.Fatalf("the switchover has cut the link of %s", s.master.Name)
	}
}

func (s *story) lock() {
	sum := s.dirty(1, hindrances()...)
	s.Witness.Run(s.t, "cssc", "lock", "--yes", s.master.Name)
	s.requireKept(sum, "after the lock", s.standby)
	s.Witness.Run(s.t, "cssc", "unlock", s.master.Name)
}

// busyDevice has a user that nobody can end: PID 1.
func (s *story) busyDevice() {
	s.master.Run(s.t, "systemd-run -q -u held --socket-property=ListenFIFO="+drbd.Mount+"/fifo --socket-property=DefaultDependencies=no true")
	s.refuseBusy("is busy: it is held by systemd (PID 1)")
	s.master.Run(s.t, "systemctl stop held.socket; rm "+drbd.Mount+"/fifo")
}

// hiddenHolder keeps the device open after its last unmount.
func (s *story) hiddenHolder() {
	device := strings.TrimSpace(s.master.Run(s.t, "modprobe loop; losetup --find --show --read-only /dev/drbd0"))
	s.refuseBusy("is busy, but no process holds it")
	s.master.Run(s.t, "losetup -d "+device)
}

// writingOverlay keeps the device open and writes to it, which must not pass for a write-back.
func (s *story) writingOverlay() {
	s.master.Run(s.t, "modprobe overlay; cd "+drbd.Mount+"; mkdir -p upper work /mnt/lower /mnt/merged\n"+
		"mount -t overlay -o lowerdir=/mnt/lower,upperdir=$PWD/upper,workdir=$PWD/work none /mnt/merged\n"+
		holder+"-u overlay sh -c 'while sleep 2; do echo x >/mnt/merged/file; sync /mnt/merged/file; done'")
	s.refuseBusy("is busy")
	s.master.Run(s.t, "systemctl stop overlay; umount /mnt/merged")
}

// newUsers has a loop that does not use the file system itself, and starts another user whenever one ends.
func (s *story) newUsers() {
	sum := s.dirty(1)
	s.master.Run(s.t, holder+`-u spawner bash -c 'while :; do (exec 3>`+drbd.Mount+`/spawned || exit 7; `+
		`echo x >&3; sync /dev/fd/3; exec sleep infinity); test $? != 7 || sleep 5; done'`)
	s.Switchover()
	s.requireKept(sum, "after the switchover", s.standby)
	s.master.Run(s.t, "systemctl stop spawner")
}

// coveredSandbox has a service from which systemd hides the disk. A term must neither end it nor remove its cover.
func (s *story) coveredSandbox() {
	s.standby.Run(s.t, holder+"-u covered -p InaccessiblePaths="+drbd.Mount+" sleep infinity")
	for range 2 {
		s.Switchover()
		s.Settle("after a switchover")
	}
	s.standby.Run(s.t, "systemctl is-active covered; root=/proc/$(systemctl show -P MainPID covered)/root\n"+
		"test $(stat -c %a $root"+drbd.Mount+") = 0; systemctl stop covered")
}

func (s *story) refuseBusy(text string) {
	s.t.Helper()
	sum := s.dirty(1)
	output, status, err := s.Witness.Exec("cssc", "switchover", "--yes")
	if err != nil || status == 0 || !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
		s.t.Fatalf("status %d, %v; want a failure with %q\n%s", status, err, text, output)
	}
	s.requireKept(sum, "after the failed switchover", s.master)
}

// shutDownAll lets only one server return at first.
func (s *story) shutDownAll(returning *drbd.Server, hindrances ...hindrance) {
	s.t.Helper()
	s.Logf("all nodes shut down, and only %s returns", returning.Name)
	sum := s.dirty(2, hindrances...)
	s.master.Run(s.t, "cssc shutdown --all --poweroff --yes --no-wait")
	s.Await("the end of all nodes", func() error {
		if s.master.IsOn() || s.standby.IsOn() || s.Witness.Running() {
			return fmt.Errorf("on: %t, %t and the witness %t", s.master.IsOn(), s.standby.IsOn(), s.Witness.Running())
		}

		return nil
	})
	returning.PowerOn(s.t)
	s.Witness.Boot(s.t)
	s.requireKept(sum, "after the shutdown", returning)
	s.Other(returning).PowerOn(s.t)
}

func (s *story) rollingReboot(hindrances ...hindrance) {
	s.t.Helper()
	s.Logf("rolling reboot")
	boot := strings.TrimSpace(s.master.BootID(s.t))
	sum := s.dirty(2, hindrances...)
	s.master.Run(s.t, "cssc reboot --rolling --yes --no-wait")
	s.Witness.WaitExitWithin(s.t, drbd.Limit)
	s.Witness.Boot(s.t)
	s.Await("the reboot of the master", func() error {
		_, err := s.master.Exec("! grep " + boot + " /proc/sys/kernel/random/boot_id")

		return err
	})
	s.requireKept(sum, "after the rolling reboot", nil)
	s.awaitIdle()
}

// awaitIdle waits for the end of all operations, which would refuse the next one.
func (s *story) awaitIdle() {
	s.t.Helper()
	s.AwaitRoles("after the reboots")
	s.Await("the end of the operation", func() error {
		return s.Witness.Command(context.Background(), 0, "/usr/bin/cssc", "switchover", "--dry-run").Run()
	})
}

// rebootWithoutLogind leaves the stop of the services to systemd.
// rebootWithoutLogind accepts either server. With a mount the takeover waits for restart_grace, and a fast machine is back before that.
func (s *story) rebootWithoutLogind() {
	sum := s.dirty(2, hindrances()...)
	boot := strings.TrimSpace(s.master.BootID(s.t))
	s.master.Run(s.t, "systemctl --no-block --job-mode=replace-irreversibly start reboot.target")
	s.master.Await(s.t, "! grep "+boot+" /proc/sys/kernel/random/boot_id")
	s.requireKept(sum, "after the reboot", nil)
}

// upgrade does what the scripts of the packages do, with the given adapter.
func (s *story) upgrade(server *drbd.Server, adapter string) {
	s.t.Helper()
	s.Logf("%s: package upgrade", server.Name)
	server.Run(s.t, "cd /usr/sbin; cp "+adapter+" new; mv new cssc-drbd; cp cssc-agent new; mv new cssc-agent; sync -f .\n"+
		"systemctl daemon-reload; systemctl try-restart cssc-agent.service; systemctl kill -s KILL 'cssc-drbd@*.service'")
}

// TestTrialDRBDUpgrade
//
// Goal: a disk that the adapter of the last release has set up survives the upgrade, and the two versions hand over to each other.
func TestTrialDRBDUpgrade(t *testing.T) {
	old, err := lab.CommitProgram(lab.LastRelease, "./cmd/cssc-drbd")
	if err != nil {
		t.Fatal(err)
	}
	c := drbd.New(t, drbd.Config{Prepare: func(node *lab.Node) {
		node.Copy(t, node.Root()+"/usr/sbin/cssc-drbd", "/usr/sbin/upgraded")
		node.Copy(t, old, "/usr/sbin/cssc-drbd")
	}})
	for _, each := range []plot{
		{"UpgradeOfTheStandby", func(s *story) { s.upgrade(s.standby, "upgraded") }},
		{"FromTheOldVersion", func(s *story) { s.slowSwitchover(8, hindrances()[2]) }},
		{"ToTheOldVersion", func(s *story) { s.slowSwitchover(8, hindrances()...) }},
		{"UpgradeOfTheMaster", func(s *story) { s.upgrade(s.master, "upgraded") }},
		{"AfterTheUpgrade", func(s *story) { s.slowSwitchover(8, hindrances()...) }},
	} {
		each.run(t, c)
	}
}
