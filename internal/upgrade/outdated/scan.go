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
	entries, err := os.ReadDir(s.Proc)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids) // a server comes before its short-lived children
	found, isSeen := []Service{}, map[[2]string]bool{}
	for _, pid := range pids {
		service, isReplaced, err := s.read(pid)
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

func (s Scanner) path(pid int, name string) string {
	return filepath.Join(s.Proc, strconv.Itoa(pid), name)
}

// read returns no unit for a process that is none of our business.
func (s Scanner) read(pid int) (service Service, isReplaced bool, err error) {
	groups, err := os.ReadFile(s.path(pid, "cgroup"))
	unit := serviceOf(string(groups))
	if unit == "" {
		return Service{}, false, err
	}
	link, err := os.Readlink(s.path(pid, "exe"))
	if errors.Is(err, fs.ErrPermission) && !strings.HasPrefix(unit, names.UnitPrefix) {
		return Service{}, false, nil // a security module may hide other services
	}
	program, isReplaced := strings.CutSuffix(link, " (deleted)")
	switch name := filepath.Base(program); {
	case name == serverProgram && adapterOf(unit) == postgreSQLAdapter:
	case name == "cssc" || strings.HasPrefix(name, names.UnitPrefix):
		// A restart of sshd is no cure for a "cssc watch" that somebody has started through it.
		environment, err := os.ReadFile(s.path(pid, "environ"))
		if !slices.Contains(strings.Split(string(environment), "\x00"), "SYSTEMD_EXEC_PID="+strconv.Itoa(pid)) {
			return Service{}, false, err
		}
	default:
		return Service{}, false, err
	}

	return Service{Unit: unit, PID: pid, Program: program}, isReplaced, nil
}

// serviceOf returns the system service of a control group. It is empty for a session, a user's service and a container.
func serviceOf(groups string) string {
	for line := range strings.Lines(groups) {
		if path, isUnified := strings.CutPrefix(strings.TrimSpace(line), "0::/"); isUnified {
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
	running, err := checksum(s.path(service.PID, "exe"))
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
