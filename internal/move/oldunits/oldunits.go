// Package oldunits tells the programs beside the agent in which units the old tool has run before a move.
package oldunits

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/migration"
)

// OfKeepalived returns keepalived.service, and the unit in the record of a move if that has another name.
func OfKeepalived(root string) []string {
	tool, _ := migration.FindTool("keepalived")

	return tool.As(loadRecord(root)).Units
}

// OfMove returns the units of the tool from which the node has moved, or none without a move.
func OfMove(root string) []string {
	record := loadRecord(root)
	tool, _ := migration.FindTool(record.Tool)

	return tool.As(record).Units
}

func loadRecord(root string) *migration.Record {
	var record migration.Record
	data, _ := os.ReadFile(filepath.Join(root, names.StateDir, names.MigrationName))
	_ = json.Unmarshal(data, &record) // the agent sets a damaged record aside

	return &record
}
