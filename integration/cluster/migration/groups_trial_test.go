//go:build integration && trials

package migration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const mailAddress = "192.0.2.101"

// newActiveSite lets keepalived serve web from n1 and mail from n2. The check of each fails while /run/NAME.broken exists, and its
// notify script writes /run/NAME.state. mail are further lines of that instance.
func newActiveSite(t *testing.T, size int, mail string) *site {
	t.Helper()
	s, file := newSite(t, size), typicalFile{}
	for i, name := range []string{"web", "mail"} {
		file.text += fmt.Sprintf("vrrp_script %[1]s {\nscript \"/usr/bin/test ! -e /run/%[1]s.broken\"\ninterval 1\ntimeout 10\n}\n", name) +
			instance(name, 100+i, "track_script {\n"+name+"\n}\nnotify /usr/local/bin/note\n"+[]string{"", mail}[i])
	}
	harness.Shell(t, s.n1, "touch /run/mail.broken")
	for i, node := range s.servers() {
		node.WriteFile(t, confPath, file.textFor(i))
		node.WriteScript(t, "/usr/local/bin/note", "#!/bin/sh\necho $3 >/run/$2.state\n")
		harness.Shell(t, node, "systemctl restart keepalived")
	}
	s.formCluster()
	s.awaitInstances(s.n1, s.n2)
	harness.Shell(t, s.n1, "rm /run/mail.broken")
	harness.AwaitOutput(t, s.n1, "BACKUP", "cat", "/run/mail.state")
	s.WatchAddress(harness.SharedAddress)
	s.WatchAddress(mailAddress)

	return s
}

// awaitInstances waits until the clients and the notify scripts of both instances see these masters.
func (s *site) awaitInstances(web, mail *lab.Node) {
	s.T.Helper()
	lab.Eventually(s.T, harness.SettleLimit, "both pages", func() error {
		for address, node := range map[string]*lab.Node{harness.SharedAddress: web, mailAddress: mail} {
			if page, _ := s.Get(s.T.Context(), "http://"+address+"/"); page != node.Name {
				return fmt.Errorf("%s is answered by %q, want %s", address, page, node.Name)
			}
		}

		return nil
	})
	harness.AwaitSuccess(s.T, web, "grep MASTER /run/web.state")
	harness.AwaitSuccess(s.T, mail, "grep MASTER /run/mail.state")
}

// TestTrialActivePairBecomesGroups
//
// Goal: each address ends on its node and is never on two. Afterwards no fault and no drill of one instance touches the other.
// Method: clients ask both addresses during the move. An observer counts the changes of the machine that answers ARP.
func TestTrialActivePairBecomesGroups(t *testing.T) {
	t.Parallel()
	s := newActiveSite(t, 2, "priority {100|150}")
	harness.Shell(t, s.n1, `cssc import keepalived | sed s/mail.broken/trial/ >/srv/cluster.toml; touch /run/trial`)
	s.Expect(s.n1, 0, migrateLine+" --dry-run", "warning: check mail fails on n1")
	harness.Shell(t, s.n2, "touch /run/trial")
	s.Expect(s.n1, 4, migrateLine, "check mail fails on n2")
	client := s.StartWebClient(t.Context(), t, "http://"+mailAddress+"/", 20*time.Millisecond)
	wait := s.longestWait(func() { t.Log(s.n1.Run(t, "sh", "-c", moveLine+" 2>&1")) })
	client.Stop()
	gap, _ := longestGap(client)
	if t.Logf("clients have waited for %v and %v", wait, gap); max(wait, gap) >= 3*time.Second {
		t.Error("want less than the 3s of a takeover by keepalived")
	}
	s.awaitKeepalived(false)
	s.awaitInstances(s.n1, s.n2)
	spares := func(address string, do func()) {
		t.Helper()
		before := s.CheckAnswers(address)
		if do(); s.CheckAnswers(address) != before {
			t.Errorf("%s has changed its node", address)
		}
	}
	spares(harness.SharedAddress, func() {
		harness.Shell(t, s.n2, "touch /run/mail.broken")
		s.awaitInstances(s.n1, s.n1)
		harness.Shell(t, s.n2, "rm /run/mail.broken")
		s.awaitInstances(s.n1, s.n2)
		harness.AwaitSuccess(t, s.n1, "cssc drill --group mail --dry-run")
		s.Expect(s.n1, 0, "cssc drill --group mail --yes", "tcp://192.0.2.101:80 from n1", "n2 is the master again in group mail")
		s.Expect(s.n1, 0, "cssc drill --dry-run", "only the default group is drilled")
		s.Expect(s.n1, 4, "cssc drill --check http://"+mailAddress, "is not in the default group")
	})
	spares(mailAddress, func() {
		s.n1.PowerCut(t)
		s.awaitInstances(s.n2, s.n2)
		s.n1.Boot(t)
		s.awaitInstances(s.n1, s.n2)
	})
	s.CheckAnswers(harness.SharedAddress)
}

// TestTrialGroupsReturnToKeepalived
//
// Goal: a killed move and the way back leave no group, also if a node is off. An address stays on a node that it does not prefer.
// Method: mail prefers n1 without preemption, and is on n2. One command is killed before the file is agreed, and one after that.
// The third voter allows a change while n2 is off.
func TestTrialGroupsReturnToKeepalived(t *testing.T) {
	t.Parallel()
	s := newActiveSite(t, 3, "nopreempt")
	before := s.n1.Run(t, "cssc", "config", "show")
	isRestored := func() {
		t.Helper()
		if s.awaitKeepalived(true); s.n1.Run(t, "cssc", "config", "show") != before {
			t.Fatalf("got\n%s\nwant\n%s", s.n1.Run(t, "cssc", "config", "show"), before)
		}
	}
	killAt := func(line, text string) {
		t.Helper()
		s.interruptAt(s.n1, line, func(pid string) {
			harness.Shell(t, s.n1, "timeout 60 sh -c 'until grep -qF "+text+" /etc/cssc/cssc.toml; do sleep 0.02; done'; kill -KILL "+pid)
		})
	}
	s.Expect(s.n1, 0, "cssc import keepalived >/srv/cluster.toml")
	killAt("adding the groups", "mail")
	s.Expect(s.n1, 1, migrateLine, "an earlier command did not finish")
	isRestored()

	killAt("taking over", mailAddress)
	s.awaitKeepalived(false)
	s.awaitInstances(s.n1, s.n2)
	s.Expect(s.n2, 0, moveLine+" --drill", "to n2 in group default", "to n1 in group mail", "cssc has taken over")

	s.n2.PowerCut(t)
	s.awaitInstances(s.n1, s.n1)
	s.Expect(s.n1, 6, backLine, "keepalived serves again", "the last steps are not done on n2")
	s.n2.Boot(t)
	s.n2.Run(t, "cssc", "status", "--wait")
	s.Expect(s.n1, 0, backLine, "keepalived serves again")
	isRestored()
	s.awaitInstances(s.n1, s.n1)
	s.CheckAnswers(harness.SharedAddress)
	s.CheckAnswers(mailAddress)
}
