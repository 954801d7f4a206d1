package main

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// rpmServer is a unit of an RPM package: postgresql.service of the distribution, or postgresql-VERSION.service of the PostgreSQL
// project. Both name their data directory in PGDATA.
type rpmServer struct {
	unit, dataDirectory string
	// version is that in the unit's name, or 0.
	version int
}

// listRPMServers returns none after an error. The options can replace it, and a server that still runs is noticed.
func listRPMServers(ctx context.Context) []rpmServer {
	var servers []rpmServer
	listed, _ := output(exec.CommandContext(ctx, "systemctl", "list-unit-files", "--no-legend", "--plain", "postgresql*.service"))
	for _, match := range regexp.MustCompile(`(?m)^postgresql(?:-(\d+))?\.service\b`).FindAllStringSubmatch(listed, -1) {
		variables, _ := serviceProperty[[]string](ctx, match[0], "Environment")
		for _, variable := range variables {
			if directory, isData := strings.CutPrefix(variable, "PGDATA="); isData {
				resolved, _ := filepath.EvalSymlinks(directory)
				version, _ := strconv.Atoi(match[1])
				servers = append(servers, rpmServer{match[0], cmp.Or(resolved, filepath.Clean(directory)), version})
			}
		}
	}

	return servers
}

// chooseRPMServer returns the data directory of the only server that can have the version, which may be 0. It is "" if none can.
func chooseRPMServer(servers []rpmServer, version int) (string, error) {
	isAsked := func(server rpmServer) bool { return server.version == version }
	hasAsked := version != 0 && slices.ContainsFunc(servers, isAsked)
	directories := lists.FilterMap(servers, func(server rpmServer) (string, bool) {
		return server.dataDirectory, version == 0 || isAsked(server) || !hasAsked && server.version == 0
	})
	if len(directories) > 1 {
		return "", fmt.Errorf("several versions are installed (%s); choose one with --data-directory", strings.Join(directories, ", "))
	}

	return cmp.Or(directories...), nil
}

// formerUnit returns the unit by which the distribution starts this server, or "".
func (i *installation) formerUnit(ctx context.Context) string {
	if unit := i.debianUnit(); unit != "" {
		return unit
	}
	server, _ := lists.Find(listRPMServers(ctx), func(server rpmServer) bool { return server.dataDirectory == i.DataDirectory })

	return server.unit
}
