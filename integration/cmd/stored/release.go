package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	limit = time.Minute
	call  = "busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager "

	// settings are in the first configuration, and laterSettings are added to it.
	settings      = "[[component]]\nname = \"db\"\ntimeout = \"17s\"\n"
	laterSettings = "[limits]\nhistory_runs = 71\n"
)

// release runs the clusters of one release, and copies their files into a folder.
type release struct {
	t          lab.TB
	tree, into string
}

// has reports whether the agent has a method on the bus.
func (r *release) has(method string) bool {
	text, err := os.ReadFile(filepath.Join(r.tree, "usr/share/dbus-1/interfaces/org.cssc.Agent1.Manager.xml"))
	if err != nil {
		r.t.Fatalf("%v", err)
	}

	return strings.Contains(string(text), `<method name="`+method+`"`)
}

// run repeats a command until it succeeds, because a cluster refuses changes until it has settled.
func (r *release) run(node *lab.Node, line string) (output string) {
	lab.Eventually(r.t, limit, line+" on "+node.Name, func() error {
		var code int
		var err error
		output, code, err = node.Exec("sh", "-ec", line)
		if err == nil && code != 0 {
			err = fmt.Errorf("status %d: %s", code, output)
		}

		return err
	})

	return output
}

// master waits until all nodes are up and have the same master.
func (r *release) master(ctx context.Context, c *lab.Cluster) (master *lab.Node, term uint64) {
	var first lab.View
	lab.Eventually(r.t, limit, "one master", func() error {
		for i, node := range c.Members() {
			view, err := node.View(ctx)
			if err != nil {
				return err
			}
			if i == 0 {
				first = view
			}
			if view.Master == "" || view.Vice == "" || view.Master != first.Master || view.Term != first.Term || view.Sequence != "" {
				return fmt.Errorf("%+v", view)
			}
		}

		return nil
	})

	return c.Member(r.t, first.Master), first.Term
}

func (r *release) recordCluster(ctx context.Context) {
	c := lab.NewCluster(r.t, lab.ClusterConfig{Size: 3, Tree: r.tree, DBusDaemon: true, Mastership: "lease = \"4s\"\n", More: settings})
	for _, node := range c.Members() {
		r.addCompatFiles(node)
	}
	c.Boot(r.t)
	master, _ := r.master(ctx, c)
	if r.has("Apply") {
		master.WriteFile(r.t, "/var/tmp/next.toml", c.Text()+laterSettings)
		r.run(master, "cssc apply --yes /var/tmp/next.toml")
	}
	r.run(master, "cssc switchover --yes")
	r.master(ctx, c)
	r.run(c.Member(r.t, "n3"), "cssc lock --yes")
	master, term := r.master(ctx, c)
	if r.has("AddInSync") {
		r.run(master, fmt.Sprintf("%sAddInSync stast db %d 2 n1 n2 0", call, term))
	}
	if r.has("SetCheckpoint") {
		r.run(master, fmt.Sprintf("%sSetCheckpoint stayt counter %d 2 52 50 0", call, term)) // "42"
	}
	if r.has("AddInSync") {
		for _, node := range c.Members() { // a write returns when a majority has it
			r.run(node, `cssc status --json | grep -q '"db"'`)
		}
	}
	if r.has("SetCheckpoint") {
		for _, node := range c.Members() {
			r.run(node, `cssc status --json | grep -q '"counter"'`)
		}
	}
	for _, node := range c.Members() {
		r.report(node, "status.json", "cssc status --json")
		r.report(node, "history.json", "cssc history --json --limit 0")
	}
	r.freezeAndCopy(c.Members(), "cssc-agent.service", "/etc/cssc", "/var/lib/cssc", "/run/cssc")
}

// addCompatFiles writes the files that the release's package gives to a cluster that began with 0.2.
func (r *release) addCompatFiles(node *lab.Node) {
	files := map[string]string{"0.2": "compat.toml", "0.4": "compat-0.4.toml", "0.5": "compat-0.5.toml", "0.6": "compat-0.6.toml"}
	for from, name := range files {
		if text, err := os.ReadFile(filepath.Join(r.tree, "usr/share/doc/cssc/examples/compat", from+".toml")); err == nil {
			node.WriteFile(r.t, "/etc/cssc/"+name, string(text))
		}
	}
}

func (r *release) recordWitness(ctx context.Context) {
	const unit = "cssc-witness.service"
	c := lab.NewCluster(r.t, lab.ClusterConfig{Size: 2, Tree: r.tree, Mastership: "lease = \"4s\"\n"})
	witness := c.AddUnlistedNode(r.t, "witness")
	witness.RunInRoot(r.t, "systemctl --quiet disable cssc-agent.service; systemctl --quiet enable "+unit)
	c.Boot(r.t, append(c.Members(), witness)...)
	master, _ := r.master(ctx, c)
	invitation := r.run(master, "cssc witness add w="+witness.Address)
	r.run(witness, regexp.MustCompile(`(?m)cssc-witness add --token \w+$`).FindString(invitation))
	r.run(master, "cssc status --check | grep -q 'voters=3 voters_heard=3'")
	r.run(master, "cssc switchover --yes")
	master, term := r.master(ctx, c)
	r.run(witness, "cssc-witness list | grep -qw "+master.Name)
	r.report(witness, "master", fmt.Sprintf("echo %s %d", master.Name, term))
	r.freezeAndCopy([]*lab.Node{witness}, unit, "/var/lib/private/cssc-witness")
}

func (r *release) report(node *lab.Node, name, line string) {
	r.write(filepath.Join(node.Name, "reported", name), []byte(r.run(node, line)))
}

// freezeAndCopy copies the regular files of some folders. The unit is frozen first, so that they are of one moment.
func (r *release) freezeAndCopy(nodes []*lab.Node, unit string, folders ...string) {
	for _, node := range nodes {
		node.Signal(r.t, unit, "STOP")
	}
	for _, node := range nodes {
		r.run(node, "mkdir /var/tmp/copy; cp -a --parents "+strings.Join(folders, " ")+" /var/tmp/copy; find /var/tmp/copy ! -type d ! -type f -delete")
		if err := os.CopyFS(filepath.Join(r.into, node.Name), os.DirFS(filepath.Join(node.Root(), "var/tmp/copy"))); err != nil {
			r.t.Fatalf("copy the files of %s: %v", node.Name, err)
		}
	}
}

func (r *release) write(name string, data []byte) {
	path := filepath.Join(r.into, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		r.t.Fatalf("%v", err)
	}
}
