package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/replicated"
)

// The server rejects a whole reload if one line of the user's files has an error, and with it this program's settings. Commits
// would then wait forever. So the last valid settings stand in for the files until those are repaired.

const (
	fileCheckInterval = 2 * time.Second

	fileSettingsQuery = `select sourcefile, name, setting, applied from pg_file_settings order by seqno`
	// A rule that has a type is valid, whatever the server remarks about it.
	accessErrorQuery = `select line_number, error from pg_hba_file_rules where type is null order by 1 limit 1`
	loadedQuery      = `select current_setting('synchronous_standby_names'), current_setting('primary_conninfo'),
  current_setting('cssc.primary', true)`
)

// userFiles is the state of the user's configuration files in one run of the server.
type userFiles struct {
	// lastValid holds their settings as lines, or is nil before the first check without an error.
	lastValid  *string
	isReplaced bool
	// missingLibrary is that of the last valid settings.
	missingLibrary string
	checkedAt      time.Time
	// failure is the error that would prevent a start of the server. Safe for concurrent use.
	failure atomic.Pointer[string]
}

func (u *userFiles) reset() {
	u.lastValid, u.isReplaced, u.missingLibrary, u.checkedAt = nil, false, "", time.Time{}
	u.failure.Store(nil)
}

func (u *userFiles) problem() string {
	if failure := u.failure.Load(); failure != nil {
		return *failure
	}

	return ""
}

// userSettings returns the part of the main configuration file that is the user's.
func (s *server) userSettings() string {
	if s.files.isReplaced {
		return "# The last valid settings, until the error in this file is repaired: " + quote(s.ConfigFile) + "\n" + *s.files.lastValid
	}

	return "include " + quote(s.ConfigFile) + "\n"
}

// editUserFiles keeps the access rules current and undoes an ALTER SYSTEM of enforced settings. It reports whether it changed a file.
func (s *server) editUserFiles(ctx context.Context) (hasChanged bool, err error) {
	_, hosts := s.agent.Hosts()
	enforced := s.exceptTarget(s.enforcedSettings(&replica.Settings{}, "", replicated.Host{}, false))
	clean := func(text string) string {
		kept, removed := withoutSettings(text, enforced)
		if len(removed) > 0 {
			s.log.WarnContext(ctx, "remove settings that this program controls", "file", autoConfigName, "settings", removed)
		}

		return kept
	}
	s.fileTimes = s.readFileTimes()
	err = s.owner.do(func() error {
		hasSettings, err := editFile(s.path(autoConfigName), clean)
		hasRules, rulesErr := editFile(s.configuredValues["hba_file"], func(text string) string { return s.withAccessRules(text, hosts) })
		hasChanged = hasSettings || hasRules

		return errors.Join(err, rulesErr)
	})

	return hasChanged, err
}

// readFileTimes returns when the files that editUserFiles edits were last changed or replaced.
func (s *server) readFileTimes() (times [2]int64) {
	for index, path := range []string{s.path(autoConfigName), s.configuredValues["hba_file"]} {
		var info unix.Stat_t
		if unix.Stat(path, &info) == nil {
			times[index] = info.Ctim.Nano()
		}
	}

	return times
}

// refreshUserFiles only logs its failures, because they say nothing about the health of the server.
func (s *server) refreshUserFiles(ctx context.Context) {
	hasChanged, err := s.editUserFiles(ctx)
	if hasChanged && s.runningServer() == s.process.Pid { // before its lock file, SIGHUP would kill it
		err = errors.Join(err, s.process.Signal(syscall.SIGHUP))
	}
	if err != nil {
		s.log.WarnContext(ctx, "cannot edit the configuration files", "error", err)
	}
}

