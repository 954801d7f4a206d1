// Package outdated finds the services that an upgrade has left with an older program, because their restart would interrupt clients.
//
// It reads what the kernel shows in /proc, so it needs no help from the process, which may be of any release. That takes all
// capabilities, which the agent lacks; it runs "cssc-agent outdated" in a unit of its own.
package outdated

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/cssc-ha/cssc/internal/base/names"
)

const postgreSQLAdapter, drbdAdapter = "cssc-postgresql", "cssc-drbd"

// Service is a unit that does not run the programs of the installed version.
type Service struct {
	Unit string `json:"unit"`
	PID  int    `json:"pid"`
	// Program is the path of the executable.
	Program string `json:"program"`
	// Version is set if the installed file itself is of another version than the agent, so that a restart would not help.
	Version string `json:"version,omitempty"`
}

// Scanner looks at the processes of one machine.
type Scanner struct {
	// Proc is where procfs is mounted.
	Proc string
	// Version is the agent's version, and VersionOf returns an installed adapter's.
	Version   string
	VersionOf func(program string) (string, error)
}

// Scan returns the outdated services, sorted by unit. A file that was installed again with the same content does not count.
func (s Scanner) Scan() ([]Service, error) {
	proc, err := procfs.NewFS(s.Proc)
	if err != nil {
		return nil, err
	}
	processes, err := proc.AllProcs()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(processes, func(a, b procfs.Proc) int { return a.PID - b.PID }) // a server comes before its short-lived children
	found := []Service{}
	isSeen := map[[2]string]bool{}
	for _, process := range processes {
		service, isReplaced, err := s.read(process)
		if key := [2]string{service.Unit, service.Program}; err == nil && service.Unit != "" && !isSeen[key] {
			var isOutdated bool
			if isOutdated, err = s.judge(&service, isReplaced); isOutdated {
				found = append(found, service)
			}
			isSeen[key] = err == nil
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH) { // a process may end at any time
			return nil, err
		}
	}
	slices.SortStableFunc(found, func(a, b Service) int { return strings.Compare(a.Unit, b.Unit) })

	return found, nil
}

// read returns no unit for a process that is none of our business.
func (s Scanner) read(process procfs.Proc) (service Service, isReplaced bool, err error) {
	groups, err := process.Cgroups()
	unit := serviceOf(groups)
	if unit == "" {
		return Service{}, false, err
	}
	link, err := process.Executable()
	if errors.Is(err, fs.ErrPermission) && !strings.HasPrefix(unit, names.UnitPrefix) {
		return Service{}, false, nil // a security module may hide other services
	}
	program, isReplaced := strings.CutSuffix(link, " (deleted)")
	switch name := filepath.Base(program); {
	case name == serverProgram && adapterOf(unit) == postgreSQLAdapter:
	case name == "cssc" || strings.HasPrefix(name, names.UnitPrefix):
		// A restart of sshd is no cure for a "cssc watch" that somebody has started through it.
		environment, err := process.Environ()
		if !slices.Contains(environment, "SYSTEMD_EXEC_PID="+strconv.Itoa(process.PID)) {
			return Service{}, false, err
		}
	default:
		return Service{}, false, err
	}

	return Service{Unit: unit, PID: process.PID, Program: program}, isReplaced, nil
}

// serviceOf returns the system service of a control group. It is empty for a session, a user's service and a container.
func serviceOf(groups []procfs.Cgroup) string {
	for _, group := range groups {
		if path := strings.TrimPrefix(group.Path, "/"); group.HierarchyID == 0 { // cgroup v2
			parts := slices.DeleteFunc(strings.Split(path, "/"), func(part string) bool { return strings.HasSuffix(part, ".slice") })
			if len(parts) == 1 && strings.HasSuffix(parts[0], ".service") {
				return parts[0]
			}
		}
	}

	return ""
}

func (s Scanner) judge(service *Service, isReplaced bool) (isOutdated bool, err error) {
	if adapter := adapterOf(service.Unit); adapter == filepath.Base(service.Program) {
		version, err := s.VersionOf(filepath.Join(names.ProgramDir, adapter)) // root must not run a path that a process has chosen
		if err != nil {
			return false, err
		}
		if version != s.Version {
			service.Version = version

			return true, nil
		}
	}
	if !isReplaced {
		return false, nil
	}
	running, err := checksum(filepath.Join(s.Proc, strconv.Itoa(service.PID), "exe"))
	if err != nil {
		return false, err
	}
	installed, err := checksum(service.Program)

	return err == nil && !bytes.Equal(running, installed), err
}

// adapterOf returns the program of a unit that comes in a package of its own, which has the same name. Otherwise it returns "".
func adapterOf(unit string) string {
	switch {
	case unit == names.PostgreSQLUnit, unit == names.PostgreSQLSpareUnit:
		return postgreSQLAdapter
	case strings.HasPrefix(unit, names.DRBDUnitPrefix):
		return drbdAdapter
	default:
		return ""
	}
}

func checksum(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // whoever owns the path may have put a FIFO there
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	sum := sha256.New()
	_, err = io.Copy(sum, file)

	return sum.Sum(nil), err
}
