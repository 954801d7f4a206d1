package units

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

const serviceInterface = systemdName + ".Service"

// statusWatch holds what services have reported, by their object paths. It is safe for concurrent use.
type statusWatch struct {
	mu sync.Mutex
	// conn is the connection that receives the signals.
	conn  *dbus.Conn
	texts map[dbus.ObjectPath]string
}

// isWatching reports whether the connection receives the signals of the unit.
func (w *statusWatch) isWatching(conn *dbus.Conn, path dbus.ObjectPath) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn != conn {
		w.conn = conn
		w.texts = map[dbus.ObjectPath]string{}
	}
	_, watched := w.texts[path]

	return watched
}

// set records a text and reports whether it is new for a watched unit.
func (w *statusWatch) set(path dbus.ObjectPath, text string, watch bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	before, watched := w.texts[path]
	if watched || watch {
		w.texts[path] = strings.Clone(text) // see detach
	}

	return watched && before != text
}

// StatusTexts returns what those of the services that are active have reported by STATUS=, see sd_notify(3). From the first call
// on, Changed also receives when one of them reports another text. The holder of the addresses reports for those without a process.
// A timer or path reports that the last run of its service has failed.
func (d *Driver) StatusTexts(ctx context.Context, services []string) (map[string]string, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the status of services: %w", err)
	}
	texts, err := d.failedJobs(ctx, s, lists.Filter(services, serviceunit.StartsJobs))
	if err != nil {
		return nil, err
	}
	services = lists.Without(services, serviceunit.StartsJobs)
	if slices.ContainsFunc(services, addressunit.Is) {
		isHeld := func(unit string) bool { return addressunit.Is(unit) && !hasOwnProcess(unit) }
		services = append(slices.DeleteFunc(services, isHeld), addressunit.Holder)
	}
	for _, service := range services {
		if err := d.statuses.subscribe(ctx, s, service); err != nil {
			return nil, err
		}
		properties, err := s.unitProperties(ctx, service, "Unit.ActiveState", "Service.StatusText")
		if err != nil {
			return nil, fmt.Errorf("read the status of %s: %w", service, err)
		}
		reported := value[string](properties, "StatusText")
		d.statuses.set(busPath(service), reported, true)
		if value[string](properties, "ActiveState") == "active" && reported != "" {
			texts[service] = reported
		}
	}
	maps.Copy(texts, addressunit.Problems(texts[addressunit.Holder]))
	delete(texts, addressunit.Holder)

	return texts, nil
}

// subscribe makes the connection receive the signals about the properties of a service.
func (w *statusWatch) subscribe(ctx context.Context, s *session, service string) error {
	path := busPath(service)
	if w.isWatching(s.conn, path) {
		return nil
	}
	err := s.addMatch(ctx, dbus.WithMatchSender(systemdName), dbus.WithMatchObjectPath(path),
		dbus.WithMatchInterface(propertiesInterface), dbus.WithMatchMember("PropertiesChanged"), dbus.WithMatchArg(0, serviceInterface))
	if err != nil {
		return fmt.Errorf("watch the status of %s: %w", service, err)
	}

	return nil
}
