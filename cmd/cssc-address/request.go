package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

const (
	// invocationPrefix and the name of a unit form a link to its invocation ID, which exists until the unit is inactive.
	invocationPrefix = "/run/systemd/units/invocation:"
	// holderTimeout bounds the wait for a holder that does not run.
	holderTimeout = 5 * time.Second
	// added is the holder's answer after success. Any other answer is the reason of a failure.
	added = "added"
	// reloadPrefix and the instance of a unit tell the holder that the list in its request has changed.
	reloadPrefix = "reload="
)

// request asks for one address.
type request struct {
	IP                    netip.Prefix `json:",omitzero"`
	Interface, Label, MAC string       `json:",omitempty"`
	Role                  string       `json:",omitempty"`
	Record                string       `json:",omitempty"`
	Force                 bool         `json:",omitempty"`
	// Rate limits the packets per second on the interface, unless it is 0.
	Rate int `json:",omitempty"`
	// Fallback means that the other node with an active unit may have the lease of the vice.
	Fallback bool `json:",omitempty"`
	// Link is the index of the interface, recorded before the address is added to it.
	Link int `json:",omitempty"`
	// HasPrefix is true from before the address gets its prefix there until that entry is removed. The file has it in Prefixed.
	HasPrefix bool `json:"-"`
}

// unitRequest is the request of a unit. Its file is a series of JSON objects, so that a field can be changed with one write.
type unitRequest struct {
	// request has no address if the unit is a shared one. Members and Links then complete it.
	request

	Members []addressunit.Member `json:",omitzero"`
	Links   map[netip.Addr]int   `json:",omitempty"`
	// Prefixed has HasPrefix of each address.
	Prefixed map[netip.Addr]bool `json:",omitempty"`
	// IsInUse reports that clients may use some of the members. One that cannot be added must not end the others then.
	IsInUse bool `json:",omitempty"`

	// Invocation identifies the start of the unit, and InvocationLink is where systemd shows the current one. A unit that is
	// masked while it is active loses its stop command and its RuntimeDirectory=, so its request stays behind.
	Invocation, InvocationLink string `json:",omitempty"`
	// Failure says why the holder has given the unit up.
	Failure string `json:",omitempty"`
}

// addresses returns a request for each address of the unit.
func (r *unitRequest) addresses() []request {
	if r.IP.IsValid() {
		only := r.request
		only.HasPrefix = r.Prefixed[r.IP.Addr()]

		return []request{only}
	}

	return lists.Map(r.Members, func(m addressunit.Member) request {
		one := r.request
		one.IP = m.IP
		one.Interface = m.Interface
		one.Label = m.Label
		one.MAC = m.MAC
		one.Link = r.Links[m.IP.Addr()]
		one.HasPrefix = r.Prefixed[m.IP.Addr()]

		return one
	})
}

func (r *request) member() addressunit.Member {
	return addressunit.Member{IP: r.IP, Interface: r.Interface, Label: r.Label, MAC: r.MAC}
}

// currentInvocation returns "" if the unit is inactive. The link is not a stable interface, so without it a request stands
// until its file is removed.
func (r *unitRequest) currentInvocation() string {
	id, _ := os.Readlink(r.InvocationLink)

	return id
}

// hasOutlivedUnit reports whether the unit has stopped without withdrawing the request.
func (r *unitRequest) hasOutlivedUnit() bool {
	return r.Invocation != "" && r.Invocation != r.currentInvocation()
}

// requestFile is an open request. The holder changes or announces the address only while it has locked the file.
type requestFile struct{ *os.File }

func openRequest(dir, instance string) (requestFile, error) {
	file, err := os.OpenFile(addressunit.RequestPath(dir, instance), os.O_RDWR|os.O_APPEND, 0)

	return requestFile{file}, err
}

func (f requestFile) read() (r unitRequest, err error) {
	for decoder := json.NewDecoder(io.NewSectionReader(f, 0, math.MaxInt64)); err == nil && decoder.More(); {
		err = decoder.Decode(&r)
	}

	return r, err
}

func (f requestFile) add(fields unitRequest) error { return json.NewEncoder(f).Encode(fields) }

// lock locks the file and reports whether the request still stands.
func (f requestFile) lock() bool {
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) == nil && f.isLinked()
}

func (f requestFile) isLinked() bool {
	var stat unix.Stat_t

	return unix.Fstat(int(f.Fd()), &stat) == nil && stat.Nlink > 0
}

func (f requestFile) isLockedByStop() bool {
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil
}

