package edit

import (
	"cmp"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
)

const witnessArray = "witness"

func witnessEdit(action, subject string) Edit {
	return Edit{
		Action: action, Subject: subject, array: witnessArray, isSubject: func(tomltext.Entry) bool { return true },
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return "the cluster has no witness; to delete its files, run on that machine: cssc-witness remove CLUSTER"
			}

			return TextOf(entries[0], "name") + " is listed as the witness"
		},
	}
}

// AddWitness returns the edit that adds NAME=ADDRESS as the witness, or changes its address. With replaces, it takes the place of any
// witness, and gets another key.
func AddWitness(argument string, replaces bool) (Edit, error) {
	action := "witness add"
	if replaces {
		action = "witness replace"
	}
	name, address, _ := strings.Cut(argument, "=")
	name = strings.TrimSpace(name)
	address = strings.TrimSpace(address)
	if name == "" || address == "" {
		return Edit{}, cli.Usagef("%s: want NAME=ADDRESS, like w=192.0.2.9, got %.80q", action, argument)
	}
	e := witnessEdit(action, name)
	id := witness.NewID()
	e.change = func(text *tomltext.Document, found []int) error {
		if len(found) == 0 || replaces {
			return putEntry(text, witnessArray, found, setting("name", name), setting("address", address), setting("id", id))
		}
		if other := TextOf(text.Entries(witnessArray)[found[0]], "name"); other != name {
			return cli.Refusef("the cluster has the witness %s, and can have only one", other).
				WithHints("to use this one instead: cssc witness replace " + shell.Quote(name+"="+address))
		}

		return putEntry(text, witnessArray, found, setting("address", address))
	}
	e.review = func(status *levels.Status, _ *tomltext.Document) ([]string, error) {
		if len(diagnose.Agents(status)) < 2 {
			return nil, cli.Refusef("a witness decides between nodes, and this one is alone").WithHints(
				"first found a cluster of two: cssc init CLUSTER n1=ADDRESS n2=ADDRESS",
				"or add a node: cssc node add NODE=ADDRESS")
		}

		return nil, checkNotAvailable(status)
	}

	return e, nil
}

// RemoveWitness returns the edit that removes the witness. A name that is not empty must be the one that it has.
func RemoveWitness(name string) Edit {
	e := witnessEdit("witness remove", cmp.Or(name, "from the cluster"))
	e.change = func(text *tomltext.Document, found []int) error {
		if listed, _ := WitnessOf(text); name != "" && listed != "" && string(listed) != name {
			return cli.Refusef("the witness is %s", listed).WithHints("to remove that: cssc witness remove")
		}

		return removeEntries(text, witnessArray, found)
	}
	e.review = func(status *levels.Status, text *tomltext.Document) ([]string, error) {
		return VoterWarnings(status, Voters(text)), nil
	}
	e.notes = func(text *tomltext.Document) []string {
		if listed, _ := WitnessOf(text); listed != "" {
			return nil
		}

		return []string{"the cluster has no witness; to list the nodes: cssc node list"}
	}
	e.isUnfinished = func(status *levels.Status) bool { return diagnose.Witness(status).Unlisted }

	return e
}

// WitnessOf returns the name and the ID of the witness in a text, which are empty without one.
func WitnessOf(text *tomltext.Document) (name levels.NodeID, id string) {
	for _, entry := range text.Entries(witnessArray) {
		name = levels.NodeID(TextOf(entry, "name"))
		id = TextOf(entry, "id")
	}

	return name, id
}
