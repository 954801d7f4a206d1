package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/atomicfile"
)

const (
	// invocationPrefix and the name of a unit form a link to its invocation ID, which exists until the unit is inactive.
	invocationPrefix = "/run/systemd/units/invocation:"
	// holderTimeout bounds the wait for a holder that does not run.
	holderTimeout = 5 * time.Second
	// added is the holder's answer after success. Any other answer is the reason of a failure.
	added = "added"
)

// request asks for one address. Its file is a series of JSON objects, so that the holder can add a field with one write.
type request struct {
	IP        netip.Prefix `json:",omitzero"`
	Interface string       `json:",omitempty"`
	Role      string       `json:",omitempty"`
	Record    string       `json:",omitempty"`
	Force     bool         `json:",omitempty"`
	// Rate limits the packets per second on the interface, unless it is 0.
	Rate int `json:",omitempty"`
	// Fallback means that the other node with an active unit may have the lease of the vice.
	Fallback bool `json:",omitempty"`
	// Invocation identifies the start of the unit, and InvocationLink is where systemd shows the current one. A unit that is
	// masked while it is active loses its stop command and its RuntimeDirectory=, so its request stays behind.
	Invocation, InvocationLink string `json:",omitempty"`

	// Link is the index of the interface, recorded before the address is added to it.
	Link int `json:",omitempty"`
	// IsDetached reports that a process of the unit keeps the address now.
	IsDetached bool `json:",omitempty"`
	// Failure says why the holder has given the address up.
	Failure string `json:",omitempty"`
}

// currentInvocation returns "" if the unit is inactive. The link is not a stable interface, so without it a request stands
// until its file is removed.
func (r *request) currentInvocation() string {
	id, _ := os.Readlink(r.InvocationLink)

	return id
}

// hasOutlivedUnit reports whether the unit has stopped without withdrawing the request.
func (r *request) hasOutlivedUnit() bool {
	return r.Invocation != "" && r.Invocation != r.currentInvocation()
}

// requestFile is an open request. The holder changes or announces the address only while it has locked the file.
type requestFile struct{ *os.File }

func openRequest(dir string, ip netip.Addr) (requestFile, error) {
	file, err := os.OpenFile(addressunit.RequestPath(dir, ip), os.O_RDWR|os.O_APPEND, 0)

	return requestFile{file}, err
}

func (f requestFile) read() (r request, err error) {
	for decoder := json.NewDecoder(f); err == nil && decoder.More(); {
		err = decoder.Decode(&r)
	}

	return r, err
}

func (f requestFile) add(fields request) error { return json.NewEncoder(f).Encode(fields) }

// lock locks the file and reports whether the request still stands.
func (f requestFile) lock() bool {
	var stat unix.Stat_t
	fd := int(f.Fd())

	return unix.Flock(fd, unix.LOCK_SH|unix.LOCK_NB) == nil && unix.Fstat(fd, &stat) == nil && stat.Nlink > 0
}

func (f requestFile) unlock() { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// start saves the request and waits until the holder has added the address. It asks again if the holder restarts.
func start(ctx context.Context, dir string, r request) error {
	path := addressunit.RequestPath(dir, r.IP.Addr())
	r.Invocation = r.currentInvocation()
	text, err := json.Marshal(r)
	if err == nil {
		err = atomicfile.Write(path, text, atomicfile.Options{Mode: 0o600})
	}
	if err != nil {
		return fmt.Errorf("save the request: %w", err)
	}
	retries := time.NewTicker(retryInterval)
	defer retries.Stop()
	for range holderTimeout / retryInterval {
		var answer string
		switch answer, err = askHolder(ctx, dir, r.IP.Addr()); {
		case answer == added:
			return nil
		case answer != "":
			return errors.New(answer)
		}
		<-retries.C
	}

	return fmt.Errorf("cssc-address.service does not answer: %w; see: systemctl status cssc-address.service", err)
}

func askHolder(ctx context.Context, dir string, ip netip.Addr) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, addressunit.SocketName))
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if _, err := fmt.Fprintln(conn, ip); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && len(answer) == 0 {
		err = io.EOF
	}

	return string(answer), err
}

// stop withdraws the request and removes the address, even if the holder is dead or frozen. It waits only for a renewal in
// progress. If the holder has given the address up, stop returns the reason, so that the unit fails.
func stop(dir string, ip netip.Addr, remove func(ip netip.Addr, link int) error) error {
	file, err := openRequest(dir, ip)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("withdraw the request: %w", err)
	}
	defer func() { _ = file.Close() }()
	if err := errors.Join(os.Remove(file.Name()), unix.Flock(int(file.Fd()), unix.LOCK_EX)); err != nil {
		return fmt.Errorf("withdraw the request: %w", err)
	}
	r, err := file.read()
	if r.Link != 0 {
		err = errors.Join(err, remove(ip, r.Link))
	}
	if r.Failure != "" {
		err = errors.Join(errors.New(r.Failure), err)
	}

	return err
}
