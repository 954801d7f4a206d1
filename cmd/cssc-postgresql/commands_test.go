package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// scenario is a command on a node where it succeeds, with the steps that it takes.
type scenario struct {
	*clusterNode

	command *cobra.Command
	args    []string
	want    []string
	primary *fakeSQL
}

func (s *scenario) try(args ...string) ([]string, error) {
	return s.runCommand(s.command, slices.Concat(s.args, args)...)
}

// succeed returns what the command has said.
func (s *scenario) succeed(args ...string) []string {
	s.t.Helper()
	said, err := s.try(args...)
	s.must(err)
	s.expectLines("the steps", s.steps(), s.want...)

	return said
}

func initScenario(n *testNode, group replicated.Group) *scenario {
	return &scenario{
		clusterNode: n.inCluster(group, "n1", "n1"), command: initCommand(), args: []string{"--bin-directory", n.BinDirectory},
		want: []string{"AddInSync postgresql 4 []", "stop " + debianService, "enable " + bothUnits, "Reload", "Sync"},
	}
}

func joinScenario(n *testNode, group replicated.Group) *scenario {
	c := n.inCluster(group, "n2", "n1", "n2")

	return &scenario{
		clusterNode: c, command: joinCommand(), args: []string{"--bin-directory", n.BinDirectory, "--token", n.token()},
		want:    []string{"stop " + debianService, "stop " + bothUnits, "enable " + bothUnits, "Reload", "Sync"},
		primary: n.listenAsPrimary(),
	}
}

func adoptScenario(n *testNode, group replicated.Group) *scenario {
	c := n.inCluster(group, "n1", "n1", "n2")
	withConfig(n)

	return &scenario{clusterNode: c, command: adoptCommand(), want: []string{
		"RemoveInSync postgresql 4 [n2]", "stop " + bothUnits, "stop " + debianService, "enable " + bothUnits, "Reload", "Sync",
	}}
}

func copyScenario(n *testNode, group replicated.Group) *scenario {
	c := n.inCluster(group, "n2", "n1", "n2")
	withConfig(n)
	path := recordPath
	c.show(unchanged, unchanged, unchanged, func(*levels.Status) { _ = os.Rename(path, path+".ordered") })

	return &scenario{
		clusterNode: c, command: copyCommand(), want: []string{"stop " + bothUnits, "start " + mainUnit}, primary: n.listenAsPrimary(),
	}
}

func leaveScenario(n *testNode, group replicated.Group) *scenario {
	c := n.inCluster(group, "n1", "n1")
	withConfig(n)

	return &scenario{clusterNode: c, command: leaveCommand(), want: []string{
		"disable --now " + bothUnits, "daemon-reload", "start " + debianService, "DeleteInSync postgresql 4", "Reload",
	}}
}

func (n *testNode) startMode() string { return n.read(filepath.Dir(n.ConfigFile) + "/start.conf") }

// expectSetUp checks the files of a node in the default group.
func (n *testNode) expectSetUp() {
	n.t.Helper()
	n.expectSaved()
	n.expect("the component", n.read(componentPath), componentText)
	n.expect("start.conf", n.startMode(), "disabled\n")
	for _, unit := range []string{mainUnit, spareUnit} {
		n.expect("the drop-ins", n.list(dropInPath(unit, "")), "50-environment.conf 50-mounts.conf")
		n.expect("the mounts", n.read(dropInPath(unit, "50-mounts.conf")),
			fmt.Sprintf("%s[Unit]\nRequiresMountsFor=%q\n"+"RequiresMountsFor=%q\n", writtenBy, n.DataDirectory, n.ConfigFile))
	}
}

