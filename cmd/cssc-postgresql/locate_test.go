package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// asRPM gives the node the unit of an RPM package, which names the data by a link.
func asRPM(n *testNode) {
	asDebian(n)
	n.remove(debianDirectory)
	n.ConfigFile = n.path("postgresql.conf")
	n.write("PG_VERSION", "17\n")
	n.link(n.root+"/link", n.DataDirectory)
	n.write(n.BinDirectory+"/systemctl.units", "postgresql-17.service enabled\npostgresql@.service disabled\n")
	n.write(n.BinDirectory+"/busctl.Environment", `["A=1","PGDATA=`+n.root+`/link"]`)
}

func TestServerIsFoundByThePackageOrByTheOptions(t *testing.T) {
	type testCase struct {
		layout  change
		where   func(*testNode) location
		failure string
	}
	version := func(number int) func(*testNode) location {
		return func(*testNode) location { return location{name: "main", version: number} }
	}
	byData := func(n *testNode) location { return location{dataDirectory: n.root + "/link"} }
	forEach(t, map[string]testCase{
		"Debian":                 {asDebian, version(0), ""},
		"RPM":                    {asRPM, version(0), ""},
		"RPM with a version":     {asRPM, version(17), ""},
		"RPM of another version": {asRPM, version(16), "found no server"},
		"a data directory":       {asRPM, byData, ""},
		"no data":                {asDebian, byData, "PG_VERSION cannot be read"},
		"a file":                 {asDebian, func(n *testNode) location { return location{configFile: n.ConfigFile, version: 17} }, ""},
		"other programs": {
			asRPM, func(n *testNode) location { return location{dataDirectory: n.DataDirectory, version: 1} }, "version 1 is",
		},
	}, func(n *testNode, c testCase) {
		c.layout(n)
		where := c.where(n)
		where.binDir = n.BinDirectory
		i, err := where.locate(n.t.Context())
		n.expectError(err, c.failure)
		if err == nil {
			i.ConfigFile = strings.Replace(i.ConfigFile, n.root+"/link", n.DataDirectory, 1)
			want := config{Version: 17, DataDirectory: n.DataDirectory, ConfigFile: n.ConfigFile, BinDirectory: n.BinDirectory}
			n.expect("the installation", []any{i.config, i.owner}, []any{want, n.owner})
		}
	})
}

func TestUnitOfAnRPMPackageIsSwitchedOnlyForItsOwnData(t *testing.T) {
	const unit = "postgresql-17.service"
	n := newNode(t)
	asRPM(n)
	n.must(n.stopOtherUnits(t.Context()))
	n.expectLines("the question", lines(n.calls("busctl")), "--json=short get-property org.freedesktop.systemd1 "+
		"/org/freedesktop/systemd1/unit/postgresql_2d17_2eservice org.freedesktop.systemd1.Service Environment")
	n.must(n.enableFormerUnit(t.Context(), unit, true))
	n.DataDirectory += "2"
	n.must(n.stopOtherUnits(t.Context()))
	n.must(n.keepEnvironment(t.Context()))
	n.expectLines("the steps", n.steps(), "disable "+unit, "enable "+unit)
	n.expect("has drop-ins", n.has(unitDirectory), false)
}

func TestUnreadableEnvironmentOfTheFormerUnitIsAnError(t *testing.T) {
	forEach(t, map[string]string{
		"read Environment=": "Environment", "read EnvironmentFiles=": "EnvironmentFiles",
	}, func(n *testNode, c string) {
		asDebian(n)
		n.write(n.BinDirectory+"/busctl."+c, "7")
		n.expectError(n.keepEnvironment(n.t.Context()), n.caseName())
	})
}

func TestServerGetsTheEnvironmentOfTheUnitAndOfDebian(t *testing.T) {
	n := newNode(t)
	asDebian(n)
	t.Setenv("PGTZ", "UTC")
	t.Setenv("KEPT", "1")
	t.Setenv("HOME", "/home")
	taken := takeEnvironment()
	n.expect("is passed on", []bool{slices.Contains(taken, "PGTZ=UTC"), slices.Contains(taken, "HOME=/home")}, []bool{true, false})
	n.expect("the own variables", []string{os.Getenv("PGTZ"), os.Getenv("KEPT")}, []string{"", "1"})
	n.environment = []string{"A=unit"}
	n.owner.home = "/db"
	file := debianDirectory + "/17/main/environment"
	n.write(file, "A = 'file'\n")
	command := n.tool(t.Context(), "postgres")
	n.must(n.addEnvironment(command))
	n.expect("the variables", strings.Join(command.Env, " "), "PATH=/usr/local/bin:/usr/bin:/bin HOME=/db USER=postgres LC_ALL=C LC_ALL= "+
		"PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj A=unit A=file")
	n.remove(file)
	n.must(n.addEnvironment(command))
	n.touch(file + "/")
	n.expectError(n.addEnvironment(command), "read the server's environment")
}
