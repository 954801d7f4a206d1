package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

// installation is PostgreSQL on this node: its programs, its data and their owner.
type installation struct {
	config

	owner    owner
	password string
	log      *slog.Logger
	// environment is what the unit sets for the server.
	environment []string
	// cgroup is the directory of the unit's control group.
	cgroup string
	// lockedLogins has the last process that logIn has left waiting, for each kind of session. It is nil outside the unit.
	lockedLogins *sync.Map
}

func (i *installation) path(names ...string) string {
	return filepath.Join(append([]string{i.DataDirectory}, names...)...)
}

func (i *installation) tool(ctx context.Context, name string, args ...string) *exec.Cmd {
	return i.owner.command(ctx, filepath.Join(i.BinDirectory, name), args...)
}

// configured returns a setting as the user's files have it.
func (i *installation) configured(ctx context.Context, name string) (string, error) {
	args := []string{"-C", name, "-c", "config_file=" + i.ConfigFile, "-c", "log_line_prefix="}
	if i.DataDirectory != "" {
		args = append(args, "-D", i.DataDirectory, "-c", "data_directory="+i.DataDirectory)
	}
	text, err := i.tool(ctx, "postgres", args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return "", fmt.Errorf("%w: %s", errInvalidSettings, causeIn(string(exit.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("read the setting %s: %w", name, err)
	}

	return strings.TrimSpace(string(text)), nil
}

var errInvalidSettings = errors.New("error in the server's configuration")

// causeIn returns the reason for which postgres has rejected its files. The last message only says that they have errors.
func causeIn(messages string) string {
	cause := lastLines(messages)
	for line := range strings.Lines(messages) {
		if text, isLogged := strings.CutPrefix(line, "LOG:"); isLogged {
			cause = strings.TrimSpace(text)
		}
	}

	return cause
}

// control holds the fields that pg_controldata prints.
type control map[string]string

const systemIdentifierField = "Database system identifier"

func (i *installation) control(ctx context.Context) (control, error) {
	text, err := output(i.tool(ctx, "pg_controldata", "-D", i.DataDirectory))
	if err != nil {
		return nil, err
	}

	return parseControl(text)
}

func parseControl(text string) (control, error) {
	c := control{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, ":")
		c[name] = strings.TrimSpace(value)
	}
	if warning, isDamaged := c["WARNING"]; isDamaged || c[systemIdentifierField] == "" {
		return nil, fmt.Errorf("pg_control is damaged or of another version: %s", warning)
	}

	return c, nil
}

// position returns how far the data have come at least.
func (c control) position() replica.Position {
	if at := parsePosition(c["Min recovery ending loc's timeline"], c["Minimum recovery ending location"]); at.Timeline != 0 {
		return at
	}

	return parsePosition(c["Latest checkpoint's TimeLineID"], c["Latest checkpoint location"])
}

func parsePosition(timeline, lsn string) replica.Position {
	number, _ := strconv.ParseUint(timeline, 10, 32)

	return replica.Position{Timeline: uint32(number), LSN: parseLSN(lsn)}
}

// halfBits is the size of each of the two numbers in the text of an LSN.
const halfBits = 32

// parseLSN returns 0, which is no valid position, for a null value.
func parseLSN(text string) replica.LSN {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0
	}

	return replica.LSN(high)<<halfBits | replica.LSN(low)
}

// isStandby reports whether the data are marked as those of a standby.
func (i *installation) isStandby() (bool, error) { return exists(i.path("standby.signal")) }

// hasData reports whether the files exist without which no server starts.
func (i *installation) hasData() (bool, error) {
	for _, name := range []string{"global/pg_control", "PG_VERSION", "base"} {
		if isThere, err := exists(i.path(name)); !isThere {
			return false, err
		}
	}

	return true, nil
}

func (i *installation) inspect(ctx context.Context) (replica.Data, error) {
	r, err := loadRecord()
	data := replica.Data{State: replica.DataMissing, Origin: r.Origin, Voter: r.Voter, KeepReason: r.KeepReason}
	if err != nil {
		return data, err
	}
	if r.IsIncomplete {
		i.describeRemains(ctx, &r, &data)

		return data, nil
	}
	if killed := processesIn(killedGroup); len(killed) > 0 { // they may still complete a write
		return data, fmt.Errorf("%d killed processes of the server still wait for the disk of %s; repair it, or reboot",
			len(killed), i.DataDirectory)
	}
	if pid := i.runningServer(); pid != 0 {
		return data, fmt.Errorf("another server (PID %d) uses %s; stop it and disable its unit", pid, i.DataDirectory)
	}
	if hasData, err := i.hasData(); !hasData {
		return data, err
	}
	if isBackup, _ := exists(i.path(recoverySignal)); isBackup && !r.MayRecover {
		return data, errNotAdopted
	}
	c, err := i.control(ctx)
	if err != nil {
		return data, err
	}
	isStandby, err := i.isStandby()
	lost, lostErr := i.lostTablespace()
	switch {
	case err != nil || lostErr != nil:
		return data, errors.Join(err, lostErr)
	case c[systemIdentifierField] != i.SystemIdentifier:
		data.State = replica.DataForeign
	case i.isOtherCopy(&r), isStandby && lost != "":
		i.describeRemains(ctx, &r, &data)
		if hasLabel, _ := exists(i.path("backup_label")); hasLabel && isStandby && lost == "" { // else they are copied
			data.Backup = c.position()
		}

		return data, nil
	case isStandby:
		data.State = replica.DataStandby
	default:
		data.State = replica.DataPrimary
		data.IsClean = c["Database cluster state"] == "shut down"
	}
	i.describeHistory(c, &r, &data, data.State == replica.DataPrimary)
	// The record lets a copy restore the link, even after the data directory was emptied.
	target := linkTarget(i.path("pg_wal"))

	return data, changeRecord(func(r *record) {
		r.Origin = data.Origin
		r.WALDirectory = target
	})
}

// endOfLog returns the end of the last whole record of a primary that was killed, or 0. It reads only the log near a position that the
// server had reached.
func (i *installation) endOfLog(ctx context.Context, checkpoint replica.Position, reached replica.LSN) replica.LSN {
	const margin = 16 * megabyte
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	start := max(checkpoint.LSN, reached-min(reached, margin))
	text, _ := i.dumpLog(ctx, replica.Position{Timeline: checkpoint.Timeline, LSN: start}, "--stats").Output() // the end is an error
	_, summary, _ := strings.Cut(string(text), "WAL statistics between ")
	span, _, _ := strings.Cut(summary, ":")
	_, end, _ := strings.Cut(span, " and ")

	return parseLSN(end)
}

func (i *installation) dumpLog(ctx context.Context, from replica.Position, args ...string) *exec.Cmd {
	return i.tool(ctx, "pg_waldump", append(args, "--path", i.path("pg_wal"), fmt.Sprint("--timeline=", from.Timeline),
		fmt.Sprintf("--start=%X/%X", from.LSN>>halfBits, uint32(from.LSN)))...)
}

// isOtherCopy reports whether the data are not those of the last rewind or copy, as after a late mount.
func (i *installation) isOtherCopy(r *record) bool {
	return r.Copy != "" && r.Copy != string(i.readFile(copyIDName))
}

// describeRemains tells what is known of data that are about to be replaced. An unfinished copy holds nothing of its own.
func (i *installation) describeRemains(ctx context.Context, r *record, data *replica.Data) {
	c, err := i.control(ctx)
	isStandby, _ := i.isStandby() // else they count as a primary's
	switch {
	case i.isUnfinishedCopy(r):
		data.Position.Timeline = r.Timeline
	case err != nil, r.IsRewound && len(r.Cleared) == 0:
	case c[systemIdentifierField] != i.SystemIdentifier, i.isOtherCopy(r), len(r.Cleared) > 0:
		data.KeepReason = cmp.Or(data.KeepReason, "they are not the data that this node has last copied")
	default:
		i.describeHistory(c, r, data, !isStandby)
	}
}

// isUnfinishedCopy reports whether no server has used the data since a copy has begun. pg_basebackup leaves that file out.
func (i *installation) isUnfinishedCopy(r *record) bool {
	wasUsed, err := exists(i.path("postmaster.opts"))

	return len(r.Cleared) > 0 && !wasUsed && err == nil
}

func (i *installation) describeHistory(c control, r *record, data *replica.Data, isPrimary bool) {
	data.Position = c.position()
	data.Ends = parseHistory(i.historyOf(data.Position.Timeline))
	if isPrimary && r.IsStandby {
		data.KeepReason = cmp.Or(data.KeepReason, "another program has promoted this standby")
	}
	if isPrimary && i.wasStartedByOthers(c) { // its commits have waited for no standby
		data.Origin.IsAsynchronous = true
	}
}

// wasStartedByOthers reports whether the last server has run without this program's settings. A power cut can leave its options empty.
func (i *installation) wasStartedByOthers(c control) bool {
	options := string(i.readFile("postmaster.opts"))

	return c["wal_log_hints setting"] == "off" || options != "" && !strings.Contains(options, "config_file="+settingsPath)
}

// linkTarget returns the absolute target of a symbolic link, or "" for anything else.
func linkTarget(path string) string {
	target, err := os.Readlink(path)
	switch {
	case err != nil:
		return ""
	case filepath.IsAbs(target):
		return filepath.Clean(target)
	default:
		return filepath.Join(filepath.Dir(path), target)
	}
}

// makeStandby drops the slots of a former primary, which would retain the log forever, and marks the data as a standby's.
func (i *installation) makeStandby() error {
	return i.owner.do(func() error {
		isStandby, err := i.isStandby()
		if err != nil {
			return err
		}
		slots, err := listData(i.path("pg_replslot"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, slot := range slots {
			if isStandby && !strings.HasPrefix(slot.Name(), slotPrefix) { // ours remain from an interrupted promotion
				continue
			}
			i.log.Info("drop a slot of the former primary", "slot", slot.Name())
			if err := os.RemoveAll(i.path("pg_replslot", slot.Name())); err != nil {
				return err
			}
		}
		if isStandby {
			return nil
		}

		return replaceFile(i.path("standby.signal"), nil, privateMode, true)
	})
}
