package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/fence"
)

// storedCIB is Pacemaker's copy on disk.
const storedCIB = "/var/lib/pacemaker/cib/cib.xml"

func importPacemakerCommand(a *cli.App) *cobra.Command {
	var (
		secretsDir string
		showsAll   bool
	)
	cmd := &cobra.Command{
		Use:   "pacemaker [FILE]",
		Short: "Translate the CIB of Pacemaker",
		Long: "Print a cssc.toml for a CIB in XML, and on standard error what differs and what is lost. " +
			"The default is the CIB of the Pacemaker on this machine. The exit status is 6 if something is lost.",
		Example: "  cssc import pacemaker >cluster.toml\n  cssc import pacemaker cib.xml --secrets " + pacemaker.SecretsDir + " >cluster.toml",

		ValidArgsFunction: cli.CompleteFirst(cobra.FixedCompletions([]string{"xml"}, cobra.ShellCompDirectiveFilterFileExt)),
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := translatePacemaker(cmd.Context(), a, args, secretsDir)
			if err != nil {
				return err
			}
			if err := writeSecrets(result.Secrets); err != nil {
				return cli.Fail(cli.Failed, err)
			}
			result.Findings = append(result.Findings, agentFindings(cmd.Context(), a, result.Text)...)

			return printImport(a, result, showsAll)
		},
	}
	addAllFlag(cmd, &showsAll)
	cmd.Flags().StringVar(&secretsDir, "secrets", "", "write passwords into files with mode 0600 in `DIR`; without it they are lost")
	_ = cmd.MarkFlagDirname("secrets") // fails only for an unknown flag

	return cmd
}

// translatePacemaker translates a file, or without one the CIB of this machine. It writes nothing.
func translatePacemaker(ctx context.Context, a *cli.App, files []string, secretsDir string) (importer.Result, error) {
	ctx, cancel := a.Limited(ctx, cli.CallTimeout)
	defer cancel()

	return translate(ctx, a, func(base importer.Base) (_ importer.Result, err error) {
		agent, _ := os.ReadFile(pacemaker.AddressAgentFile) // without it, the verdict names the guess
		options := pacemaker.Options{Base: base, AddressAgent: string(agent)}
		if secretsDir != "" {
			if options.SecretsDir, err = filepath.Abs(secretsDir); err != nil {
				return importer.Result{}, err
			}
		}
		path := storedCIB
		advice := "; Pacemaker does not answer either, so run this as root on one of its nodes, or name a FILE"
		if len(files) > 0 {
			path = files[0]
			advice = ""
		} else if live, err := exec.CommandContext(ctx, "cibadmin", "--query", "--scope", "configuration").Output(); err == nil {
			options.Promoted, options.Master = observeRoles(ctx, a)

			return pacemaker.Translate("CIB", bytes.NewReader(live), options)
		}
		file, err := os.Open(path)
		if err != nil {
			return importer.Result{}, fmt.Errorf("%w%s", err, advice)
		}
		defer func() { _ = file.Close() }()

		return pacemaker.Translate(path, file, options)
	})
}

// observeRoles returns the promoted primitives with their nodes, and the master of cssc. The verdict says what is missing.
func observeRoles(ctx context.Context, a *cli.App) (promoted map[string]string, master string) {
	if status, err := pacemakerStatus(ctx, a); err == nil {
		promoted = promotedNodes(status)
	}
	if len(promoted) > 0 {
		if status, err := a.Status(ctx); err == nil {
			master = string(status.Master)
		}
	}

	return promoted, master
}

// pacemakerStatus returns the XML of crm_mon, whose option has changed with Pacemaker 2.0.3.
func pacemakerStatus(ctx context.Context, a *cli.App) ([]byte, error) {
	ctx, cancel := a.Limited(ctx, cli.CallTimeout)
	defer cancel()
	status, err := exec.CommandContext(ctx, "crm_mon", "--output-as=xml").Output()
	if err != nil {
		status, err = exec.CommandContext(ctx, "crm_mon", "--as-xml").Output()
	}
	if err != nil {
		return nil, fmt.Errorf("crm_mon: %w", err)
	}

	return status, nil
}

// agentFindings returns what cssc verify would refuse on this machine. Pacemaker ignores a parameter that an agent does not know.
func agentFindings(ctx context.Context, a *cli.App, text string) []importer.Finding {
	ctx, cancel := a.Limited(ctx, cli.CallTimeout)
	defer cancel()
	loaded, err := config.Check(names.ConfigDir, text)
	if err != nil {
		return nil // conf.d contradicts a stand-alone translation; cssc verify FILE checks the agents too
	}
	ofResources, _ := resource.Verify(ctx, resource.Root, loaded.Merged())
	ofFences, _ := fence.Verify(ctx, loaded, false)

	return lists.Map(slices.Concat(ofResources, ofFences), func(problem config.Problem) importer.Finding {
		return importer.Finding{Kind: importer.Todo, Text: "cssc verify refuses this here: " + problem.String()}
	})
}

// writeSecrets creates the files for their owner alone. It replaces none that has another content.
func writeSecrets(secrets []importer.Secret) error {
	for _, secret := range secrets {
		old, err := os.ReadFile(secret.Path)
		switch {
		case err == nil && string(old) != secret.Text:
			return fmt.Errorf("%s exists with other secrets; remove it, or choose another directory with --secrets", secret.Path)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("write the secrets: %w", err)
		}
	}
	options := atomicfile.Options{Mode: 0o600, DirectoryMode: 0o700, IsShared: true, Durability: atomicfile.Durable}
	for _, secret := range secrets {
		if err := atomicfile.Write(secret.Path, []byte(secret.Text), options); err != nil {
			return fmt.Errorf("write the secrets: %w", err)
		}
	}

	return nil
}
