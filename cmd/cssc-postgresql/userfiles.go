package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
)

// The server rejects a whole reload if one line of the user's files has an error, and with it this program's settings. Commits
// would then wait forever. So the last valid settings stand in for the files until those are repaired.

const (
	fileCheckInterval = 2 * time.Second

	fileSettingsQuery = `select sourcefile, name, setting, applied from pg_file_settings order by seqno`
	loadedQuery       = `select current_setting('synchronous_standby_names'), current_setting('primary_conninfo'),
  current_setting('cssc.primary', true)`
)

// userFiles is the state of the user's configuration files in one run of the server.
type userFiles struct {
	// lastValid holds their settings as lines, or is nil before the first check without an error.
	lastValid  *string
	isReplaced bool
	checkedAt  time.Time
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
		hasRules, rulesErr := editFile(s.configuredValues["hba_file"], s.renewRules)
		hasChanged = hasSettings || hasRules

		return errors.Join(err, rulesErr)
	})

	return hasChanged, err
}

// renewRules leaves pg_hba.conf alone while somebody may be writing it in place, because a new file would lack the rest.
func (s *server) renewRules(text string) string {
	_, hosts := s.agent.Hosts()
	edited := s.withAccessRules(text, hosts)
	info, err := os.Stat(s.configuredValues["hba_file"])
	switch {
	case text == "", text == edited:
		return text
	case err == nil && s.process != nil && time.Since(info.ModTime()).Abs() < fileCheckInterval:
		clear(s.fileTimes[:]) // the next sample tries again

		return text
	default:
		return edited
	}
}

// readFileTimes returns when the files that editUserFiles edits and the server's program were last changed, and when a reload was ordered.
func (s *server) readFileTimes() (times [4]int64) {
	program := filepath.Join(s.BinDirectory, "postgres")
	for index, path := range []string{s.path(autoConfigName), s.configuredValues["hba_file"], reloadedPath, program} {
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
	hasError, err := s.checkSettings(ctx)
	if err != nil {
		return err
	}
	mustReplace := hasError && s.files.lastValid != nil
	isLoaded, err := s.hasLoadedSettings(ctx)
	if err != nil {
		return err
	}
	if isLoaded && mustReplace == s.files.isReplaced && s.upstream == s.agent.HostOf(s.settings.Upstream) {
		return nil
	}
	s.files.isReplaced = mustReplace

	return s.configure(ctx, s.settings)
}

// checkSettings reports whether postgresql.conf or the files that it includes have an error. Without one, it records their settings.
func (s *server) checkSettings(ctx context.Context) (hasError bool, err error) {
	rows, err := query(ctx, s.connection, fileSettingsQuery)
	if err != nil {
		return false, err
	}
	text, isLoadable := ownLines(rows)
	isIncluded := isLoadable && !s.files.isReplaced
	if isIncluded && s.files.lastValid != nil && text == *s.files.lastValid {
		return false, nil
	}
	s.auditor.repeat()
	if err = s.loadRestoreCommand(ctx); errors.Is(err, errInvalidSettings) {
		return true, nil
	}
	if err == nil && isIncluded {
		s.files.lastValid = &text
	}

	return false, err
}

// ownLines returns the user's settings among the rows of fileSettingsQuery. None is applied if the server would reject the files.
func ownLines(rows [][]string) (text string, isLoadable bool) {
	var lines strings.Builder
	for _, row := range rows {
		file := row[0]
		name := row[1]
		value := row[2]
		isLoadable = isLoadable || row[3] == "t"
		if name != "" && file != "" && file != settingsPath && filepath.Base(file) != autoConfigName {
			lines.WriteString(name + " = " + strings.ReplaceAll(quote(value), "\n", `\n`) + "\n")
		}
	}

	return lines.String(), isLoadable
}

func (s *server) hasLoadedSettings(ctx context.Context) (bool, error) {
	names := []string{"synchronous_standby_names", "primary_conninfo", "cssc.primary"}
	row, err := queryRow(ctx, s.connection, loadedQuery, len(names))

	return err == nil && slices.Equal(row[:len(names)], lists.Map(names, func(name string) string { return s.enforced[name] })), err
}

func reloadCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reload", Short: "Check that the server of this node would start with its files, and make it load them", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			i, err := loadInstallation()
			if err != nil {
				return err
			}
			i.environment = takeEnvironment()
			err = errors.Join(i.rehearse(command.Context(), anyPort), replaceFile(reloadedPath, nil, publicMode, false))
			if errors.Is(err, errNoStart) {
				return fmt.Errorf("%w; repair it, and reload again", err)
			} else if err != nil {
				i.log.WarnContext(command.Context(), "cannot tell whether the server would start again", "error", err)
			}
			pid := i.runningServer()
			if pid == 0 { // the next server reads the files
				return nil
			}

			return i.owner.signal(pid, syscall.SIGHUP)
		},
	}
}
