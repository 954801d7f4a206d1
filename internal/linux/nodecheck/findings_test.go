package nodecheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

const (
	findingsPair = "[local]\nnode = 'n1'\n[cluster]\nname = 'shop'\n[security]\ninsecure = true\n" +
		"[[node]]\nname = 'n1'\naddress = '192.0.2.1'\n[[node]]\nname = 'n2'\naddress = '192.0.2.2'\n"
	findingsDB = "[[service]]\nunit = 'db'\n"
)

// findingsOf returns the findings of one kind for a configuration and its files, whose paths begin in /etc/systemd/system.
// The content "-> TARGET" makes a symbolic link.
func findingsOf(t *testing.T, kind, text string, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range files {
		path := filepath.Join(root, "etc/systemd/system", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			if err := os.Symlink(target, path); err != nil {
				t.Fatal(err)
			}
		} else if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Check(root, text)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, own := range c.WithGroups() {
		for _, found := range Findings(t.Context(), root, &c, own.Group) {
			if found.Kind == kind {
				lines = append(lines, found.Subject+": "+found.Text)
			}
		}
	}

	return strings.Join(lines, "\n")
}

func TestUnitAfterDockerIsJudgedByItsScript(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]string{
		"ExecStart=/opt/compose":                           "cgroup_parent: db.slice",
		"ExecStart=/bin/sh /opt/run.sh":                    "--cgroup-parent=db.slice",
		"ExecStart=/usr/bin/make up\nRemainAfterExit=true": "--cgroup-parent=db.slice",
		"ExecStart=/opt/lines":                             "cgroup_parent: db.slice",
		"ExecStart=/opt/rules\nRemainAfterExit=yes":        "",
		"ExecStart=/opt/app":                               "",
		"ExecStart=/opt/binary":                            "",
	} {
		kind := "outside"
		if strings.Contains(service, "RemainAfterExit") { // no file shows the command
			kind = "maybe-outside"
		}
		got := findingsOf(t, kind, findingsPair+findingsDB, map[string]string{
			"db.service":           "[Unit]\nAfter=network.target docker.service\n[Service]\n" + service + "\n",
			"../../../opt/compose": "#!/bin/sh\ncd /opt\nexec docker compose up\n", "../../../opt/run.sh": "docker container run db\n",
			"../../../opt/app":   "#!/bin/sh\n# not with docker run any more\ndocker ps\nexec app start\n",
			"../../../opt/lines": "#!/bin/sh\ndocker compose \\\n  -f shop.yml \\\n  up\n", "../../../opt/rules": "#!/bin/sh\nnft -f rules\n",
			"../../../opt/binary": "\x7fELF\x00 docker run ",
		})
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", service, got, want)
		}
	}
}

func TestCommandOfAUnitsCheckMustAskItsOwnNode(t *testing.T) {
	t.Parallel()
	const ofUnit, n2, virtual = "unit = 'db.service'\ncommand = ", "asks n2 wherever", "asks whichever node has the virtual IP"
	for check, want := range map[string]string{
		ofUnit + `'curl -fsS http://me:secret@192.0.2.2:80/'`:            n2,
		ofUnit + `'curl -m 2 192.0.2.100/health'`:                        virtual,
		ofUnit + `['mysqladmin', '-h192.0.2.2', 'ping']`:                 n2,
		ofUnit + `'mysqladmin --host="n2" ping'`:                         n2,
		ofUnit + `['pg_isready', '-h', '192.0.2.100']`:                   virtual,
		ofUnit + `'redis-cli -h localhost ping && redis-cli -h n2 ping'`: n2,
		ofUnit + `'/bin/nc -z -w 1 192.0.2.2 25'`:                        n2,
		ofUnit + `'dig @192.0.2.100 example.com'`:                        virtual,
		ofUnit + `'curl -H "Host: 192.0.2.100" http://localhost/'`:       "",
		ofUnit + `'curl -x localhost:3128 http://203.0.113.9/'`:          "",
		ofUnit + `'pg_isready -h 127.0.0.1 -d n2'`:                       "",
		ofUnit + `'ip address | grep 192.0.2.100'`:                       "",
		`command = 'ping -c1 192.0.2.254'`:                               "",
		`command = 'nc -z 192.0.2.2 22'`:                                 "",
	} {
		got := findingsOf(t, "check", findingsPair+findingsDB+"[[address]]\nip = '192.0.2.100/24'\n[[check]]\nname = 'c'\n"+check, nil)
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", check, got, want)
		}
	}
}

