package serfcmm

import "github.com/cssc-ha/cssc/levels"

// Problems returns the texts of TypedProblems.
func (n *Node) Problems() []string { return levels.ProblemTexts(n.TypedProblems()) }
