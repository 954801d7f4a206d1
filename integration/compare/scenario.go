package compare

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
)

// The kinds of clusters.
const (
	three     = "three"
	hold      = "hold"
	available = "available"
	witnessed = "witness"
	fenced    = "fence"
)

// Scenario is the content of a scenario's file.
type Scenario struct {
	Name, Folder, Source string
	IsImportant          bool

	clusters       []string
	networks       string
	services       []service
	hasReplicas    bool
	hasGateway     bool
	needsPacemaker bool
	hasWeights     bool
	// spared is set in an active-active pair: the node whose address must miss no request, or "none".
	spared string
	limits map[string]float64
	steps  []step
	files  map[string]string
}

// Row is a scenario on one kind of cluster.
type Row struct {
	*Scenario

	Cluster string
}

// String returns the row's name, such as "power-cut/three".
func (r Row) String() string { return r.Name + "/" + r.Cluster }

// IsSelectedBy reports whether the name is that of the row, of its scenario or of its folder.
func (r Row) IsSelectedBy(name string) bool {
	return name == r.String() || name == r.Name || name == r.Folder
}

// Load returns the rows of all scenarios in the folders of files, sorted by name.
func Load(files fs.FS) (rows []Row, err error) {
	paths, err := fs.Glob(files, "*/*.txt")
	for _, file := range paths {
		text, readErr := fs.ReadFile(files, file)
		s, parseErr := parse(strings.TrimSuffix(path.Base(file), ".txt"), text)
		if parseErr == nil && slices.ContainsFunc(rows, func(r Row) bool { return r.Name == s.Name }) {
			parseErr = errors.New("another folder has a scenario of this name")
		}
		if fault := cmp.Or(readErr, parseErr); fault != nil {
			err = errors.Join(err, fmt.Errorf("scenario %s: %w; see docs/internals/compare.md", file, fault))

			continue
		}
		s.Folder = path.Dir(file)
		for _, cluster := range s.clusters {
			rows = append(rows, Row{s, cluster})
		}
	}
	slices.SortFunc(rows, func(a, b Row) int { return strings.Compare(a.String(), b.String()) })

	return rows, err
}

func parse(name string, text []byte) (*Scenario, error) {
	archive := txtar.Parse(text)
	s := &Scenario{Name: name, networks: "one", limits: map[string]float64{}, files: map[string]string{}}
	for _, file := range archive.Files {
		if !path.IsAbs(file.Name) && file.Name != "setup" && file.Name != "cssc.toml" {
			return nil, fmt.Errorf("file %q is neither an absolute path, setup nor cssc.toml", file.Name)
		}
		s.files[file.Name] = string(file.Data)
	}
	for i, line := range strings.Split(string(archive.Comment), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := s.parseLine(line); err != nil {
			return nil, fmt.Errorf("line %d: %q: %w", i+1, line, err)
		}
	}
	switch {
	case len(s.clusters) == 0:
		return nil, errors.New("the line cluster is missing")
	case !slices.ContainsFunc(s.services, func(v service) bool { return v.hasClient }):
		return nil, errors.New("no service has a client")
	case len(s.steps) == 0 || slices.IndexFunc(s.steps, func(st step) bool { return st.verb == "end" }) != len(s.steps)-1:
		return nil, errors.New("the last step, and only that, must be end")
	case s.isMove():
		return s, s.checkMove()
	}

	return s, nil
}

func (s *Scenario) parseLine(line string) error {
	word, rest := cutWord(line)
	args := strings.Fields(rest)
	switch word {
	case "cluster":
		s.clusters = args

		return oneOf(args, three, hold, available, witnessed, fenced)
	case "networks":
		s.networks = rest

		return oneOf([]string{rest}, "one", "separate", "both")
	case "service":
		v, err := parseService(args)
		s.services, s.needsPacemaker = append(s.services, v), s.needsPacemaker || v.isOnce

		return err
	case "rival":
		s.needsPacemaker, s.hasWeights = s.needsPacemaker || rest == Pacemaker, rest == weighted

		return oneOf([]string{rest}, Pacemaker, weighted)
	case "expect":
		limits, err := parseFigures(args)
		maps.Copy(s.limits, limits)

		return err
	case "active-active":
		s.spared = strings.TrimPrefix(rest, "spares ")

		return oneOf([]string{rest}, "spares n1", "spares n2", "spares none")
	case "replicas":
		s.hasReplicas = true
	case "gateway":
		s.hasGateway = true
	case "source":
		s.Source = rest
	case "important":
		s.IsImportant = true
	default:
		return s.addStep(word, rest)
	}

	return nil
}

func (s *Scenario) addStep(word, rest string) error {
	delay, err := time.ParseDuration(word)
	if err != nil || word[0] != '+' {
		return errors.New("this is neither a setting nor a step such as +2s power-cut n1")
	}
	st, err := parseStep(delay, rest)
	s.steps = append(s.steps, st)
	if _, unit := cutWord(st.rest); err == nil && st.verb == "service" {
		err = oneOf([]string{service{unit: unit}.fullName()}, s.units()...)
	}

	return err
}

// parseFigures reads words such as "outage=5s".
func parseFigures(words []string, moreNames ...string) (map[string]float64, error) {
	figures := map[string]float64{}
	for _, word := range words {
		name, text, _ := strings.Cut(word, "=")
		err := oneOf([]string{name}, append([]string{"outage", "broken", "moves", "lost", "two"}, moreNames...)...)
		if err != nil {
			return nil, err
		}
		figures[name], err = strconv.ParseFloat(strings.TrimSuffix(text, "s"), 64)
		if err != nil || math.IsNaN(figures[name]) || math.IsInf(figures[name], 0) {
			return nil, fmt.Errorf("the limit %q is no number of seconds or events", text)
		}
	}

	return figures, nil
}

func (s *Scenario) has(verb string) bool {
	return slices.ContainsFunc(s.steps, func(st step) bool { return st.verb == verb })
}

func (s *Scenario) units() (units []string) {
	for _, v := range s.services {
		units = append(units, v.fullName())
	}

	return units
}

func cutWord(text string) (word, rest string) {
	word, rest, _ = strings.Cut(text, " ")

	return word, strings.TrimSpace(rest)
}

func oneOf(words []string, allowed ...string) error {
	for _, word := range words {
		if !slices.Contains(allowed, word) {
			return fmt.Errorf("%q is not one of %s", word, strings.Join(allowed, ", "))
		}
	}

	return nil
}
