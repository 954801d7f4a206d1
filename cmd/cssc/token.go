package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/activeconfig"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/internal/textfile"
	"github.com/cssc-ha/cssc/internal/token"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	// maxTokenInput limits the text that is searched for a token, in bytes.
	maxTokenInput = 64 << 10
	tokenHint     = "print the whole command again, on a member: cssc token"
)

// invitation tells another machine how to join. It is the output of cssc token.
type invitation struct {
	Address string `json:"address"`
	// Token is empty in a cluster without encryption.
	Token   string `json:"token"`
	Command string `json:"command"`
}

func (a *app) tokenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "token",
		Short: "Print the command with which a listed machine joins this cluster",
		Long: "Print the command with which a listed machine joins this cluster. Its token contains the key of\n" +
			"the cluster: keep it as secret as a root password. It is valid until cssc keys rotate.",
		Example: "  cssc token\n  cssc token | ssh n2 cssc join 192.0.2.1 --token -",
		Args:    arguments(0),
		RunE: func(*cobra.Command, []string) error {
			invited, err := a.machine.invitation()
			if err != nil {
				return err
			}

			return a.printResult(invited, "%s\n", invited.Command)
		},
	}
}

// joinLine returns the command with which a listed machine joins the cluster of this node. It needs root.
func (a *app) joinLine(context.Context) (string, error) {
	invited, err := a.machine.invitation()

	return invited.Command, err
}

// invitation reads the address of this node from the active configuration, and the keys from their file.
func (m machine) invitation() (invitation, error) {
	c, err := activeconfig.Load(m.runDir, m.configDir)
	if err != nil {
		return invitation{}, newFailure(exitRefused, fmt.Errorf("token: %w", err), "check the configuration: cssc verify")
	}
	self, isListed := ownEntry(&c)
	switch {
	case len(c.Nodes) == 0:
		return invitation{}, newFailure(exitRefused, errors.New("token: this machine is not in a cluster"),
			"run cssc token on a member, or found a cluster here: "+initUsage)
	case c.ClusterOfOne() || !isListed:
		return invitation{}, newFailure(exitRefused, errors.New("token: the cluster lists no other node, so none can join"),
			"add one: cssc node add NODE=ADDRESS")
	}
	host, port := splitNodeAddress(self.Address)
	invited := invitation{Address: self.Address}
	if port == config.DefaultPort {
		invited.Address = host
	}
	invited.Command = "cssc join " + shell.Quote(invited.Address)
	if c.Security.Keyring == "" {
		invited.Command += " --keyring ''"

		return invited, nil
	}
	keys, err := keyring.Load(c.Security.Keyring)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return invitation{}, notRoot("token", "read the key of the cluster")
	case err != nil:
		return invitation{}, newFailure(exitRefused, fmt.Errorf("token: %w", err), "run cssc token on another member")
	}
	invited.Token = token.Token{Keys: keys, Port: port}.Text()
	invited.Command += " --token " + invited.Token

	return invited, nil
}

// ownEntry returns the [[node]] of this machine.
func ownEntry(c *config.Config) (config.Node, bool) {
	for _, node := range c.Nodes {
		if node.Name == c.Levels.Node {
			return node, true
		}
	}

	return config.Node{}, false
}

// splitNodeAddress splits an address of the configuration, which always has a port.
func splitNodeAddress(address string) (host string, port uint16) {
	host, text, _ := net.SplitHostPort(address)
	number, _ := strconv.ParseUint(text, 10, 16)

	return host, uint16(number)
}

// addPort returns an address as host:port. A port in the address has precedence.
func addPort(address string, port uint16) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}

	return net.JoinHostPort(strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"), strconv.Itoa(int(port)))
}

// readToken reads the token from the place that the flags name, or else from a prompt.
func (a *app) readToken(ctx context.Context, flags joinFlags) (token.Token, error) {
	text, err := flags.token, error(nil)
	switch isStandardInput := flags.token == "-" || flags.tokenFile == "-"; {
	case !flags.hasToken, isStandardInput && a.terminalIn:
		a.printErrorf("Token (cssc token prints it on a member): ")
		text, err = a.readSecret(ctx)
		a.printErrorf("\n")
	case isStandardInput:
		text, err = untilDone(ctx, func() (string, error) { return readTokenText(a.in) })
	case flags.tokenFile != "":
		text, err = untilDone(ctx, func() (string, error) { return readTokenFile(flags.tokenFile) })
	}
	if ctx.Err() != nil {
		return token.Token{}, newFailure(exitInterrupted, errors.New("join: nothing was done: no token"))
	}
	var parsed token.Token
	if err == nil {
		parsed, err = token.Parse(text)
	}
	switch {
	case errors.Is(err, token.ErrVersion):
		return parsed, newFailure(exitUsage, fmt.Errorf("join: %w", err),
			"install the version of the members here; they show it with: cssc version")
	case err != nil:
		return parsed, newFailure(exitUsage, fmt.Errorf("join: %w", err), tokenHint)
	default:
		return parsed, nil
	}
}

func readTokenFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()

	return readTokenText(file)
}

func readTokenText(in io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxTokenInput+1))
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	if len(data) > maxTokenInput {
		return "", fmt.Errorf("read the token: the input is larger than %d bytes", maxTokenInput)
	}
	text, _ := textfile.Text(data) // a token is ASCII, whatever surrounds it

	return text, nil
}

// readSecret reads a line from the terminal without echo. It turns the echo on again if a signal ends ctx.
func readSecret(ctx context.Context) (string, error) {
	terminal := int(os.Stdin.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(terminal, before) }()
	line, err := untilDone(ctx, func() ([]byte, error) { return term.ReadPassword(terminal) })

	return string(line), err
}
