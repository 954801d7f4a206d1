package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"strconv"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

// A record is one line: the checksum of the body in eight hexadecimal digits, the length of the body, and the body,
// separated by blanks. The body is JSON without a line end.

// appendRecord appends one record to buffer.
func appendRecord(buffer, body []byte) []byte {
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	buffer = fmt.Appendf(buffer, "%08x %d ", sum, len(body))
	buffer = append(buffer, body...)

	return append(buffer, '\n')
}

// errTorn means that the file ends within the record. Its write did not complete, so no client got a response.
var errTorn = errors.New("the last record is truncated")

// nextRecord returns the first record and the rest. It returns errTorn if the text ends within the record, and another
// error if the record is damaged.
func nextRecord(text []byte) (body, rest []byte, err error) {
	line, rest, complete := bytes.Cut(text, []byte{'\n'})
	sum, tail, ok1 := bytes.Cut(line, []byte{' '})
	length, body, ok2 := bytes.Cut(tail, []byte{' '})
	if !complete {
		if n, err := strconv.Atoi(string(length)); ok2 && err == nil && len(body) > n {
			return nil, nil, errors.New("a record has no line end")
		}

		return nil, nil, errTorn
	}
	if !ok1 || !ok2 || len(sum) != 8 {
		return nil, nil, errors.New("a record has no checksum")
	}
	if n, err := strconv.Atoi(string(length)); err != nil || n != len(body) {
		return nil, nil, fmt.Errorf("a record of %d bytes declares the length %.20q", len(body), length)
	}
	want := fmt.Sprintf("%08x", crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	if want != string(sum) {
		return nil, nil, fmt.Errorf("a record has checksum %s, but its content has %s", sum, want)
	}

	return body, rest, nil
}

// readRecords returns the bodies of the valid records of a file, which may be missing.
func readRecords(path string) (bodies [][]byte, _ error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		if body, _, err := nextRecord(line); err == nil {
			bodies = append(bodies, body)
		}
	}

	return bodies, nil
}

// readRecordFile returns the body of a file with exactly one record, whose format is at most known.
func readRecordFile(path string, known int) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	return onlyRecord(path, text, known)
}

// loadRecordFile decodes a file with exactly one record, whose format is at most known.
func loadRecordFile(path string, known int, into any) error { //nolint:unparam // each file has a format of its own
	body, err := readRecordFile(path, known)
	if err == nil && json.Unmarshal(body, into) != nil {
		err = &damage{cause: unexpectedContent}
	}

	return err
}

const unexpectedContent = "its content is not valid"

// quarantineIfDamaged renames the file and returns a *DamagedError if err is a *damage. Otherwise it returns err.
func quarantineIfDamaged(path string, err error) error {
	if d, ok := errors.AsType[*damage](err); ok {
		return &DamagedError{File: path, Aside: quarantineFile(path), Cause: d.cause}
	}

	return err
}

// wrap adds the failed operation to an error, and returns nil for nil.
func wrap(operation string, err error) error {
	if err == nil {
		return nil
	}

	return fmt.Errorf("%s: %w", operation, err)
}

func onlyRecord(path string, text []byte, known int) ([]byte, error) {
	body, rest, err := nextRecord(text)
	if err != nil {
		return nil, &damage{cause: err.Error()}
	}
	if len(rest) > 0 {
		return nil, &damage{cause: "unexpected data after the record"}
	}

	return body, checkFormat(path, body, known)
}

// damage is the cause of a DamagedError, before the file is renamed.
type damage struct{ cause string }

// Error returns the cause.
func (d *damage) Error() string { return d.cause }

// writeRecordFile replaces a file by one record with the value as JSON.
func writeRecordFile(path string, value any, sync bool) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}

	return replaceFile(path, appendRecord(nil, body), sync)
}

// replaceFile replaces a file atomically, and creates its directory. With sync the new text survives a power cut.
func replaceFile(path string, text []byte, sync bool) error {
	return atomicfile.Write(path, text, atomicfile.Options{Mode: 0o600, DirectoryMode: 0o755, Durability: atomicfile.DurableIf(sync)})
}

// quarantineFile renames a damaged file to NAME.damaged-N and returns the new name. The ninth is replaced.
func quarantineFile(path string) string {
	aside := ""
	for n := 1; n <= 9; n++ {
		aside = path + ".damaged-" + strconv.Itoa(n)
		if _, err := os.Lstat(aside); errors.Is(err, os.ErrNotExist) {
			break
		}
	}
	if os.Rename(path, aside) != nil {
		return ""
	}

	return aside
}
