package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/cssc-ha/cssc/integration/behavior"
)

const (
	// runs has a folder for the last run of each version.
	runs = "build/behavior"
	// committed names the table in the repository.
	committed = "committed"
)

func cellFolder(version behavior.Version, cell string) string {
	return filepath.Join(runs, version.String(), cell)
}

func tablePath(name string) string {
	if name == committed {
		return "integration/behavior/table.txt"
	}

	return filepath.Join(runs, name, "table.txt")
}

func readTable(name string) (behavior.Table, error) {
	text, err := os.ReadFile(tablePath(name))
	if err != nil {
		return nil, fmt.Errorf("read the run %s: %w", name, err)
	}
	table, err := behavior.ParseTable(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", tablePath(name), err)
	}

	return table, nil
}

func writeTable(name string, table behavior.Table, cells []behavior.Cell) error {
	return os.WriteFile(tablePath(name), []byte(table.Text(cells)), 0o644)
}

func compareRuns(oldName, newName string, only *regexp.Regexp) error {
	old, oldErr := readTable(oldName)
	fresh, newErr := readTable(newName)
	if err := errors.Join(oldErr, newErr); err != nil {
		return err
	}
	maps.DeleteFunc(fresh, func(cell string, _ behavior.Result) bool { return !only.MatchString(cell) })
	printDifferences(oldName, old, newName, fresh)

	return nil
}

// printDifferences reports whether the old table has each cell of the fresh one, with the same result.
func printDifferences(oldName string, old behavior.Table, newName string, fresh behavior.Table) bool {
	differences, common := behavior.Compare(old, fresh)
	fmt.Printf("\n%d of %d common cells differ between %s and %s\n", len(differences), common, oldName, newName)
	width := max(len(oldName), len(newName))
	for _, d := range differences {
		fmt.Printf("%s\n  %-*s  %s\n  %-*s  %s\n", d.Cell, width, oldName, d.Old, width, newName, d.New)
	}
	if common < len(fresh) {
		fmt.Printf("%s lacks %d cells of %s\n", oldName, len(fresh)-common, newName)
	}

	return len(differences) == 0 && common == len(fresh)
}

// printRules prints in how many cells each rule of the recovery has decided, the most frequent one first.
func printRules(version behavior.Version, played behavior.Table) error {
	counts := map[string]int{}
	for cell := range played {
		rules, err := behavior.Rules(cellFolder(version, cell))
		if err != nil {
			return err
		}
		for _, rule := range rules {
			counts[rule]++
		}
	}
	fmt.Printf("\n%d rules are in the journals (CSSC_RULE)\n", len(counts))
	for _, rule := range slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) }) {
		fmt.Printf("%5d cells  %s\n", counts[rule], rule)
	}

	return nil
}
