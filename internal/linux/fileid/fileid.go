// Package fileid tells a file from its copies. A file that contains its own identity shows whether it was restored from a backup.
package fileid

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Birth returns the time at which the file was created, or "" if the file is missing or its file system keeps no such time.
func Birth(path string) string {
	var info unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &info) != nil || info.Mask&unix.STATX_BTIME == 0 || info.Btime.Sec == 0 {
		return ""
	}

	return fmt.Sprintf("born %d.%09d", info.Btime.Sec, info.Btime.Nsec)
}

// Of returns the Birth of the file, or else its inode. Some file systems assign new inodes at each mount.
func Of(file *os.File) (string, error) {
	if birth := Birth(file.Name()); birth != "" {
		return birth, nil
	}
	var info unix.Stat_t
	err := unix.Fstat(int(file.Fd()), &info)

	return fmt.Sprintf("inode %d", info.Ino), err
}
