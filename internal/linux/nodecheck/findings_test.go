package nodecheck

import (
	"maps"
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
	quadlet    = "ExecStart=/usr/bin/podman run --name systemd-db --replace --rm --cgroups=split -d "
)

// findingsOf returns the findings of one kind for a configuration and its files, whose paths begin in /etc/systemd/system.
func findingsOf(t *testing.T, kind, text string, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range files {
		path := filepath.Join(root, "etc/systemd/system", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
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

func TestUnitTellsWhetherItHasLocalData(t *testing.T) {
	t.Parallel()
	for service, want := range map[string]bool{
		"User=mysql\nProtectSystem=full":                                   true,
		"ProtectSystem=strict\nReadWritePaths=-/var/lib/redis -/var/log/r": true,
		"ProtectSystem=strict\nReadWritePaths=-/var/run/db /var/log/db":    false,
		"ProtectSystem=strict\nExecStart=docker compose up":                true,
		"DynamicUser=yes":                                  false,
		"DynamicUser=yes\nStateDirectory=db":               true,
		"EnvironmentFile=/run/cssc/role.env":               false,
		quadlet + "db":                                     false,
		quadlet + "-v /etc/db:/etc/db:ro,z -v %t/db:/r db": false,
		quadlet + "-v data:/data db":                       true,
		quadlet + "--mount type=bind,src=/srv,dst=/srv db": true,
		quadlet + "-v /srv/nfs/db:/data db":                false,
		"[Unit]\nRequiresMountsFor=/srv/nfs/db":            false,
		"[Unit]\nRequiresMountsFor=/srv/disk/db":           true,
		"User=remote":                                      false,
	} {
		got := findingsOf(t, "data", findingsPair+findingsDB, map[string]string{
			"db.service": "[Service]\n" + service + "\n", "srv-disk.mount": "[Mount]\nWhat=/dev/sdb\nType=xfs\n",
			"srv-nfs.mount": "[Mount]\nWhat=nas:/a\nType=nfs4\n", "var-lib-remote.mount": "[Mount]\nWhat=nas:/b\nType=nfs\n",
		})
		if strings.HasPrefix(got, "db.service: each node has its own data") != want {
			t.Errorf("%q: got %q, want a finding: %v", service, got, want)
		}
	}
}

func TestStorageOfTheGroupCountsForItsServices(t *testing.T) {
	t.Parallel()
	const disk = "[[resource]]\nname = 'data'\nagent = 'ocf:heartbeat:Filesystem'\nparameters = { device = '/dev/sdb' }\n"
	wants := func(unit string) map[string]string {
		return map[string]string{"cssc-master-0.target.d/own.conf": "[Unit]\nWants=" + unit + "\n"}
	}
	for name, c := range map[string]struct {
		text  string
		files map[string]string
		want  bool
	}{
		"no storage":             {findingsPair + findingsDB, nil, true},
		"a cluster of one":       {findingsDB, nil, false},
		"all nodes":              {findingsPair + findingsDB + "role = 'all'\n", nil, false},
		"a resource":             {findingsPair + findingsDB + disk, nil, false},
		"one of another group":   {findingsPair + findingsDB + "group = 'a'\n[[group]]\nname = 'a'\n" + disk, nil, true},
		"DRBD":                   {findingsPair + findingsDB, wants("data.mount"), false},
		"memory":                 {findingsPair + findingsDB, wants("memory.mount"), true},
		"PostgreSQL's adapter":   {findingsPair + findingsDB, wants("cssc-postgresql.service"), false},
		"NFS on all nodes":       {findingsPair + findingsDB + "[[service]]\nunit = 'nfs.mount'\nrole = 'all'\n", nil, false},
		"own disks on all nodes": {findingsPair + findingsDB + "[[service]]\nunit = 'data.mount'\nrole = 'all'\n", nil, true},
	} {
		files := map[string]string{
			"db.service": "[Service]\n", "data.mount": "[Mount]\nWhat=/dev/drbd0\n", "memory.mount": "[Mount]\nType=tmpfs\n",
			"nfs.mount": "[Mount]\nType=nfs\n",
		}
		maps.Copy(files, c.files)
		text := strings.Replace(c.text, "address = '192.0.2.2'\n", "address = '192.0.2.2'\n[[node]]\nname = 'n3'\naddress = '192.0.2.3'\n", 1)
		if got := findingsOf(t, "data", text, files); (got != "") != c.want {
			t.Errorf("%s: got %q, want a finding: %v", name, got, c.want)
		}
	}
}

func TestUnitThatShowsItsDataIsJudgedByThem(t *testing.T) {
	t.Parallel()
	const (
		onAll, disk = findingsDB + "role = 'all'\n", "[[service]]\nunit = 'srv-data.mount'\n"
		confined    = "ProtectSystem=strict\nReadWritePaths=-/var/lib/db "
	)
	for name, c := range map[string]struct{ entries, service, want string }{
		"a database on all nodes":       {onAll, "User=mysql", "/var/lib/mysql"},
		"one on master and vice":        {findingsDB + findingsDB + "role = 'vice'\n", confined, "/var/lib/db"},
		"a proxy on all nodes":          {onAll, "User=proxy", ""},
		"a target that starts it":       {"[[service]]\nunit = 'stack.target'\n", "User=mysql", "/var/lib/mysql"},
		"one that starts no database":   {"[[service]]\nunit = 'stack.target'\n", "", ""},
		"a disk that it cannot write":   {findingsDB + disk, confined, "/var/lib/db"},
		"a disk that it can write":      {findingsDB + disk, confined + "-/srv/data/db", ""},
		"a disk that it may be told of": {findingsDB + disk, "User=mysql", ""},
		"a volume on the disk":          {findingsDB + disk, quadlet + "--mount type=bind,src=/srv/data,dst=/d db", ""},
		"a volume of Podman":            {findingsDB + disk, quadlet + "-v data:/srv/data db", "data:/srv/data"},
	} {
		got := findingsOf(t, "data", findingsPair+c.entries, map[string]string{
			"db.service": "[Service]\n" + c.service + "\n", "srv-data.mount": "[Mount]\nWhat=/dev/drbd0\n",
			"stack.target": "[Unit]\nWants=db.service\n", "../../../var/lib/mysql/ibdata1": "",
		})
		if (got == "") != (c.want == "") || got != "" && !strings.HasPrefix(got, "db.service: each node has its own data in "+c.want+",") {
			t.Errorf("%s: got %q, want a finding for %q", name, got, c.want)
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
		got := findingsOf(t, "maybe-outside", findingsPair+findingsDB+"[[service]]\nunit = 'shop'\n[[service]]\nunit = 'shop.slice'\n",
			map[string]string{"db.service": "[Service]\n" + service + "\n", "shop.service": "[Service]\nExecStart=docker compose up\n"})
		if strings.HasPrefix(got, "db.service: ") != want || strings.Contains(got, "shop.service") {
			t.Errorf("%q: got %q, want a finding for db alone: %v", service, got, want)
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
