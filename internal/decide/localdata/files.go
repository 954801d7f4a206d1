// Package localdata decides whether a file that a service of the master has written would stay behind in a failover, and which services
// therefore keep the role on their node.
package localdata

import (
	"slices"
	"strings"
)

// The lists are words with spaces between them.
const (
	// systemFolders hold what a service must be able to lose, or what it does not own.
	systemFolders = "/etc /run /tmp /var/tmp /var/log /var/cache /var/run /var/lock /dev /proc /sys /boot /usr/bin /usr/sbin /usr/lib " +
		"/var/lib/cssc /var/lib/systemd /var/lib/dpkg /var/lib/apt /var/lib/sss /var/lib/nfs " +
		"/var/lib/varnish /var/lib/haproxy /var/lib/php/sessions"
	// engineFolders hold the images, layers and bookkeeping of containers beside their volumes.
	engineFolders = "/var/lib/docker /var/lib/containers /var/lib/containerd /var/lib/cni"
	// commonFolders belong to no single service, so a change in one says nothing about who has made it.
	commonFolders = "/ /var /var/lib /var/lib/private /var/spool /var/local /var/opt /usr /usr/local /usr/share " +
		"/opt /srv /home /root /mnt /media"

	scratchNames    = "log logs cache caches .cache __pycache__"
	scratchSuffixes = ".pid .lock .lck .cache .pyc"
)

// UserRoots returns the folders below which a service's user may own a folder, at most two levels down.
func UserRoots() []string {
	return strings.Fields("/var/lib /srv /var/www /var/spool /var/local /var/opt /var/mail /opt /home /data /mnt /usr/local/var")
}

// GuestRoots returns the folders in which a server may write as the user who has logged in.
func GuestRoots() []string { return strings.Fields("/var/mail /var/spool /srv /home /var/www /data") }

// IsBelow reports whether a path is a folder or lies in it.
func IsBelow(path, folder string) bool {
	rest, hasPrefix := strings.CutPrefix(path, strings.TrimSuffix(folder, "/"))

	return hasPrefix && (rest == "" || rest[0] == '/')
}

func isBelowAny(path, folders string) bool {
	for folder := range strings.SplitSeq(folders, " ") {
		if IsBelow(path, folder) {
			return true
		}
	}

	return false
}

func hasWord(words, word string) bool {
	for other := range strings.SplitSeq(words, " ") {
		if other == word {
			return true
		}
	}

	return false
}

// IsEngine reports whether a program only keeps the books of containers, wherever their storage is.
func IsEngine(program string) bool { return hasWord("podman conmon crun runc fuse-overlayfs", program) }

// IsCommon reports whether a folder is shared by the whole system.
func IsCommon(folder string) bool { return hasWord(commonFolders, folder) }

// MayHaveData reports whether the name of a folder leaves open that it has data.
func MayHaveData(folder string) bool {
	if isBelowAny(folder, systemFolders) || isBelowAny(folder, engineFolders) && !strings.Contains(folder, "/volumes/") {
		return false
	}

	return !slices.ContainsFunc(strings.Split(folder, "/"), func(name string) bool {
		return hasWord(scratchNames, name) || strings.HasSuffix(name, "_cache") || strings.HasSuffix(name, "-cache")
	})
}

// AsVolume returns the name by which a path in a container is judged. There, /etc is a usual place for data.
func AsVolume(path string) string {
	if IsBelow(path, "/etc") {
		return "/volume" + path
	}

	return path
}

// MayBeData reports whether the name of a file leaves open that it is no log, cache, lock or PID file.
func MayBeData(path string) bool {
	at := strings.LastIndexByte(path, '/')
	if at < 0 || !MayHaveData(path[:at]) {
		return false
	}
	name := strings.ToLower(path[at+1:])
	isScratch := slices.ContainsFunc(strings.Fields(scratchSuffixes), func(suffix string) bool { return strings.HasSuffix("."+name, suffix) })

	return !isScratch && !isLog(name)
}

// isLog includes rotated logs. A number with the suffix .log is a segment of a database, as in RocksDB and Kafka.
func isLog(name string) bool {
	name = strings.TrimRight(strings.TrimSuffix(name, ".gz"), "0123456789.-")
	stem, hasSuffix := strings.CutSuffix(name, ".log")

	return hasSuffix && strings.Trim(stem, "0123456789") != "" || name == "access_log" || name == "error_log"
}
