package compare

import "github.com/cssc-ha/cssc/integration/lab"

// The names of the systems.
const (
	Current    = "cssc"
	Released   = "released"
	Keepalived = "keepalived"
	Pacemaker  = "pacemaker"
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
	rival := Keepalived
	if r.needsPacemaker || r.Cluster == fenced {
		rival = Pacemaker
	}
	if r.isMove() {
		return []string{Current, rival}
	}

	return []string{Current, Released, rival}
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
	case Released:
		return cssc{commit: lab.LastRelease}
	}

	return cssc{}
}

// unitCommand is the script of the step manager.
func unitCommand(units string) string {
	return `case $1 in kill) systemctl kill --kill-whom=main -s KILL ` + units + ` ;; *) systemctl "$1" ` + units + ` ;; esac`
}
