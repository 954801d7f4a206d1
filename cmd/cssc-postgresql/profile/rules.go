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

// clients are those that two rules both match.
type clients [2]Rule

// coverage reports for each field whether the rule matches all that the other one does.
func (r Rule) coverage(other Rule) [4]bool {
	network, _ := netip.ParsePrefix(r.Address) // a name contains no address
	part, _ := netip.ParsePrefix(other.Address)

	return [...]bool{
		r.Type == other.Type || r.Type == "host" && other.Type != "local",
		r.Database == other.Database || r.Database == "all" && other.Database != "replication",
		r.User == other.User || r.User == "all",
		r.Address == other.Address || r.Address == "all" || network.Contains(part.Addr()) && network.Bits() <= part.Bits(),
	}
}

// vagueness reports for each field whether only the server knows what it matches, as with a group or a host name.
func (r Rule) vagueness() [4]bool {
	return [...]bool{
		false,
		strings.HasPrefix(r.Database, "same") || strings.HasPrefix(r.Database, "/"),
		strings.IndexAny(r.User, "+/") == 0,
		!strings.Contains(r.Address, "/"),
	}
}

// holdsForEachField reports whether each field is true in one of the lists.
func holdsForEachField(all ...[4]bool) bool {
	for field := range all[0] {
		if !slices.ContainsFunc(all, func(one [4]bool) bool { return one[field] }) {
			return false
		}
	}

	return true
}

// overlaps returns the clients that one of some rules may share with one of the others.
func overlaps(some, others []Rule) (all []clients) {
	for _, a := range some {
		for _, b := range others {
			if holdsForEachField(a.coverage(b), b.coverage(a), a.vagueness(), b.vagueness()) {
				all = append(all, clients{a, b})
			}
		}
	}

	return all
}

// decidedBy returns the first rule that matches all the clients, or the zero one.
func (c clients) decidedBy(rules []Rule) Rule {
	first, _ := lists.Find(rules, func(r Rule) bool { return holdsForEachField(r.coverage(c[0]), r.coverage(c[1])) })

	return first
}

// mirroredRules replaces a rule that names one of the two servers by the primary's rule for the other one.
func mirroredRules(own, primary *Profile) []Rule {
	swap := strings.NewReplacer(own.Address, primary.Address, primary.Address, own.Address, own.Node, primary.Node, primary.Node, own.Node)

	return lists.Map(own.Rules, func(r Rule) Rule {
		mirrored := r
		mirrored.Address = swap.Replace(r.Address)
		if !slices.Contains(primary.Rules, r) && slices.Contains(primary.Rules, mirrored) {
			return mirrored
		}

		return r
	})
}

// addRules compares how the servers treat the same clients, so that two files may say the same in other words.
func (d *Differences) addRules(own, primary *Profile) {
	rules := mirroredRules(own, primary)
	if slices.Equal(rules, primary.Rules) {
		return
	}
	added := lacking(primary.Rules, rules)
	whole := lists.Map(slices.Concat(primary.Rules, added), func(r Rule) clients { return clients{r, r} })
	for _, c := range slices.Concat(whole, overlaps(added, primary.Rules), overlaps(lacking(rules, primary.Rules), rules)) {
		wanted := c.decidedBy(primary.Rules)
		if wanted.Database != "replication" || wanted.Address != own.Address { // no server replicates to itself
			got := c.decidedBy(rules)
			d.addRule(got, wanted, slices.Contains(added, got), primary.Node)
		}
	}
}

// addRule compares the rules that decide about the same clients.
func (d *Differences) addRule(got, wanted Rule, isAdded bool, primary string) {
	has := fmt.Sprintf("pg_hba.conf has the rule %q, unlike that of %s (remove it, or add it there)", got, primary)
	switch {
	case got.Method == wanted.Method && got.Options == wanted.Options, !got.admits() && !wanted.admits():
	case wanted == Rule{}:
		d.Others = lists.AppendNew(d.Others, has)
	case got.String() == wanted.String():
		d.Severe = lists.AppendNew(d.Severe, fmt.Sprintf("the rule %q of pg_hba.conf has other options on %s (set them as there)", got, primary))
	case isAdded:
		d.Severe = lists.AppendNew(d.Severe, has)
	default:
		d.Severe = lists.AppendNew(d.Severe, fmt.Sprintf("pg_hba.conf lacks the rule %q of %s (add it at the same place)", wanted, primary))
	}
}
