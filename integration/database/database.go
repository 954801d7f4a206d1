// Package database sets up PostgreSQL by docs/postgresql.md, and checks that no acknowledged transaction is lost.
package database

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// limit bounds every wait.
const limit = 2 * time.Minute

// Database is PostgreSQL on two nodes, and a client on a third one that writes through the address.
type Database struct {
	*lab.Lab

	t lab.TB
}

// New sets up three nodes by docs/postgresql.md and starts the client. Suite is that of the nodes.
func New(t lab.TB, suite string) *Database {
	t.Helper()
	d := &Database{lab.New(t), t}
	node := lab.NodeConfig{Suite: suite, Extra: lab.WithPostgreSQL}
	manual.Follow(t, d.Lab, "docs/postgresql.md", []lab.NodeConfig{node, node, node})
	d.write(d.Nodes()[2])

	return d
}

// write starts the client, which connects again for each number and records those that were acknowledged.
func (d *Database) write(client *lab.Node) {
	d.t.Helper()
	client.WriteScript(d.t, "/usr/bin/write-numbers", `#!/bin/sh
export PGPASSWORD='change me' PGCONNECT_TIMEOUT=2
ask="timeout 5 psql -Xq -d host=192.0.2.100\\ user=shop\\ target_session_attrs=read-write"
until eval "$ask -c 'create table if not exists numbers (number int primary key)'"; do :; done
while :; do
    number=$((number + 1))
    eval "$ask -c 'insert into numbers values ($number)'" && date "+$number %s.%3N" >>/lab/acknowledged
done
`)
	client.Background(d.t, "/usr/bin/write-numbers")
}

// Acknowledged returns the numbers that the client has written, and when each was acknowledged.
func (d *Database) Acknowledged() (numbers []string, times []time.Time) {
	d.t.Helper()
	text, err := os.ReadFile(filepath.Join(d.Shared(), "acknowledged"))
	if err != nil && !os.IsNotExist(err) {
		d.t.Fatalf("read the record of the client: %v", err)
	}
	for line := range strings.Lines(string(text)) {
		var number string
		var seconds float64
		if _, err := fmt.Sscan(line, &number, &seconds); err == nil { // the last line may be incomplete
			numbers, times = append(numbers, number), append(times, time.UnixMilli(int64(seconds*1000)))
		}
	}

	return numbers, times
}

// Check waits until the client writes again and all standbys are in step. It fails if an acknowledged number is missing
// or a standby takes writes.
func (d *Database) Check(when string, primary *lab.Node, standbys ...*lab.Node) {
	d.t.Helper()
	before, _ := d.Acknowledged()
	lab.Eventually(d.t, limit, "writes "+when, func() error {
		if now, _ := d.Acknowledged(); len(now) < len(before)+10 {
			return fmt.Errorf("%d numbers acknowledged", len(now)-len(before))
		}

		return nil
	})
	for _, standby := range standbys {
		d.WaitStatus(standby, standby.Name+": standby, in step", when)
		if state := d.Query(standby, "select pg_is_in_recovery()"); !slices.Equal(state, []string{"t"}) {
			d.t.Fatalf("%s: %s takes writes, too", when, standby.Name)
		}
	}
	written, _ := d.Acknowledged()
	there := map[string]bool{}
	for _, number := range d.Query(primary, "select number from shop.public.numbers") {
		there[number] = true
	}
	missing := slices.DeleteFunc(slices.Clone(written), func(number string) bool { return there[number] })
	if len(missing) > 0 {
		d.t.Fatalf("%s: %d of %d acknowledged numbers are missing: %v", when, len(missing), len(written), missing)
	}
	d.t.Logf("%s %s: %d numbers acknowledged, none is missing", time.Now().Format(time.TimeOnly), when, len(written))
}

// WaitStatus waits until the output of "pg-cssc status" on the node contains the text.
func (d *Database) WaitStatus(node *lab.Node, text, when string) {
	d.t.Helper()
	lab.Eventually(d.t, limit, fmt.Sprintf("%q %s", text, when), func() error {
		if status := node.Run(d.t, "pg-cssc", "status"); !strings.Contains(status, text) {
			return errors.New(status)
		}

		return nil
	})
}

// Query runs a statement in the database of the client, on a node itself.
func (d *Database) Query(node *lab.Node, statement string) []string {
	d.t.Helper()
	output, _, err := node.Exec("su", "-", "postgres", "-c", `psql -XAtq -d shop -c "`+statement+`"`)
	if err != nil {
		d.t.Fatalf("ask the database on %s: %v", node.Name, err)
	}

	return strings.Fields(output)
}
