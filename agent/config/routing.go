package config

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/routing"
	"github.com/cssc-ha/cssc/levels"
)

const maxRoutes = 256

// Routing holds the routes and rules of the master, in the words of ip-route(8) and ip-rule(8).
type Routing struct {
	Routes []string `json:",omitempty"`
	Rules  []string `json:",omitempty"`
}

// IsEmpty reports whether there is neither a route nor a rule.
func (r Routing) IsEmpty() bool { return len(r.Routes)+len(r.Rules) == 0 }

// hashed returns the part of the hash of the services. A fingerprint cannot grow, because nodes compare its length.
func (r Routing) hashed() string {
	if r.IsEmpty() {
		return ""
	}

	return fmt.Sprintf("%q %q", r.Routes, r.Rules)
}

func (r *reader) routing(t *table) {
	readRouting(t, "routes", routing.ParseRoute, &r.config.Routing.Routes)
	readRouting(t, "rules", routing.ParseRule, &r.config.Routing.Rules)
}

func readRouting[T comparable](t *table, key string, parse func(string) (T, error), into *[]string) {
	var texts []string
	var entries []T
	isSet := t.texts(key, func(text string) error {
		entry, err := parse(text)
		switch {
		case err != nil:
			return fmt.Errorf("%.80q: %w", text, err)
		case slices.Contains(entries, entry):
			return fmt.Errorf("%.80q is listed twice; remove one", text)
		case len(entries) == maxRoutes:
			return fmt.Errorf("more than %d; run a routing daemon as a service instead", maxRoutes)
		}
		texts = append(texts, text)
		entries = append(entries, entry)

		return nil
	})
	if isSet {
		*into = texts
	}
}

// addRoutesService starts the routes together with the addresses, which they may need as their source.
func (r *reader) addRoutesService() {
	if !r.config.Routing.IsEmpty() {
		r.config.Services = append(r.config.Services, Service{Unit: names.RoutesUnit, Target: levels.PlainTarget(levels.RoleMaster.String())})
	}
}
