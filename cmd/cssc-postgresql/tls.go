package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	sslRequire = "require"
	sslDisable = "disable"
)

// transport says how the connections between the servers are protected. The keys are those of libpq. A node that 0.7 has set up
// may have no SSLMode, and then uses TLS if the primary offers it.
type transport struct {
	SSLMode     string `json:"tm,omitempty" toml:"sslmode,omitempty"`
	SSLRootCert string `json:"tr,omitempty" toml:"sslrootcert,omitempty"`
	SSLCert     string `json:"tc,omitempty" toml:"sslcert,omitempty"`
	SSLKey      string `json:"tk,omitempty" toml:"sslkey,omitempty"`
}

func (t *transport) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&t.SSLMode, "sslmode", sslRequire, "TLS between the servers: require, verify-ca, verify-full or disable")
	flags.StringVar(&t.SSLRootCert, "sslrootcert", "", "the file with the authority that has signed the servers' certificates")
	flags.StringVar(&t.SSLCert, "sslcert", "", "the file with the certificate that a standby must show")
	flags.StringVar(&t.SSLKey, "sslkey", "", "the file with the key of --sslcert")
}

func (t *transport) requiresTLS() bool { return t.SSLMode != "" && t.SSLMode != sslDisable }

func (t *transport) files() []string {
	return lists.Except([]string{t.SSLRootCert, t.SSLCert, t.SSLKey}, "")
}

func (t *transport) validate() error {
	for _, path := range t.files() {
		if !filepath.IsAbs(path) || strings.ContainsAny(path, "\n\r") {
			return fmt.Errorf("sslrootcert, sslcert and sslkey must be absolute paths, but one is %q", path)
		}
	}
	switch {
	case *t == transport{}, *t == transport{SSLMode: sslDisable}:
		return nil
	case t.SSLMode == sslDisable:
		return errors.New("sslmode disable uses no sslrootcert, sslcert or sslkey")
	case !slices.Contains([]string{sslRequire, "verify-ca", "verify-full"}, t.SSLMode):
		return fmt.Errorf("sslmode is %q, want require, verify-ca, verify-full or disable", t.SSLMode)
	case t.SSLMode != sslRequire && t.SSLRootCert == "":
		return fmt.Errorf("sslmode %s needs sslrootcert, the file of the authority", t.SSLMode)
	case (t.SSLCert == "") != (t.SSLKey == ""):
		return errors.New("sslcert and sslkey need each other")
	default:
		return nil
	}
}

// parameters returns the end of a connection string.
func (t *transport) parameters() (text string) {
	for _, pair := range [][2]string{{"sslmode", t.SSLMode}, {"sslrootcert", t.SSLRootCert}, {"sslcert", t.SSLCert}, {"sslkey", t.SSLKey}} {
		if pair[1] != "" {
			text += " " + pair[0] + "=" + quote(pair[1])
		}
	}

	return text
}

// accessRules returns the lines of pg_hba.conf for the role. With TLS, the last one keeps the user's rules from admitting it without.
func (t *transport) accessRules(addresses []string) []string {
	kind := "host"
	method := "scram-sha-256"
	if t.requiresTLS() {
		kind = "hostssl"
	}
	if t.SSLCert != "" {
		method += " clientcert=verify-ca"
	}
	rules := lists.Map(addresses, func(address string) string {
		return kind + " postgres,replication " + roleName + " " + address + " " + method
	})
	if t.requiresTLS() {
		rules = append(rules, "host all,replication "+roleName+" all reject")
	}

	return rules
}

// checkTLSFiles refuses a set-up in which this node could not follow another one.
func (i *installation) checkTLSFiles(ctx context.Context) error {
	for _, path := range i.files() {
		if _, err := output(i.owner.command(ctx, "test", "-r", path)); err != nil {
			return fmt.Errorf("the user %s cannot read %s; install that file on each server", ownerName, path)
		}
	}

	return nil
}

// checkStandbyTLS ignores a postgresql.conf in the data directory, because the copy brings that of the primary.
func (i *installation) checkStandbyTLS(ctx context.Context) error {
	if filepath.Dir(i.ConfigFile) == i.DataDirectory {
		return i.checkTLSFiles(ctx)
	}

	return i.checkTLS(ctx)
}

// checkTLS refuses a set-up in which this node could not follow another one, or not be followed.
func (i *installation) checkTLS(ctx context.Context) error {
	if err := i.checkTLSFiles(ctx); err != nil {
		return err
	}
	if _, err := os.Stat(i.ConfigFile); !i.requiresTLS() || errors.Is(err, os.ErrNotExist) { // the file may come with the copy
		return nil
	}
	if hasData, err := i.hasData(); !hasData { // postgres reads no setting without a data directory
		return err
	}
	if value, err := i.configured(ctx, "ssl"); err != nil || value != "on" {
		return errors.Join(fmt.Errorf("sslmode %s needs ssl = on in %s, and a certificate; to replicate in clear text instead, "+
			"set the cluster up with: cssc-postgresql init --sslmode disable", i.SSLMode, i.ConfigFile), err)
	}
	if value, err := i.configured(ctx, "ssl_ca_file"); err != nil || value == "" && i.SSLCert != "" {
		return errors.Join(fmt.Errorf("sslcert needs ssl_ca_file in %s, the authority of the standbys' certificates", i.ConfigFile), err)
	}

	return nil
}

// allowsClearText reads the file again, so that an operator can choose clear text without a restart of the primary.
func allowsClearText() bool {
	c, _, err := loadConfig()

	return err == nil && c.SSLMode == sslDisable
}
