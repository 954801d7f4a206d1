package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/wire/token"
)

// maxTokenInput limits the text that is searched for a token, in bytes.
const maxTokenInput = 64 << 10

func (a installer) tokenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "token",
		Short: "Print the command with which a listed machine joins this cluster",
		Long: "Print the command with which a listed machine joins this cluster. Its token contains the key of " +
			"the cluster: keep it as secret as a root password. It is valid until cssc keys rotate.",
		Example: "  cssc token\n  cssc token | ssh n2 cssc join 192.0.2.1 --token -",
		RunE: func(*cobra.Command, []string) error {
			invited, err := a.machine.Invitation()
			if err != nil {
				return err
			}
			secretarg.ProtectOutput(a.Out)

			return a.PrintResult(invited, "%s\n", secretarg.Show(invited.Command, "", a.TerminalOut))
		},
	}
}

// readToken reads the token from the place that the flags name, or else from a prompt.
func (a installer) readToken(ctx context.Context, flags joinFlags) (token.Token, error) {
	text := flags.token
	err := error(nil)
	switch isStandardInput := flags.token == "-" || flags.tokenFile == "-"; {
	case !flags.hasToken, isStandardInput && a.TerminalIn:
		a.PrintErrorf("Token (cssc token prints it on a member): ")
		text, err = a.readSecret(ctx)
		a.PrintErrorf("\n")
	case isStandardInput:
		defer cli.BeginWait(ctx, "the token on standard input").End()
		text, err = cli.UntilDone(ctx, func() (string, error) { return readTokenText(a.In) })
	case flags.tokenFile != "":
		text, err = cli.UntilDone(ctx, func() (string, error) { return readTokenFile(flags.tokenFile) })
	}
	if ctx.Err() != nil {
		return token.Token{}, cli.Fail(cli.Interrupted, errors.New("join: nothing was done: no token"))
	}
	var parsed token.Token
	if err == nil {
		parsed, err = token.Parse(text)
	}
	switch {
	case errors.Is(err, token.ErrVersion):
		return parsed, cli.Usagef("join: %w", err).WithHints("install the version of the members here; they show it with: cssc version")
	case err != nil:
		return parsed, cli.Usagef("join: %w", err).WithHints(setup.TokenHint)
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
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(in), maxTokenInput+1))
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	if len(data) > maxTokenInput {
		return "", fmt.Errorf("read the token: the input is larger than %d bytes", maxTokenInput)
	}

	return string(data), nil
}

// readSecret reads a line from the terminal without echo. It turns the echo on again if a signal ends ctx.
func readSecret(ctx context.Context) (string, error) {
	terminal := int(os.Stdin.Fd())
	before, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(terminal, before) }()
	line, err := cli.UntilDone(ctx, func() ([]byte, error) { return term.ReadPassword(terminal) })

	return string(line), err
}
