package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const pageURL = "http://192.0.2.100/"

// transcript prints the commands that a reader of the manual logs.
type transcript struct{ lab.TB }

func (transcript) Logf(format string, args ...any) { fmt.Printf("\n"+format+"\n", args...) }

// webStory types the README, and cuts the power of the node that serves the page.
func (d *demo) webStory(suite string) {
	d.chapter("nginx behind one address on three machines, set up by the commands of the README")
	l := lab.New(d.t)
	manual.Boot(d.t, l, slices.Repeat([]lab.NodeConfig{{Suite: suite, Extra: lab.WithNginx}}, clusterSize))
	d.printf("n1, n2 and n3 are containers with Debian %s, in which cssc and nginx are installed.", suite)
	// Building the packages would take more tools and time.
	skipped := manual.Line(d.t, "README.md", "all# apt install") + "\n"
	manual.OpenSection(transcript{d.t}, l, "README.md", manual.NginxSection, skipped, "").TypeRest()
	d.printf("nginx runs on all nodes, so only the address has to move.")
	d.conclude("Five commands made a cluster of three machines, with nginx behind one address.")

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
	outage := time.Since(cut).Seconds()
	d.printf("The page was back after %.1f s, at the same address.", outage)
	d.conclude("%s, the master, lost its power. %.1f s later, %s served the page at the same address.", master.Name, outage, d.node.Name)
	d.run(0, "cssc", "status")

	d.chapter("%s comes back, and %s keeps serving", master.Name, d.node.Name)
	master.Boot(d.t)
	d.waitStatus(d.node, master, "state=up")
	d.run(0, "cssc", "status")
	d.requestPage(l, []*lab.Node{d.node})
	d.conclude("%s rejoined by itself, and %s stayed master.", master.Name, d.node.Name)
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
