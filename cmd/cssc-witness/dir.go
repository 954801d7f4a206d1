package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/witness"
)

// The state directory has lockFile, and for each cluster a directory with the other files, named by its ID.
const (
	lockFile  = "lock"
	tokenFile = "token.json"
	voteFile  = "vote"
	// groupVotePrefix precedes the name of a group.
	groupVotePrefix = voteFile + "@"
)

// stateDir is the path of the state directory.
type stateDir string

// openDir returns the directory. Root continues as its owner, so that the witness can read what is written, and no link in there
// misleads root.
func openDir(path string, creates bool) (stateDir, error) {
	if creates {
		if err := os.MkdirAll(path, 0o700); err != nil {
			return "", err
		}
	}
	var info unix.Stat_t
	if err := unix.Stat(path, &info); err != nil {
		return "", &fs.PathError{Op: "open", Path: path, Err: err}
	}
	if os.Geteuid() != 0 || info.Uid == 0 {
		return stateDir(path), nil
	}
	if err := os.Chdir(path); err != nil { // the owner may not search the directories above
		return "", err
	}
	if err := cmp.Or(syscall.Setgroups(nil), syscall.Setgid(int(info.Gid)), syscall.Setuid(int(info.Uid))); err != nil {
		return "", fmt.Errorf("become the owner of %s: %w", path, err)
	}

	return ".", nil
}

func (d stateDir) path(parts ...string) string {
	return filepath.Join(append([]string{string(d)}, parts...)...)
}

func (d stateDir) votePath(id, group string) string {
	if group == "" {
		return d.path(id, voteFile)
	}

	return d.path(id, groupVotePrefix+group)
}

// groups returns the named groups of a cluster that have a vote file.
func (d stateDir) groups(id string) []string {
	entries, _ := os.ReadDir(d.path(id)) // a connection for a group looks for its file again

	return lists.FilterMap(entries, func(entry fs.DirEntry) (string, bool) {
		group, isVote := strings.CutPrefix(entry.Name(), groupVotePrefix)

		return group, isVote && names.IsGroup(group)
	})
}

// lock keeps a second witness from giving the same votes, until the file is closed.
func (d stateDir) lock() (*os.File, error) {
	file, err := os.OpenFile(d.path(lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		_ = file.Close()

		return nil, &fs.PathError{Op: "lock", Path: file.Name(), Err: err}
	}

	return file, nil
}

func (d stateDir) isServed() bool {
	file, err := os.Open(d.path(lockFile))
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	holder := unix.Flock_t{Type: unix.F_RDLCK}

	return unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, &holder) == nil && holder.Type != unix.F_UNLCK
}

func (d stateDir) addToken(token witness.Token) error {
	if err := os.MkdirAll(d.path(token.ID), 0o700); err != nil {
		return err
	}

	return cmp.Or(d.saveToken(token), atomicfile.Sync(string(d)))
}

func (d stateDir) saveToken(token witness.Token) error {
	data, err := json.Marshal(token)
	if err != nil {
		return err
	}

	return atomicfile.Write(d.path(token.ID, tokenFile), data, atomicfile.Options{Mode: 0o600, Durability: atomicfile.Durable, IsShared: true})
}

func (d stateDir) loadToken(id string) (token witness.Token, _ error) {
	data, err := os.ReadFile(d.path(id, tokenFile))
	if err == nil && (json.Unmarshal(data, &token) != nil || token.ID != id || !token.IsValid()) {
		err = fmt.Errorf("%s is damaged", d.path(id, tokenFile))
	}

	return token, err
}

func (d stateDir) ids() ([]string, error) {
	entries, err := os.ReadDir(string(d))

	return lists.Filter(lists.Map(entries, fs.DirEntry.Name), witness.IsID), err
}

// readDir opens the directory and returns its clusters, sorted by their names. One whose token cannot be read has only its ID.
func readDir(path string) (d stateDir, tokens []witness.Token, err error) {
	if d, err = openDir(path, false); err != nil {
		return "", nil, err
	}
	ids, err := d.ids()
	for _, id := range ids {
		token, err := d.loadToken(id)
		if err != nil {
			token = witness.Token{ID: id, Cluster: "?"}
		}
		tokens = append(tokens, token)
	}
	slices.SortStableFunc(tokens, func(a, b witness.Token) int { return cmp.Compare(a.Cluster, b.Cluster) })

	return d, tokens, err
}

func (d stateDir) remove(id string) error {
	err := os.RemoveAll(d.path(id))
	if errors.Is(err, unix.ENOTEMPTY) { // the witness has just saved
		err = os.RemoveAll(d.path(id))
	}

	return cmp.Or(err, atomicfile.Sync(string(d)))
}
