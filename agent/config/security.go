package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// The values of security.remote_operations that are not operations of package levels.
const (
	RemoteApply    = "apply"
	RemotePause    = "pause"
	RemoteKeys     = "keys"
	RemoteFence    = "fence"
	RemoteFailover = "failover"
)

// remoteRequests returns the values that Security.RemoteRequests holds.
func remoteRequests() []string { return []string{RemotePause, RemoteKeys, RemoteFence, RemoteFailover} }

// Allows reports whether other nodes may request something, given as a value of remote_operations.
func (s Security) Allows(name string) bool {
	switch {
	case name == RemoteApply:
		return s.RemoteApply
	case !slices.Contains(remoteRequests(), name):
		return slices.ContainsFunc(s.RemoteOperations, func(kind levels.OperationKind) bool { return kind.String() == name })
	case s.RemoteRequests != nil:
		return s.RemoteRequests[name]
	default:
		return len(s.RemoteOperations) > 0 || s.RemoteApply
	}
}

func (r *reader) security(t *table) {
	security := &r.config.Security
	if t.text("keyring", &security.Keyring) && !strings.HasPrefix(security.Keyring, "/") {
		t.problem("keyring", "%q is not an absolute path", security.Keyring)
	}
	t.flag("insecure", &security.Insecure)
	var kinds []levels.OperationKind
	var listed []string
	given := t.texts("remote_operations", func(text string) error {
		names := append(remoteRequests(), RemoteApply)
		for _, kind := range operations() {
			names = append(names, kind.String())
			if kind.String() == text {
				kinds = append(kinds, kind)
			}
		}
		listed = append(listed, text)
		if !slices.Contains(names, text) {
			return fmt.Errorf("unknown operation %q; %s", text, didYouMean(text, names))
		}

		return nil
	})
	if !given {
		return
	}
	security.RemoteOperations = kinds
	security.RemoteApply = slices.Contains(listed, RemoteApply)
	security.RemoteRequests = map[string]bool{}
	for _, name := range remoteRequests() {
		security.RemoteRequests[name] = slices.Contains(listed, name)
	}
}
