package pacemaker

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

const (
	postgreSQLProgram = "cssc-postgresql"
	postgreSQLUser    = "postgres"
	oldestPostgreSQL  = 15
	// defaultPGData is that of both agents.
	defaultPGData = "/var/lib/pgsql/data"
)

var (
	// versionPattern finds the major version in the paths of Debian's and PGDG's packages.
	versionPattern = regexp.MustCompile(`(?:/postgresql/|/pgsql[-/])(\d+)[./]`)
	// startOptionPattern matches the options of the server that have a counterpart.
	startOptionPattern = regexp.MustCompile(`(?:^|\s)(?:(?:-c\s*|--)config[_-]file=([^\s'"]+)|-p\s*(\d+))`)
	slotNamePattern    = regexp.MustCompile(`^[a-z0-9_]*$`)
)

func (p *primitive) isPostgreSQL() bool {
	return p.class == "ocf" && p.isPromotable && isAmong(p.name, "pgsql pgsqlms")
}

// database is what the parameters of ocf:heartbeat:pgsql or of PAF's pgsqlms say. An empty value is the default of cssc-postgresql.
type database struct {
	data, configFile, pgCtl, user, port, mode string
	// otherOptions are options of the server without a counterpart.
	otherOptions string
	// slotName begins the names of the agent's replication slots.
	slotName string
	// hasIncludes means that the agent has added its own files to configFile.
	hasIncludes bool
}

func readDatabase(p *primitive) database {
	get := p.parameters.peek
	pgData := cmp.Or(get("pgdata"), defaultPGData)
	d := database{
		data: cmp.Or(get("datadir"), pgData), configFile: cmp.Or(get("config"), path.Join(pgData, "postgresql.conf")),
		pgCtl: cmp.Or(get("pgctl"), path.Join(cmp.Or(get("bindir"), "/usr/bin"), "pg_ctl")),
		user:  cmp.Or(get("pgdba"), get("system_user"), postgreSQLUser), port: get("pgport"),
		slotName: strings.ToLower(get("replication_slot_name")), hasIncludes: p.name == "pgsql",
	}
	if get("rep_mode") == "async" {
		d.mode = "asynchronous"
	}
	options := cmp.Or(get("start_opt"), get("start_opts"))
	for _, match := range startOptionPattern.FindAllStringSubmatch(options, -1) {
		d.configFile = cmp.Or(match[1], d.configFile)
		d.port = cmp.Or(match[2], d.port)
	}
	d.otherOptions = strings.TrimSpace(startOptionPattern.ReplaceAllString(options, ""))

	return d
}

// obstacle says why cssc-postgresql cannot run the database as the agent does, or returns "".
func (d database) obstacle() string {
	version := oldestPostgreSQL
	if match := versionPattern.FindStringSubmatch(d.pgCtl + " " + d.data + "/"); match != nil {
		version, _ = strconv.Atoi(match[1])
	}
	switch {
	case version < oldestPostgreSQL:
		return "cssc-postgresql needs PostgreSQL " + strconv.Itoa(oldestPostgreSQL) + " or later; upgrade the database first"
	case d.user != postgreSQLUser:
		return "cssc-postgresql runs the server only as the user " + postgreSQLUser
	case d.otherOptions != "":
		return "the agent passes options to the server; move them to postgresql.conf, and import again"
	case !path.IsAbs(d.data) || !path.IsAbs(d.configFile) || !path.IsAbs(d.pgCtl) || path.Base(d.pgCtl) != "pg_ctl":
		return "want absolute paths of the data, postgresql.conf and pg_ctl"
	case !slotNamePattern.MatchString(d.slotName) || strings.Trim(d.port, "0123456789") != "":
		return "the port or the name of the replication slots is not valid"
	default:
		return ""
	}
}

// recognizePostgreSQL leaves a replicated database to cssc-postgresql.
func (t *translation) recognizePostgreSQL() {
	clones := lists.Filter(t.primitives, func(p *primitive) bool { return p.isPostgreSQL() && !p.isOmitted })
	_, isAdopted := t.Base.Config.Levels.Components[names.PostgreSQLUnit]
	for _, p := range clones {
		d := readDatabase(p)
		a := &adoption{
			clone: p, program: postgreSQLProgram, servers: t.serversOf(p), steps: d.steps,
			needs: "PostgreSQL " + strconv.Itoa(oldestPostgreSQL) + " or later",
		}
		switch {
		case len(clones) > 1:
			t.offer(a, "a cluster runs only one replicated PostgreSQL")
		case isAdopted:
			t.markAdopted(postgreSQLProgram, p)
		default:
			t.offer(a, d.obstacle())
			t.compareDatabase(p)
		}
	}
}

func (t *translation) compareDatabase(p *primitive) {
	if p.name == "pgsqlms" {
		t.notef(importer.Differs, p.element, "%.80s: commits will wait for the standbys that are in sync, whatever postgresql.conf says; "+
			"to avoid that, add --mode asynchronous to init", p.id)
	}
	for _, name := range []string{"restore_command", "archive_cleanup_command", "recovery_end_command", "primary_conninfo_opt", "pghost"} {
		if value := p.parameters.peek(name); value != "" && (name != "pghost" || !path.IsAbs(value)) {
			t.notef(importer.Differs, p.parameters[name], "%s of %.80s is not copied; cssc-postgresql connects the servers by itself, "+
				"and they read only postgresql.conf", name, p.id)
		}
	}
}

// steps stops the primary before its standbys and its address, so that it sends them its whole log. Its data stay those of a primary,
// and init refuses those of a standby. The standbys join last, because clients need not wait for them.
func (d database) steps(primary string, standbys []string) adoptionSteps {
	asOwner := func(words ...string) string {
		return shell.Quote("su", "-", postgreSQLUser, "-c", shell.Quote(words...))
	}
	where := []string{"--data-directory", d.data, "--config-file", d.configFile, "--bin-directory", path.Dir(d.pgCtl)}
	first := slices.Concat([]string{postgreSQLProgram, "init"}, where)
	if d.port != "" {
		first = append(first, "--port", d.port)
	}
	if d.mode != "" {
		first = append(first, "--mode", d.mode)
	}
	servers := append([]string{primary}, standbys...)
	steps := adoptionSteps{
		// A standby that is down must end the move before the primary stops.
		release: slices.Concat(on(asOwner(d.pgCtl, "status", "-D", d.data), standbys...),
			on(asOwner(d.pgCtl, "stop", "-D", d.data, "-m", "fast", "-t", "3600"), servers...)),
		finish: on(postgreSQLProgram+" join "+shell.Quote(where...)+" "+printedToken, standbys...),
	}
	if d.hasIncludes {
		steps.adopt = on(shell.Quote("sed", "-i", "--follow-symlinks", "/# added by pgsql RA$/d", d.configFile), servers...)
	}
	steps.adopt = append(steps.adopt, command{primary, shell.Quote(first...)})
	if d.slotName != "" { // nothing would read these slots, which would keep the log until the disk is full
		query := "select pg_drop_replication_slot(slot_name) from pg_replication_slots " +
			"where slot_type = 'physical' and not active and starts_with(slot_name, '" + d.slotName + "_')"
		steps.finish = append(steps.finish, command{primary, `echo "` + query + `" | ` +
			asOwner(path.Join(path.Dir(d.pgCtl), "psql"), "-v", "ON_ERROR_STOP=1", "-p", cmp.Or(d.port, "5432"))})
	}

	return steps
}
