package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
)

// PrintError writes an error and its hints to standard error.
func (a *App) PrintError(text string, hints ...string) {
	painter := a.Paint()
	a.PrintErrorf("%s %s\n", painter.Bad("cssc:"), a.labeled("cssc:", text))
	for _, hint := range hints {
		a.PrintErrorf("%s %s\n", painter.Dim("hint:"), a.labeled("hint:", hint))
	}
}

// PrintWarning writes a warning to standard error.
func (a *App) PrintWarning(text string) {
	a.PrintErrorf("%s %s\n", a.Paint().Warn("warning:"), a.labeled("warning:", text))
}

// labeled formats a message that follows a label and a space.
func (a *App) labeled(label, text string) string {
	return Wrapped(Printable(a.Advice(text)), len(label)+1, a.Width())
}

// Printf writes to standard output. The caller must make the arguments printable.
func (a *App) Printf(format string, args ...any) { _ = a.Write(a.Advice(fmt.Sprintf(format, args...))) }

// Say prints a line about the progress of a command. With --json it prints nothing.
func (a *App) Say(format string, args ...any) {
	if !a.AsJSON {
		a.Printf("%s\n", Printable(fmt.Sprintf(format, args...)))
	}
}

// PrintErrorf writes to standard error.
func (a *App) PrintErrorf(format string, args ...any) { _, _ = fmt.Fprintf(a.Err, format, args...) }

// PrintJSON writes an indented document.
func (a *App) PrintJSON(document any) error {
	whole, err := Indented(document)
	if err != nil {
		return err
	}

	return a.Write(whole)
}

// PrintResult writes the document with --json, and otherwise the formatted text.
func (a *App) PrintResult(document any, format string, args ...any) error {
	if a.AsJSON {
		return a.PrintJSON(document)
	}
	a.Printf(format, args...)

	return nil
}

// Write writes a complete document to standard output.
func (a *App) Write(document string) error {
	_, err := io.WriteString(a.Out, document)

	return err
}

// Indented returns the output of PrintJSON.
func Indented(document any) (string, error) {
	var whole strings.Builder
	encoder := json.NewEncoder(&whole)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(withEmptyLists(document))

	return whole.String(), err
}

// PrintJSONLine writes a document on one line, for streams.
func (a *App) PrintJSONLine(document any) error {
	return json.NewEncoder(a.Out).Encode(withEmptyLists(document))
}

// withEmptyLists returns a copy of a document whose nil slices are empty. JSON shows them as [] and not as
// null, which breaks programs that expect a list.
func withEmptyLists(document any) any {
	if document == nil {
		return nil
	}

	return copyWithEmptyLists(reflect.ValueOf(document)).Interface()
}

func copyWithEmptyLists(value reflect.Value) reflect.Value {
	made := reflect.New(value.Type()).Elem()
	made.Set(value)
	switch value.Kind() { //nolint:exhaustive // the other kinds contain no lists
	case reflect.Slice:
		if value.Type().Elem().Kind() == reflect.Uint8 { // text, such as json.RawMessage
			return value
		}
		made.Set(reflect.MakeSlice(value.Type(), value.Len(), value.Len()))
		for i := range value.Len() {
			made.Index(i).Set(copyWithEmptyLists(value.Index(i)))
		}
	case reflect.Struct:
		for i := range value.NumField() {
			if value.Type().Field(i).IsExported() {
				made.Field(i).Set(copyWithEmptyLists(value.Field(i)))
			}
		}
	case reflect.Pointer:
		if !value.IsNil() {
			made.Set(reflect.New(value.Type().Elem()))
			made.Elem().Set(copyWithEmptyLists(value.Elem()))
		}
	case reflect.Interface:
		if !value.IsNil() {
			made.Set(copyWithEmptyLists(value.Elem()))
		}
	case reflect.Map:
		if !value.IsNil() {
			made.Set(reflect.MakeMap(value.Type()))
		}
		for _, key := range value.MapKeys() {
			made.SetMapIndex(key, copyWithEmptyLists(value.MapIndex(key)))
		}
	}

	return made
}
