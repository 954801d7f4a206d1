package main

import (
	"os"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func main() {
	os.Exit(run(os.Args[1:], cli.New()))
}

func run(args []string, a *cli.App) int { return a.Run(rootCommand(a), args) }
