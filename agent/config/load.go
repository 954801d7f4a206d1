package config

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/levels"
)

const (
	mainFile    = names.ConfigName
	maxFileSize = 1 << 20
	maxFiles    = 256
)

// Load reads the compat files of dir, dir/cssc.toml and dir/conf.d/*.toml. A missing file counts as empty. The error is
// always an *InvalidError; the Config must then not be used.
func Load(dir string) (Config, error) { return load(dir, hostName()) }

func load(dir string, host levels.NodeID) (Config, error) {
	paths, texts, problems := readFiles(dir, nil)

	return parse(paths, texts, problems, host)
}

// LoadEarly is Load for the early boot, when the host may not have its name yet. If no [[node]] has the name, the
// configuration is that of an eligible node.
func LoadEarly(dir string) (Config, error) { return loadEarly(dir, hostName()) }

func loadEarly(dir string, host levels.NodeID) (Config, error) {
	paths, texts, problems := readFiles(dir, nil)
	r := newReader(problems, host)
	r.early = true

	return r.parse(paths, texts)
}

// parse builds the configuration from the texts of the files. problems are those of reading the
// files.
func parse(paths, texts []string, problems []Problem, host levels.NodeID) (Config, error) {
	return newReader(problems, host).parse(paths, texts)
}

func newReader(problems []Problem, host levels.NodeID) *reader {
	r := &reader{
		config:     defaults(host),
		places:     map[string]Problem{},
		levels:     map[levels.Position]Problem{},
		nodes:      map[levels.NodeID]Problem{},
		addresses:  map[levels.NodeID]Problem{},
		components: map[string]Problem{},
		problems:   problems,
		host:       host,

		serviceAddresses: map[netip.Addr]Problem{},
		resources:        map[string]Problem{},
		services:         map[Service]Problem{},
		checks:           map[string]Problem{},
	}
	r.config.Settings = map[string]string{}

	return r
}

func (r *reader) parse(paths, texts []string) (Config, error) {
	r.read(paths, texts)
	if len(r.problems) == 0 && r.compat.ConvertsNumbers { // the key may follow the resources
		r = r.again()
		r.convertsNumbers = true
		r.read(paths, texts)
	}
	if len(r.problems) == 0 {
		r.readGroups(paths, texts)
	}
	if len(r.problems) > 0 {
		return Config{}, &InvalidError{Problems: r.problems}
	}
	r.config.Levels.Node = r.config.Local.Node
	r.config.Files = paths
	r.config.IgnoredKeys = r.compat.Ignored
	r.config.Hash, r.config.Fingerprint = agreementHash(&r.config)
	r.config.Digest = digest(paths, texts)

	return r.config, nil
}

// read reads all files, and checks the result.
func (r *reader) read(paths, texts []string) {
	for i, name := range paths {
		r.file(name, texts[i])
		if filepath.Base(name) == mainFile && filepath.Base(filepath.Dir(name)) != names.DropInName {
			r.config.Main = texts[i]
		}
	}
	if len(r.problems) == 0 {
		r.check()
	}
}

// again returns a reader with the same options that has read nothing.
func (r *reader) again() *reader {
	next := newReader(nil, r.host)
	next.early = r.early
	next.convertsNumbers = r.convertsNumbers

	return next
}

// Digest returns the digest of the current files without parsing them. A file that cannot be read
// counts as missing.
func Digest(dir string) string {
	paths, texts, _ := readFiles(dir, nil)

	return digest(paths, texts)
}

func digest(paths, texts []string) string {
	sum := sha256.New()
	for i, name := range paths {
		_, _ = fmt.Fprintf(sum, "%q %d\n%s", filepath.Base(name), len(texts[i]), texts[i])
	}

	return hex.EncodeToString(sum.Sum(nil))[:16]
}

