package main

import (
	"encoding"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/alert"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/attach"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/checkpoint"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/failover"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/fence"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/history"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/insync"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/keys"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/operate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/pause"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/status"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/version"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/levels"
)

var update = flag.Bool("update", false, "rewrite the listings of cssc-json(5) and the expected output of the scripts")

const (
	manual     = "../../contrib/man/cssc.1.scd"
	jsonManual = "../../contrib/man/cssc-json.5.scd"
)

// TestManualListsEveryFieldOfEveryDocument compares the listings in cssc-json(5) with the printed types, so that a
// removed or changed field shows. Rewrite them with -update, and read the difference.
func TestManualListsEveryFieldOfEveryDocument(t *testing.T) {
	documents := map[string]any{
		"merge": failover.MergeDocument{}, "fencelist": fence.DeviceDocument{}, "fenceattempt": levels.FenceAttempt{}, "insync": insync.Document{},
		"checkpoint": checkpoint.Document{}, "log": render.LogDocument{}, "pause": pause.Document{}, "resume": pause.ResumeDocument{},

		"status": status.Document{}, "history": cli.Record{}, "transition": history.TransitionDocument{}, "blame": history.BlameDocument{}, "event": cli.Event{}, "result": follow.Result{}, "plan": operate.PlanDocument{},
		"import": migrate.ImportDocument{}, "migrate": migrate.Document{}, "drill": migrate.DrillDocument{},
		"verify": doctor.VerifyDocument{}, "doctor": doctor.Document{}, "report": report.Document{}, "attach": attach.Document{}, "version": version.Document{},
		"explain": status.ExplainDocument{}, "keys": levels.KeyView{}, "keyfile": keys.KeyFileDocument{}, "apply": configure.Document{},
		"config": config.Document{}, "confighistory": levels.ConfigHistory{}, "alert": alert.Document{},
		"init": setup.InitDocument{}, "join": setup.JoinDocument{}, "token": setup.Invitation{},
	}
	text, err := os.ReadFile(jsonManual)
	if err != nil {
		t.Fatal(err)
	}
	listing := regexp.MustCompile("(?s); schema: ([a-z]+)\n```\n(.*?)```\n")
	seen, places := map[string]bool{}, map[reflect.Type]place{}
	renewed := listing.ReplaceAllStringFunc(string(text), func(block string) string {
		parts := listing.FindStringSubmatch(block)
		document, known := documents[parts[1]]
		if !known {
			t.Errorf("the manual lists %q, which is no document", parts[1])

			return block
		}
		seen[parts[1]] = true
		want := strings.Join(lister{parts[1], places}.fieldsOf(reflect.TypeOf(document), ""), "\n") + "\n"
		places[reflect.TypeOf(document)] = place{document: parts[1]}
		if parts[2] != want && !*update {
			t.Errorf("cssc-json(5) lists for %q:\n%swant:\n%srun: go test ./cmd/cssc -run Manual -update", parts[1], parts[2], want)
		}

		return "; schema: " + parts[1] + "\n```\n" + want + "```\n"
	})
	for name := range documents {
		if !seen[name] {
			t.Errorf("the manual has no listing \"; schema: %s\"", name)
		}
	}
	if *update {
		if err := os.WriteFile(jsonManual, []byte(renewed), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// place says where the manual lists the fields of a type. The path is empty for a whole document.
type place struct{ document, path string }

// lister lists one document. It refers to the place of a large type that the manual has listed before.
type lister struct {
	document string
	places   map[reflect.Type]place
}

// fieldsOf returns path and type of every field of a JSON document.
func (l lister) fieldsOf(kind reflect.Type, prefix string) []string {
	var lines []string
	for field := range kind.Fields() {
		name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous && name == "" {
			lines = append(lines, l.fieldsOf(field.Type, prefix)...)

			continue
		}
		if !field.IsExported() || name == "-" {
			continue
		}
		lines = append(lines, l.fieldOf(field.Type, prefix+name, strings.Contains(options, "omit"))...)
	}

	return lines
}

func (l lister) fieldOf(kind reflect.Type, path string, optional bool) []string {
	word, inner := jsonType(kind)
	if word == "array" {
		path += "[]"
		word, inner = jsonType(kind.Elem())
	}
	if optional {
		word += ", optional"
	}
	line := fmt.Sprintf("%-46s %s", path, word)
	if inner == nil {
		return []string{line}
	}

	const large = 5
	switch first, isListed := l.places[inner]; {
	case !isListed || inner.NumField() < large && first.path != "":
		l.places[inner] = place{l.document, path}

		return append([]string{line}, l.fieldsOf(inner, path+".")...)
	case first.document == l.document:
		return []string{line + ", like " + first.path}
	default:
		return []string{line + ", like " + strings.TrimSpace(first.document+" "+first.path)}
	}
}

// jsonType returns the manual's name of a type, and the type of an object's fields.
func jsonType(kind reflect.Type) (word string, fields reflect.Type) {
	texter := reflect.TypeFor[encoding.TextMarshaler]()
	switch {
	case kind == reflect.TypeFor[levels.Instant]():
		return "instant", nil
	case kind == reflect.TypeFor[time.Duration]():
		return "duration", nil
	case kind.Implements(texter):
		return "string", nil
	case kind.Kind() == reflect.Pointer:
		return jsonType(kind.Elem())
	case kind.Kind() == reflect.Slice:
		return "array", nil
	case kind.Kind() == reflect.Struct:
		return "object", kind
	case kind.Kind() == reflect.Map, kind.Kind() == reflect.Interface:
		return "object", nil
	case kind.Kind() == reflect.String:
		return "string", nil
	case kind.Kind() == reflect.Bool:
		return "boolean", nil
	default:
		return "number", nil
	}
}
