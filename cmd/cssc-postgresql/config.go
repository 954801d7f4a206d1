package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	// minVersion is the first with pg_rewind --config-file and the role pg_checkpoint.
	minVersion = 15
	// slotSyncVersion is the first that copies logical slots to standbys.
	slotSyncVersion = 17

	defaultMaxLag         = 16 << 20
	defaultStandbyTimeout = 2 * time.Second
	defaultHangTimeout    = 15 * time.Second
	minTimeout            = time.Second
	defaultMaxReadLag     = 5 * time.Second
	minReadLag            = 2 * time.Second
)

// shared holds the settings that are the same on all nodes. The token carries them.
type shared struct {
	transport

	Version          int           `json:"v" toml:"version"`
	Port             int           `json:"p" toml:"port"`
	SystemIdentifier string        `json:"i" toml:"system_identifier"`
	Mode             replica.Mode  `json:"m" toml:"mode"`
	MaxLag           int64         `json:"l" toml:"max_lag"`
	StandbyTimeout   time.Duration `json:"s" toml:"standby_timeout"`
	HangTimeout      time.Duration `json:"h" toml:"hang_timeout"`

	Group replicated.Group `json:"g,omitempty" toml:"group,omitempty"`
}

// standbyOptions hold for one node. The file omits their defaults.
type standbyOptions struct {
	IsExcluded bool          `toml:"excluded,omitempty"`
	MaxReadLag time.Duration `toml:"max_read_lag,omitzero"`
}

func (o *standbyOptions) validateLag() error {
	if o.MaxReadLag != 0 && o.MaxReadLag < minReadLag {
		return fmt.Errorf(`max_read_lag is %v, want at least "%v"`, o.MaxReadLag, minReadLag)
	}

	return nil
}

// config is the content of config.toml.
type config struct {
	shared
	standbyOptions

	DataDirectory string `toml:"data_directory"`
	ConfigFile    string `toml:"config_file"`
	BinDirectory  string `toml:"bin_directory"`
}

func defaultShared() shared {
	return shared{Mode: replica.Synchronous, MaxLag: defaultMaxLag, StandbyTimeout: defaultStandbyTimeout, HangTimeout: defaultHangTimeout}
}

// loadConfig returns the configuration and the password of the role for replication.
func loadConfig() (config, string, error) {
	text, err := os.ReadFile(configPath)
	if errors.Is(err, fs.ErrNotExist) {
		return config{}, "", fmt.Errorf("%w; run cssc-postgresql init on the node with the data, or cssc-postgresql join", err)
	}
	if err != nil {
		return config{}, "", err
	}
	c, err := parseConfig(text)
	if err != nil {
		return c, "", fmt.Errorf("%s: %w; see cssc-postgresql(8)", configPath, err)
	}
	saved, err := os.ReadFile(passwordPath)

	return c, strings.TrimSpace(textfile.Normalize(saved)), err
}

func parseConfig(data []byte) (config, error) {
	c := config{shared: defaultShared()}
	keys, err := toml.Decode(textfile.Normalize(data), &c)
	if err != nil {
		return c, err
	}
	if unknown := keys.Undecoded(); len(unknown) > 0 {
		return c, fmt.Errorf("unknown key %q", unknown[0].String())
	}
	for _, path := range []string{c.DataDirectory, c.ConfigFile, c.BinDirectory} {
		if !filepath.IsAbs(path) || filepath.Dir(path) == path || strings.ContainsAny(path, "\n\r") {
			return c, fmt.Errorf("data_directory, config_file and bin_directory must be absolute paths, but one is %q", path)
		}
	}
	c.DataDirectory = filepath.Clean(c.DataDirectory)

	return c, cmp.Or(c.check(), c.validateLag())
}

func (s *shared) check() error {
	switch {
	case s.Version < minVersion:
		return fmt.Errorf("version is %d, want %d or later", s.Version, minVersion)
	case s.Port < 1 || s.Port > math.MaxUint16:
		return fmt.Errorf("port is %d, want 1 to 65535", s.Port)
	case s.SystemIdentifier == "":
		return errors.New("system_identifier is missing")
	case !slices.Contains([]replica.Mode{replica.Synchronous, replica.Strict, replica.Asynchronous}, s.Mode):
		return fmt.Errorf("mode is %q, want synchronous, strict or asynchronous", s.Mode)
	case s.MaxLag < 1:
		return fmt.Errorf("max_lag is %d, want a positive number of bytes", s.MaxLag)
	case s.StandbyTimeout < minTimeout || s.HangTimeout < minTimeout:
		return fmt.Errorf(`standby_timeout is %v and hang_timeout %v, want at least "1s" each`, s.StandbyTimeout, s.HangTimeout)
	default:
		return s.validate()
	}
}

// saveConfig writes config.toml last, because its existence marks a node as set up.
func saveConfig(c config, password string) error {
	text, err := toml.Marshal(c)
	if err != nil {
		return err
	}
	if _, err = parseConfig(text); err != nil {
		return err
	}
	if err = replaceFile(passwordPath, []byte(password+"\n"), privateMode, true); err != nil {
		return err
	}

	return replaceFile(configPath, append([]byte("# See cssc-postgresql(8).\n"), text...), publicMode, true)
}

func (c *config) machineConfig() replica.Config {
	return replica.Config{
		Mode: c.Mode, MaxLag: replica.LSN(c.MaxLag), StandbyTimeout: c.StandbyTimeout, HangTimeout: c.HangTimeout,
		MaxReadLag: cmp.Or(c.MaxReadLag, defaultMaxReadLag), IsExcluded: c.IsExcluded,
	}
}
