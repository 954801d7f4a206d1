// Package drbd runs a replicated disk on two virtual machines, and checks from the host that no acknowledged file is lost.
package drbd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// Limit bounds every wait. It is no goal: emulated machines on a busy host are slow.
	Limit = 10 * time.Minute
	// Mount is where the master has the file system.
	Mount = "/srv/data"

	defaultDiskSize = 64 << 20
)

// Server is a virtual machine with a data disk. Its second network is for the replication alone.
type Server struct {
	*lab.VM

	Name string
	Node *lab.Node
	Disk *lab.DataDisk
}

// Machines are the servers n1 and n2, whatever manages them.
type Machines struct {
	*lab.Lab

	Servers []*Server
	// Writer is nil before StartWriter.
	Writer *Writer
	// Files is the folder of the writer, from the root of the replicated file system.
	Files string

	formerSizes []int
	group       string

	t     lab.TB
	mutex sync.Mutex
	log   []string
}

// startMachines boots the first two nodes of the lab as servers, and does not wait for them.
func startMachines(t lab.TB, l *lab.Lab, diskSize int) *Machines {
	t.Helper()
	m := &Machines{Lab: l, Files: "files", t: t}
	l.HostAddress(t)
	for _, node := range l.Nodes()[:2] {
		installWriter(t, node, Mount+"/"+m.Files)
		disk := node.NewDataDisk(t, cmp.Or(diskSize, defaultDiskSize))
		m.Servers = append(m.Servers, &Server{VM: node.StartVM(t, disk.Device()), Name: node.Name, Node: node, Disk: disk})
	}
	t.Cleanup(m.keepTimeline)

	return m
}

func installWriter(t lab.TB, node *lab.Node, folder string) {
	t.Helper()
	node.Copy(t, lab.BuildProgram(t, "./integration/cmd/filewriter"), "/usr/bin/filewriter")
	node.WriteFile(t, "/etc/systemd/system/"+WriterUnit, "[Service]\nType=exec\nExecStart=/usr/bin/filewriter :"+writerPort+" "+folder+"\n")
}

// StartClient starts a virtual machine without cssc and without a data disk. It has the writer's service for a folder, not yet started.
func (m *Machines) StartClient(config lab.NodeConfig, folder string) *Server {
	m.t.Helper()
	node := m.Node(m.t, config)
	installWriter(m.t, node, folder)
	node.WriteFile(m.t, "/etc/systemd/system/nfs-server.service", "") // an empty unit is masked

	return &Server{VM: node.StartVM(m.t), Name: node.Name, Node: node}
}

// Other returns the peer of a server.
func (m *Machines) Other(server *Server) *Server {
	return m.Servers[1-slices.Index(m.Servers, server)]
}

// Logf logs a line with the time, also in the timeline.
func (m *Machines) Logf(format string, args ...any) {
	m.t.Helper()
	line := time.Now().Format(lab.ConsoleTime) + " == " + fmt.Sprintf(format, args...)
	m.t.Logf("%s", line)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.log = append(m.log, line+"\n")
}

// Await repeats a check until it passes, and ends the test after Limit. It tries once a second, to leave the CPU to the guests.
func (m *Machines) Await(what string, check func() error) {
	m.t.Helper()
	var (
		next time.Time
		err  error
	)
	lab.Eventually(m.t, Limit, what, func() error {
		if time.Now().After(next) {
			err = check()
			next = time.Now().Add(time.Second)
		}

		return err
	})
}

// keepTimeline merges the log and the consoles into a file in CSSC_KEEP, if that is set.
func (m *Machines) keepTimeline() {
	folder := os.Getenv("CSSC_KEEP")
	if folder == "" {
		return
	}
	lines := slices.Clone(m.log)
	for _, node := range m.Nodes() {
		if node.VM() != nil {
			lines = append(lines, node.VM().Console()...)
		}
	}
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:len(lab.ConsoleTime)], b[:len(lab.ConsoleTime)]) })
	path := filepath.Join(folder, strings.ReplaceAll(m.t.Name(), "/", "-")+".timeline")
	_ = os.MkdirAll(folder, 0o755) // the write tells
	m.t.Logf("timeline in %s (error: %v)", path, os.WriteFile(path, []byte(strings.Join(lines, "")), 0o644))
}