// readFiles returns the existing files in the order of their precedence. Unless main is nil, it
// replaces the text of cssc.toml.
func readFiles(dir string, main *string) (paths, texts []string, problems []Problem) {
	candidates := []string{filepath.Join(dir, mainFile)}
	dropIns := filepath.Join(dir, names.DropInName)
	entries, err := os.ReadDir(dropIns) // sorted by name
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		problems = append(problems, Problem{File: dropIns, Text: "cannot be read: " + causeText(err)})
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".toml") && !strings.HasPrefix(entry.Name(), ".") {
			candidates = append(candidates, filepath.Join(dropIns, entry.Name()))
		}
	}
	if len(candidates) > 1+maxFiles {
		text := fmt.Sprintf("contains more than %d files", maxFiles)
		problems = append(problems, Problem{File: dropIns, Text: text})
		candidates = candidates[:1]
	}
	compat := lists.Map(upgrade.CompatFiles(), func(name string) string { return filepath.Join(dir, name) })
	for _, name := range append(compat, candidates...) {
		if name == candidates[0] && main != nil {
			paths = append(paths, name)
			texts = append(texts, *main)

			continue
		}
		text, err := readFile(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			problems = append(problems, Problem{File: name, Text: "cannot be read: " + causeText(err)})
		default:
			paths = append(paths, name)
			texts = append(texts, text)
		}
	}

	return paths, texts, problems
}

func readFile(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	data, err := io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if err == nil && len(data) > maxFileSize {
		err = fmt.Errorf("larger than %d bytes", maxFileSize)
	}

	return textfile.Decode(data), err
}

// causeText returns the error without operation and path, which the problem already names.
func causeText(err error) string {
	if errors.Is(err, fs.ErrPermission) {
		return "permission denied; run the command with sudo"
	}
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err.Error()
	}

	return err.Error()
}

// file reads one file. Every text passes here, whether it comes from the disk, from a command or from another node.
func (r *reader) file(name, saved string) {
	text := textfile.Normalize([]byte(saved))
	var tables map[string]any
	if offset, deep := tomltext.FindDeepKey(text); deep {
		problem := Problem{File: name}
		problem.Text = fmt.Sprintf("tables or lists are nested more than %d deep; no setting needs that", tomltext.MaxDepth)
		problem.Line, problem.Column = (&source{text: text}).place(offset)
		r.report(problem)

		return
	}
	if _, err := toml.Decode(text, &tables); err != nil {
		r.report(syntaxProblem(&source{name: name, text: text}, err))

		return
	}
	for key, value := range tables {
		if entries, isArray := tomltext.Tables(value); isArray {
			tables[key] = entries
		}
	}
	flatten(r.config.Settings, "", tables)
	r.noteCompatFile(name, saved, tables)
	r.compat, tables = r.compat.With(tables)
	source := &source{name: name, text: text, places: tomltext.Scan(text).Places}
	r.root(&table{source: source, values: tables, reader: r})
}

// noteCompatFile records a file if it is a compat file.
func (r *reader) noteCompatFile(path, text string, tables map[string]any) {
	name := filepath.Base(path)
	if text == "" || !slices.Contains(upgrade.CompatFiles(), name) || filepath.Base(filepath.Dir(path)) == names.DropInName {
		return
	}
	if r.config.CompatFiles == nil {
		r.config.CompatFiles = map[string]string{}
	}
	r.config.CompatFiles[name] = text
	if upgrade.HasEffect(tables) {
		r.config.CompatSettings = append(r.config.CompatSettings, path)
	}
}

// syntaxProblem converts an error of the TOML parser. It computes line and column from the offset,
// because those of the parser are wrong for an error at a line end.
func syntaxProblem(file *source, err error) Problem {
	parseErr, ok := errors.AsType[toml.ParseError](err)
	if !ok {
		return Problem{File: file.name, Line: 1, Column: 1, Text: "not valid TOML: " + strings.TrimPrefix(err.Error(), "toml: ")}
	}
	problem := Problem{File: file.name, Key: parseErr.LastKey, Text: syntaxText(parseErr)}
	problem.Line, problem.Column = file.place(parseErr.Position.Start)

	return problem
}

// hostName returns the default name of this node.
func hostName() levels.NodeID {
	name, err := os.Hostname()
	if err != nil || !validName(name) {
		return "localhost"
	}

	return levels.NodeID(name)
}
