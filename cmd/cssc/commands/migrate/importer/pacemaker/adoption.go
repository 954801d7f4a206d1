package pacemaker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

// Placeholders for what the CIB does not reveal.
const (
	witnessName  = "w"
	somePrimary  = "PRIMARY"
	someStandby  = "STANDBY"
	addressOf    = "ADDRESS_OF_"
	printedToken = "--token -"
)

const commandsHeading = "to move the replicated data, settle all other losses, then type these commands in order, and stop if one fails"

// adoption moves a promotable clone to cssc-drbd or cssc-postgresql with its data. Pacemaker leaves the clone alone while it stops,
// so that it promotes no standby, and the primary's copy is the one that continues.
type adoption struct {
	clone *primitive
	// program is also the name of its package, and needs says what it requires of the resource.
	program, needs string
	// servers have a copy.
	servers []string
	// steps returns the commands for the nodes in their roles.
	steps func(primary string, standbys []string) adoptionSteps
}

// adoptionSteps are typed while Pacemaker still has the addresses, after it has stopped, and after the services run again.
type adoptionSteps struct{ release, adopt, finish []command }

// command is a line for a root shell on a node.
type command struct{ node, line string }

func on(line string, nodes ...string) []command {
	return lists.Map(nodes, func(node string) command { return command{node, line} })
}

// HasCommands reports whether the verdict has the commands that move replicated data.
func HasCommands(result importer.Result) bool {
	return slices.ContainsFunc(result.Findings, func(f importer.Finding) bool { return strings.HasPrefix(f.Text, commandsHeading) })
}

// recognizeAdoptions leaves DRBD and PostgreSQL to their programs. What needs them is translated only after those have adopted them,
// so that no service starts without its data.
func (t *translation) recognizeAdoptions() {
	t.recognizeDRBD()
	t.recognizePostgreSQL()
}

// markAdopted leaves out primitives that a program provides already.
func (t *translation) markAdopted(program string, primitives ...*primitive) {
	for _, p := range primitives {
		p.isAdopted = true
		t.omitf(importer.Usual, p, "%s runs it in this cluster", program)
	}
}

// offer plans an adoption, which also replaces the other primitives, or says what prevents it.
func (t *translation) offer(a *adoption, obstacle string, others ...*primitive) {
	obstacle = cmp.Or(obstacle, t.adoptionObstacle(a))
	if obstacle == "" {
		t.adoptions = append(t.adoptions, a)
	}
	for _, p := range append(others, a.clone) {
		if obstacle != "" {
			t.omitf(importer.Lost, p, "%s; see %s(8)", obstacle, a.program)

			continue
		}
		p.isAdopted = t.isAdopting
		t.omitf(importer.Lost, p, "the numbered commands move it to %s; until then the file also lacks the services that need it", a.program)
	}
}

func (t *translation) adoptionObstacle(a *adoption) string {
	steps := a.steps(somePrimary, []string{someStandby})
	primary := t.Promoted[a.clone.id]
	isAltered := func(c command) bool { return plaintext.ForTerminal(c.line) != c.line }
	isBeneath := func(p *primitive) bool { return p.kind == kindResource || p.kind == kindService }
	// An order of stops makes the clone need its own clients.
	beneath := lists.Filter(a.clone.needs, func(p *primitive) bool { return isBeneath(p) && !slices.Contains(p.needs, a.clone) })
	switch {
	case len(a.servers) < 2:
		return "the CIB allows it on fewer than two nodes"
	case a.clone.clone == nil || !a.clone.isPromotable || !namePattern.MatchString(a.clone.clone.get("id")):
		return "it is in no promotable clone with a plain name"
	case len(t.byID[a.clone.clone.get("id")]) > 1:
		return "its clone has further members, which would keep running"
	case len(beneath) > 0:
		return fmt.Sprintf("it needs %.80q, which would stop beneath it", beneath[0].id)
	case slices.ContainsFunc(slices.Concat(steps.release, steps.adopt, steps.finish), isAltered):
		return "a parameter has a control character"
	case primary != "" && !slices.Contains(a.servers, primary):
		return "it is promoted on a node that its locations exclude"
	case len(t.adoptions) > 0 && (primary != t.Promoted[t.adoptions[0].clone.id] || !slices.Equal(a.servers, t.adoptions[0].servers)):
		return fmt.Sprintf("it must have the same nodes as %.80q, and be promoted on the same one", t.adoptions[0].clone.id)
	default:
		return ""
	}
}

// serversOf returns the nodes on which a clone may run.
func (t *translation) serversOf(p *primitive) []string {
	return lists.Filter(t.nodes, func(node string) bool { return t.mayRun(p, node) })
}

