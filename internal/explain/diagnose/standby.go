package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// servicePort is the port that the firewalld service cssc opens.
const servicePort = "7946"

// OpenPortAdvice says how to open the port of an address, such as "192.0.2.1:7946". where is a phrase such as "on n2".
func OpenPortAdvice(where, address string) string {
	port := address[strings.LastIndex(address, ":")+1:]
	rule := "--add-service=cssc"
	if port != servicePort {
		rule = fmt.Sprintf("--add-port=%s/tcp --add-port=%[1]s/udp", port)
	}

	return fmt.Sprintf("open port %s for TCP and UDP %s; with firewalld: firewall-cmd --permanent %s && firewall-cmd --reload",
		port, where, rule)
}

// StandbyDefects returns a reason for each closed port and each lagging cluster state.
func StandbyDefects(node levels.NodeView) (list []Reason) {
	if node.PortClosed {
		text := fmt.Sprintf("%s runs, but TCP connections to %s fail", node.Node, node.Address)
		list = append(list, bad("port", levels.ProblemPortClosed, text, OpenPortAdvice("on "+string(node.Node), node.Address)))
	}
	if node.StateLags {
		text := fmt.Sprintf("%s does not catch up with the master's cluster state", node.Node)
		list = append(list, bad("cluster state", levels.ProblemStateLags, text,
			"check its /var/lib/cssc, and "+OpenPortAdvice("on all nodes", node.Address)))
	}

	return list
}

func standbyProblems(status *levels.Status) (list []levels.Problem) {
	for _, node := range status.Nodes {
		for _, defect := range StandbyDefects(node) {
			list = append(list, levels.NewProblem(defect.Kind, defect.Text+"; "+defect.Do[0], advice.Doctor).WithNode(node.Node))
		}
	}

	return list
}
