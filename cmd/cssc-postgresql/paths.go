package main

import (
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
)

//nolint:gochecknoglobals // only tests change them
var (
	findOwner  = lookUpOwner
	findCgroup = ownCgroup
	checkUnit  = replicated.Group.CheckUnit

	waitInterval     = 100 * time.Millisecond
	repairInterval   = time.Second
	admissionTimeout = 15 * time.Second
)

//nolint:gochecknoglobals // only tests change them
var (
	configPath    = names.PostgreSQLConfigDir + "/config.toml"
	passwordPath  = names.PostgreSQLConfigDir + "/password"
	componentPath = names.PostgreSQLDropIn
	unitDirectory = "/etc/systemd/system"
	killedGroup   = "/sys/fs/cgroup/system.slice/" + killedScope
	// debianDirectory has a directory VERSION/NAME with the configuration of each database cluster.
	debianDirectory = "/etc/postgresql"

	recordPath = names.PostgreSQLStateDir + "/record.json"
	// keptListPath lists the directories that may have the only copy of commits. It outlasts the record, which belongs to the data in use.
	keptListPath = names.PostgreSQLStateDir + "/kept.json"
	// primaryProfilePath outlasts a promotion, until the new primary lacks nothing that clients had.
	primaryProfilePath = names.PostgreSQLStateDir + "/primary.json"

	runDirectory   = names.PostgreSQLRunDir
	passfilePath   = runDirectory + "/pgpass"
	ownProfilePath = runDirectory + "/profile.json"
	outerLink      = runDirectory + "/archive"
	// severePath has the beginning of each severe difference from the primary.
	severePath = runDirectory + "/differences.json"
	// settingsPath is the server's main configuration file. It includes the user's.
	settingsPath = runDirectory + "/postgresql.conf"
	// reloadedPath is replaced by each reload, which may follow a change of any file.
	reloadedPath = runDirectory + "/reloaded"
	// restoreScriptPath runs the user's restore_command for the values of %f, %p and %r. A reload changes the script, because only the
	// command line overrides ALTER SYSTEM.
	restoreScriptPath = runDirectory + "/restore_command"
	// missedPath has a line for each file that the archive has failed to give since its last success.
	missedPath = runDirectory + "/missed"
)
