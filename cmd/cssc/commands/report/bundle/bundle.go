package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"
)

// Limits limits the size of a part and of the whole bundle, in bytes before compression.
type Limits struct{ Part, Total int }

// Options configures a bundle.
type Options struct {
	// Directory is the directory of all parts within the archive.
	Directory string
	Limits    Limits
	Secrets   Secrets
	// Now returns the current time.
	Now func() time.Time
}

// Entry describes a part in the manifest.
type Entry struct {
	Name string `json:"name"`
	// Source is the file, command or description of the origin.
	Source string `json:"source"`
	// ReadAt is the time of collection, in RFC 3339.
	ReadAt   string `json:"read_at"`
	TookUSec int64  `json:"took_usec"`
	Bytes    int    `json:"bytes"`
	// Truncated means that the source was longer.
	Truncated bool `json:"cut,omitempty"`
	// Redacted counts the removed secrets.
	Redacted int `json:"hidden,omitempty"`
	// Error is the reason why the part is missing or incomplete.
	Error string `json:"error,omitempty"`
}

// Manifest is the last part of the bundle, manifest.json.
type Manifest struct {
	// About describes the whole bundle; the caller sets it.
	About any     `json:"about"`
	Parts []Entry `json:"parts"`
}

// Part describes data to collect.
type Part struct {
	Name, Source string
	Limit        time.Duration
	// Newest keeps the end of a part that is too long, instead of its beginning.
	Newest bool
	// Collect can return incomplete data together with an error.
	Collect func(ctx context.Context) ([]byte, error)
}

// Bundle writes an archive part by part.
type Bundle struct {
	options    Options
	gzip       *gzip.Writer
	archive    *tar.Writer
	bytesLeft  int
	entries    []Entry
	writeError error
}

// ErrNoRoom means that the bundle has reached its size limit.
var ErrNoRoom = errors.New("the bundle is full")

// New starts a bundle.
func New(out io.Writer, options Options) *Bundle {
	packed := gzip.NewWriter(out)

	return &Bundle{options: options, gzip: packed, archive: tar.NewWriter(packed), bytesLeft: options.Limits.Total}
}

// Entries returns the entries of the parts so far.
func (b *Bundle) Entries() []Entry { return slices.Clone(b.entries) }

// Add collects a part and writes it. An error of the part is recorded in its entry; Close returns
// errors of the archive.
func (b *Bundle) Add(ctx context.Context, part Part) {
	began := b.options.Now()
	entry := Entry{Name: part.Name, Source: part.Source, ReadAt: began.Format(time.RFC3339Nano)}
	data, err := b.collect(ctx, part)
	entry.TookUSec = b.options.Now().Sub(began).Microseconds()
	data, entry.Redacted = b.options.Secrets.Redact(data)
	data, entry.Truncated = cut(data, min(b.options.Limits.Part, max(0, b.bytesLeft)), part.Newest)
	if entry.Truncated && len(data) == 0 {
		err = errors.Join(err, ErrNoRoom)
	}
	if err != nil {
		text, _ := b.options.Secrets.Redact([]byte(err.Error()))
		entry.Error = string(text)
	}
	entry.Bytes = len(data)
	b.bytesLeft -= len(data)
	b.entries = append(b.entries, entry)
	if len(data) > 0 || err == nil {
		b.write(part.Name, data, began)
	}
}

// collect limits the time of part.Collect, even if that function ignores its context.
func (b *Bundle) collect(ctx context.Context, part Part) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("not collected, no time was left: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, part.Limit)
	defer cancel()
	type result struct {
		data []byte
		err  error
	}
	done := make(chan result, 1) // buffered, so that a late result does not block the goroutine
	go func() {
		data, err := part.Collect(ctx)
		done <- result{data, err}
	}()
	select {
	case got := <-done:
		return got.data, got.err
	case <-ctx.Done():
		return nil, fmt.Errorf("not collected within %v: %w", part.Limit, ctx.Err())
	}
}

// cut truncates data to limit bytes, and to whole lines if possible.
func cut(data []byte, limit int, newest bool) (retained []byte, shorter bool) {
	if len(data) <= limit {
		return data, false
	}
	if newest {
		retained = data[len(data)-limit:]
		if end := bytes.IndexByte(retained, '\n'); end >= 0 {
			retained = retained[end+1:]
		}

		return retained, true
	}
	retained = data[:limit]
	if end := bytes.LastIndexByte(retained, '\n'); end >= 0 {
		retained = retained[:end+1]
	}

	return retained, true
}

func (b *Bundle) write(name string, data []byte, at time.Time) {
	if b.writeError != nil {
		return
	}
	b.writeError = b.archive.WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: path.Join(b.options.Directory, path.Clean("/"+name)),
		Mode: 0o600, Size: int64(len(data)), ModTime: at.Truncate(time.Second),
	})
	if b.writeError == nil {
		_, b.writeError = b.archive.Write(data)
	}
}

// Close writes the manifest and ends the archive. It returns the first write error.
func (b *Bundle) Close(about any) error {
	text, err := json.MarshalIndent(Manifest{About: about, Parts: b.entries}, "", "  ")
	if err != nil {
		return fmt.Errorf("write the manifest: %w", err)
	}
	text, _ = b.options.Secrets.Redact(text)
	b.write("manifest.json", append(text, '\n'), b.options.Now())

	return errors.Join(b.writeError, b.archive.Close(), b.gzip.Close())
}