// ownName returns the name that cssc has or will have for a node.
func (t *translation) ownName(node string) string {
	name, _ := t.nodeName(node)

	return cmp.Or(name, node)
}

// reportCommands adds one finding for each command. Without a place, they keep their order.
func (t *translation) reportCommands() {
	if !t.isAdopting {
		return
	}
	first := t.adoptions[0]
	nowhere := importer.Place{}
	primary := t.Promoted[first.clone.id]
	standbys := []string{someStandby}
	if primary != "" {
		standbys = lists.Except(first.servers, primary)
	} else {
		primary = somePrimary
		t.builder.Todof(nowhere, "%s is the node on which crm_mon shows %.80s as promoted, and %s each other one of %s; "+
			"to get their names, import without FILE while Pacemaker runs",
			somePrimary, first.clone.id, someStandby, strings.Join(first.servers, ", "))
	}
	for _, a := range t.adoptions {
		t.builder.Todof(nowhere, "install %s on %s; it needs %s", a.program, strings.Join(a.servers, ", "), a.needs)
	}
	if t.needsWitness {
		t.builder.Todof(nowhere, "two nodes with data need a witness to fail over: install cssc-witness on a third machine, %s",
			witnessName)
	}
	t.builder.Todof(nowhere, "%s; fill in each %sNODE, and for … the token that was printed last", commandsHeading, addressOf)
	for i, c := range slices.Concat(t.prepareCluster(primary, standbys), t.moveData(primary, standbys)) {
		t.builder.Todof(nowhere, "%2d. %s# %s", i+1, c.node, c.line)
	}
}

// arbiters returns the nodes of Pacemaker that have no copy.
func (t *translation) arbiters() []string {
	return lists.Filter(t.nodes, func(node string) bool { return !slices.Contains(t.adoptions[0].servers, node) })
}

// prepareCluster returns the commands that do not disturb Pacemaker. Afterwards the primary's node is the master.
func (t *translation) prepareCluster(primary string, standbys []string) (all []command) {
	switchover := shell.Quote("cssc", "switchover", "--to", t.ownName(primary), "--yes")
	switch others := slices.Concat(standbys, t.arbiters()); {
	case !t.Base.Exists():
		words := []string{"cssc", "init", t.cluster, primary + "=" + addressOf + primary}
		for _, node := range others {
			words = append(words, node+"="+addressOf+node)
		}
		for _, node := range t.arbiters() {
			words = append(words, "--voting-only", node)
		}
		all = slices.Concat(on(shell.Quote(words...), primary), on("cssc join "+addressOf+primary+" "+printedToken, others...))
	case t.Master == "":
		all = on(switchover+" # unless it is the master", primary)
	case t.Master != t.ownName(primary):
		all = on(switchover, primary)
	}
	if t.needsWitness {
		all = slices.Concat(all, on("systemctl enable --now cssc-witness", witnessName),
			on("cssc witness add "+witnessName+"="+addressOf+witnessName+" --yes", primary), on("cssc-witness add "+printedToken, witnessName))
	}
	if t.hasSecrets {
		all = append(all, on(t.importLine()+" >/dev/null 2>&1; ls "+shell.Quote(t.secretsDir()), append([]string{primary}, standbys...)...)...)
	}

	return all
}

func (t *translation) secretsDir() string { return cmp.Or(t.SecretsDir, SecretsDir) }

func (t *translation) importLine() string {
	if t.hasSecrets {
		return shell.Quote("cssc", "import", "pacemaker", "--secrets", t.secretsDir())
	}

	return "cssc import pacemaker"
}

// moveData returns the commands from the running Pacemaker to the running cssc. Pacemaker stops last on the primary, so that no service
// moves, and Corosync only afterwards, because a node that loses its quorum may fence itself.
func (t *translation) moveData(primary string, standbys []string) (all []command) {
	var steps adoptionSteps
	for _, a := range t.adoptions {
		all = append(all, command{primary, shell.Quote("crm_resource", "--resource", a.clone.clone.get("id"),
			"--meta", "--set-parameter", "maintenance", "--parameter-value", "true")})
		own := a.steps(primary, standbys)
		steps = adoptionSteps{append(steps.release, own.release...), append(steps.adopt, own.adopt...), append(steps.finish, own.finish...)}
	}
	nodes := slices.Concat(t.arbiters(), standbys, []string{primary})

	return slices.Concat(all, on("crm_resource --wait", primary), steps.release,
		on("systemctl disable --now pacemaker", nodes...), on("systemctl disable --now corosync", nodes...), steps.adopt,
		on(t.importLine()+" >cluster.toml", primary), on("cssc apply cluster.toml --yes", primary), steps.finish, on("cssc status", primary))
}
