package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// Only the server knows what prevents its start. So a rehearsal starts it with the user's files on an empty stage, which is a data
// directory without tables or log. A start that is in order fails only when its recovery misses the log.

const (
	rehearsalTimeout = 10 * time.Second
	anyPort          = 0
	// missingLog is part of the message with which a good rehearsal ends.
	missingLog = `required WAL directory "pg_wal" does not exist`
	// The stage has no slots and no prepared transactions, for which the settings must leave room.
	roomQuery = `select (select count(*) from pg_replication_slots where not temporary),
  (select count(*) from pg_prepared_xacts where not pg_is_in_recovery()),
  (select min(slot_name) from pg_replication_slots where slot_type = 'logical' and not temporary)`
)

// errNoStart marks the verdict of a rehearsal. Any other error leaves the question open.
var errNoStart = errors.New("the server would not start")

// rehearse returns errNoStart with the cause if the server would not start on the port. With anyPort, it works beside a running one.
func (i *installation) rehearse(ctx context.Context, port int) error {
	ctx, cancel := context.WithTimeout(ctx, rehearsalTimeout)
	defer cancel()
	// The server may write pg_control while it is copied, and another program may take the free port.
	if err := i.rehearseOnce(ctx, port); !errors.Is(err, errNoStart) {
		return err
	}

	return i.rehearseOnce(ctx, port)
}

func (i *installation) rehearseOnce(ctx context.Context, port int) error {
	values := map[string]string{}
	for _, name := range []string{"huge_pages", "log_directory", "ssl_passphrase_command"} {
		value, err := i.configured(ctx, name)
		if errors.Is(err, errInvalidSettings) || errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("%w: %w", errNoStart, err)
		} else if err != nil {
			return err
		}
		values[name] = value
	}
	stage, err := i.buildStage()
	defer func() { _ = os.RemoveAll(stage) }()
	if err != nil {
		return fmt.Errorf("prepare a trial start: %w", err)
	}
	// This loads the libraries and the TLS files, and ends before any code of a library could touch its data.
	args := []string{"-C", "shared_memory_size"}
	if values["ssl_passphrase_command"] != "" { // it may ask a person
		args = append(args, "--ssl=off")
	}
	size, messages, err := i.startOn(ctx, stage, args...)
	if err != nil {
		return verdict(err, messages)
	}
	if cause := cmp.Or(lackOfMemory(size, values["huge_pages"], readMemory()), i.lackOfRoom(ctx)); cause != "" {
		return fmt.Errorf("%w: %s", errNoStart, cause)
	}

	return i.rehearseRest(ctx, stage, values["log_directory"], port)
}

// rehearseRest lets the server open its log and its sockets, and read its access rules. It takes little memory.
func (i *installation) rehearseRest(ctx context.Context, stage, logDirectory string, port int) error {
	portText := strconv.Itoa(port)
	if port == anyPort {
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ":0")
		if err != nil {
			return err
		}
		_, portText, _ = net.SplitHostPort(listener.Addr().String())
		_ = listener.Close()
	}
	logName := ".cssc-" + filepath.Base(stage)
	_, messages, err := i.startOn(ctx, stage, "--port="+portText, "--log_filename="+logName, "--external_pid_file=",
		"--shared_preload_libraries=", "--ssl=off", "--shared_buffers=1MB", "--wal_buffers=-1", "--huge_pages=off")
	if !filepath.IsAbs(logDirectory) {
		logDirectory = filepath.Join(stage, logDirectory)
	}
	_ = i.owner.do(func() error { // only logging_collector writes this file
		collected, _ := os.ReadFile(filepath.Join(logDirectory, logName))
		messages += string(collected)

		return os.Remove(filepath.Join(logDirectory, logName))
	})
	if strings.Contains(messages, missingLog) {
		return nil
	}

	return verdict(err, messages)
}

// buildStage makes a directory with the mode of the data directory. It links the user's files there, but none that the server changes.
func (i *installation) buildStage() (string, error) {
	if err := os.MkdirAll(runDirectory, publicDirectoryMode); err != nil {
		return "", err
	}
	stage, err := os.MkdirTemp(runDirectory, "rehearsal-")
	if err != nil {
		return "", err
	}
	info, err := os.Stat(i.DataDirectory)
	if err == nil {
		err = errors.Join(os.Chmod(stage, info.Mode().Perm()), os.Chown(stage, int(i.owner.credential.Uid), int(i.owner.credential.Gid)))
	}
	if err != nil {
		return stage, err
	}

	return stage, i.owner.do(func() error {
		entries, err := listData(i.DataDirectory)
		for _, entry := range entries {
			switch name := entry.Name(); {
			case slices.Contains([]string{"pg_wal", "current_logfiles", "backup_label"}, name), strings.HasPrefix(name, "postmaster."):
			case name == "base", name == "global", strings.HasPrefix(name, "pg_") && !strings.Contains(name, "."):
				err = errors.Join(err, os.Mkdir(filepath.Join(stage, name), privateDirectoryMode))
			default:
				err = errors.Join(err, os.Symlink(i.path(name), filepath.Join(stage, name)))
			}
		}

		return cmp.Or(err, copyFile(i.path("global", "pg_control"), filepath.Join(stage, "global", "pg_control")))
	})
}

