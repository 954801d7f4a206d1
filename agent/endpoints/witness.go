package endpoints

import (
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func exportWitness(to exporter, s *levels.Status) {
	witness := diagnose.Witness(s)
	to.flag("cssc_witness", "Whether the cluster has a cssc-witness.", witness.Node != "")
	to.flag("cssc_witness_usable", "Whether this node reaches the witness, and that has a vote and no problem.",
		witness.Alive && witness.Vote && witness.Problem.Kind == "")
}
