package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const (
	// installation is the README's command that the demo does not type: building the packages would take more tools and time.
	installation = "all# apt install --no-remove ./cssc_*.deb ./cssc-agent_*.deb nginx\n"
	pageURL      = "http://192.0.2.100/"
)

// transcript prints the commands that a reader of the manual logs.
type transcript struct{ lab.TB }

func (transcript) Logf(format string, args ...any) { fmt.Printf("\n"+format+"\n", args...) }

// webStory types the README, and cuts the power of the node that serves the page.
func (d *demo) webStory(suite string) {
	d.chapter("nginx behind one address on three machines, set up by the commands of the README")
	l := lab.New(d.t)
	manual.Boot(d.t, l, slices.Repeat([]lab.NodeConfig{{Suite: suite, Extra: lab.WithNginx}}, clusterSize))
	d.printf("n1, n2 and n3 are containers with Debian %s, in which cssc and nginx are installed.", suite)
	manual.OpenSection(transcript{d.t}, l, "README.md", "nginx behind one address", installation, "").TypeRest()
	d.printf("nginx runs on all nodes, so only the address has to move.")

	d.chapter("Each node gets a page with its name")
	for _, node := range l.Nodes() {
		node.WriteFile(d.t, "/var/www/html/index.html", node.Name+"\n")
	}
	master := d.requestPage(l, l.Nodes())
	d.node = master
	d.run(0, "cssc", "status", "--wait")

	d.chapter("The power of %s, the master, is cut", master.Name)
	cut := time.Now()
	master.PowerCut(d.t)
	d.node = d.requestPage(l, others(l.Nodes(), master))
	d.printf("The page was back after %.1f s, at the same address.", time.Since(cut).Seconds())
	d.run(0, "cssc", "status")

	d.chapter("%s comes back, and %s keeps serving", master.Name, d.node.Name)
	master.Boot(d.t)
	d.waitStatus(d.node, master, "state=up")
	d.run(0, "cssc", "status")
	d.requestPage(l, l.Nodes())
	if err := l.Close(); err != nil {
		d.t.Fatalf("remove the nodes: %v", err)
	}
}

// requestPage waits until one of the nodes serves the page, and returns that node.
func (d *demo) requestPage(l *lab.Lab, nodes []*lab.Node) *lab.Node {
	fmt.Printf("client$ curl %s\n", pageURL)
	// A request to a node without power gets no answer, so the next one must not wait for it.
	client := l.StartWebClient(d.ctx(), d.t, pageURL, 50*time.Millisecond)
	server := -1
	lab.Eventually(d.t, commandTimeout, "the page", func() error {
		last := client.Last().Node
		if server = slices.IndexFunc(nodes, func(node *lab.Node) bool { return node.Name == last }); server < 0 {
			return fmt.Errorf("the last answer is %q", last)
		}

		return nil
	})
	client.Stop()
	fmt.Printf("%s\n\n", nodes[server].Name)

	return nodes[server]
}