func TestInitHandsTheDatabaseToTheCluster(t *testing.T) {
	s := initScenario(newNode(t), "")
	s.touch(dropInPath(mainUnit, "50-group.conf"))
	s.write(s.BinDirectory+"/busctl.Environment", `["A=5%"]`)
	s.write(s.BinDirectory+"/busctl.EnvironmentFiles", `[["/file",true]]`)
	said := s.succeed("--mode", "strict", "--max-lag", "9", "--port", "5000", "--pg-version", "17")
	s.Mode = replica.Strict
	s.MaxLag = 9
	s.Port = 5000
	s.password = strings.TrimSpace(s.read(passwordPath))
	s.expectSetUp()
	s.expect("the length of the password", len(s.password), 26)
	s.expect("the environment", s.read(dropInPath(spareUnit, "50-environment.conf")),
		writtenBy+"[Service]\nEnvironment=\"A=5%%\"\nEnvironmentFile=-/file\n")
	s.expectLines("the output", said, "PostgreSQL 17 runs on n1, port 5000. On each standby, run:",
		"  cssc-postgresql join --token "+s.token(),
		"Keep the token secret: it contains the password for replication. To print it again: cssc-postgresql token")
	s.expectLines("the token", s.mustRun(tokenCommand()), s.token())
	for path, want := range map[string]os.FileMode{passwordPath: privateMode, configPath: publicMode, componentPath: publicMode} {
		info, err := os.Stat(path)
		s.must(err)
		s.expect(path, info.Mode(), want)
	}
}

func TestInitTakesItsGroupFromTheFlagTheFileOrTheEnvironment(t *testing.T) {
	forEach(t, map[string]func(*scenario){
		"the flag":        func(s *scenario) { s.args = append(s.args, "--group", "db") },
		"the file":        func(s *scenario) { withConfig(s.testNode) },
		"the environment": func(s *scenario) { s.t.Setenv(names.GroupVariable, "db") },
	}, func(n *testNode, prepare func(*scenario)) {
		s := initScenario(n, "db")
		s.startAgent("", "n2")
		prepare(s)
		said := s.succeed()
		n.expect("the last line", said[len(said)-1], "Add its address with --group db, so that it moves with the primary.")
		n.expect("the component", n.read(componentPath), componentText+"group = \"db\"\n")
		const install = writtenBy + "[Install]\nWantedBy=\n" + "WantedBy="
		n.expect("the targets", n.read(dropInPath(mainUnit, "50-group.conf")), install+"cssc-master-0@db.target cssc-vice-0@db.target\n")
		n.expect("those of a spare", n.read(dropInPath(spareUnit, "50-group.conf")), install+"cssc-spare@db.target\n")
	})
}

func TestRepeatedInitKeepsTheTransportAndTheOptions(t *testing.T) {
	s := initScenario(newNode(t), "")
	s.change(func() { s.members = []string{"n1"} })
	s.SSLMode = sslDisable
	s.MaxReadLag = time.Minute
	withConfig(s.testNode)
	s.succeed()
	s.expectSetUp()
}

func TestJoinSetsUpAStandby(t *testing.T) {
	s := joinScenario(newNode(t), "")
	asOtherDatabase(s.testNode)
	s.markUnit("is-enabled", "pg-cssc.service")
	s.markUnit("is-enabled", "pg-cssc-spare.service")
	s.want = slices.Insert(s.want, 0, "disable --now pg-cssc.service pg-cssc-spare.service")
	s.touch(debianDirectory + "/18/main/postgresql.conf")
	s.command.SetIn(strings.NewReader(s.token() + "\n"))
	s.expectLines("the output", s.succeed("--token", "-"), "n1: connecting to the primary on n2", "n1 is in sync.")
	s.expectSetUp()
	s.expect("keeps the other database in place", s.has("base"), false)
	s.expectLines("the statements", s.primary.received(""), "IDENTIFY_SYSTEM")
	s.expect("the login", []string{s.primary.parameter("user"), s.primary.parameter("replication")}, []string{roleName, "true"})
}

