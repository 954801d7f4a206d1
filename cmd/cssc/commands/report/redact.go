package report

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report/bundle"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/linux/fence"
)

// redactedPart is the content of a file after redact.
func redactedPart(name, path string, redact func([]byte) ([]byte, error)) bundle.Part {
	return bundle.Part{Name: name, Source: path, Limit: reportPartTimeout, Collect: func(context.Context) ([]byte, error) {
		data, err := readRegular(path)
		if err != nil {
			return nil, err
		}

		return redact(data)
	}}
}

// redactConfig removes resource parameters from a configuration file.
func redactConfig(data []byte) ([]byte, error) {
	text := strings.ReplaceAll(textfile.Decode(data), "\x00", "") // NULs would hide a secret in UTF-16 without a byte-order mark

	return []byte(config.RedactFile(text)), nil
}

// redactRecord removes resource parameters from a state file with a configuration, and drops its checksum.
func redactRecord(data []byte) ([]byte, error) {
	clean, err := config.RedactJSON(data[max(0, bytes.IndexByte(data, '{')):])
	if err != nil {
		return nil, errors.New("left out: the file is damaged, so resource parameters cannot be removed from it")
	}

	return clean, nil
}

// redactMigration removes the secrets from the record of a move, which has URLs and the text of the former configuration.
func redactMigration(data []byte) ([]byte, error) {
	var record migration.Record
	if json.Unmarshal(data, &record) != nil {
		return nil, errors.New("left out: the file is damaged, so secrets cannot be removed from it")
	}
	record.Previous = config.RedactFile(record.Previous)
	for i := range record.Probes {
		record.Probes[i].URL = plaintext.PublicURL(record.Probes[i].URL)
	}

	return json.Marshal(record)
}

// statePart is a state file of the agent.
func statePart(name, path string) bundle.Part {
	if strings.Contains(filepath.Base(name), "config") { // also NAME.damaged-N
		return redactedPart(name, path, redactRecord)
	}
	if strings.Contains(filepath.Base(name), "migration") {
		return redactedPart(name, path, redactMigration)
	}
	if strings.Contains(name, "vote.data") { // it holds texts of the configuration
		return bundle.Part{Name: name, Source: path + ", without the cluster state", Limit: reportPartTimeout, Collect: collectVote(path)}
	}

	return filePart(name, path)
}

func collectVote(path string) func(context.Context) ([]byte, error) {
	return func(context.Context) ([]byte, error) {
		if filepath.Base(path) != "vote.data" {
			return nil, errors.New("left out: resource parameters cannot be removed from it")
		}

		return store.New(store.Options{StateDir: filepath.Dir(path)}).DescribeVote()
	}
}

// configuredFiles returns the configuration in this node's files, or the zero value if those are invalid.
func configuredFiles() config.Config {
	loaded, _ := config.Load(names.ConfigDir) // verify.txt has the error

	return loaded.Merged()
}

// reportSecrets finds the keys of the cluster, and the secrets of resources and fence devices that an agent or its service has logged.
func reportSecrets() bundle.Secrets {
	secrets := bundle.NewSecrets(secretKeys()...)
	loaded := configuredFiles()
	for _, r := range loaded.Resources {
		r, _ = r.WithSecrets() // verify.txt has the error
		secrets = secrets.With(r.Redactor())
	}
	for _, device := range loaded.Fences {
		secrets = secrets.With(fence.Redactor(device))
	}

	return secrets
}