func (f requestFile) unlock() { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// heldElsewhere returns those of the addresses that another unit has too, because they are on their way from one unit to the other.
func heldElsewhere(dir, instance string, all []request) map[netip.Addr]bool {
	held := map[netip.Addr]bool{}
	entries, _ := os.ReadDir(dir) // no directory, no unit
	for _, entry := range entries {
		ip, notSingle := netip.ParseAddr(entry.Name())
		isAsked := func(r request) bool { return r.IP.Addr() == ip }
		if !entry.IsDir() || entry.Name() == instance || notSingle == nil && !slices.ContainsFunc(all, isAsked) {
			continue
		}
		file, err := openRequest(dir, entry.Name())
		if err != nil {
			held[ip] = notSingle == nil // its unit has a process of its own

			continue
		}
		other, _ := file.read()
		_ = file.Close()
		if other.hasOutlivedUnit() {
			continue
		}
		for _, r := range other.addresses() {
			held[r.IP.Addr()] = held[r.IP.Addr()] || r.Link != 0
		}
	}

	return held
}

// refusedError is the holder's reason why it has not added an address.
type refusedError struct{ error }

// start saves the request and waits until the holder has added the addresses.
func start(ctx context.Context, dir, instance string, r unitRequest) error {
	r.Invocation = r.currentInvocation()
	if r.Members != nil {
		held := heldElsewhere(dir, instance, r.addresses())
		r.IsInUse = slices.ContainsFunc(r.Members, func(m addressunit.Member) bool { return held[m.IP.Addr()] })
	}
	text, err := json.Marshal(r)
	if err == nil {
		err = atomicfile.Write(addressunit.RequestPath(dir, instance), text, atomicfile.Options{Mode: 0o600})
	}
	if err != nil {
		return fmt.Errorf("save the request: %w", err)
	}
	err = awaitHolder(ctx, dir, instance)
	if _, isRefused := errors.AsType[refusedError](err); isRefused && r.IsInUse { // the holder reports it, and tries again
		return nil
	}

	return err
}

// reload gives an active shared unit another list. It first removes the addresses that leave or change, and then waits for the new ones.
func reload(ctx context.Context, dir, instance string, members []addressunit.Member, remove func([]request) error) error {
	file, err := openRequest(dir, instance)
	if err != nil {
		return fmt.Errorf("change the request: %w", err)
	}
	defer func() { _ = file.Close() }()
	r, err := file.read()
	if err != nil {
		return fmt.Errorf("change the request: %w", err)
	}
	kept := []addressunit.Member{}
	links := map[netip.Addr]int{}
	for _, one := range r.addresses() {
		if slices.Contains(members, one.member()) {
			kept = append(kept, one.member())
		} else {
			links[one.IP.Addr()] = 0
		}
	}
	if len(links) > 0 {
		err = file.add(unitRequest{Members: kept, IsInUse: true})
		_ = awaitHolder(ctx, dir, reloadPrefix+instance) // a holder that does not answer renews nothing
		latest, _ := file.read()
		r.Links = latest.Links
		r.Prefixed = latest.Prefixed
		dropped := slices.DeleteFunc(r.addresses(), func(one request) bool { return slices.Contains(kept, one.member()) })
		err = errors.Join(err, remove(lastHeld(dir, instance, dropped)))
	}

	return errors.Join(err, file.add(unitRequest{Members: members, Links: links, IsInUse: true}), awaitHolder(ctx, dir, reloadPrefix+instance))
}

// lastHeld returns those of a unit's addresses that no other unit has.
func lastHeld(dir, instance string, all []request) []request {
	held := heldElsewhere(dir, instance, all)

	return slices.DeleteFunc(all, func(r request) bool { return held[r.IP.Addr()] })
}

// awaitHolder sends a line to the holder and waits for its answer. It asks again if the holder restarts.
func awaitHolder(ctx context.Context, dir, line string) (err error) {
	retries := time.Tick(retryInterval)
	for range holderTimeout / retryInterval {
		var answer string
		switch answer, err = askHolder(ctx, dir, line); {
		case answer == added:
			return nil
		case answer != "":
			return refusedError{errors.New(answer)}
		}
		<-retries
	}

	return fmt.Errorf("cssc-address.service does not answer: %w; see: systemctl status cssc-address.service", err)
}

func askHolder(ctx context.Context, dir, line string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, addressunit.SocketName))
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	if _, err := fmt.Fprintln(conn, line); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && len(answer) == 0 {
		err = io.EOF
	}

	return string(answer), err
}

// stop withdraws the request and removes the addresses, even if the holder is dead or frozen. It waits only for a renewal in
// progress. If the holder has given the unit up, stop returns the reason, so that the unit fails. The reset of many connections
// takes long, so it comes first, while the addresses still answer.
func stop(dir, instance string, reset func([]request), remove func([]request) error) error {
	file, err := openRequest(dir, instance)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("withdraw the request: %w", err)
	}
	defer func() { _ = file.Close() }()
	r, _ := file.read() // the next reading reports an error
	reset(lastHeld(dir, instance, r.addresses()))
	if err := errors.Join(os.Remove(file.Name()), unix.Flock(int(file.Fd()), unix.LOCK_EX)); err != nil {
		return fmt.Errorf("withdraw the request: %w", err)
	}
	r, err = file.read()
	err = errors.Join(err, remove(lastHeld(dir, instance, r.addresses())))
	if r.Failure != "" {
		err = errors.Join(errors.New(r.Failure), err)
	}

	return err
}
