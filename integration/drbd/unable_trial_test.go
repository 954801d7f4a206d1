//go:build integration && trials

package drbd_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

// awaitStatus waits until "cssc status" on the witness has the text.
func (s *story) awaitStatus(text string) {
	s.t.Helper()
	s.Await(fmt.Sprintf("%q in the status", text), func() error {
		output, _, err := s.Witness.Exec("cssc", "status")
		if !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
			return errors.Join(errors.New(output), err)
		}
		s.Logf("%s", output)

		return nil
	})
}

// missingModule lets the node without DRBD be the first to return from a blackout, so that it is elected.
func (s *story) missingModule() {
	const file = "/etc/modprobe.d/lab.conf"
	s.standby.Run(s.t, "mkdir -p /etc/modprobe.d; echo install drbd /bin/false >"+file+"; sync")
	s.Witness.PowerCut(s.t)
	s.master.Kill()
	s.standby.Kill()
	s.standby.PowerOn(s.t)
	s.Witness.Boot(s.t)
	s.awaitStatus("this kernel has no DRBD")
	s.standby.Await(s.t, "grep CSSC_ROLE=.*master /run/cssc/role.env")
	s.master.PowerOn(s.t)
	s.AwaitWrites("from the node with the module", s.master)
	s.standby.Run(s.t, "! journalctl -q -b -t systemd | grep 'Expecting device dev-drbd'")
	s.standby.Run(s.t, "test $(systemctl show -P NRestarts "+adapterUnit+") = 0; rm "+file+"; sync")
}

// typo restarts the adapter of a master whose files DRBD rejects. It must still release the disk.
func (s *story) typo() {
	const file = "/etc/drbd.d/typo.res"
	s.master.Run(s.t, "echo resuorce >"+file+"; systemctl restart "+adapterUnit)
	s.awaitStatus("typo.res")
	s.slowSwitchover(1, hindrances()[0])
	s.master.Run(s.t, "systemctl restart "+adapterUnit)
	s.awaitAlone(s.standby)
	s.awaitStatus("typo.res")
	s.master.Run(s.t, "test $(systemctl show -P NRestarts "+adapterUnit+") = 0; rm "+file)
}

// takenDown does what a restart of drbd-graceful-shutdown.service does.
func (s *story) takenDown() {
	sum := s.dirty(1)
	for _, server := range s.Servers {
		server.Run(s.t, "drbdsetup down all || true")
	}
	s.requireKept(sum, "after all resources were taken down", s.master)
}

// newLink moves the replication to the cluster's network, and back.
func (s *story) newLink() {
	const relink = "cssc-drbd relink " + drbd.Name
	refuse(s.t, s.master, relink+" --peer n3", "want one of")
	for _, server := range s.Servers {
		server.Run(s.t, relink+" --port 7799")
	}
	s.CutNetwork(s.t, lab.Second)
	s.Settle("on the first network")
	s.Heal(s.t)
	for _, server := range s.Servers {
		server.Run(s.t, fmt.Sprintf("%s --address %s --peer-address %s", relink, server.Node.SecondAddress, s.Other(server).Node.SecondAddress))
	}
}

// halfCopy loses the master during a resync, and types what the status names. The writer has to forget what the operator has given up.
func (s *story) halfCopy() {
	const salvage = "cssc-drbd salvage " + drbd.Name
	refuse(s.t, s.standby, salvage, "is not an incomplete copy")
	s.standby.Run(s.t, "drbdadm disk-options --c-plan-ahead=0 --resync-rate=250k "+drbd.Name+"; drbdadm invalidate "+drbd.Name)
	s.awaitAlone(s.master)
	s.master.Kill()
	s.awaitStatus(salvage)
	refuse(s.t, s.standby, salvage, "--accept-data-loss")
	s.Writer.Forget()
	s.Await("the accepted loss", func() error {
		_, _ = s.standby.Exec("cssc failover --accept-data-loss --yes") // the promotion fails, and an early attempt is refused
		_, err := s.standby.Exec(salvage)

		return err
	})
	s.AwaitWrites("from the salvaged copy", s.standby)
	s.master.PowerOn(s.t)
	s.giveUpCopy(s.master)
}
