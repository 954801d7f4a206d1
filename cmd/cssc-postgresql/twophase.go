package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
)

// dropFutureTwoPhaseFiles deletes the files of transactions that were prepared after the checkpoint at which the recovery begins. The log
// has those. A rewind, a copy or an interrupted checkpoint leaves such files; version 17 fails to delete them, and then skips the record.
func (i *installation) dropFutureTwoPhaseFiles(ctx context.Context) error {
	const xidDigits = 8
	files, _ := listData(i.path("pg_twophase")) // the server reports a missing directory
	if len(files) == 0 {
		return nil
	}
	next, err := i.nextTransaction(ctx)
	if err != nil {
		i.log.WarnContext(ctx, "cannot check pg_twophase against the checkpoint", "error", err)

		return nil // the recovery fails for the same reason, or restores the checkpoint from the archive
	}

	return i.owner.do(func() error {
		for _, file := range files {
			name := file.Name()
			xid, err := strconv.ParseUint(name[max(0, len(name)-xidDigits):], 16, 32)
			if err != nil || int32(uint32(xid)-next) < 0 { // the numbers wrap around
				continue
			}
			if err := os.Remove(i.path("pg_twophase", name)); err != nil {
				return err
			}
		}

		return nil
	})
}

// nextTransaction returns the first transaction ID after the checkpoint at which the recovery begins.
func (i *installation) nextTransaction(ctx context.Context) (uint32, error) {
	c, err := i.control(ctx)
	if err != nil {
		return 0, err
	}
	text := "xid " + c["Latest checkpoint's NextXID"]
	label := regexp.MustCompile(`(?s)\(file ([0-9A-F]{8}).*CHECKPOINT LOCATION: (\S+)`).FindStringSubmatch(string(i.readFile("backup_label")))
	if label != nil {
		timeline, _ := strconv.ParseUint(label[1], 16, 32)
		text, err = output(i.tool(ctx, "pg_waldump", "--path", i.path("pg_wal"), "--timeline", strconv.FormatUint(timeline, 10),
			"--start", label[2], "--limit", "1"))
	}
	match := regexp.MustCompile(`\bxid \d+:(\d+)`).FindStringSubmatch(text)
	if err != nil || match == nil {
		return 0, fmt.Errorf("no transaction ID in the checkpoint %q: %w", text, err)
	}
	xid, err := strconv.ParseUint(match[1], 10, 32)

	return uint32(xid), err
}
