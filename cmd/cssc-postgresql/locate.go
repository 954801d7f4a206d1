package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
)

var errNoServer = errors.New("found no server")

// location is what the user says about the local installation. All of it is optional with the packages of a distribution.
type location struct {
	version                                 int
	name, dataDirectory, configFile, binDir string
}

func (l *location) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&l.name, "name", "main", "the name of Debian's database cluster")
	flags.StringVar(&l.dataDirectory, "data-directory", "", "the data directory (default: that of the distribution's server)")
	flags.StringVar(&l.configFile, "config-file", "", "postgresql.conf, if it is not in the directory of --data-directory")
	flags.StringVar(&l.binDir, "bin-directory", "", "the directory of postgres and pg_rewind (default: that of the version's package)")
}

// findDebianCluster returns the configuration file of the only cluster with the name. Among several versions, it takes the only
// one that Debian does not start.
func (l *location) findDebianCluster(root string) (path string, version int, err error) {
	pattern := filepath.Join(root, "*", l.name, "postgresql.conf")
	if l.version != 0 {
		pattern = filepath.Join(root, strconv.Itoa(l.version), l.name, "postgresql.conf")
	}
	found, err := filepath.Glob(pattern)
	if err != nil {
		return "", 0, fmt.Errorf("--name %q: %w", l.name, err)
	}
	if len(found) == 0 {
		return "", 0, fmt.Errorf("%w: no file matches %s, and no unit sets PGDATA; install PostgreSQL, or give --data-directory",
			errNoServer, pattern)
	}
	candidates := lists.Without(found, func(path string) bool {
		text, _ := os.ReadFile(filepath.Join(filepath.Dir(path), "start.conf"))

		return len(found) > 1 && !regexp.MustCompile(`(?m)^\s*disabled`).Match(text)
	})
	if len(candidates) != 1 {
		return "", 0, fmt.Errorf("several versions are installed (%s); choose one with --pg-version", strings.Join(found, ", "))
	}
	version, err = strconv.Atoi(filepath.Base(filepath.Dir(filepath.Dir(candidates[0]))))

	return candidates[0], version, err
}

// locate completes the paths. They are saved, so that a version that is installed later changes nothing.
func (l *location) locate(ctx context.Context) (*installation, error) {
	o, err := findOwner()
	if err != nil {
		return nil, err
	}
	i := &installation{owner: o, log: replicated.NewLogger(), Version: l.version, DataDirectory: l.dataDirectory, ConfigFile: l.configFile}
	if l.dataDirectory == "" && l.configFile == "" {
		if err = l.findPackaged(ctx, i); err != nil {
			return nil, err
		}
	}
	i.ConfigFile = cmp.Or(i.ConfigFile, i.path("postgresql.conf"))
	if text, err := os.ReadFile(i.path("PG_VERSION")); err == nil && i.Version == 0 {
		i.Version, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	}
	if i.Version == 0 {
		return nil, fmt.Errorf("%s cannot be read; give a --data-directory with data, or --pg-version", i.path("PG_VERSION"))
	}
	if i.BinDirectory, err = l.findPrograms(ctx, i); err != nil {
		return nil, err
	}
	if i.DataDirectory == "" {
		if i.DataDirectory, err = i.configured(ctx, "data_directory"); err != nil {
			return nil, err
		}
	}
	if resolved, err := filepath.EvalSymlinks(i.DataDirectory); err == nil {
		i.DataDirectory = resolved
	}

	return i, nil
}

// findPackaged finds the server that a package has set up.
func (l *location) findPackaged(ctx context.Context, i *installation) (err error) {
	if i.ConfigFile, i.Version, err = l.findDebianCluster(debianDirectory); !errors.Is(err, errNoServer) {
		return err
	}
	directory, rpmErr := chooseRPMServer(listRPMServers(ctx), l.version)
	if directory == "" {
		return cmp.Or(rpmErr, err)
	}
	i.DataDirectory = directory
	i.Version = l.version

	return nil
}

func (l *location) findPrograms(ctx context.Context, i *installation) (string, error) {
	version := strconv.Itoa(i.Version)
	directories := []string{"/usr/lib/postgresql/" + version + "/bin", "/usr/pgsql-" + version + "/bin", "/usr/bin"}
	if l.binDir != "" {
		directories = []string{l.binDir}
	}
	for _, directory := range directories {
		text, err := output(i.owner.command(ctx, filepath.Join(directory, "postgres"), "--version"))
		if err == nil && regexp.MustCompile(`\(PostgreSQL\) `+version+`\D`).MatchString(text) {
			return directory, nil
		}
	}

	return "", fmt.Errorf("no postgres of version %s is in %s; install it, or give --bin-directory", version, strings.Join(directories, ", "))
}

// debianUnit returns the unit by which Debian starts this server, or "" on other systems.
func (i *installation) debianUnit() string {
	rest, isDebian := strings.CutPrefix(filepath.Dir(i.ConfigFile), debianDirectory+"/")
	if !isDebian {
		return ""
	}

	return "postgresql@" + strings.ReplaceAll(rest, "/", "-") + ".service"
}