func TestRepeatedJoinKeepsTheOptionsThatItDoesNotName(t *testing.T) {
	type testCase struct {
		args []string
		want standbyOptions
		said string
	}
	forEach(t, map[string]testCase{
		"none": {nil, standbyOptions{true, time.Minute}, "n1 is current, and excluded from the in-sync set."},
		"both": {[]string{"--excluded=false", "--max-read-lag=2s"}, standbyOptions{false, 2 * time.Second}, "n1 is in sync."},
	}, func(n *testNode, c testCase) {
		s := joinScenario(n, "db")
		n.standbyOptions = standbyOptions{true, time.Minute}
		withConfig(n)
		n.expectLines("the output", s.succeed(c.args...)[1:], c.said)
		n.standbyOptions = c.want
		n.expectSaved()
	})
}

func TestAdoptionOfTheSameDatabaseNeedsNoNewToken(t *testing.T) {
	s := adoptScenario(newNode(t), "")
	s.expectLines("the output", s.succeed(),
		"PostgreSQL 17 runs on n1 with the adopted data.", "Each standby keeps its old data, and makes a new copy.")
	s.expectSetUp()
	s.expect("must branch", s.record().MustBranch, true)
}

func TestAdoptionOfOtherDataPrintsANewToken(t *testing.T) {
	forEach(t, map[string]bool{"another database": false, "another version": true}, func(n *testNode, isMoved bool) {
		s := adoptScenario(n, "db")
		n.IsExcluded = true
		if isMoved {
			n.Version = 16
			s.args = []string{"--pg-version", "17", "--bin-directory", n.BinDirectory}
		} else {
			n.SystemIdentifier = "6"
		}
		withConfig(n)
		n.Version = 17
		n.SystemIdentifier = "7"
		n.expectLines("the output", s.succeed()[1:], "On each standby, run:", "  cssc-postgresql join --token "+n.token())
		n.expectSaved()
		n.expect("must branch", n.record().MustBranch, isMoved)
	})
}

func TestOnlyMemberAdoptsEvenIfTheSetCannotChange(t *testing.T) {
	s := adoptScenario(newNode(t), "")
	s.show(func(status *levels.Status) { status.Replication[0].Replicas[1].InSync = false })
	s.want[0] = "RemoveInSync postgresql 4 []"
	s.refuse(s.want[0])
	s.succeed()
}

func TestCopyIsOrderedAndAwaited(t *testing.T) {
	forEach(t, map[string]levels.Role{mainUnit: levels.RoleVice, spareUnit: levels.RoleSpare}, func(n *testNode, role levels.Role) {
		s := copyScenario(n, "db")
		s.change(func() { s.status.Role = role })
		s.want[1] = "start " + n.caseName()
		n.expectLines("the output", s.succeed(), "n1: connecting to the primary on n2", "n1: streaming", "n1 is in sync.")
		n.expectText(n.read(recordPath+".ordered"), `"incomplete":true`)
	})
}

func TestLastNodeReturnsToTheUnitOfTheDistribution(t *testing.T) {
	forEach(t, map[string]string{"localhost": listenEverywhere + "mine\n", "db.example": "mine\n"}, func(n *testNode, want string) {
		s := leaveScenario(n, "db")
		n.set("listen_addresses", n.caseName())
		n.write(n.ConfigFile, "mine\n")
		n.must(errors.Join(redirectUnits("db"), n.requireMounts(), n.keepEnvironment(t.Context())))
		n.expectLines("the output", s.succeed(),
			debianService+" runs the database on n1 alone. Let the clients use the address of this node, which does not move.")
		n.expect("the files", []string{n.startMode(), n.read(n.ConfigFile)}, []string{"auto\n", want})
		n.expectText(n.list(dropInPath(mainUnit, ""))+n.list(dropInPath(spareUnit, ""))+n.list(filepath.Dir(configPath)), "")
	})
}