func TestSliceCountsOnlyForItsOwnContainers(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]bool{
		"ExecStart=docker compose up":                            true,
		"ExecStart=docker container run --rm db":                 true,
		"ExecStart=/usr/bin/up\n[Unit]\nRequires=docker.service": true,
		"ExecStart=/usr/bin/app\n[Unit]\nAfter=docker.service":   false,
		"ExecStart=docker run --cgroup-parent=shop.slice db":     false,
	} {
		text := findingsPair + findingsDB + "[[service]]\nunit = 'shop'\n[[service]]\nunit = 'shop.slice'\n"
		files := map[string]string{"db.service": "[Service]\n" + service + "\n", "shop.service": "[Service]\nExecStart=docker compose up\n"}
		got := findingsOf(t, "outside", text, files) + findingsOf(t, "maybe-outside", text, files)
		if strings.HasPrefix(got, "db.service: ") != want || strings.Contains(got, "shop.service") {
			t.Errorf("%q: got %q, want a finding for db alone: %v", service, got, want)
		}
	}
}

func TestDiskOfAStandbyIsFound(t *testing.T) {
	t.Parallel()
	for roles, want := range map[string]bool{"master": false, "vice": true, "master vice": true, "all": true, "spare": true} {
		text := findingsPair
		for role := range strings.FieldsSeq(roles) {
			text += "[[service]]\nunit = 'srv.mount'\nrole = '" + role + "'\n"
		}
		const disk = "[Mount]\nWhat=/dev/sdb\nType=xfs\n"
		if got := findingsOf(t, "disk", text, map[string]string{"srv.mount": disk}); (got != "") != want {
			t.Errorf("%s: got %q, want a finding: %v", roles, got, want)
		}
		for _, safe := range []string{disk + "Options=x-cssc.exclusive\n", "[Mount]\nWhat=server:/data\nType=nfs\n"} {
			if got := findingsOf(t, "disk", text, map[string]string{"srv.mount": safe}); got != "" {
				t.Errorf("%s, %q: got %q", roles, safe, got)
			}
		}
	}
}

func TestCheckOfAUnitMustAskItsOwnNode(t *testing.T) {
	t.Parallel()
	const ofUnit = "unit = 'db.service'\n"
	for check, want := range map[string]string{
		ofUnit + "http = 'http://localhost/'":      "",
		ofUnit + "tcp = '[::1]:5432'":              "",
		ofUnit + "ping = '192.0.2.1'":              "",
		"http = 'http://192.0.2.1/'":               "",
		ofUnit + "http = 'https://192.0.2.2:8443'": "db.service: check c asks n2 wherever it runs",
		ofUnit + "tcp = '192.0.2.100:53'":          "db.service: check c asks whichever node has the virtual IP 192.0.2.100",
		ofUnit + "tcp = '203.0.113.9:53'":          "db.service: check c asks 203.0.113.9, which is not this node",
	} {
		got := findingsOf(t, "check", findingsPair+findingsDB+"[[address]]\nip = '192.0.2.100/24'\n[[check]]\nname = 'c'\n"+check, nil)
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", check, got, want)
		}
	}
}

func TestComposeStackGetsTheLinesToWrite(t *testing.T) {
	t.Parallel()
	got := findingsOf(t, "outside", findingsPair+"[[service]]\nunit = 'my-shop'\n",
		map[string]string{"my-shop.service": "[Service]\nExecStart=docker compose up -d\n"})
	for _, want := range []string{"cgroup_parent: my_shop.slice", `restart: "no"`, "cssc service add my_shop.slice --role master --level 1"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
