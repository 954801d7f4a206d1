package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/replicated"
)

// token is what a standby needs to know about the database.
type token struct {
	shared

	Password string `json:"k"`
}

func (t *token) encode() (string, error) { return replicated.EncodeToken(t) }

func decodeToken(text string) (token, error) {
	var t token
	if !replicated.DecodeToken(text, &t) || t.Password == "" {
		return t, errors.New("the token is incomplete or not one of cssc-postgresql; on a node that is set up, run: cssc-postgresql token")
	}

	return t, t.check()
}

func tokenCommand() *cobra.Command {
	return &cobra.Command{
		Use: "token", Short: "Print the token for a new standby", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			c, password, err := loadConfig()
			if err != nil {
				return err
			}
			text, err := (&token{c.shared, password}).encode()
			replicated.Say(command, "%s", text)

			return err
		},
	}
}
