package main

import (
	"errors"
	"testing"

	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

func TestVacancyNeedsALinkAndNoAnswer(t *testing.T) {
	t.Parallel()
	linked, used := addressunit.ProbeResult{HasLink: true}, addressunit.ProbeResult{HasLink: true, User: lastHolder}
	for _, c := range []struct {
		name     string
		network  node
		want     addressunit.ProbeResult
		hasDoubt bool
	}{
		{name: "free", want: linked},
		{name: "machine", network: node{other: lastHolder}, want: used},
		{name: "machine behind a cache", network: node{cached: lastHolder, other: lastHolder}, want: used},
		{name: "cache", network: node{cached: lastHolder}, want: linked},
		{name: "cache that answers unicast", network: node{cached: lastHolder, proxiesUnicast: true}, want: linked, hasDoubt: true},
		{name: "no carrier", network: node{cut: true}},
		{name: "no interface", network: node{linkError: errors.New("interface eth0 is down")}},
	} {
		n := &c.network
		n.t, n.time = t, ms(1)
		if c.want.HasLink {
			c.want.Received, c.want.IsCounted = 1, true
		}
		var got addressunit.ProbeResult
		if err := probeVacancy(n, &got); got != c.want || (err != nil) != c.hasDoubt {
			t.Errorf("%s: got %+v, %v; want %+v, a doubt: %t", c.name, got, err, c.want, c.hasDoubt)
		}
	}
}
