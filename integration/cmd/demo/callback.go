package main

import (
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// callbackStory types the README's first example. Its node has nginx only to share the root file system with the next story.
func (d *demo) callbackStory(suite string) {
	d.chapter("A first callback on one machine without a configuration, by the commands of the README")
	l := lab.New(d.t)
	manual.Boot(d.t, l, []lab.NodeConfig{{Name: "pc", Suite: suite, Extra: lab.WithNginx}})
	d.printf("pc is a container with Debian %s, in which cssc is installed.", suite)
	skipped := manual.Line(d.t, "README.md", "pc# apt install") + "\n"
	manual.OpenSection(transcript{d.t}, l, "README.md", "A first callback", skipped, "").TypeRest()
	d.printf("hello has called RegisterCallback on D-Bus. At level 1 of each start and shutdown, the node has waited for its Done.")
	if err := l.Close(); err != nil {
		d.t.Fatalf("remove the node: %v", err)
	}
}
