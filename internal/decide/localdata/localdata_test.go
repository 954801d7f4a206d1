package localdata

import (
	"errors"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func TestLogsCachesAndPIDFilesAreNoData(t *testing.T) {
	for path, want := range map[string]bool{
		"/var/lib/mysql/ibdata1": true, "/var/lib/rocks/000003.log": true, "/srv/catalog": true, "/etcd/member/wal": true,
		"/var/lib/docker/volumes/db/_data/dump.rdb": true, "/var/lib/docker/containers/1/config.json": false,
		"/var/log/nginx/access": false, "/var/cache/x/y": false, "/run/x": false, "/opt/app/app.log": false, "/opt/app/app.log.2.gz": false,
		"/opt/app/logs/today": false, "/var/lib/app/app.pid": false, "/var/lib/app/LOCK": false, "/var/lib/app/.cache/x": false,
		"/var/lib/nginx/proxy_cache/x": false, "/var/lib/haproxy/server-state": false, "/var/lib/rrdcached/db/x": true,
	} {
		if got := MayBeData(path); got != want {
			t.Errorf("%s may be data: %t, want %t", path, got, want)
		}
	}
}

func hostMounts() Mounts {
	return Mounts{
		{Device: "8:1", Root: "/", Folder: "/", Type: "ext4", Source: "/dev/sda1"},
		{Device: "147:0", Root: "/", Folder: "/srv/drbd", Type: "xfs", Source: "/dev/drbd0"},
		{Device: "0:40", Root: "/", Folder: "/srv/my nas", Type: "nfs4", Source: "nas:/x"},
		{Device: "253:0", Root: "/", Folder: "/srv/lvm", Type: "ext4", Source: "/dev/mapper/vg-lv"},
		{Device: "253:0", Root: "/mysql", Folder: "/var/lib/mysql", Type: "ext4", Source: "/dev/mapper/vg-lv"},
		{Device: "8:1", Root: "/srv/disk", Folder: "/srv/bound", Type: "ext4", Source: "/dev/sda1"},
		{Device: "0:41", Root: "/", Folder: "/srv/memory", Type: "tmpfs", Source: "tmpfs"},
		{Device: "8:17", Root: "/", Folder: "/srv/second", Type: "ext4", Source: "/dev/sdb1"},
		{Device: "0:42", Root: "/", Folder: "/tank/db", Type: "zfs", Source: "tank/db"},
	}
}

func TestOnlyStorageOfTheNextMasterMoves(t *testing.T) {
	node := Node{Mounts: hostMounts(), Folders: []string{"/srv/lvm", "/srv/bound", "/srv/later"}, Pools: []string{"tank"}}
	for path, want := range map[string]Storage{
		"/var/lib/redis/a": Local, "/srv/drbd/a": Moving, "/srv/drbd2/a": Local, "/srv/my nas/a": Moving, "/srv/lvm/a": Moving,
		"/var/lib/mysql/a": Moving, "/srv/bound/a": Local, "/srv/memory/a": Volatile, "/srv/second/a": Local, "/srv/later/a": Moving,
		"/tank/db/a": Moving,
	} {
		if got := node.StorageOf(path); got != want {
			t.Errorf("%s: storage %d, want %d", path, got, want)
		}
	}
	if folder, _ := MountFolder(`srv-my\x2ddata.mount`); folder != "/srv/my-data" {
		t.Errorf("the folder of the mount unit is %q", folder)
	}
}

func TestContainerKeepsOnlyItsVolumes(t *testing.T) {
	container := Mounts{
		{Device: "0:50", Root: "/", Folder: "/", Type: "overlay", Source: "overlay"},
		{Device: "8:1", Root: "/var/lib/docker/volumes/db/_data", Folder: "/data", Type: "ext4", Source: "/dev/sda1"},
		{Device: "147:0", Root: "/shop", Folder: "/shop", Type: "xfs", Source: "/dev/drbd0"},
	}
	for path, want := range map[string]string{"/var/lib/x": "", "/data/a": "/var/lib/docker/volumes/db/_data/a", "/shop": "/srv/drbd/shop"} {
		if got := container.Outside(hostMounts(), path); got != want {
			t.Errorf("%s is %q on the host, want %q", path, got, want)
		}
	}
}

func TestHoldBeginsAndEnds(t *testing.T) {
	const unit, file = "db.service", "/var/lib/db/rows"
	written := Service{Seen: checkwire.DataResult{File: file}}
	step := func(state *agreed.State, services map[string]Service) (isHeld bool) {
		found, ended := Changes(state, services, "n1")
		state.ChangeLocalData(found, ended, election.Identity{Node: "n1", Voter: 1})
		if found, ended = Changes(state, services, "n1"); len(found)+len(ended) > 0 {
			t.Errorf("the write leaves %v and %v to write", found, ended)
		}

		return len(state.InSync[agreed.LocalSet(unit)].Members) > 0
	}
	for name, c := range map[string]struct {
		service  *Service
		otherSet string
		want     bool
	}{
		"a restart forgets nothing": {service: &Service{}, want: true},
		"stated, moved or removed":  {},
		"files have moved":          {service: &Service{Seen: checkwire.DataResult{HasMoved: true}}},
		"some files have moved":     {service: &Service{Seen: checkwire.DataResult{HasMoved: true, File: "/srv/other"}}, want: true},
		"optional":                  {service: &Service{IsOptional: true}},
		"set with its name":         {service: &written, otherSet: "db"},
		"set of a reader of terms":  {service: &Service{Seen: checkwire.DataResult{ReadsTerm: true}}, otherSet: "tally"},
		"set of another service":    {service: &written, otherSet: "tally", want: true},
		"beside PostgreSQL":         {service: &Service{Seen: checkwire.DataResult{ReadsTerm: true}}, otherSet: "postgresql", want: true},
	} {
		var state agreed.State
		if !step(&state, map[string]Service{unit: written}) || !slices.Equal(state.Clauses().InSync.Members, []election.Identity{{Node: "n1", Voter: 1}}) {
			t.Fatal("a file does not keep the role on n1")
		}
		services := map[string]Service{}
		if c.service != nil {
			services[unit] = *c.service
		}
		if c.otherSet != "" {
			state.InSync[c.otherSet] = agreed.InSyncSet{}
		}
		if got := step(&state, services); got != c.want {
			t.Errorf("%s: held is %t, want %t", name, got, c.want)
		}
	}
	var state agreed.State
	step(&state, map[string]Service{unit: written})
	if err := state.SetAvailable(true); err != nil {
		t.Errorf("an available pair with a hold accepts no configuration: %v", err)
	}
	delete(state.InSync, agreed.LocalSet(unit))
	if step(&state, map[string]Service{unit: written}) {
		t.Error("the set is back after an operator has deleted it")
	}
}

func TestLeftFileIsNamedUntilItIsSettled(t *testing.T) {
	const unit = "db.service"
	files := map[string]string{unit: "/var/lib/db/rows"}
	for name, c := range map[string]struct {
		master          levels.NodeID
		service         *Service
		isNamed, isHeld bool
	}{
		"the next master runs":      {master: "n2", service: &Service{}, isNamed: true},
		"the next master writes":    {master: "n2", service: &Service{Seen: checkwire.DataResult{File: "/srv/new"}}, isNamed: true, isHeld: true},
		"its node is master again":  {master: "n1", service: &Service{}, isHeld: true},
		"optional, and on its node": {master: "n1", service: &Service{IsOptional: true}},
		"files have moved":          {master: "n2", service: &Service{Seen: checkwire.DataResult{HasMoved: true}}},
		"stated or removed":         {master: "n2"},
	} {
		var state agreed.State
		if err := state.LeaveFiles(files, "n1"); err != nil {
			t.Fatal(err)
		}
		services := map[string]Service{}
		if c.service != nil {
			services[unit] = *c.service
		}
		found, ended := Changes(&state, services, c.master)
		state.ChangeLocalData(found, ended, election.Identity{Node: election.NodeID(c.master), Voter: 1})
		if found, ended = Changes(&state, services, c.master); len(found)+len(ended) > 0 {
			t.Errorf("%s: the write leaves %v and %v to write", name, found, ended)
		}
		isNamed := len(state.LeftFiles) > 0 && state.LacksFilesOf(unit, "n1")
		isHeld := len(state.InSync[agreed.LocalSet(unit)].Members) > 0
		if isNamed != c.isNamed || isHeld != c.isHeld {
			t.Errorf("%s: named is %t and held is %t, want %t and %t", name, isNamed, isHeld, c.isNamed, c.isHeld)
		}
	}
}

func TestFilesLeftOnTwoNodesAreBothKept(t *testing.T) {
	var state agreed.State
	files := map[string]string{"db.service": "/var/lib/db/rows"}
	if err := errors.Join(state.LeaveFiles(files, "n1"), state.LeaveFiles(files, "n2")); err != nil {
		t.Fatal(err)
	}
	if left := state.LeftFiles["db.service"]; len(left) != 2 {
		t.Errorf("got %v, want the files of n1 and n2", left)
	}
}

func TestRecordedOrWaivedFileIsNotLeftBehind(t *testing.T) {
	const unit = "db.service"
	files := map[string]string{unit: "/var/lib/db/rows"}
	var state agreed.State
	state.ChangeLocalData(map[string]agreed.LocalData{unit: {File: files[unit]}}, nil, election.Identity{Node: "n1", Voter: 1})
	if err := state.LeaveFiles(files, "n1"); !errors.Is(err, agreed.ErrUnchanged) {
		t.Errorf("a file that was recorded in time: got %v, want no change", err)
	}
	delete(state.InSync, agreed.LocalSet(unit))
	if err := state.LeaveFiles(files, "n2"); !errors.Is(err, agreed.ErrUnchanged) {
		t.Errorf("after an operator has deleted the set: got %v, want no change", err)
	}
}
