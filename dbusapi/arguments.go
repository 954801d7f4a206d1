package dbusapi

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// option is one allowed key of an a{sv} with its type.
type option struct{ key, signature string }

// decodeOptions returns the values of an a{sv}. Unknown keys and wrong types are errors.
func decodeOptions(given map[string]dbus.Variant, allowed []option) (map[string]any, error) {
	if len(given) > MaxOptions {
		return nil, fmt.Errorf("%w: %d options, at most %d are allowed", levels.ErrInvalid, len(given), MaxOptions)
	}
	values := make(map[string]any, len(given))
	for _, key := range slices.Sorted(maps.Keys(given)) {
		index := slices.IndexFunc(allowed, func(o option) bool { return o.key == key })
		if index < 0 {
			return nil, fmt.Errorf("%w: unknown option %s, allowed: %s", levels.ErrInvalid, quote(key), optionList(allowed))
		}
		if got := given[key].Signature().String(); got != allowed[index].signature {
			return nil, fmt.Errorf("%w: option %s has type %q, want %q", levels.ErrInvalid, key, got, allowed[index].signature)
		}
		values[key] = given[key].Value()
	}

	return values, nil
}

func optionList(allowed []option) string {
	return strings.Join(lists.Map(allowed, func(o option) string { return o.key + " (" + o.signature + ")" }), ", ")
}

func checkComponent(name string) error {
	if problem := levels.ComponentNameProblem(name); problem != "" {
		return fmt.Errorf("%w: %s", levels.ErrInvalid, problem)
	}

	return nil
}

// checkText returns an error for text that is too long or contains control characters.
func checkText(what, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%w: %s has %d bytes, at most %d are allowed", levels.ErrInvalid, what, len(text), limit)
	}
	if text != printable(text) {
		return fmt.Errorf("%w: %s contains control characters", levels.ErrInvalid, what)
	}

	return nil
}

// decodeRequest is decodeOptions for a call that may have the option reason. It also returns that on one line, or "".
func decodeRequest(given any, allowed []option) (values map[string]any, reason string, err error) {
	if values, err = decodeOptions(given.(map[string]dbus.Variant), allowed); err != nil {
		return nil, "", err
	}
	reason, _ = values["reason"].(string)
	reason = joinLines(reason)
	return values, reason, checkText("option reason", reason, MaxMessage)
}

// printable replaces control characters except line feeds and tabs, because terminals would
// interpret them. It also replaces invalid UTF-8.
func printable(text string) string {
	isUnwanted := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }

	return plaintext.Replace(strings.ToValidUTF8(text, "?"), isUnwanted, '?')
}

// joinLines replaces line breaks by spaces.
func joinLines(text string) string {
	return strings.NewReplacer("\r\n", " ", "\n", " ", "\r", " ", "\u0085", " ", "\u2028", " ", "\u2029", " ").Replace(text)
}

// failureText returns the text of a failure on one printable line of at most MaxMessage bytes.
// No text may be refused: a callback would stay open until its time limit.
func failureText(text string) string {
	if text == "" { // as after each success
		return ""
	}

	return shorten(printable(joinLines(text)), MaxMessage)
}

// quote quotes and shortens text of a caller for an error message.
func quote(text string) string {
	const limit = 64

	return fmt.Sprintf("%q", plaintext.Excerpt(text, limit))
}

// checkPosition parses the name of a sequence and checks the number of a level.
func checkPosition(sequence string, level int32) (levels.Position, error) {
	parsed, err := checkSequence(sequence, parseRegisteredSequence)
	if err != nil {
		return levels.Position{}, err
	}
	number := levels.Level(level)
	if number != levels.Last && (number < 0 || number > levels.MaxLevel) {
		return levels.Position{}, fmt.Errorf("%w: level %d, want 0…%d, or -1 for last", levels.ErrInvalid, level, levels.MaxLevel)
	}

	return levels.Position{Sequence: parsed, Level: number}, nil
}

// parseRegisteredSequence also accepts the word for a primary, which has its position in promote.
func parseRegisteredSequence(text string) (levels.Sequence, error) {
	if text == levels.PrimaryWord {
		return levels.Promote, nil
	}

	return levels.ParseRegistrationSequence(text)
}

func checkSequence(text string, parse func(string) (levels.Sequence, error)) (levels.Sequence, error) {
	return parse(text[:min(len(text), MaxNodeName)]) // the error quotes it
}

// parseRegistration reads the arguments of RegisterCallback. method.check has checked their types.
func parseRegistration(body []any) (levels.Registration, error) {
	var registration levels.Registration
	component := body[0].(string)
	sequence := body[1].(string)
	level := body[2].(int32)
	given := body[3].(map[string]dbus.Variant)
	allowed := []option{{"cookie", "t"}, {"timeout-usec", "t"}, {"on-failure", "s"}, {"catch-up", "b"}}
	if sequence == levels.PrimaryWord {
		allowed = append(allowed, option{"unit", "s"}, option{"renew", "b"})
	}
	position, err := checkPosition(sequence, level)
	if err = cmp.Or(err, checkComponent(component)); err != nil {
		return registration, err
	}
	values, err := decodeOptions(given, allowed)
	if err != nil {
		return registration, err
	}
	registration = levels.Registration{Component: component, Position: position, IsPrimary: sequence == levels.PrimaryWord}
	registration.Cookie, _ = values["cookie"].(uint64)
	registration.IsRenewal = values["renew"] == true
	registration.CatchUp = values["catch-up"] == true
	registration.NoCatchUp = values["catch-up"] == false
	if registration.Unit, err = serviceOption(values, "unit", "redis-server.service"); err != nil {
		return registration, err
	}
	if micros, found := values["timeout-usec"].(uint64); found {
		if micros == 0 || micros > MaxTimeoutUSec {
			return registration, fmt.Errorf("%w: option timeout-usec is %d, want 1…%d", levels.ErrInvalid, micros, MaxTimeoutUSec)
		}
		registration.Timeout = time.Duration(micros) * time.Microsecond
	}
	if text, found := values["on-failure"].(string); found {
		if registration.OnFailure, err = levels.ParsePolicy(text); err != nil {
			return registration, fmt.Errorf("option on-failure: %w", err)
		}
	}

	return registration, nil
}

