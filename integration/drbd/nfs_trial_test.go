//go:build integration && trials

package drbd_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// lockHolder takes a lock, and writes through its descriptor for each line in a pipe. With a lost lock, the write fails.
const lockHolder = `mkfifo /run/requests
setsid sh -c 'exec <>/run/requests 9>>/mnt/locked && flock 9 && while read -r line; do
	echo "$line" >&9 && sync /mnt/locked && : >"/run/wrote-$line" || exit; done' >/run/holder.log 2>&1 &`

// TestTrialNFS
//
// Goal: the page works as it is written. Through a switchover, a power cut and the isolation of the master, a client keeps its mount
// and its lock, sees no error, and loses no synced file. No grace period lasts its full time.
// Method: the client is a third virtual machine, on which the writer's service runs without restarts. The isolated master can still
// reach it.
func TestTrialNFS(t *testing.T) {
	c := drbd.Boot(t, drbd.Config{Extra: lab.WithDRBDNFS, More: "[[address]]\nip = \"192.0.2.100/24\"\n"})
	client := c.StartClient(lab.NodeConfig{Name: "pc", Extra: lab.WithDRBDNFS}, "/mnt/files")
	c.SetUp(c.Servers[0])
	client.WaitBoot(t)
	manual.Open(t, c.Lab, "docs/nfs.md", "both# apt-get install -y nfs-kernel-server\n", "").TypeRest()

	c.Files = "export/files"
	client.Run(t, "systemctl start "+drbd.WriterUnit+"\n"+lockHolder)
	c.StartWriter(250*time.Millisecond, client)
	master := c.Settle("at the beginning")
	requireLock(t, client, master, "first")
	for _, event := range []struct {
		name string
		do   func()
	}{
		{"switchover", c.Switchover},
		{"power-cut", func() { master.Kill() }},
		{"isolation", func() { c.Disconnect(t, master.Node, c.Other(master).Node); c.Disconnect(t, master.Node, c.Witness) }},
	} {
		begin, next := time.Now(), c.Other(master)
		seen := len(next.Console())
		c.Logf("%s of %s", event.name, master.Name)
		event.do()
		c.Await("an early end of the grace period on "+next.Name, func() error {
			if !strings.Contains(strings.Join(next.Console()[seen:], ""), "all clients done reclaiming") {
				return errors.New("the kernel has not logged it")
			}

			return nil
		})
		c.AwaitWrites("after the "+event.name, nil)
		c.Logf("%s: the client paused for %v", event.name, c.Writer.LongestPause(begin).Round(100*time.Millisecond))
		requireLock(t, client, next, event.name)
		if c.Heal(t); !master.IsOn() {
			master.PowerOn(t)
		}
		master = c.Settle("after the " + event.name)
	}
}

// requireLock requires that the client can write under its lock, and that the server's kernel knows the lock.
func requireLock(t *testing.T, client, server *drbd.Server, word string) {
	t.Helper()
	client.Run(t, "echo "+word+" >/run/requests")
	client.Await(t, "test -s /run/holder.log || test -e /run/wrote-"+word)
	client.Run(t, "! grep . /run/holder.log")
	server.Run(t, `grep "POSIX .* WRITE .*:$(stat -c %i /srv/data/export/locked) " /proc/locks`)
}
