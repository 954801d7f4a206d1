package compare

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// cssc is a release, or the work tree if commit is empty. It has the default settings.
type cssc struct{ commit string }

func (c cssc) tree() (string, error) {
	if c.commit == "" {
		return lab.InstallTree()
	}

	return lab.CommitTree(c.commit)
}

func (c cssc) configure(s *site) {
	members := s.lab.Nodes()
	if s.witness != nil {
		members = s.servers
		s.enable(s.witness, "cssc-witness")
	}
	key, text := lab.NewKey(s.t), c.config(s, members)
	for _, node := range members {
		node.WriteFile(s.t, "/etc/cssc/cssc.toml", text)
		node.WriteFile(s.t, "/etc/cssc/keyring", key+"\n")
		node.RunInRoot(s.t, "chmod 600 /etc/cssc/keyring; systemctl -q enable cssc-agent")
	}
	for _, node := range s.servers {
		s.enable(node, s.row.units()...) // as Debian leaves them
	}
}

func (cssc) config(s *site, members []*lab.Node) string {
	var text strings.Builder
	text.WriteString("[cluster]\nname = \"lab\"\n[security]\nkeyring = \"/etc/cssc/keyring\"\n")
	for _, node := range members {
		fmt.Fprintf(&text, "[[node]]\nname = %q\naddress = %q\n", node.Name, node.Address)
	}
	for _, board := range s.boards {
		text.WriteString(board.Entry())
	}
	for _, n := range s.networks {
		fmt.Fprintf(&text, "[[address]]\nip = \"%s/24\"\n%s", n.address(), groupKey(n.home))
	}
	for _, v := range s.row.services {
		text.WriteString(serviceEntry(v) + checkEntry(v))
	}
	if s.row.spared != "" {
		fmt.Fprintf(&text, "[[group]]\nname = %q\nprefer = \"n2\"\n", secondGroup)
	}
	if s.row.hasGateway {
		fmt.Fprintf(&text, "[[check]]\nname = \"gateway\"\nping = %q\n", s.networks[0].gateway())
	}
	text.WriteString("[mastership]\n")
	if s.row.Cluster == available || s.row.Cluster == fenced {
		fmt.Fprintf(&text, "two_node = %q\n", s.row.Cluster)
	}

	return text.String() + s.row.files["cssc.toml"]
}

func groupKey(home int) string { return strings.Repeat("group = \""+secondGroup+"\"\n", home) }

func serviceEntry(v service) string {
	text := fmt.Sprintf("[[service]]\nunit = %q\n", v.fullName()) + groupKey(v.home)
	if v.isOnAll {
		text += "role = \"all\"\n"
	}
	if v.level != "" {
		text += "level = " + v.level + "\n"
	}

	return text
}

func checkEntry(v service) string {
	check := fmt.Sprintf("[[check]]\nname = %q\nunit = %q\n", v.id(), v.fullName()) + groupKey(v.home)
	switch v.check {
	case "none":
		return ""
	case "tcp":
		return check + fmt.Sprintf("tcp = \"127.0.0.1:%d\"\n", v.port)
	case "command":
		return check + `command = ["` + strings.ReplaceAll(v.checkCommand(), " ", `", "`) + "\"]\n"
	}

	return check + fmt.Sprintf("http = %q\n", v.checkURL())
}

// inOrder fails until n1 is master and n2 is vice. Whoever has booted first may have got the role.
const inOrder = `status=$(cssc status | grep '^cluster ') || { cssc status; exit 1; }
case $status in
*"master=n1 master_ready=yes vice=n2"*) exit 0 ;;
*"master=n1 master_ready=yes vice=n3"*) cssc lock n3 --yes; cssc unlock n3 ;;
*" master=n"[23]" master_ready=yes"*) cssc switchover --to n1 --yes ;;
esac
echo "$status"; exit 1`

func (cssc) start(s *site) {
	s.boot(s.lab.Nodes()...)
	n1 := s.servers[0]
	s.await(n1, inOrder)
	if s.row.spared != "" {
		s.await(n1, "export CSSC_GROUP="+secondGroup+"; cssc status | grep 'master=n2 master_ready=yes vice=n1' || { cssc switchover --to n2 --yes; false; }")
	}
	if s.witness != nil {
		s.addWitness()
	}
	for _, node := range s.servers {
		s.await(node, "cssc status --check")
	}
	if s.row.Cluster == available {
		s.await(s.servers[1], "cssc status | grep 'two masters only while'")
		if s.row.spared != "" {
			s.await(n1, "CSSC_GROUP="+secondGroup+" cssc status | grep 'two masters only while'")
		}
	}
}

func (s *site) addWitness() {
	n1 := s.servers[0]
	s.await(n1, "cssc witness add w="+s.witness.Address+" --yes")
	s.witness.Run(s.t, "sh", "-c", regexp.MustCompile(`cssc-witness add --token \S+`).FindString(n1.Run(s.t, "cssc", "witness", "token")))
}

// follow reads "cssc explain" too, if the status refers to it. It skips the line "cluster", whose reason a terminal does not show.
const follow = `text=$(cssc status | grep -v '^cluster '); case $text in *"cssc explain"*) text="$text $(cssc explain)" ;; esac
advice=$(echo "$text" | grep -oE 'cssc failover( --fenced [a-z0-9,]+| --accept-data-loss)+') || { echo "no advice in $text"; exit 1; }
$(echo "$advice" | head -n 1) --yes`

// beforeAssertion puts all that cssc prints into both the pipe and the log. No negation can hide a wrong command line.
const beforeAssertion = `trap 'exit 2' USR1
cssc() { text=$(command cssc "$@" 2>&1); code=$?; printf '%s\n' "$text" >&3; printf '%s\n' "$text"; test $code != 2 || kill -USR1 $$; return $code; }
exec 3>&1 >/dev/null
`

func (cssc) commands() map[string]string {
	return map[string]string{
		"switchover": "cssc switchover --yes",
		"lock":       "cssc lock --yes",
		"unlock":     "cssc unlock",
		"pause":      "cssc pause",
		"resume":     "cssc resume --yes",
		"service":    `cssc service "$1" "$2" $(test "$1" = restart || echo --yes)`,
		"manager":    unitCommand("cssc-agent"),
		"confirm":    `cssc failover --fenced "$1" --yes`,
		"follow":     follow,
		"cssc":       `cssc "$@"`,
		"assert":     beforeAssertion,
		"status":     "cssc status --check",
		"report":     "cssc status",
	}
}