func TestCommandsEndAtTheStepThatFails(t *testing.T) {
	type testCase struct {
		prepare func(*testNode, replicated.Group) *scenario
		// steps are the indexes of those that fail in turn. The configuration exists at those from savedFrom on.
		steps     []int
		savedFrom int
	}
	for name, c := range map[string]testCase{
		"init": {initScenario, []int{0, 1, 2, 3, 4}, 2}, "join": {joinScenario, []int{0, 1, 2}, 2},
		"adopt": {adoptScenario, []int{0, 1, 2, 3}, 0}, "copy": {copyScenario, []int{1}, 0}, "leave": {leaveScenario, []int{0, 2, 3, 4}, 0},
	} {
		for _, step := range c.steps {
			t.Run(fmt.Sprint(name, step), func(t *testing.T) {
				s := c.prepare(newNode(t), "")
				s.refuse(s.want[step])
				_, err := s.try()
				s.expectError(err, "refused")
				s.expectLines("the steps", s.steps(), s.want[:step+1]...)
				s.expect("has a configuration", s.has(configPath), step >= c.savedFrom)
			})
		}
	}
}

// expectRefusals requires that each case fails with its name, and changes nothing.
func expectRefusals(t *testing.T, prepare func(*testNode, replicated.Group) *scenario, cases map[string]func(*scenario)) {
	t.Helper()
	forEach(t, cases, func(n *testNode, spoil func(*scenario)) {
		s := prepare(n, "")
		spoil(s)
		before := n.read(configPath) + n.read(recordPath)
		_, err := s.try()
		n.expectError(err, n.caseName())
		n.expectLines("the steps", s.steps())
		n.expect("the files", n.read(configPath)+n.read(recordPath), before)
	})
}

func showing(changes ...func(*levels.Status)) func(*scenario) {
	return func(s *scenario) { s.show(changes...) }
}

func giving(args ...string) func(*scenario) {
	return func(s *scenario) { s.args = append(s.args, args...) }
}

func having(c change) func(*scenario) { return func(s *scenario) { c(s.testNode) } }

func inOtherGroup(state string) func(*scenario) {
	return func(s *scenario) {
		s.Group = "old"
		withConfig(s.testNode)
		s.markUnit(state, spareUnit)
	}
}

func tying(tied string) func(*scenario) {
	return func(s *scenario) {
		replace(s.t, &checkUnit, func(_ replicated.Group, unit string) error {
			return map[string]error{tied: errors.New("is tied")}[unit]
		})
	}
}

func TestInitChecksEverythingBeforeItsFirstChange(t *testing.T) {
	expectRefusals(t, initScenario, map[string]func(*scenario){
		"the ready master":        showing(func(status *levels.Status) { status.MasterReady = false }),
		"switchover --to n1":      showing(func(status *levels.Status) { status.Master = "n2" }),
		"already runs PostgreSQL": func(s *scenario) { s.change(func() { s.members = []string{"n1", "n2"} }) },
		"found no server":         giving("--name", "other"),
		"mode is":                 giving("--mode", "other"),
		"holds a standby":         having(asStandby),
		"needs ssl = on":          having(withSetting("ssl", "off")),
		"disable its unit":        having(withServer),
		"is tied":                 tying(mainUnit),
		"two primaries": func(s *scenario) {
			other := s.startAgent("db", "n2")
			other.change(func() { other.members = []string{"n2"} })
			s.show(func(status *levels.Status) { status.Groups = []levels.GroupView{{Name: "db"}} })
		},
	})
}

func TestJoinChecksEverythingBeforeItsFirstChange(t *testing.T) {
	expectRefusals(t, joinScenario, map[string]func(*scenario){
		"the token is incomplete":     giving("--token", "word"),
		"max":                         giving("--max-read-lag", "1999ms"),
		"found no server":             giving("--name", "other"),
		"cluster runs no PostgreSQL":  showing(func(status *levels.Status) { status.Replication = nil }),
		"only on the vice or a spare": showing(func(status *levels.Status) { status.Role = levels.RoleNone }),
		"has the role vice":           showing(func(status *levels.Status) { status.Qualified = false }),
		"has no master":               showing(func(status *levels.Status) { status.Master = "" }),
		"has the role master":         showing(unchanged, func(status *levels.Status) { status.Master = "n1" }),
		"read the role of n1":         showing(unchanged, func(status *levels.Status) { status.Node = "" }),
		"on n3 cannot be reached":     showing(unchanged, func(status *levels.Status) { status.Master = "n3" }),
		"needs ssl = on":              having(withSetting("ssl", "off")),
		"disable its unit":            having(withServer),
		"in the group old":            inOtherGroup("is-active"),
		"still runs PostgreSQL":       inOtherGroup("is-enabled"),
		"is tied":                     tying(spareUnit),
		"is not that of the primary":  func(s *scenario) { s.primary.answer("IDENTIFY_SYSTEM", "8|1|0/0") },
		"the token is not":            func(s *scenario) { s.primary.answer(login, "error 28P01") },
		"on n2 cannot be reached":     func(s *scenario) { s.primary.answer(login, "error 28000") },
		"the token is for the group": showing(func(status *levels.Status) {
			status.Replication[0].HasSet = false
			status.Groups = []levels.GroupView{{Name: "db"}}
		}),
		"is the only one": func(s *scenario) {
			s.Mode = replica.Strict
			s.args = append(s.args, "--excluded", "--token", s.token())
		},
	})
}