// parseOperation reads the arguments of RequestOperation and PlanOperation, except the node.
// method.check has checked their types.
func parseOperation(body []any) (machine.OperationRequested, error) {
	var request machine.OperationRequested
	text := body[0].(string)
	flags := body[2].(uint64)
	kind, err := levels.ParseOperationKind(text)
	if err != nil {
		return request, fmt.Errorf("operation %s: %w", quote(text), err)
	}
	allowed := []option{
		{"mode", "s"}, {"to", "s"}, {"force", "b"}, {"reason", "s"}, {"callbacks-only", "b"}, {"run", "s"}, {"cancel", "b"}, {"all", "b"},
	}
	values, reason, err := decodeRequest(body[3], allowed)
	if err != nil {
		return request, err
	}
	request = machine.OperationRequested{
		Kind: kind, Reason: reason, Force: values["force"] == true, CallbacksOnly: values["callbacks-only"] == true,
		Cancels: values["cancel"] == true, IsOfAll: values["all"] == true,
	}
	request.Unit, _ = values["run"].(string)
	for _, own := range []struct {
		key     string
		isGiven bool
		kind    levels.OperationKind
	}{
		{"callbacks-only", request.CallbacksOnly, levels.OperationShutdown},
		{"run", request.Unit != "", levels.OperationRollingReboot},
		{"cancel", request.Cancels, levels.OperationRollingReboot},
		{"all", request.IsOfAll, levels.OperationStart},
	} {
		if own.isGiven && kind != own.kind {
			return request, fmt.Errorf("%w: option %s applies to %s, not to %s", levels.ErrInvalid, own.key, own.kind, kind)
		}
	}
	if _, err = serviceOption(values, "run", "apt-upgrade.service"); err != nil {
		return request, err
	}
	if request.To, err = parseTo(kind, values); err != nil {
		return request, err
	}
	request.Mode, err = parseMode(kind, flags, values)

	return request, err
}

// serviceOption returns an option that names a service, or "" if it is absent.
func serviceOption(values map[string]any, key, example string) (string, error) {
	name, found := values[key].(string)
	if found && (!regexp.MustCompile(`^[\w:.@\\-]{1,247}\.service$`).MatchString(name) || strings.HasSuffix(name, "@.service")) {
		return "", fmt.Errorf("%w: option %s is %s, want the name of a service, such as %s", levels.ErrInvalid, key, quote(name), example)
	}

	return name, nil
}

// parseNode returns the name of a node, which is empty for this node. The agent checks whether the
// node exists.
func parseNode(name string) (levels.NodeID, error) {
	if len(name) > MaxNodeName {
		return "", fmt.Errorf("%w: %s, a node name has at most %d bytes", levels.ErrNoSuchNode, quote(name), MaxNodeName)
	}

	return levels.NodeID(name), nil
}

func parseTo(kind levels.OperationKind, values map[string]any) (levels.NodeID, error) {
	to, found := values["to"].(string)
	switch {
	case !found:
		return "", nil
	case kind != levels.OperationSwitchover:
		return "", fmt.Errorf("%w: option to applies to switchover, not to %s", levels.ErrInvalid, kind)
	case to == "" || len(to) > MaxNodeName:
		return "", fmt.Errorf("%w: option to is %s, want the name of a node", levels.ErrInvalid, quote(to))
	default:
		return levels.NodeID(to), nil
	}
}

func parseMode(kind levels.OperationKind, flags uint64, values map[string]any) (levels.Mode, error) {
	text, found := values["mode"].(string)
	noboot := flags&FlagNoboot != 0
	hasMode := kind == levels.OperationShutdown || kind == levels.OperationClusterShutdown
	switch {
	case kind == levels.OperationRollingReboot && text == levels.ModeSoftReboot.String():
		return levels.ModeSoftReboot, nil
	case !hasMode && (found || noboot):
		return levels.ModeNone, fmt.Errorf("%w: option mode and flag noboot apply to shutdown and cluster-shutdown, not to %s",
			levels.ErrInvalid, kind)
	case !hasMode:
		return levels.ModeNone, nil
	case !found && noboot:
		return levels.ModeNoboot, nil
	case !found:
		return levels.ModeReboot, nil
	}
	mode, err := levels.ParseMode(text)
	if err != nil {
		return mode, fmt.Errorf("option mode: %w", err)
	}
	if noboot && mode != levels.ModeNoboot {
		return mode, fmt.Errorf("%w: flag noboot contradicts mode %s", levels.ErrInvalid, mode)
	}

	return mode, nil
}
