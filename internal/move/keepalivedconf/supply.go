package keepalivedconf

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"strings"
)

const (
	// maxPacked leaves room for base64 in the response of a node.
	maxPacked   = 160 << 10
	maxUnpacked = 64 << 20
)

// Supply is what a node tells of its keepalived. The zero value stands for a node without a configuration.
type Supply struct {
	Config *Config `json:"config,omitempty"`
	// ScriptUser runs the scripts for which the configuration names no user.
	ScriptUser string `json:"script_user,omitempty"`
	// Problem is why the files cannot be supplied.
	Problem string `json:"problem,omitempty"`
}

// Collect reads the configuration of this machine from a file, as keepalived does without options.
func Collect(path string) Supply {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && info.Mode().IsRegular() && info.Size() == 0:
		return Supply{}
	case err == nil && !info.Mode().IsRegular():
		return Supply{Problem: path + " is not a regular file"}
	}
	host, _ := os.Hostname() // without one, no conditional line names this node
	host, _, _ = strings.Cut(host, ".")
	supply := Supply{ScriptUser: DefaultUser()}
	if supply.Config, err = NewFiles(RealDisk{}).Read(path, host); err != nil {
		return Supply{Problem: err.Error()}
	}

	return supply
}

// DefaultUser returns Supply.ScriptUser for this machine. keepalived prefers keepalived_script to root if that user exists.
func DefaultUser() string {
	if found, err := user.Lookup("keepalived_script"); err == nil {
		return found.Username
	}

	return "root"
}

// Pack returns the form in which an agent sends the supply.
func (s Supply) Pack() []byte {
	var packed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
	if err := errors.Join(json.NewEncoder(writer).Encode(s), writer.Close()); err != nil || packed.Len() > maxPacked {
		return Supply{Problem: "the configuration and its scripts are too large to send"}.Pack()
	}

	return packed.Bytes()
}

// Unpack reverses Pack.
func Unpack(packed []byte) (supply Supply, _ error) {
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(reader, maxUnpacked)).Decode(&supply)
	}
	if err != nil {
		return Supply{}, fmt.Errorf("read the answer: %w", err)
	}

	return supply, nil
}
