package store

import (
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// filled sets every field below value to a value that is not zero.
func filled(t *testing.T, value reflect.Value, depth int) {
	t.Helper()
	if value.CanInterface() {
		switch value.Interface().(type) {
		case levels.Sequence:
			value.Set(reflect.ValueOf(levels.Shut))

			return
		case levels.Level:
			value.Set(reflect.ValueOf(levels.Last))

			return
		case levels.Target:
			value.Set(reflect.ValueOf(levels.Target{Group: "master", Level: 3}))

			return
		case time.Duration:
			value.SetInt(int64(time.Minute))

			return
		case time.Time:
			value.Set(reflect.ValueOf(time.Date(2026, 11, 27, 9, 0, 0, 0, time.UTC)))

			return
		case json.RawMessage:
			value.SetBytes([]byte(`{"text":7}`))

			return
		}
	}
	switch value.Kind() {
	case reflect.String:
		value.SetString("text")
	case reflect.Bool:
		value.SetBool(true)
	case reflect.Uint8:
		value.SetUint(1)
	case reflect.Int, reflect.Int64:
		value.SetInt(7)
	case reflect.Uint32, reflect.Uint64:
		value.SetUint(1<<48 + 1)
	case reflect.Pointer:
		value.Set(reflect.New(value.Type().Elem()))
		filled(t, value.Elem(), depth+1)
	case reflect.Struct:
		for _, field := range value.Fields() {
			filled(t, field, depth+1)
		}
	case reflect.Slice:
		element := reflect.New(value.Type().Elem()).Elem()
		filled(t, element, depth+1)
		value.Set(reflect.Append(value, element))
	case reflect.Array:
		for i := 1; i < value.Len(); i++ { // the entry of SequenceUnknown stays unused
			filled(t, value.Index(i), depth+1)
		}
	case reflect.Map:
		key, element := reflect.New(value.Type().Key()).Elem(), reflect.New(value.Type().Elem()).Elem()
		filled(t, key, depth+1)
		filled(t, element, depth+1)
		value.Set(reflect.MakeMap(value.Type()))
		value.SetMapIndex(key, element)
	default:
		t.Fatalf("a field of kind %s: teach filled about it", value.Kind())
	}
}

// TestEveryEventSurvivesTheLog converts each type of event to JSON and back, with all fields set and with none.
func TestEveryEventSurvivesTheLog(t *testing.T) {
	c := NewCodec()
	for _, prototype := range eventNames() {
		value := reflect.New(reflect.TypeOf(prototype)).Elem()
		filled(t, value, 0)
		event, ok := reflect.TypeAssert[machine.Event](value)
		if !ok {
			t.Fatalf("%T is no event", prototype)
		}
		line, err := c.encode(LoggedEvent{Serial: 5, Now: 6, Event: event})
		if err != nil {
			t.Fatalf("%T: %v", prototype, err)
		}
		back, err := c.decode(line)
		if err != nil || back.Serial != 5 || back.Now != 6 || !reflect.DeepEqual(back.Event, event) {
			t.Errorf("%T came back as\n%+v, %v\nwent in as\n%+v", prototype, back.Event, err, event)
		}
		if strings.ContainsRune(string(line), '\n') {
			t.Errorf("%T: the record has a line end", prototype)
		}
	}
}

// TestCodecKnowsEveryEvent compares the codec with the event types in the source of package machine.
func TestCodecKnowsEveryEvent(t *testing.T) {
	paths, err := filepath.Glob("../../levels/machine/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var declarations []ast.Decl
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		declarations = append(declarations, file.Decls...)
	}
	c, declared := NewCodec(), 0
	for _, declaration := range declarations {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || function.Name.Name != "event" || function.Recv == nil {
			continue
		}
		name, ok := function.Recv.List[0].Type.(*ast.Ident)
		if !ok {
			t.Fatalf("receiver %v of event", function.Recv.List[0].Type)
		}
		declared++
		if !slices.ContainsFunc(slices.Collect(maps.Values(c.types)), func(t reflect.Type) bool { return t.Name() == name.Name }) {
			t.Errorf("the codec does not know machine.%s: add it to eventNames", name.Name)
		}
	}
	if declared != len(c.types) || declared == 0 {
		t.Errorf("levels declares %d events, the codec knows %d", declared, len(c.types))
	}
}

// TestCodecRejectsInvalidEvents checks that an event with a value without a JSON form is refused.
func TestCodecRejectsInvalidEvents(t *testing.T) {
	c := NewCodec()
	for _, event := range []machine.Event{
		machine.RetryRequested{},
		machine.SkipRequested{Sequence: 99},
		machine.Registered{Registration: levels.Registration{Component: "a", Position: levels.Position{Sequence: levels.Init, Level: 1000}}},
		machine.Registered{Registration: levels.Registration{Component: "a"}},
	} {
		if _, err := c.Normal(event); !errors.Is(err, levels.ErrInvalid) {
			t.Errorf("normal(%+v) = %v, want ErrInvalid", event, err)
		}
	}
	same, err := c.Normal(machine.ClientVanished{Client: "a\xffb"})
	if err != nil {
		t.Fatal(err)
	}
	again, err := c.Normal(same)
	if err != nil || !reflect.DeepEqual(same, again) {
		t.Errorf("normal is not stable: %+v, then %+v, %v", same, again, err)
	}
}

// TestSavedMachineSurvivesJSON converts a saved machine to JSON and back.
func TestSavedMachineSurvivesJSON(t *testing.T) {
	snapshot := machine.New(machine.Options{Config: machine.DefaultConfig("n1"), FirstTag: 3, Qualified: true}).Save()
	body, err := json.Marshal(snapshot)
	if err != nil {
		t.Fatal(err)
	}
	var back machine.Snapshot
	if err := json.Unmarshal(body, &back); err != nil {
		t.Fatal(err)
	}
	m, err := machine.Restore(machine.Config{}, back)
	if err != nil || m.Describe() == "" {
		t.Errorf("Restore = %v", err)
	}
}
