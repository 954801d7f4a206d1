package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// alteredFiles are the texts that the compiler gets in place of the files, by their absolute paths.
type alteredFiles map[string]string

// plant writes the overlay for one bug.
func plant(dir string, m mutant) (string, error) {
	files := alteredFiles{}
	if _, err := files.alter(m); err != nil {
		return "", err
	}

	return files.write(dir)
}

// alter adds a bug, and returns the path of its file.
func (files alteredFiles) alter(m mutant) (string, error) {
	path, text, err := files.read(m)
	if err == nil {
		files[path] = strings.Replace(text, m.old, m.new, 1)
	}

	return path, err
}

// read returns the file of a bug, with the alterations so far.
func (files alteredFiles) read(m mutant) (path, text string, err error) {
	if path, err = filepath.Abs(filepath.Join(election, m.file)); err != nil {
		return "", "", err
	}
	text, isAltered := files[path]
	if !isAltered {
		original, err := os.ReadFile(path)
		if err != nil {
			return "", "", fmt.Errorf("plant a bug: %w; run this at the top of the project", err)
		}
		text = string(original)
	}
	if n := strings.Count(text, m.old); n != 1 {
		return "", "", fmt.Errorf("the old text occurs %d times in %s, want once: %.60q", n, m.file, m.old)
	}

	return path, text, nil
}

// addSwitch lets the package of a file read bugVariable, as plantedBug.
func (files alteredFiles) addSwitch(path string) {
	folder := filepath.Dir(path)
	files[filepath.Join(folder, "plantedbug.go")] = fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n",
		filepath.Base(folder), bugVariable)
}

// write saves the texts in dir, and returns the overlay by which the compiler uses them.
func (files alteredFiles) write(dir string) (string, error) {
	replace := map[string]string{}
	for path, text := range files {
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), "-", filepath.Base(path)))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")

	return overlay, os.WriteFile(overlay, list, 0o600)
}
