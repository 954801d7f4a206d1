package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// token is the disk as the node that joins will see it.
type token struct {
	config
	link

	Node levels.NodeID `json:"t"`
	Size int64         `json:"s"`
}

func tokenCommand() *cobra.Command {
	return &cobra.Command{
		Use: "token NAME", Short: "Print the token with which the other node joins", Args: cobra.ExactArgs(1),
		RunE: withSession(func(ctx context.Context, s *session, args []string) error {
			c, err := loadConfig(args[0])
			if err != nil {
				return err
			}
			text, err := s.token(ctx, c)
			if err == nil {
				s.say("%s", text)
			}

			return err
		}),
	}
}

func (s *session) token(ctx context.Context, c config) (string, error) {
	r, err := loadResource(ctx, c.Name)
	if err != nil {
		return "", err
	}
	t := token{config: c, link: link{r.minor, r.remote, r.local, r.options["cram-hmac-alg"], r.options["shared-secret"]}, Node: c.Peer}
	t.Peer = s.status.Node
	if t.Size, err = deviceSize(r.minor); err != nil || t.Size == 0 {
		return "", errors.Join(fmt.Errorf("the disk %s is not attached; see: systemctl status %s", c.Name, shell.Quote(c.Name.unit())), err)
	}

	return replicated.EncodeToken(t)
}

func decodeToken(text string) (t token, err error) {
	if !replicated.DecodeToken(text, &t) || t.Size <= 0 || !t.Local.IsValid() || !t.Remote.IsValid() {
		return t, errors.New("the token is incomplete or not one of cssc-drbd; on the other node, run: cssc-drbd token NAME")
	}

	return t, t.check()
}

func deviceSize(minor int) (int64, error) {
	const sectorSize = 512
	text, err := os.ReadFile(rootDir + "/sys/block/drbd" + strconv.Itoa(minor) + "/size")
	if err != nil {
		return 0, err
	}
	sectors, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)

	return sectors * sectorSize, err
}
