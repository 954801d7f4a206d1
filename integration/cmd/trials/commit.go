package main

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"regexp"
	"slices"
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

// seed returns the first seed of the commit's searches. It is above those of "make test-all".
func (c commit) seed() uint64 {
	number, _ := strconv.ParseUint(c.hash, 16, 32) // git prints hexadecimal digits

	return 1_000_000 + number
}

func readCommit(ctx context.Context) (commit, error) {
	hash, err := git(ctx, "log", "-1", "--no-show-signature", "--format=%H", "--", ".", ":!"+recordFile)
	if err != nil {
		return commit{}, err
	}
	changes, err := git(ctx, "status", "--porcelain", "--", ".", ":!"+recordFile)

	return commit{fmt.Sprintf("%.8s", hash), changes != ""}, err
}

// follows reports whether the commit may have repaired a failure at another one, because it is neither that one nor an earlier one.
func (c commit) follows(ctx context.Context, other string) bool {
	_, err := git(ctx, "merge-base", "--is-ancestor", c.hash, other)

	return err != nil
}

// difference is what separates an earlier commit from the present one.
type difference struct {
	// isHarmless means that only known failures and prose differ.
	isHarmless bool
	// shortened are the files that have lost a line.
	shortened []string
}

// keepsPass reports whether a pass of the trial at the earlier commit still holds.
func (d difference) keepsPass(t trial) bool {
	return d.isHarmless && (t.excuses() == "" || !slices.ContainsFunc(d.shortened, func(file string) bool {
		return strings.HasPrefix(file, t.excuses())
	}))
}

// since compares the commit with another one, which the clone need not have.
func (c commit) since(ctx context.Context, other string) difference {
	files, err := git(ctx, "diff", "--numstat", "--no-renames", other, c.hash, "--")
	d := difference{isHarmless: err == nil}
	for line := range strings.Lines(files) {
		fields := strings.SplitN(strings.TrimSpace(line), "\t", 3)
		deleted, file := fields[1], fields[2]
		switch {
		case slices.Contains([]string{recordFile, knownFile, knownRows}, file), slices.Contains([]string{knownHistories, knownPlans}, path.Dir(file)):
			if deleted != "0" {
				d.shortened = append(d.shortened, file)
			}
		case path.Ext(file) != ".md":
			return difference{}
		case !strings.HasPrefix(file, "docs/internals/") && !slices.Equal(readBlocks(ctx, other, file), readBlocks(ctx, c.hash, file)):
			return difference{}
		}
	}

	return d
}

// readBlocks returns the code blocks of a page, which trials type. A page that the commit lacks has none.
func readBlocks(ctx context.Context, hash, page string) []string {
	text, _ := git(ctx, "show", hash+":"+page)

	return regexp.MustCompile("(?s)```.*?```").FindAllString(text, -1)
}

// git runs a command. The checkout may belong to another user, whose index must stay writable.
func git(ctx context.Context, args ...string) (string, error) {
	var complaint strings.Builder
	process := exec.CommandContext(ctx, "git", append([]string{"-c", "safe.directory=*", "--no-optional-locks"}, args...)...)
	process.Stderr = &complaint
	output, err := process.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s; the trials need a clone with its history", args[0], err, strings.TrimSpace(complaint.String()))
	}

	return strings.TrimSpace(string(output)), nil
}
