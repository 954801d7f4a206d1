package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// commit is the last commit that has changed more than the record, so that committing the record outdates no result.
type commit struct {
	hash    string // eight digits
	isDirty bool
}

func (c commit) String() string {
	if c.isDirty {
		return c.hash + ".dirty"
	}

	return c.hash
}

// seed returns the first seed of the commit's searches. It is above those of CI.
func (c commit) seed() uint64 {
	number, _ := strconv.ParseUint(c.hash, 16, 32) // git prints hexadecimal digits

	return 1_000_000 + number
}

func readCommit(ctx context.Context) (commit, error) {
	hash, err := git(ctx, "log", "-1", "--no-show-signature", "--format=%H")
	if err != nil {
		return commit{}, err
	}
	changes, err := git(ctx, "status", "--porcelain")

	return commit{fmt.Sprintf("%.8s", hash), changes != ""}, err
}

// git runs a command on all files but the record. The checkout may belong to another user, whose index must stay writable.
func git(ctx context.Context, args ...string) (string, error) {
	argv := append([]string{"-c", "safe.directory=*", "--no-optional-locks"}, args...)
	process := exec.CommandContext(ctx, "git", append(argv, "--", ".", ":!"+recordFile)...)
	process.Stderr = os.Stderr
	output, err := process.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w; the trials need a clone with its history", args[0], err)
	}

	return strings.TrimSpace(string(output)), nil
}
