package database

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/cssc-ha/cssc/integration/lab"
)

// NamedAsKept returns the directories of a node that its status names as data that were set aside.
func (d *Database) NamedAsKept(node *lab.Node) ([]string, error) {
	text, code, err := node.Exec("cssc", "status")
	if err != nil || code != 0 {
		return nil, errors.Join(fmt.Errorf("cssc status on %s: exit status %d:\n%s", node.Name, code, text), err)
	}
	paths := regexp.MustCompile(`/[\w./-]+\.kept-\d+T\d+(-\d+)?`).FindAllString(text, -1)
	slices.Sort(paths)

	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { // the status also names those of other nodes
		_, missing := os.Stat(node.Root() + path)

		return missing != nil
	}), nil
}

// AwaitKept waits until the status names data that a node has set aside, and the node is in sync again. It returns the directories.
func (d *Database) AwaitKept(node *lab.Node) (paths []string) {
	d.t.Helper()
	lab.Eventually(d.t, limit, "kept data in the status of "+node.Name, func() (err error) {
		if paths, err = d.NamedAsKept(node); len(paths) == 0 {
			return errors.Join(errors.New("it names none"), err)
		}

		return nil
	})
	d.AwaitInSync(node, node, true)

	return paths
}

// RemoveKept is the operator's step after each of the nodes has set data aside. Until then, Settle fails.
func (d *Database) RemoveKept(nodes ...*lab.Node) {
	d.t.Helper()
	for _, node := range nodes {
		d.AwaitKept(node)
		if err := d.removeNamed(node); err != nil {
			d.t.Fatalf("%v", err)
		}
	}
}

func (d *Database) removeNamed(node *lab.Node) error {
	paths, err := d.NamedAsKept(node)
	for _, path := range paths {
		d.t.Logf("%s# rm -r %s", node.Name, path)
		if text, code, err := node.Exec("rm", "-r", path); err != nil || code != 0 {
			return errors.Join(fmt.Errorf("rm -r %s on %s: %s", path, node.Name, text), err)
		}
	}

	return err
}
