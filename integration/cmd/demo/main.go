// Command demo shows cssc on real nodes, with real output, in five stories:
//
//   - primary: the commands of the README run a primary on one machine, which then shuts down and starts again.
//   - web: the commands of the README put nginx behind one address, and the page survives a power cut.
//   - cluster: the service pair of contrib/examples/tally goes through a switchover, a power cut, an isolated master, a lock, a
//     rolling reboot and a shutdown of all nodes, while clients write all the time and nothing is lost.
//   - node: services start level by level, one of them fails and recovers, and the node stops them in reverse order and reboots.
//   - database: a client writes to PostgreSQL through one address while the master loses its power.
//
// "make demo" plays the first two, and "make demo STORY=NAME" any one. It needs root, ends by itself and cleans up.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// serviceLog is the file in which the services record what they do.
const serviceLog = "/var/log/story"

func main() {
	known := []string{"primary", "web", "cluster", "node", "database"}
	suite := flag.String("suite", lab.Trixie, "the node's operating system: "+strings.Join(lab.Suites(), " or "))
	which := flag.String("story", "", "play only one of "+strings.Join(known, ", ")+", instead of the first two")
	flag.Parse()
	if !slices.Contains(lab.Suites(), *suite) || *which != "" && !slices.Contains(known, *which) || flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "demo: the stories are %s; the suites are %s\n", strings.Join(known, ", "), strings.Join(lab.Suites(), ", "))
		os.Exit(2)
	}
	stories := known[:2]
	if *which != "" {
		stories = []string{*which}
	}
	os.Exit(lab.Main(func(ctx context.Context, t lab.TB) {
		begin := time.Now()
		d := newDemo(ctx, t)
		for _, story := range stories {
			d.play(story, *suite)
		}
		if *which == "" {
			d.summarize()
		}
		d.printf("The demo took %.0f seconds and has removed its nodes.", time.Since(begin).Seconds())
	}))
}

// summarize ends the README's stories.
func (d *demo) summarize() {
	d.chapter("What you have seen")
	for _, conclusion := range d.conclusions {
		d.printf("- %s", conclusion)
	}
	fmt.Println()
	d.printf("There are three more stories:")
	d.printf("    sudo make demo STORY=cluster     a service pair loses no write in a switchover, a power cut and a partition")
	d.printf("    sudo make demo STORY=node        services start level by level, one fails, and all stop in reverse order")
	d.printf("    sudo make demo STORY=database    PostgreSQL fails over while clients write")
	fmt.Println()
}

// play prepares what a story needs, and tells it.
func (d *demo) play(story, suite string) {
	switch story {
	case "primary":
		d.prepare(lab.WithNginx, suite)
		d.primaryStory(suite)
	case "web":
		d.prepare(lab.WithNginx, suite)
		d.webStory(suite)
	case "cluster":
		d.prepare(lab.Bare, lab.Suites()...)
		d.clusterStory()
	case "node":
		d.prepare(lab.Bare, suite)
		d.nodeStory(suite)
	case "database":
		d.prepare(lab.WithPostgreSQL, suite)
		d.databaseStory(suite)
	}
}

// nodeStory shows one node from power on to power off.
func (d *demo) nodeStory(suite string) {
	t := d.t
	d.chapter("A separate node: Debian %s in a container, with cssc as \"make install\" installs it", suite)
	d.node = lab.New(t).Node(t, lab.NodeConfig{Name: "demo", Suite: suite})
	d.readServiceLog, d.shown = func() string { return d.node.ReadFile(t, serviceLog) }, 0
	d.node.Install(t)
	d.services()

	d.chapter("Power on: the services come up level by level")
	d.node.Boot(t)
	d.run(exitAttention, "cssc", "status", "--wait", "--check")
	d.printf("web has failed, so init waits at level 2. The records of the other services:")
	d.printServiceLog()

	d.chapter("Find the reason, repair it, continue")
	d.run(0, "journalctl", "--no-pager", "--output=cat", "--lines=4", "--unit=web.service")
	d.printf("The page that web needs is missing. The operator creates it and retries.")
	d.node.WriteFile(t, "/srv/web/index.html", "hello\n")
	d.run(0, "cssc", "sequence", "retry")
	d.run(0, "cssc", "status", "--wait")
	d.run(0, "cssc", "members")
	d.run(0, "cssc", "registrations")
	d.printf("The new records of the services:")
	d.printServiceLog()

	d.chapter("Shut down: services stop in reverse order, then the node reboots")
	d.run(0, "cssc", "shutdown", "--dry-run")
	d.run(0, "cssc", "shutdown", "--reboot", "--yes", "--reason", "the demo says so")
	d.waitExit(lab.Rebooted)

	d.chapter("The node is back")
	d.node.Boot(t)
	d.run(0, "cssc", "status", "--wait")
	d.run(0, "cssc", "history")
	d.printServiceLog()

	d.chapter("\"systemctl poweroff\" has the same order")
	d.run(0, "systemctl", "poweroff")
	d.waitExit(lab.PoweredOff)
}

// services writes four services, each a unit file with one line in [Install].
func (d *demo) services() {
	d.printf("Four services take part, each by one line in its unit file:")
	d.unit("naming", "cssc-init-0.target", "Type=notify\n"+
		"ExecStart=/usr/bin/cssc run-callback --component naming --catch-up --init 1 --shut 0 -- /usr/lib/demo/naming\n")
	d.member("database", "cssc-init-1.target", "")
	d.member("web", "cssc-init-2.target", "ExecStartPre=/usr/bin/cat /srv/web/index.html\n")
	d.member("monitor", "cssc-ready.target", "")
	d.node.WriteScript(d.t, "/usr/lib/demo/naming", "#!/bin/sh\nsleep 0.5\n"+
		"echo \"naming     was called for $CSSC_SEQUENCE level $CSSC_LEVEL as $CSSC_ROLE\" >>"+serviceLog+"\n")
	d.printf("naming runs \"cssc run-callback\": it registers for init level 1 and shut level 0.")
	d.printf("web needs a page that is missing, so it will fail.")
}

// member returns a service that takes a second and records its start and stop.
func (d *demo) member(name, target, more string) {
	write := func(what string) string {
		return fmt.Sprintf("/bin/sh -c 'sleep 1; echo \"%-10s %s\" >>%s'\n", name, what, serviceLog)
	}
	d.unit(name, target, "Type=oneshot\nRemainAfterExit=yes\n"+more+"ExecStart="+write("started")+"ExecStop="+write("stopped"))
}

func (d *demo) unit(name, target, lines string) {
	text := "[Unit]\nDescription=" + name + " of the demo\n[Service]\n" + lines + "[Install]\nWantedBy=" + target + "\n"
	d.node.WriteFile(d.t, "/etc/systemd/system/"+name+".service", text)
	if err := lab.Enable(d.node, name+".service"); err != nil {
		d.t.Fatalf("enable %s: %v", name, err)
	}
	d.printf("    %-10s WantedBy=%s", name, target)
}
