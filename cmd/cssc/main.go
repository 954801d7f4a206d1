package main

import (
	"os"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
)

func main() {
	secretarg.Hide("token", "check") // the URL of a check may have a password
	os.Exit(run(os.Args[1:], cli.New()))
}

func run(args []string, a *cli.App) int { return a.Run(rootCommand(a), args) }
