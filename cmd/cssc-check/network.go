package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"syscall"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/cssc-ha/cssc/agent/config"
)

const (
	// maxResponse bounds the bytes that are read of the header and of the body of an HTTP response.
	maxResponse = 1 << 20
	// maxEchoReply is more than a reply with the longest IP header needs.
	maxEchoReply = 256
)

// answerError is an HTTP response that fails its check.
type answerError struct {
	status int
	text   string
}

func (e *answerError) Error() string { return e.text }

// networkError returns the cause of a failure without addresses, which the check names already, and without the URL, which may
// contain a secret.
func networkError(check config.HealthCheck, err error) error {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return fmt.Errorf("no answer within %s", check.Timeout)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	// The cure comes first, because the output is cut, and a certificate can have many names.
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("the [[check]] needs the site's name in its key host, see cssc.toml(5): %w", err)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("the [[check]] needs the site's authority in its key ca_file, see cssc.toml(5): %w", err)
	}

	return err
}

func checkTCP(ctx context.Context, check config.HealthCheck) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", check.Target)
	if err != nil {
		return networkError(check, err)
	}
	_ = conn.Close() // the connection was the test

	return nil
}

// checkHTTP uses a new connection, as a new client would. It uses no proxy and follows no redirect.
func checkHTTP(ctx context.Context, check config.HealthCheck, system *systemAuthorities) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, check.Target, nil)
	if err != nil {
		return networkError(check, err)
	}
	trust, err := tlsSettings(check, request.URL, system)
	if err != nil {
		return err
	}
	request.Host = cmp.Or(check.Host, request.Host)
	request.Header.Set("User-Agent", "cssc-check")
	transport := &http.Transport{
		TLSClientConfig: trust, DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse,
		// The transport would let a connection attempt and its handshake outlast the request.
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address)
		},
		TLSHandshakeTimeout: check.Timeout,
	}
	client := http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(request)
	if err != nil {
		return networkError(check, err)
	}
	defer func() { _ = response.Body.Close() }()
	switch status := response.StatusCode; {
	case check.Status != 0 && status != check.Status:
		return &answerError{status, fmt.Sprintf("HTTP status %d, want %d", status, check.Status)}
	case check.Status == 0 && (status < http.StatusOK || status >= http.StatusBadRequest):
		return &answerError{status, fmt.Sprintf("HTTP status %d %s", status, http.StatusText(status))}
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return fmt.Errorf("incomplete response: %w", networkError(check, err))
	}
	if !bytes.Contains(body, []byte(check.Body)) {
		return &answerError{response.StatusCode, fmt.Sprintf("the response does not contain %q", check.Body)}
	}

	return nil
}

// tlsSettings looks at the authorities at each attempt, so that they can be replaced.
func tlsSettings(check config.HealthCheck, target *url.URL, system *systemAuthorities) (settings *tls.Config, err error) {
	settings = &tls.Config{
		InsecureSkipVerify: check.Insecure,                          //nolint:gosec // the operator's choice
		ServerName:         (&url.URL{Host: check.Host}).Hostname(), // if it is empty, the transport takes that of the URL
	}
	switch {
	case target.Scheme != "https" || check.Insecure:
	case check.CAFile != "":
		settings.RootCAs, err = fileAuthorities(check.CAFile)
	default:
		settings.RootCAs = system.current()
	}

	return settings, err
}

// checkPing sends one echo request to the first address of the host.
func checkPing(ctx context.Context, check config.HealthCheck) error {
	addresses, err := net.DefaultResolver.LookupIPAddr(ctx, check.Target)
	if err != nil {
		return networkError(check, err)
	}
	network := "ip4:1"
	request := icmp.Type(ipv4.ICMPTypeEcho)
	reply := icmp.Type(ipv4.ICMPTypeEchoReply)
	if addresses[0].IP.To4() == nil {
		network = "ip6:58"
		request = ipv6.ICMPTypeEchoRequest
		reply = ipv6.ICMPTypeEchoReply
	}
	conn, err := net.DialIP(network, nil, &addresses[0])
	if err != nil {
		return networkError(check, err)
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	token := []byte(rand.Text()) // the socket receives all ICMP messages of that host
	packet, err := (&icmp.Message{Type: request, Body: &icmp.Echo{ID: os.Getpid(), Seq: 1, Data: token}}).Marshal(nil)
	if err == nil {
		_, err = conn.Write(packet)
	}
	for buffer := make([]byte, maxEchoReply); err == nil; {
		var size int
		size, _, err = conn.ReadFrom(buffer)
		if message, err := icmp.ParseMessage(reply.Protocol(), buffer[:size]); err == nil && message.Type == reply {
			if echo, ok := message.Body.(*icmp.Echo); ok && bytes.Equal(echo.Data, token) {
				return nil
			}
		}
	}

	return networkError(check, err)
}
