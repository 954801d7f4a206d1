package behavior

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"
)

//go:embed cells.txt events.txt parts
var builtIn embed.FS

// Cell is one event against one kind of service.
type Cell struct {
	// Name is KIND/EVENT.
	Name string

	kind   kind
	script string
}

// Cells returns the cells in the order of the table.
func Cells() ([]Cell, error) { return loadCells(builtIn) }

func loadCells(files fs.FS) (cells []Cell, err error) {
	list, listErr := fs.ReadFile(files, "cells.txt")
	events := map[string]string{}
	if err = errors.Join(listErr, addSections(events, files, "events.txt")); err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(list)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, rest, _ := strings.Cut(line, ":")
		k, err := loadKind(files, name)
		if err != nil {
			return nil, fmt.Errorf("cells.txt: kind %q: %w", name, err)
		}
		for event := range strings.FieldsSeq(rest) {
			cell := Cell{Name: name + "/" + event, kind: k, script: events["prelude"] + events[event]}
			if events[event] == "" {
				return nil, fmt.Errorf("cells.txt: %s: events.txt has no such event", cell.Name)
			}
			if slices.ContainsFunc(cells, func(other Cell) bool { return other.Name == cell.Name }) {
				return nil, fmt.Errorf("cells.txt: %s is listed twice", cell.Name)
			}
			cells = append(cells, cell)
		}
	}

	return cells, nil
}

// addSections appends each section of a txtar file to the one of the same name.
func addSections(sections map[string]string, files fs.FS, path string) error {
	text, err := fs.ReadFile(files, path)
	for _, file := range txtar.Parse(text).Files {
		sections[file.Name] += string(file.Data)
	}

	return err
}
