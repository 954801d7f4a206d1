package levels

import (
	"cmp"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// PrimaryWord takes the place of a sequence in the registration of a primary.
const PrimaryWord = "primary"

// SequenceWord returns the sequence as the client has named it.
func (r *Registration) SequenceWord() string {
	if r.IsPrimary && r.PartOf == 0 {
		return PrimaryWord
	}

	return r.Position.Sequence.String()
}

// RequestedID returns the ID that the client knows.
func (r *Registration) RequestedID() RegistrationID { return cmp.Or(r.PartOf, r.ID) }

// RequestedRegistrations returns the registrations that clients have made, without the parts of primaries.
func (v *View) RequestedRegistrations() []Registration {
	return lists.Without(v.Registrations, func(r Registration) bool { return r.PartOf != 0 })
}
