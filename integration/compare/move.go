package compare

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const keepalivedConf = "/etc/keepalived/keepalived.conf"

// choicePattern matches a text for each server, such as {{150|100}}.
var choicePattern = regexp.MustCompile(`\{\{.*?\}\}`)

// isMove reports whether the scenario brings its own keepalived.conf, which cssc takes over with "cssc migrate".
func (s *Scenario) isMove() bool { return s.files[keepalivedConf] != "" }

// checkMove refuses the settings that a move would silently ignore.
func (s *Scenario) checkMove() error {
	if s.needsPacemaker || s.hasWeights || s.hasGateway || s.files["cssc.toml"] != "" {
		return errors.New("keepalived.conf alone configures a move, so it has no rival, gateway, cssc.toml or service that must run once")
	}
	servers := 2
	if slices.Contains(s.clusters, three) {
		servers = 3
	}
	for _, choice := range choicePattern.FindAllString(s.files[keepalivedConf], -1) {
		if strings.Count(choice, "|") != servers-1 {
			return fmt.Errorf("%s needs a text for each of the %d servers", choice, servers)
		}
	}

	return oneOf(s.clusters, three, available, witnessed)
}

// confFor returns the keepalived.conf of the server with this index.
func (s *Scenario) confFor(index int) string {
	return choicePattern.ReplaceAllStringFunc(s.files[keepalivedConf], func(choice string) string {
		return strings.Split(choice[len("{{"):len(choice)-len("}}")], "|")[index]
	})
}

// beforeMove is keepalived with the scenario's file, and with the units as Debian ships them.
type beforeMove struct{ keepalived }

func (beforeMove) configure(s *site) {
	for i, node := range s.servers {
		s.installKeepalived(node, s.row.confFor(i))
	}
}

// commands lacks lock and unlock, whose track_file only the generated configuration has.
func (b beforeMove) commands() map[string]string {
	commands := b.keepalived.commands()
	delete(commands, "lock")
	delete(commands, "unlock")

	return commands
}

// afterMove begins like beforeMove, and then lets the work tree take over.
type afterMove struct{ cssc }

func (afterMove) configure(s *site) {
	beforeMove{}.configure(s)
	if s.witness != nil {
		s.enable(s.witness, "cssc-witness")
	}
}

// start waits for nothing after the move: the command promises that the cluster survives a fault from then on.
func (afterMove) start(s *site) {
	beforeMove{}.start(s)
	s.formCluster()
	s.t.Logf("the move:\n%s", s.servers[0].Run(s.t, "sh", "-c", "cssc migrate keepalived --yes 2>&1"))
	for _, node := range s.servers {
		node.Run(s.t, "sh", "-c", "! systemctl is-active keepalived") // a process of that name may be the stand-in
	}
}

// formCluster types the commands of docs/from-keepalived.md.
func (s *site) formCluster() {
	n1, argv := s.servers[0], []string{"cssc", "init", "lab"}
	for _, node := range s.servers {
		argv = append(argv, node.Name+"="+node.Address)
	}
	join := regexp.MustCompile(`cssc join \S+ --token \S+`).FindString(n1.Run(s.t, argv...))
	for _, node := range s.servers[1:] {
		node.Run(s.t, "sh", "-c", join)
	}
	if s.witness != nil {
		s.addWitness()
	}
	s.await(n1, fmt.Sprintf("cssc status | grep 'voters=%[1]d voters_heard=%[1]d'", len(s.lab.Nodes())))
}
