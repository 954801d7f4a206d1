package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	probeTimeout = 2 * time.Second
	// maxProbes keeps the record small with many addresses, and maxShownProbes the plan.
	maxProbes      = 256
	maxShownProbes = 8
	// firstDynamicPort begins Linux's default range for ports that change with each start of a service.
	firstDynamicPort = 32768
)

func addCheckFlag(cmd *cobra.Command, checks *[]string) {
	cmd.Flags().StringArrayVar(checks, "check", nil, "require this `URL` to answer, in place of the open TCP ports; may be repeated")
}

// parseProbes checks the values of --check.
func parseProbes(texts []string) (probes []migration.Probe, _ error) {
	for _, text := range texts {
		parsed, err := url.Parse(text)
		if err != nil || parsed.Hostname() == "" ||
			parsed.Scheme != "http" && parsed.Scheme != "https" && (parsed.Scheme != "tcp" || parsed.Port() == "") {
			return nil, cli.Usagef("--check %q: expected http://…, https://… or tcp://HOST:PORT", text)
		}
		probes = append(probes, migration.Probe{URL: text})
	}

	return probes, nil
}

// hostPort returns where a probe connects.
func hostPort(probe migration.Probe) string {
	parsed, err := url.Parse(probe.URL)
	if err != nil {
		return ""
	}

	return net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), map[string]string{"http": "80", "https": "443"}[parsed.Scheme]))
}

// targetOf returns the address and port of a probe, or the zero value if its URL has a host name.
func targetOf(probe migration.Probe) netip.AddrPort {
	target, _ := netip.ParseAddrPort(hostPort(probe))

	return target
}

// withoutSecrets returns the plan that the nodes save. A URL may not answer without its password or query, so only its port is kept.
func withoutSecrets(plan *migration.Plan) *migration.Plan {
	saved := *plan
	saved.Probes = lists.Map(plan.Probes, func(probe migration.Probe) migration.Probe {
		if publicURL(probe) != probe.URL {
			probe.URL = "tcp://" + hostPort(probe)
		}

		return probe
	})

	return &saved
}

// findProbes returns the TCP ports that accept a connection on the addresses now.
func findProbes(ctx context.Context, plan *migration.Plan, reports migration.Reports) []migration.Probe {
	var probes []migration.Probe
	for _, address := range plan.Addresses {
		ip := address.IP.Addr()
		for _, holder := range holders(plan, reports, ip) {
			for _, port := range portsOn(reports[holder], ip) {
				probe := migration.Probe{URL: "tcp://" + netip.AddrPortFrom(ip, port).String()}
				if !plan.RunsServices() && slices.ContainsFunc(plan.Nodes, func(node levels.NodeID) bool {
					return reports[node].IsActive() && !slices.Contains(portsOn(reports[node], ip), port)
				}) {
					probe.OnlyOn = holder
					probe.IP = ip
				}
				probes = append(probes, probe)
			}
		}
	}
	probes = lists.Head(probes, maxProbes)
	var answering []migration.Probe
	for i, err := range tryAll(ctx, plan, reports, probes) {
		if err == nil {
			answering = append(answering, probes[i])
		}
	}

	return answering
}

// portsOn returns the sorted ports on which a node would accept connections to an address.
func portsOn(report *migration.Report, ip netip.Addr) (ports []uint16) {
	for _, listener := range slices.Concat(report.Listeners, report.Balanced) {
		if listener.Addr() == ip || listener.Addr().IsUnspecified() && listener.Port() < firstDynamicPort {
			ports = append(ports, listener.Port())
		}
	}

	return lists.Union(ports)
}

// checkAnswers returns why a probe that counts does not answer.
func checkAnswers(ctx context.Context, plan *migration.Plan, reports migration.Reports) error {
	probes := countedProbes(plan, reports)
	for i, err := range tryAll(ctx, plan, reports, probes) {
		if err == nil {
			continue
		}
		target := targetOf(probes[i]) // no node has the zero address
		switch nodes := holders(plan, reports, target.Addr()); {
		case len(nodes) != 1, slices.Contains(reports[nodes[0]].Balanced, target):
		case isBalanced(plan, reports, target):
			return fmt.Errorf("%w; %s has the address, but its IPVS table has no real server for that port", err, nodes[0])
		case !slices.ContainsFunc(reports[nodes[0]].Listeners, func(l netip.AddrPort) bool { return l.Port() == target.Port() }):
			return fmt.Errorf("%w; %s has the address, but %w", err, nodes[0], errNoListener)
		}

		return err
	}

	return nil
}

