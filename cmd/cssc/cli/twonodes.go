package cli

import "fmt"

// TwoNodesPage is the page of the manual that compares the ways in which two nodes fail over.
const TwoNodesPage = "/usr/share/doc/cssc/docs/two-nodes.md"

// TwoNodeHints returns the steps that change two_node in a running cluster.
func TwoNodeHints(value string) []string {
	return []string{
		"save the configuration: cssc config show >cluster.toml",
		fmt.Sprintf("set two_node = %q in its [mastership] table, and run: cssc apply cluster.toml", value),
	}
}
