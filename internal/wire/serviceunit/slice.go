package serviceunit

import "strings"

// SliceUse is a service that should start its work in a slice, as one that runs Docker Compose does.
type SliceUse struct {
	Unit  string `json:"unit"`
	Slice string `json:"slice"`
	// IsEmpty means that the slice has no process. IsOverdue means that it has stayed so for long, although the service is active.
	IsEmpty   bool `json:"-"`
	IsOverdue bool `json:"-"`
}

// SliceFor returns the slice for the containers of a service. It avoids the dash, which would nest the slice in another one.
func SliceFor(service string) string {
	return strings.NewReplacer("-", "_", "@", "_").Replace(strings.TrimSuffix(service, ".service")) + ".slice"
}
