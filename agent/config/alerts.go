package config

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/levels"
)

const (
	maxAlerts = 16
	// maxAlertName leaves room in the name of the unit.
	maxAlertName = 64
)

// Alert is one [[alert]] entry: a command or a unit that runs for events. It is not in the hash, because it affects no role.
type Alert struct {
	alert.Action
	alert.Filter
}

// alert reads one [[alert]] entry.
func (r *reader) alert(t *table) {
	entry := Alert{alert.Action{Timeout: 30 * time.Second}, alert.Filter{Severity: levels.SeverityWarning, Delay: 5 * time.Second}}
	t.require("name", `every [[alert]] needs one, like name = "mail"`)
	isNamed := r.name(t, "name", &entry.Name)
	readAlertAction(t, &entry.Action)
	readAlertFilter(t, &entry.Filter)
	switch {
	case !isNamed || !t.limitLength(entry.Name, maxAlertName):
	case slices.ContainsFunc(r.config.Alerts, func(other Alert) bool { return other.Name == entry.Name }):
		t.problem("name", "alert %q is listed twice; rename one", entry.Name)
	case slices.ContainsFunc(r.config.Alerts, func(other Alert) bool { return other.Service() == entry.Service() }):
		t.problem("unit", "another alert already starts %s; list all events in one alert", entry.Service())
	case len(r.config.Alerts) == maxAlerts:
		t.tooMany("name", "more than %d alerts; let one command notify several recipients", maxAlerts)
	default:
		r.config.Alerts = append(r.config.Alerts, entry)
	}
}

func readAlertAction(t *table, action *alert.Action) {
	_, hasCommand := t.lookup("command")
	_, hasUnit := t.values["unit"]
	switch {
	case hasCommand && hasUnit:
		t.problem("unit", "an alert has either command or unit; remove one")
	case hasCommand:
		action.Command = t.command("command")
		action.User = "nobody"
	case !hasUnit:
		t.problem("command", `missing; every [[alert]] needs command or unit, like command = ["/usr/local/bin/notify"]`)
	}
	service := regexp.MustCompile(`^[\w:.\\-]{1,120}(@[\w:.@\\-]{1,120})?\.service$`)
	if t.text("unit", &action.Unit) && !service.MatchString(action.Unit) {
		t.problem("unit", `%q is not the name of a service, like "notify.service"`, action.Unit)
	}
	switch {
	case !t.text("user", &action.User):
	case hasUnit && !hasCommand:
		t.problem("user", "it applies only to a command; set User= in the unit")
	case !userPattern.MatchString(action.User):
		t.problem("user", `%q is not the name of a user, like "root"`, action.User)
	}
	t.duration("timeout", time.Second, time.Hour, &action.Timeout)
}

func readAlertFilter(t *table, filter *alert.Filter) {
	isList := t.texts("events", func(name string) error {
		filter.Events = append(filter.Events, name)
		if !slices.Contains(alert.Selectable(), name) {
			return fmt.Errorf("unknown event %q; %s", name, didYouMean(name, alert.Selectable()))
		}

		return nil
	})
	if isList && len(filter.Events) == 0 {
		t.problem("events", "no event is named; to select all events, remove the key")
	}
	t.choice("severity", []string{string(levels.SeverityWarning), string(levels.SeverityError)}, (*string)(&filter.Severity))
	t.duration("delay", time.Second, time.Hour, &filter.Delay)
}
