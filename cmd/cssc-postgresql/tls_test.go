package main

import (
	"slices"
	"testing"

	"github.com/spf13/pflag"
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

func TestSetUpNeedsWhatItsTransportUses(t *testing.T) {
	withCertificate := func(n *testNode) {
		n.SSLCert = n.root + "/cert"
		n.touch(n.SSLCert)
	}
	noSSL := withSetting("ssl", "off")
	inData := func(n *testNode) {
		n.ConfigFile = n.path("postgresql.conf")
		n.touch(n.ConfigFile)
	}
	type testCase struct {
		changes          []change
		primary, standby string
	}
	forEach(t, map[string]testCase{
		"TLS":                {nil, "", ""},
		"no TLS":             {[]change{noSSL}, "needs ssl = on", "needs ssl = on"},
		"clear text":         {[]change{noSSL, func(n *testNode) { n.SSLMode = sslDisable }}, "", ""},
		"a file in the data": {[]change{noSSL, inData}, "needs ssl = on", ""},
		"no file":            {[]change{noSSL, func(n *testNode) { n.remove(n.ConfigFile) }}, "", ""},
		"no data":            {[]change{noSSL, without("base")}, "", ""},
		"no authority":       {[]change{withCertificate}, "needs ssl_ca_file", "needs ssl_ca_file"},
		"an authority":       {[]change{withCertificate, withSetting("ssl_ca_file", "ca")}, "", ""},
		"no key":             {[]change{inData, func(n *testNode) { n.SSLKey = n.root + "/key" }}, "cannot read", "cannot read"},
	}, func(n *testNode, c testCase) {
		asDebian(n)
		n.apply(c.changes...)
		n.expectError(n.checkTLS(n.t.Context()), c.primary)
		n.expectError(n.checkStandbyTLS(n.t.Context()), c.standby)
	})
}

func TestTransportReachesTheConnectionAndTheRules(t *testing.T) {
	n := newNode(t)
	n.expect("allows clear text without a file", allowsClearText(), false)
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	n.addFlags(flags)
	n.must(flags.Parse([]string{"--sslmode=verify-ca", "--sslrootcert=/ca", "--sslcert=/cert", "--sslkey=/key"}))
	n.expect("the parameters", n.parameters(), " sslmode='verify-ca' sslrootcert='/ca' sslcert='/cert' sslkey='/key'")
	n.expect("the rule", n.accessRules([]string{"a"})[0], "hostssl postgres,replication cssc a scram-sha-256 clientcert=verify-ca")
	withConfig(n)
	n.expect("allows clear text", allowsClearText(), false)
	n.transport = transport{SSLMode: sslDisable}
	withConfig(n)
	n.expect("the choice of clear text", []any{allowsClearText(), n.parameters()}, []any{true, " sslmode='disable'"})
}