// checkUserFiles looks for errors when that is due, and repeats a reload that has not taken effect.
func (s *server) checkUserFiles(ctx context.Context) error {
	if time.Since(s.files.checkedAt) < fileCheckInterval {
		return nil
	}
	s.files.checkedAt = time.Now()
	problem, err := s.checkSettings(ctx)
	if err != nil {
		return err
	}
	mustReplace := problem != "" && s.files.lastValid != nil
	if problem == "" {
		problem = cmp.Or(s.checkAccessRules(ctx), s.files.missingLibrary)
	}
	isLoaded, err := s.hasLoadedSettings(ctx)
	if err != nil {
		return err
	}
	if problem != s.files.problem() && problem != "" {
		s.log.WarnContext(ctx, "the server keeps its last valid settings, but cannot start again", "error", problem)
	}
	s.files.failure.Store(&problem)
	if isLoaded && mustReplace == s.files.isReplaced && s.upstream == s.agent.HostOf(s.settings.Upstream) {
		return nil
	}
	s.files.isReplaced = mustReplace

	return s.configure(ctx, s.settings)
}

// checkSettings describes an error in postgresql.conf or the files that it includes. Without one, it records their settings.
func (s *server) checkSettings(ctx context.Context) (problem string, err error) {
	rows, err := query(ctx, s.connection, fileSettingsQuery)
	if err != nil {
		return "", err
	}
	text, isLoadable := ownLines(rows)
	isIncluded := isLoadable && !s.files.isReplaced
	if isIncluded && s.files.lastValid != nil && text == *s.files.lastValid && s.files.missingLibrary == "" {
		return "", nil
	}
	if _, err = s.configured(ctx, "wal_level"); errors.Is(err, errInvalidSettings) {
		return err.Error(), nil
	}
	if err == nil && isIncluded {
		s.files.lastValid, s.files.missingLibrary = &text, s.missingLibrary(ctx)
	}

	return "", err
}

// ownLines returns the user's settings among the rows of fileSettingsQuery. None is applied if the server would reject the files.
func ownLines(rows [][]string) (text string, isLoadable bool) {
	var lines strings.Builder
	for _, row := range rows {
		file, name, value := row[0], row[1], row[2]
		isLoadable = isLoadable || row[3] == "t"
		if name != "" && file != "" && file != settingsPath && filepath.Base(file) != autoConfigName {
			lines.WriteString(name + " = " + strings.ReplaceAll(quote(value), "\n", `\n`) + "\n")
		}
	}

	return lines.String(), isLoadable
}

// checkAccessRules describes an error in pg_hba.conf.
func (s *server) checkAccessRules(ctx context.Context) string {
	name := filepath.Base(s.configuredValues["hba_file"])
	switch rows, err := query(ctx, s.connection, accessErrorQuery); {
	case err != nil:
		return fmt.Sprintf("%s: %v", name, err)
	case len(rows) > 0:
		return fmt.Sprintf("error in line %s of %s: %s", rows[0][0], name, rows[0][1])
	default:
		return ""
	}
}

func (s *server) hasLoadedSettings(ctx context.Context) (bool, error) {
	names := []string{"synchronous_standby_names", "primary_conninfo", "cssc.primary"}
	row, err := queryRow(ctx, s.connection, loadedQuery, len(names))
	if err != nil {
		return false, err
	}
	for index, name := range names {
		if row[index] != s.enforced[name] {
			return false, nil
		}
	}

	return true, nil
}

func reloadCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reload", Short: "Check postgresql.conf, and make the server of this node load its files", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			i, err := loadInstallation()
			if err != nil {
				return err
			}
			if _, err = i.configured(command.Context(), "wal_level"); err != nil {
				return fmt.Errorf("%w; repair it, and reload again", err)
			}
			if missing := i.missingLibrary(command.Context()); missing != "" {
				return errors.New(missing + ", and reload again")
			}
			pid := i.runningServer()
			if pid == 0 { // the next server reads the files
				return nil
			}

			return i.owner.do(func() error { return syscall.Kill(pid, syscall.SIGHUP) })
		},
	}
}
