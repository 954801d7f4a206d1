package compare

import (
	"slices"
)

// The names of the systems.
const (
	Current    = "cssc"
	Third      = "0.3"
	Fourth     = "0.4"
	Keepalived = "keepalived"
	Pacemaker  = "pacemaker"
)

// The commits of [Third] and [Fourth].
const (
	thirdCommit  = "31f96baa"
	fourthCommit = "fc79fd5d"
)

// manager is what differs between the systems.
type manager interface {
	// tree returns a folder with files that each machine needs, or "".
	tree() (string, error)
	// configure writes the manager's files. The machines are off.
	configure(s *site)
	// start boots the machines, and returns when n1 has the role and the others are ready to take it.
	start(s *site)
	// commands returns a shell script for each step of the operator, and for "status" and "report". It gets the step's arguments.
	commands() map[string]string
}

// Systems returns the systems that play the row. The last one is the rival.
func (r Row) Systems() []string {
	systems := []string{Current, Third, Fourth, Keepalived}
	if r.needsPacemaker || r.Cluster == fenced {
		systems[3] = Pacemaker
	}

	return slices.DeleteFunc(systems, func(name string) bool {
		isRelease := name == Third || name == Fourth

		return slices.Contains(r.without, name) || name == Third && r.Cluster == available || isRelease && r.isMove()
	})
}

func (r Row) managerOf(system string) manager {
	switch {
	case !r.isMove():
		return managerOf(system)
	case system == Current:
		return afterMove{}
	}

	return beforeMove{}
}

func managerOf(system string) manager {
	switch system {
	case Keepalived:
		return keepalived{}
	case Pacemaker:
		return pacemaker{}
	}

	return cssc{commit: map[string]string{Third: thirdCommit, Fourth: fourthCommit}[system]}
}

// unitCommand is the script of the step manager.
func unitCommand(units string) string {
	return `case $1 in kill) systemctl kill --kill-whom=main -s KILL ` + units + ` ;; *) systemctl "$1" ` + units + ` ;; esac`
}
