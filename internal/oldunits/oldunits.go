// Package oldunits tells the programs beside the agent in which units keepalived has run before a move.
package oldunits

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/migration"
	"github.com/cssc-ha/cssc/internal/names"
)

// OfKeepalived returns keepalived.service, and the unit in the record of a move if that has another name.
func OfKeepalived(root string) []string {
	var record migration.Record
	data, _ := os.ReadFile(filepath.Join(root, names.StateDir, names.MigrationName))
	_ = json.Unmarshal(data, &record) // the agent sets a damaged record aside
	tool, _ := migration.FindTool("keepalived")

	return tool.As(&record).Units
}