func TestOtherCommandsCheckEverythingBeforeTheirFirstChange(t *testing.T) {
	unconfigured := func(s *scenario) { s.remove(configPath) }
	expectRefusals(t, adoptScenario, map[string]func(*scenario){
		"run cssc-postgresql init": unconfigured, "found no server": giving("--pg-version", "18"),
		"needs ssl = on": having(withSetting("ssl", "off")),
	})
	expectRefusals(t, copyScenario, map[string]func(*scenario){
		"or cssc-postgresql join": unconfigured, "cannot be reached": func(s *scenario) { s.primary.answer(login, "error 57P03") },
	})
	expectRefusals(t, leaveScenario, map[string]func(*scenario){"no such file": unconfigured})
}

func TestJoinWaitsUntilThePrimaryAdmitsTheNode(t *testing.T) {
	s := joinScenario(newNode(t), "")
	admissionTimeout = patience
	s.primary.answer(login, "error 28P01")
	s.show(unchanged, func(status *levels.Status) { status.Master = "" }, func(*levels.Status) { s.primary.answer(login) })
	s.succeed()
}

func TestJoinStopsNoServerOfANodeThatHasBecomeMaster(t *testing.T) {
	s := joinScenario(newNode(t), "")
	s.show(unchanged, unchanged, func(status *levels.Status) { status.Master = "n1" })
	_, err := s.try()
	s.expectError(err, "has the role master")
	s.expectLines("the steps", s.steps(), s.want[0])
}

func TestStoppedNodeMayJoinAnotherGroup(t *testing.T) {
	s := joinScenario(newNode(t), "")
	inOtherGroup("is-failed")(s)
	s.succeed()
	s.markUnit("is-active", mainUnit)
	s.must(checkUnits(t.Context(), ""))
}

func isNodeLocked() bool {
	file, err := os.Open(runDirectory + "/lock")
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()

	return syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
}

func TestReloadSignalsOnlyAServerThatWouldStartAgain(t *testing.T) {
	type testCase struct {
		script, failure string
		want            syscall.Signal
	}
	forEach(t, map[string]testCase{
		"good files": {goodStart, "", syscall.SIGHUP}, "no verdict": {"exit 1", "", syscall.SIGHUP},
		"bad files": {brokenScript, "repair it, and reload again", -1},
	}, func(n *testNode, c testCase) {
		withConfig(n)
		n.program("postgres", map[bool]string{true: settingScript}[c.failure == ""]+c.script)
		end := n.runPostmaster()
		_, err := n.runCommand(reloadCommand())
		n.expectError(err, c.failure)
		n.expect("the effect", []any{end(), n.has(reloadedPath)}, []any{c.want, true})
	})
}

func TestProgramHasAllCommands(t *testing.T) {
	t.Parallel()
	var help strings.Builder
	status := run(t.Context(), []string{"--help"}, &help, io.Discard)
	for name := range strings.FieldsSeq("init join leave adopt copy token reload serve") {
		if status != 0 || !strings.Contains(help.String(), "\n  "+name+" ") {
			t.Errorf("got the status %d, and no command %s in %s", status, name, help.String())
		}
	}
}
