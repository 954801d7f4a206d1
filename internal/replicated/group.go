package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// Group is the [[group]] of replicated data, or "" for the default one. Its master runs the primary, and its cluster state has the
// in-sync set. It is also a flag, and a value in settings and tokens.
type Group string //nolint:recvcheck // only parsing changes it

// String returns the name that operators use.
func (g Group) String() string { return cmp.Or(string(g), names.DefaultGroup) }

// Type names the argument of the flag.
func (Group) Type() string { return "GROUP" }

// Set accepts only a name that is safe in a path, a unit and a drop-in.
func (g *Group) Set(text string) error {
	name, isValid := names.ParseGroup(text)
	if !isValid {
		return fmt.Errorf("%.80q is not the name of a group; want %s", text, names.GroupRule)
	}
	*g = Group(name)

	return nil
}

// UnmarshalText is Set.
func (g *Group) UnmarshalText(text []byte) error { return g.Set(string(text)) }

// Target returns the unit of a level, such as "master-0".
func (g Group) Target(level string) string {
	return names.UnitOf(string(g), names.UnitPrefix+level+".target")
}

// Line returns the key for an entry of the agent's configuration, which also keeps the group from being removed. The default group
// needs none.
func (g Group) Line() string {
	if g == "" {
		return ""
	}

	return fmt.Sprintf("group = %q\n", g)
}

// Advise adds the group to the commands in a message that would otherwise apply to the default group.
func (g Group) Advise(text string) string { return advice.InGroup(string(g), text) }

// connect ignores $CSSC_GROUP, which a shell may have set for other work.
func (g Group) connect(ctx context.Context, log *slog.Logger) (*dbusapi.Client, error) {
	return dbusapi.Connect(ctx, dbusapi.ClientOptions{Group: g.String(), Logger: log})
}

// CheckUnit refuses a unit that is in another group on this node, or that a dependency ties to one.
func (g Group) CheckUnit(unit string) error {
	if err := (units.Attacher{Group: string(g)}).CheckGroup(unit); err != nil {
		return fmt.Errorf("%s cannot be in the group %s: %w", unit, g, err)
	}

	return nil
}

// CheckSole lets the master of every other group confirm that it has no in-sync set of the component.
func (g Group) CheckSole(ctx context.Context, component string) error {
	return WithStatus(ctx, "", "try again", func(_ *dbusapi.Client, cluster *levels.Status) error {
		return g.checkSole(cluster, component, func(other Group) ([]levels.NodeID, error) {
			client, err := other.connect(ctx, nil)
			if err != nil {
				return nil, err
			}
			members, err := client.InSync(ctx, component)

			return members, errors.Join(err, client.Close())
		})
	})
}

func (g Group) checkSole(cluster *levels.Status, component string, membersIn func(Group) ([]levels.NodeID, error)) error {
	for _, view := range append([]levels.GroupView{{}}, cluster.Groups...) {
		other := Group(view.Name)
		if other == g {
			continue
		}
		switch members, err := membersIn(other); {
		case err != nil:
			return fmt.Errorf("cannot tell whether the group %s has %s: %w; try again when it has a master", other, component, err)
		case len(members) > 0:
			return fmt.Errorf("the group %s has the in-sync set %s, and two groups would run two primaries; "+
				"give --group %[1]s, or see GROUPS in the man page to move the data", other, component)
		}
	}

	return nil
}

// CreateSet makes the master the first member of a set. It repeats CheckSole afterwards, so that at most one of two simultaneous
// set-ups continues.
func CreateSet(ctx context.Context, client *dbusapi.Client, status *levels.Status, component string) error {
	if _, err := client.AddInSync(ctx, component, status.Term); err != nil {
		return fmt.Errorf("create the in-sync set: %w", err)
	}

	return Group(status.Group).CheckSole(ctx, component)
}
