package profile

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Rule is a line of pg_hba.conf for one database and one user.
type Rule struct {
	Type     string `json:"type"`
	Database string `json:"database"`
	User     string `json:"user"`
	// Address is a prefix, a host name or a keyword.
	Address string `json:"address"`
	Method  string `json:"method"`
	// Options is a short hash of them.
	Options string `json:"options"`
}

// String leaves out the options.
func (r Rule) String() string {
	return strings.Join(strings.Fields(fmt.Sprintln(r.Type, r.Database, r.User, r.Address, r.Method)), " ")
}

func (r Rule) admits() bool { return r.Method != "" && r.Method != "reject" }

// covers reports whether the rule matches each client that the other one matches.
func (r Rule) covers(other Rule) bool {
	network, _ := netip.ParsePrefix(r.Address) // a name contains no address
	part, _ := netip.ParsePrefix(other.Address)

	return (r.Type == other.Type || r.Type == "host" && other.Type != "local") &&
		(r.Database == other.Database || r.Database == "all" && other.Database != "replication") &&
		(r.User == other.User || r.User == "all") &&
		(r.Address == other.Address || r.Address == "all" || network.Contains(part.Addr()) && network.Bits() <= part.Bits())
}

// treatment returns the method and the options for the clients of a rule. Both are empty if no rule covers them.
func (p *Profile) treatment(clients Rule) Rule {
	first, _ := lists.Find(p.Rules, func(r Rule) bool { return r.covers(clients) })

	return Rule{Method: first.Method, Options: first.Options}
}

// addRules compares how the servers treat the clients of each rule, so that two files may say the same in other words.
func (d *Differences) addRules(own, primary *Profile) {
	if slices.Equal(own.Rules, primary.Rules) {
		return
	}
	for _, r := range primary.Rules {
		wanted := primary.treatment(r)
		got := own.treatment(r)
		mirrored := r
		mirrored.Address = primary.Address
		isForPartner := r.Address == own.Address && (r.Database == "replication" || own.treatment(mirrored) == wanted)
		if got != wanted && (got.admits() || wanted.admits()) && !isForPartner {
			d.Severe = lists.AppendNew(d.Severe, fmt.Sprintf("pg_hba.conf lacks the rule %q of %s (add it at the same place)", r, primary.Node))
		}
	}
	for _, r := range own.Rules {
		wanted := primary.treatment(r)
		got := own.treatment(r)
		isOwn := got != wanted && r.Address != primary.Address && !slices.Contains(primary.Rules, r)
		text := fmt.Sprintf("pg_hba.conf has the rule %q, unlike that of %s (remove it, or add it there)", r, primary.Node)
		if isOwn && wanted.admits() && !got.admits() {
			d.Severe = lists.AppendNew(d.Severe, text)
		} else if isOwn && got.admits() {
			d.Others = lists.AppendNew(d.Others, text)
		}
	}
}
