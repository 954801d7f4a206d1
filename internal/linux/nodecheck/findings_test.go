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

func TestDatabaseBesideADiskMustUseIt(t *testing.T) {
	t.Parallel()
	const (
		cnf, dropIn, top = "../../mysql/conf.d/90.cnf", "db.service.d/own.conf", "../../../"
		disk             = "[[service]]\nunit = 'srv-data.mount'\n"
		resource         = "[[resource]]\nname = 'data'\nagent = 'ocf:heartbeat:Filesystem'\n" +
			"parameters = { device = '/dev/sdb', directory = '/srv/data' }\n"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		files files
		want  bool
	}{
		"as installed":            {nil, true},
		"a comment":               {files{cnf: "# datadir = /srv/data/mysql"}, true},
		"a folder of a like name": {files{cnf: "datadir = /srv/database"}, true},
		"a changed datadir":       {files{cnf: "[mariadbd]\ndatadir = /srv/data/mysql\n"}, false},
		"one behind a link":       {files{cnf: "datadir=/data/mysql", top + "data": "-> srv/data"}, false},
		"one on NFS":              {files{cnf: "datadir=/nas/mysql", "nas.mount": "[Mount]\nType=nfs\n"}, false},
		"an option":               {files{dropIn: "[Service]\nEnvironment=OPTS=--datadir=/srv/data/mysql\n"}, false},
		"an environment file":     {files{dropIn: "[Service]\nEnvironmentFile=-/etc/env\n", "../../env": "DIR='/srv/data'"}, false},
		"a link":                  {files{top + "var/lib/mysql": "-> ../../srv/data/mysql", top + "srv/data/mysql/ibdata1": ""}, false},
		"a bind mount":            {files{"var-lib-mysql.mount": "[Mount]\nWhat=/srv/data/mysql\nOptions=bind\n"}, false},
		"an unreadable file":      {files{cnf: "-> /missing"}, false},
	} {
		all := files{
			"db.service": "[Service]\nUser=mysql\n", "srv-data.mount": "[Mount]\nWhat=/dev/drbd0\n",
			"../../mysql/my.cnf": "basedir = /usr\n", top + "var/lib/mysql": "",
		}
		maps.Copy(all, c.files)
		for _, storage := range []string{disk, resource} {
			got := findingsOf(t, "data", findingsPair+findingsDB+storage, all)
			if (got != "") != c.want || c.want && !strings.Contains(got, "its own data in /var/lib/mysql,") {
				t.Errorf("%s, beside %q: got %q, want a finding: %v", name, storage, got, c.want)
			}
		}
	}
}

func TestOnlyPostgreSQLsFolderMovesWithIt(t *testing.T) {
	t.Parallel()
	for folder, want := range map[string]bool{"postgresql": false, "mysql": true} {
		got := findingsOf(t, "data", findingsPair+findingsDB, map[string]string{
			"db.service": "[Unit]\nRequiresMountsFor=/var/lib/" + folder + "\n", "../../db/db.ini": "", "../../../var/lib/" + folder: "",
			"cssc-master-0.target.d/own.conf": "[Unit]\nWants=cssc-postgresql.service\n",
		})
		if (got != "") != want {
			t.Errorf("%s: got %q, want a finding: %v", folder, got, want)
		}
	}
}

func TestServiceOfAllNodesNeedsItsMountOnAllNodes(t *testing.T) {
	t.Parallel()
	const (
		disk, nfs = "[[service]]\nunit = 'srv-data.mount'\n", "[[service]]\nunit = 'var-lib-db.mount'\n"
		resource  = "[[resource]]\nname = 'data'\nagent = 'ocf:heartbeat:Filesystem'\n" +
			"parameters = { device = 'nas:/a', directory = '/srv/data', fstype = 'nfs' }\n"
		onAll, writes = "role = 'all'\n", "ProtectSystem=strict\nReadWritePaths=-/srv/data/db"
	)
	for name, c := range map[string]struct{ entries, service, want string }{
		"the master's disk":       {disk, writes, "/srv/data/db"},
		"the master's resource":   {resource, writes, "/srv/data/db"},
		"the master's NFS":        {nfs, "StateDirectory=db", "/var/lib/db"},
		"a changed datadir":       {disk, "User=mysql", "/srv/data/mysql"},
		"a volume":                {disk, quadlet + "-v /srv/data:/d db", "/srv/data:/d"},
		"NFS on all nodes":        {nfs + onAll, "StateDirectory=db", ""},
		"a resource of all nodes": {resource + onAll, writes, ""},
		"a proxy":                 {disk, "ExecStart=/usr/sbin/nginx", ""},
	} {
		got := findingsOf(t, "data", findingsPair+findingsDB+onAll+c.entries, map[string]string{
			"db.service": "[Service]\n" + c.service + "\n", "srv-data.mount": "[Mount]\nWhat=/dev/drbd0\n",
			"var-lib-db.mount": "[Mount]\nType=nfs\n", "../../../var/lib/mysql/ibdata1": "", "../../mysql/my.cnf": "datadir=/srv/data/mysql",
		})
		if (got == "") != (c.want == "") || got != "" && !strings.Contains(got, "data in "+c.want+", because only the master") {
			t.Errorf("%s: got %q, want a finding for %q", name, got, c.want)
		}
	}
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
		got := findingsOf(t, "maybe-outside", findingsPair+findingsDB, map[string]string{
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
