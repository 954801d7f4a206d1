package main

import (
	"time"

	"github.com/cssc-ha/cssc/integration/database"
)

// databaseStory cuts the power of the node with the primary of PostgreSQL, while a client writes through the address.
func (d *demo) databaseStory(suite string) {
	d.chapter("PostgreSQL on two machines behind one address, set up by the commands of docs/postgresql.md")
	shop := database.New(d.t, database.Config{Suite: suite, HasWitness: true})
	d.printf("Clients write numbers to 192.0.2.100.")
	master, vice := shop.Settle("at the beginning")

	d.chapter("The power of %s, the master, is cut", master.Name)
	cut := time.Now()
	master.PowerCut(d.t)
	shop.AwaitWrites("after the power cut")
	d.printf("No transaction was acknowledged for %.1f s, and none is lost.", shop.Writers.LongestPause(cut).Seconds())
	d.node = vice
	d.run(0, "cssc", "status")
	d.run(0, "ip", "-brief", "address", "show", "to", "192.0.2.100")

	d.chapter("%s comes back, and follows the new primary", master.Name)
	master.Boot(d.t)
	shop.Settle("after the return")
	d.node = master
	d.run(0, "cssc", "insync", "list")
}
