package main

import (
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// primaryStory types the README's first example. Its node has nginx only to share the root file system with the next story.
func (d *demo) primaryStory(suite string) {
	d.chapter("A primary on one machine without a configuration, by the commands of the README")
	l := lab.New(d.t)
	manual.Boot(d.t, l, []lab.NodeConfig{{Name: "pc", Suite: suite, Extra: lab.WithNginx}})
	manual.CopyPrimary(d.t, l.Nodes()[0])
	d.printf("pc is a container with Debian %s, in which cssc is installed.", suite)
	d.printf("door keeps the file /run/door/open while its node is master. It makes one call:")
	d.printf("    %s", manual.Line(d.t, "README.md", "client.RegisterPrimary("))
	skipped := manual.Line(d.t, "README.md", "pc# apt install") + "\n"
	manual.OpenSection(transcript{d.t}, l, "README.md", manual.PrimarySection, skipped, "").TypeRest()
	d.conclude("One call made a program a primary. cssc promoted it on the master, and demoted it when the node shut down.")
	if err := l.Close(); err != nil {
		d.t.Fatalf("remove the node: %v", err)
	}
}
