package compare

import (
	"bufio"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// errClosed is the answer of a server that has announced the end of the connection, so that a client loses nothing.
var errClosed = errors.New("the server closes the connection")

// connection speaks the protocol of a service. Its socket has the deadlines.
type connection interface {
	// ask makes one request. A database stores the number.
	ask(ctx context.Context, number int64) error
	// stored returns the numbers that the server has.
	stored(ctx context.Context) ([]int64, error)
}

func speak(ctx context.Context, v service, socket net.Conn) (connection, error) {
	switch v.unit {
	case redisUnit:
		return redis{socket, bufio.NewReader(socket)}, nil
	case mariaDBUnit:
		config := mysql.NewConfig()
		config.User, config.Logger = "root", &mysql.NopLogger{}
		config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return socket, nil }
		connector, err := mysql.NewConnector(config)
		if err != nil {
			return nil, err
		}
		session, err := connector.Connect(ctx)
		if err != nil {
			return nil, err
		}
		statements, _ := session.(sqlSession) // the driver implements it

		return mariaDB{statements}, nil
	}

	return web{socket, bufio.NewReader(socket), v.path}, nil
}

// refusal is an answer that reports an error, on a connection that is intact.
type refusal string

func (r refusal) Error() string { return string(r) }

type web struct {
	socket  net.Conn
	answers *bufio.Reader
	path    string
}

func (w web) ask(context.Context, int64) error { return w.get(func() {}) }

// get calls begun when the header of a good answer has arrived.
func (w web) get(begun func()) error {
	if _, err := fmt.Fprintf(w.socket, "GET %s HTTP/1.1\r\nHost: lab\r\n\r\n", w.path); err != nil {
		return err
	}
	response, err := http.ReadResponse(w.answers, nil)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode == http.StatusOK {
		begun()
	}
	size, err := io.Copy(io.Discard, response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK || size == 0 {
		return refusal(response.Status)
	}
	if response.Close {
		return errClosed
	}

	return nil
}

func (web) stored(context.Context) ([]int64, error) { return nil, nil }

type redis struct {
	socket  net.Conn
	answers *bufio.Reader
}

// number sends a command, and returns the integer or the length with which the answer begins.
func (r redis) number(command string) (int64, error) {
	if _, err := io.WriteString(r.socket, command+"\r\n"); err != nil {
		return 0, err
	}
	line, err := r.answers.ReadString('\n')
	if err != nil {
		return 0, err
	}
	if line[0] == '-' {
		return 0, refusal(strings.TrimSpace(line))
	}

	return strconv.ParseInt(strings.TrimSpace(line[1:]), 10, 64)
}

func (r redis) ask(_ context.Context, number int64) error {
	_, err := r.number(fmt.Sprint("SADD numbers ", number))

	return err
}

func (r redis) stored(context.Context) ([]int64, error) {
	count, err := r.number("SMEMBERS numbers")
	numbers := make([]int64, count)
	for i := 0; i < len(numbers) && err == nil; i++ {
		var length int
		_, err = fmt.Fscanf(r.answers, "$%d\n%d\n", &length, &numbers[i])
	}

	return numbers, err
}

type sqlSession interface {
	driver.ExecerContext
	driver.QueryerContext
}

type mariaDB struct{ sqlSession }

func (m mariaDB) exec(ctx context.Context, statement string) error {
	_, err := m.ExecContext(ctx, statement, nil)
	if answer, isAnswer := errors.AsType[*mysql.MySQLError](err); isAnswer {
		return refusal(answer.Message)
	}

	return err
}

// ask creates the table with the number 0, which a client writes before the steps.
func (m mariaDB) ask(ctx context.Context, number int64) error {
	if number == 0 {
		return m.exec(ctx, "CREATE TABLE IF NOT EXISTS mysql.numbers (number BIGINT PRIMARY KEY) ENGINE=InnoDB")
	}

	return m.exec(ctx, fmt.Sprintf("INSERT INTO mysql.numbers VALUES (%d)", number))
}

func (m mariaDB) stored(ctx context.Context) (numbers []int64, err error) {
	rows, err := m.QueryContext(ctx, "SELECT number FROM mysql.numbers", nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	row := make([]driver.Value, 1)
	for err = rows.Next(row); err == nil; err = rows.Next(row) {
		number, _ := row[0].(int64) // the column's type
		numbers = append(numbers, number)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}

	return numbers, err
}
