package agent

import "github.com/cssc-ha/cssc/levels"

// peerProblems takes the texts of a Peers without TypedPeers, as written for version 0.2, for those of that release.
func peerProblems(peers Peers) []levels.Problem {
	if typed, ok := peers.(TypedPeers); ok {
		return typed.TypedProblems()
	}
	var list []levels.Problem
	for _, text := range peers.Problems() {
		list = append(list, levels.LegacyProblem(text))
	}

	return list
}
