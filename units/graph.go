package units

import (
	"maps"
	"slices"
	"strings"
)

// graph maps each unit to the units that start after it.
type graph map[string][]string

// edge orders earlier before later.
type edge struct{ earlier, later string }

func (g graph) add(e edge) { g[e.earlier] = append(g[e.earlier], e.later) }

func (g graph) clone() graph {
	cloned := make(graph, len(g))
	for name, next := range g {
		cloned[name] = slices.Clone(next)
	}

	return cloned
}

// cycle returns one cycle, with its first unit repeated at the end, or nil.
func (g graph) cycle() []string {
	const (
		fresh = iota
		open
		closed
	)
	mark := map[string]int{}
	var path []string
	var visit func(name string) []string
	visit = func(name string) []string {
		mark[name] = open
		path = append(path, name)
		for _, next := range g[name] {
			switch mark[next] {
			case open:
				return append(slices.Clone(path[slices.Index(path, next):]), next)
			case fresh:
				if found := visit(next); found != nil {
					return found
				}
			}
		}
		mark[name] = closed
		path = path[:len(path)-1]

		return nil
	}
	for _, name := range sortedUnits(g) {
		if mark[name] == fresh {
			if found := visit(name); found != nil {
				return found
			}
		}
	}

	return nil
}

// path returns a shortest path between two units, including both, or nil.
func (g graph) path(from, to string) []string {
	previous := map[string]string{from: ""}
	for queue := []string{from}; len(queue) > 0; queue = queue[1:] {
		if queue[0] == to {
			var found []string
			for name := to; name != ""; name = previous[name] {
				found = append(found, name)
			}
			slices.Reverse(found)

			return found
		}
		for _, next := range g[queue[0]] {
			if _, seen := previous[next]; !seen {
				previous[next] = queue[0]
				queue = append(queue, next)
			}
		}
	}

	return nil
}

// droppedEdge is an edge that was left out because it would close a cycle.
type droppedEdge struct {
	edge
	cycle []string
}

// text returns the cycle in start order: "a → b → a".
func (d droppedEdge) text() string { return strings.Join(d.cycle, " → ") }

// addAcyclic adds the candidates, except those that would close a cycle, and returns the
// exceptions.
func (g graph) addAcyclic(candidates []edge) (dropped []droppedEdge) {
	trial := g.clone()
	for _, e := range candidates {
		trial.add(e)
	}
	if trial.cycle() == nil { // the usual case needs only one search
		maps.Copy(g, trial)

		return nil
	}
	for _, e := range candidates {
		if path := g.path(e.later, e.earlier); path != nil {
			dropped = append(dropped, droppedEdge{e, append([]string{e.earlier}, path...)})
		} else {
			g.add(e)
		}
	}

	return dropped
}
