package units

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/godbus/dbus/v5"
)

// brokenPipe is a connection whose other end was closed just now: writing fails, reading does not end yet.
type brokenPipe struct{ io.ReadCloser }

func (brokenPipe) Write([]byte) (int, error) {
	return 0, &net.OpError{Op: "write", Net: "unix", Err: syscall.EPIPE}
}

// Goal: a request that the stopped message bus no longer took is repeated on the next connection and fails no
// member.
// Method: calls over a connection that cannot be written, and one call that cannot be encoded.
func TestFailedWriteIsABrokenConnection(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	t.Cleanup(func() { _ = w.Close() })
	conn, err := dbus.NewConn(brokenPipe{r})
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(conn, "")
	call := s.call(t.Context(), managerObject(), systemdManager+".ListUnits")
	if !errors.Is(call.Err, syscall.EPIPE) || !s.broken(call.Err) {
		t.Errorf("a call that could not be written: %v, broken %v", call.Err, s.broken(call.Err))
	}
	if call := s.call(t.Context(), object{systemdName, "no path"}, systemdManager+".ListUnits"); call.Err == nil || s.broken(call.Err) {
		t.Errorf("a call that cannot be encoded: %v, broken %v", call.Err, s.broken(call.Err))
	}
}
