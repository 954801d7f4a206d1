package main

import (
	"slices"
	"testing"
)

func TestOnlyTheOperatorAllowsClearText(t *testing.T) {
	t.Parallel()
	const address = "192.0.2.2/32"
	plain := []string{"host postgres,replication cssc " + address + " scram-sha-256"}
	encrypted := []string{"hostssl postgres,replication cssc " + address + " scram-sha-256", "host all,replication cssc all reject"}
	for mode, want := range map[string][]string{"": plain, sslDisable: plain, sslRequire: encrypted} {
		settings := transport{SSLMode: mode}
		if got := settings.accessRules([]string{address}); settings.validate() != nil || !slices.Equal(got, want) {
			t.Errorf("sslmode %q: got %q, %v, want %q", mode, got, settings.validate(), want)
		}
	}
	if got := initCommand().Flags().Lookup("sslmode").DefValue; got != sslRequire {
		t.Errorf("init has the default sslmode %q", got)
	}
	if err := (&transport{SSLMode: sslDisable, SSLRootCert: "/ca"}).validate(); err == nil {
		t.Error("sslmode disable accepts a certificate, which it would ignore")
	}
}