var errNoListener = errors.New("no program listens on that port")

func countedProbes(plan *migration.Plan, reports migration.Reports) []migration.Probe {
	return lists.Filter(plan.Probes, func(probe migration.Probe) bool {
		return probe.OnlyOn == "" || slices.Contains(holders(plan, reports, probe.IP), probe.OnlyOn)
	})
}

// checkHolders returns an error unless each of the addresses is on one node.
func checkHolders(plan *migration.Plan, reports migration.Reports) error {
	for _, address := range plan.Addresses {
		switch holders := holders(plan, reports, address.IP.Addr()); {
		case len(holders) == 0:
			return fmt.Errorf("no node has %s", address.IP.Addr())
		case len(holders) > 1:
			return fmt.Errorf("%s is on several nodes: %s", address.IP.Addr(), nodeList(holders))
		}
	}

	return nil
}

// isInferred reports whether a probe is of a port that the command cannot test by a connection: one from a node with a copy of the
// address on lo never leaves that node. One from a director passes its own IPVS table, and on the holder it has the virtual IP as its
// source, so that a real server for direct routing answers to itself.
func isInferred(plan *migration.Plan, reports migration.Reports, probe migration.Probe) bool {
	target := targetOf(probe)

	return moves(plan, target.Addr()) && (hasCopy(reports, addressIn(plan, target.Addr())) || isBalanced(plan, reports, target))
}

// isBalanced reports whether any node has a virtual service for the target.
func isBalanced(plan *migration.Plan, reports migration.Reports, target netip.AddrPort) bool {
	hasService := func(node levels.NodeID) bool {
		return reports[node] != nil && slices.Contains(reports[node].Balanced, target)
	}

	return slices.ContainsFunc(plan.Nodes, hasService)
}

func inferredProbes(plan *migration.Plan, reports migration.Reports) []migration.Probe {
	return lists.Filter(plan.Probes, func(probe migration.Probe) bool { return isInferred(plan, reports, probe) })
}

func describeInferred(probes []migration.Probe) string {
	return "with IPVS or the address on lo, a node's request does not take a client's path, so test this from a client: " +
		describeProbes(probes)
}

// checkOpen returns an error unless a node with the address reports the port as open.
func checkOpen(plan *migration.Plan, reports migration.Reports, probe migration.Probe) error {
	target := targetOf(probe)
	for _, node := range holders(plan, reports, target.Addr()) {
		if slices.ContainsFunc(slices.Concat(reports[node].Listeners, reports[node].Balanced), func(l netip.AddrPort) bool {
			return l == target || l.Addr().IsUnspecified() && l.Port() == target.Port()
		}) {
			return nil
		}
	}

	return fmt.Errorf("%s is not open", probe.URL)
}

// tryAll returns the result of each probe. A URL for HTTP is always requested, because only that shows its status.
func tryAll(ctx context.Context, plan *migration.Plan, reports migration.Reports, probes []migration.Probe) []error {
	results := make([]error, len(probes))
	var group sync.WaitGroup
	for i, probe := range probes {
		if strings.HasPrefix(probe.URL, "tcp:") && isInferred(plan, reports, probe) {
			results[i] = checkOpen(plan, reports, probe)

			continue
		}
		group.Go(func() {
			if err := try(ctx, probe.URL); err != nil {
				if quoting, isQuoting := errors.AsType[*url.Error](err); isQuoting { // it repeats the whole URL
					err = quoting.Err
				}
				results[i] = fmt.Errorf("%s does not answer: %w", publicURL(probe), err)
			}
		})
	}
	group.Wait()

	return results
}

func try(ctx context.Context, target string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, http.NoBody)
	if err != nil {
		return err
	}
	if request.URL.Scheme == "tcp" {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", request.URL.Host)
		if err != nil {
			return err
		}

		return conn.Close()
	}
	client := http.Client{
		Transport: &http.Transport{
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // a certificate seldom names the IP address
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("the status is %d", response.StatusCode)
	}

	return nil
}

func publicURL(probe migration.Probe) string { return plaintext.PublicURL(probe.URL) }

func describeProbes(probes []migration.Probe) string {
	return diagnose.JoinFirst(lists.Map(probes, publicURL), maxShownProbes)
}