// startOn runs the server on a stage until it ends. Its messages name the data directory in place of the stage.
func (i *installation) startOn(ctx context.Context, stage string, args ...string) (result, messages string, _ error) {
	command := i.tool(ctx, "postgres", append(args, "-D", stage, "--data_directory="+stage, "--config_file="+i.ConfigFile,
		"--log_destination=stderr", "--log_line_prefix=%e ", "--log_min_messages=log", "--log_error_verbosity=default", "--lc_messages=C")...)
	if err := i.addEnvironment(command); err != nil {
		return "", "", err
	}
	var written strings.Builder
	command.Stderr = &written
	command.WaitDelay = time.Second
	text, err := command.Output()

	return strings.TrimSpace(string(text)), strings.ReplaceAll(written.String(), stage, i.DataDirectory), err
}

// verdict counts only a server that has ended by itself and said why. The end of the real one kills a rehearsal.
func verdict(err error, messages string) error {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && fatalCause(messages) != "" {
		return fmt.Errorf("%w: %s", errNoStart, fatalCause(messages))
	}

	return errors.Join(errors.New("a trial start has given no result"), err)
}

// fatalCause returns the fatal message, and the last error before it, which explains one such as "could not load pg_hba.conf".
func fatalCause(messages string) string {
	reason := ""
	for _, match := range regexp.MustCompile(`(?m)^(\w{5}) (LOG|CONTEXT|FATAL|PANIC):  (.*)$`).FindAllStringSubmatch(messages, -1) {
		state := match[1]
		level := match[2]
		text := match[3]
		switch {
		case level == "FATAL" || level == "PANIC":
			return text + reason
		case state == "00000" || strings.HasPrefix(text, "hostssl record cannot match"): // a rehearsal has no TLS then
		case level == "LOG":
			reason = ": " + text
		case reason != "" && !strings.Contains(reason, ", line "):
			place, _, _ := strings.Cut(text, " of configuration file")
			reason += ", " + place
		}
	}

	// Some checks of the settings precede the log.
	if match := regexp.MustCompile(`(?m)^postgres: (.*)$`).FindStringSubmatch(messages); match != nil {
		return match[1]
	}

	return ""
}

// lackOfRoom names a setting that is too low for what the running server has. It is empty if that does not answer.
func (i *installation) lackOfRoom(ctx context.Context) string {
	rows, _ := i.askDatabase(ctx, adminDatabase, roomQuery)
	if len(rows) == 0 {
		return ""
	}
	for index, name := range []string{"max_replication_slots", "max_prepared_transactions"} {
		if used, _ := strconv.Atoi(rows[0][index]); used > 0 {
			value, _ := i.configured(ctx, name)
			if limit, err := strconv.Atoi(value); err == nil && limit < used {
				return fmt.Sprintf("%s is %d, but the server has %d in use", name, limit, used)
			}
		}
	}
	if slot := rows[0][2]; slot != "" {
		if level, _ := i.configured(ctx, "wal_level"); level == "replica" {
			return "the slot " + slot + " needs wal_level = logical"
		}
	}

	return ""
}

// readMemory returns no values if /proc/meminfo cannot be read. The size is not judged then.
func readMemory() *procfs.Meminfo {
	var memory procfs.Meminfo
	if proc, err := procfs.NewDefaultFS(); err == nil {
		memory, _ = proc.Meminfo()
	}

	return &memory
}

// lackOfMemory compares the size that the server has computed with the machine's. To allocate it would take it from the running one.
func lackOfMemory(megabytes, hugePages string, memory *procfs.Meminfo) string {
	const kilobytes = 1024
	sizes := []*uint64{memory.MemTotal, memory.SwapTotal}
	kind := "memory"
	if hugePages == "on" {
		sizes = []*uint64{memory.Hugetlb}
		kind = "huge pages"
	}
	var present uint64
	for _, size := range sizes {
		if size == nil {
			return ""
		}
		present += *size / kilobytes
	}
	if needed, _ := strconv.ParseUint(megabytes, 10, 64); needed > present {
		return fmt.Sprintf("it needs %d MB of %s, and the machine has %d MB; lower shared_buffers", needed, kind, present)
	}

	return ""
}
