package witness

import (
	"bytes"
	"slices"
)

// maxSecrets limits Memory.Secrets.
const maxSecrets = 32

// Memory is what a node keeps about its witness beyond a boot. The methods report whether they have changed it.
type Memory struct {
	ID string `json:"id"`
	// Secrets are those of which the witness may have the credential, the oldest first. It may have missed rotations.
	Secrets []Secret `json:"secrets"`
	Seen    Mark     `json:"seen"`
}

// Follow adds the secrets of the present keyring.
func (m *Memory) Follow(id string, keys *Keys) (hasChanged bool) {
	if m.ID != id {
		*m = Memory{ID: id}
	}
	for _, secret := range keys.Secrets {
		if !hasSecret(m.Secrets, secret) {
			m.Secrets = append(slices.Clip(m.Secrets), secret)
			hasChanged = true
		}
	}
	if extra := len(m.Secrets) - maxSecrets; extra > 0 { // the witness most likely has one of the first
		m.Secrets = slices.Delete(m.Secrets, maxSecrets/2, maxSecrets/2+extra)
	}

	return hasChanged
}

// Confirm records a status that has arrived under the secret. Once that is one of the keyring, the former ones are forgotten.
func (m *Memory) Confirm(keys *Keys, secret Secret, status *Status) (hasChanged bool) {
	if keys.Has(secret) && len(m.Secrets) != len(keys.Secrets) {
		m.Secrets = keys.Secrets
		hasChanged = true
	}
	if mark := status.Mark; mark.Voter != 0 && mark.Voter != m.Seen.Voter || mark.Saves > m.Seen.Saves {
		m.Seen = mark
		hasChanged = true
	}

	return hasChanged
}

// Has reports whether the secret belongs to a key of the keyring. If not, the witness needs the frame of Rekey.
func (k *Keys) Has(secret Secret) bool { return hasSecret(k.Secrets, secret) }

// Rekey returns the frame that gives the witness the credential for the encrypting key.
func (k *Keys) Rekey() Frame {
	return Frame{Kind: KindRekey, Credential: new(k.Secrets[0].Credential())}
}

func hasSecret(list []Secret, secret Secret) bool {
	return slices.ContainsFunc(list, func(one Secret) bool { return bytes.Equal(one, secret) })
}
