package link

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/witness"
)

const (
	protocol = "cssc-witness/1"
	// nameSuffix ends the name of the server.
	nameSuffix       = ".witness.invalid"
	handshakeTimeout = 5 * time.Second
	// noSecret yields the key with which a witness says that it does not know the ID. It authenticates neither side.
	noSecret = "no token for this cluster"
)

// The errors of a handshake.
var (
	ErrUnknown  = errors.New("the witness has no token for this cluster")
	ErrWrongKey = errors.New("the other side has another key")
)

// serverName has the ID, and then the group if that is not the default one.
func serverName(target witness.Target) string {
	return strings.TrimSuffix(target.ID+"."+target.Group, ".") + nameSuffix
}

func parseServerName(name string) (id, group string, isValid bool) {
	id, group, hasGroup := strings.Cut(strings.TrimSuffix(name, nameSuffix), ".")

	return id, group, witness.IsID(id) && (!hasGroup || names.IsGroup(group))
}

// certificate returns a certificate that only carries the key. Neither side reads its names or dates.
func certificate(key ed25519.PrivateKey) (*tls.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)

	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

func hasKey(state *tls.ConnectionState, key []byte) bool {
	return len(state.PeerCertificates) > 0 && ed25519.PublicKey(key).Equal(state.PeerCertificates[0].PublicKey)
}

func hasWitnessKey(state *tls.ConnectionState, secret witness.Secret) bool {
	return hasKey(state, secret.Credential().Key()[ed25519.SeedSize:])
}

func handshake(ctx context.Context, secured *tls.Conn) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = secured.NetConn().Close()

		return nil, err
	}

	return newConn(secured), nil
}

// Accept authenticates a node, and returns the token that it has used. After an error the connection is closed.
func Accept(ctx context.Context, raw net.Conn, find func(id string) (witness.Token, bool)) (*Conn, witness.Token, error) {
	var token witness.Token
	conn, err := handshake(ctx, tls.Server(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			isKnown := false
			if id, _, isValid := parseServerName(hello.ServerName); isValid {
				token, isKnown = find(id)
			}
			if !isKnown {
				return certificate(witness.Secret(noSecret).Credential().Key())
			}

			return certificate(token.Key())
		},
		VerifyConnection: func(state tls.ConnectionState) error {
			if !token.IsValid() || !hasKey(&state, token.Nodes) {
				return ErrWrongKey
			}

			return nil
		},
	}))

	return conn, token, err
}

// dialEvery begins an attempt in each interval, and returns the result of the first that ends. The earlier ones go on, so a slow link
// works too.
func dialEvery(ctx context.Context, interval time.Duration, dial func(context.Context) (net.Conn, error)) (raw net.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var isDecided atomic.Bool
	for decided := make(chan struct{}); ; {
		go func() {
			conn, failure := dial(ctx)
			if isDecided.CompareAndSwap(false, true) {
				raw = conn
				err = failure
				close(decided)
			} else if failure == nil {
				_ = conn.Close()
			}
		}()
		select {
		case <-decided:
			return raw, err
		case <-ticker.C:
		}
	}
}

// Dial connects to a witness that has the credential of one of the secrets, and returns that one.
func Dial(ctx context.Context, target witness.Target, secrets []witness.Secret) (*Conn, witness.Secret, error) {
	dialer := net.Dialer{Timeout: target.Hello.SilenceTimeout(), KeepAlive: -1, ControlContext: ifaddr.BindOwnSource}
	raw, err := dialEvery(ctx, target.Hello.DialInterval(), func(ctx context.Context) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", target.Address)
	})
	if err != nil {
		return nil, nil, err
	}
	var used witness.Secret
	conn, err := handshake(ctx, tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocol}, ServerName: serverName(target),
		InsecureSkipVerify: true, // VerifyConnection pins the key
		VerifyConnection: func(state tls.ConnectionState) error {
			for _, used = range secrets {
				if hasWitnessKey(&state, used) {
					return nil
				}
			}
			if hasWitnessKey(&state, witness.Secret(noSecret)) {
				return ErrUnknown
			}

			return ErrWrongKey
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate(used.NodeKey()) },
	}))

	return conn, used, err
}
