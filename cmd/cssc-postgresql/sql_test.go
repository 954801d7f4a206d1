package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// fakeSQL is a server that answers a statement by the longest key that it contains, and otherwise with no rows. A row has bars between
// its values. The row "error CODE" fails the statement, or the login for that key. A key may begin with "DATABASE: ".
// A session that the client does not end fails the test.
type fakeSQL struct {
	mu         sync.Mutex
	answers    map[string][]string
	statements []string
	// parameters are those of the last login.
	parameters map[string]string
	// sessions counts those that the client has not ended.
	sessions int
}

const login = "(login)"

// listen starts the server of a node.
func (n *testNode) listen(node string) *fakeSQL {
	n.t.Helper()
	directory := n.cluster.HostOf(node).Name
	n.touch(directory + "/")
	listener, err := net.Listen("unix", fmt.Sprintf("%s/.s.PGSQL.%d", directory, n.Port))
	n.must(err)
	n.t.Cleanup(func() { _ = listener.Close() })
	if node == "n1" && !n.has(lockFileName) {
		n.writeLockFile(0, "ready")
	}
	s := &fakeSQL{answers: map[string][]string{}}
	n.t.Cleanup(func() {
		n.disconnect()
		s.expectNoSession(n.t)
	})
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(connection)
		}
	}()

	return s
}

func (s *fakeSQL) expectNoSession(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), patience)
	defer cancel()
	for s.hasSessions() && !t.Failed() {
		if !async.Sleep(ctx, time.Millisecond) {
			t.Error("a connection was left open")
		}
	}
}

func (s *fakeSQL) hasSessions() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.sessions > 0
}

func (s *fakeSQL) answer(key string, rows ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[key] = rows
}

// received returns the statements that contain a text.
func (s *fakeSQL) received(text string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return lists.Filter(s.statements, func(statement string) bool { return strings.Contains(statement, text) })
}

func (s *fakeSQL) parameter(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.parameters[name]
}

func (s *fakeSQL) serve(connection net.Conn) {
	defer func() { _ = connection.Close() }()
	backend := pgproto3.NewBackend(connection, connection)
	message, err := backend.ReceiveStartupMessage()
	startup, isLogin := message.(*pgproto3.StartupMessage)
	for ; err == nil && isLogin; message, err = backend.Receive() {
		s.reply(backend, startup.Parameters["database"], message)
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		_ = backend.Flush() // the next message shows the end
	}
}

func (s *fakeSQL) reply(backend *pgproto3.Backend, database string, message pgproto3.FrontendMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch message := message.(type) {
	case *pgproto3.StartupMessage:
		s.parameters = maps.Clone(message.Parameters)
		if !refuses(backend, s.answers[login]) {
			backend.Send(&pgproto3.AuthenticationOk{})
			s.sessions++
		}
	case *pgproto3.Terminate:
		s.sessions--
	case *pgproto3.Query:
		s.statements = append(s.statements, message.String)
		asked := database + ": " + message.String
		keys := lists.Filter(slices.Collect(maps.Keys(s.answers)), func(key string) bool { return strings.Contains(asked, key) })
		rows := s.answers[slices.MaxFunc(append(keys, ""), func(a, b string) int { return len(a) - len(b) })]
		if refuses(backend, rows) {
			return
		}
		backend.Send(&pgproto3.RowDescription{})
		for _, row := range rows {
			backend.Send(&pgproto3.DataRow{Values: lists.Map(strings.Split(row, "|"), func(value string) []byte { return []byte(value) })})
		}
		backend.Send(&pgproto3.CommandComplete{})
	}
}

func refuses(backend *pgproto3.Backend, rows []string) bool {
	code, isError := strings.CutPrefix(strings.Join(rows, ""), "error ")
	if isError {
		backend.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: code, Message: "refused"})
	}

	return isError
}

// columns returns a row that is empty except for the given values.
func columns(count int, values map[int]string) string {
	row := make([]string, count)
	for index, value := range values {
		row[index] = value
	}

	return strings.Join(row, "|")
}
