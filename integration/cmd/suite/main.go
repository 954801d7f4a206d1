// Command suite runs the stages of "make test" and "make test-all". It shows which stage runs and how long each took, and ends a
// failure with the command that repeats it. The Makefile gives it the flags of the compiler, so start it by make.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	var c choice
	flag.BoolVar(&c.all, "all", false, "also run what is too long for each commit")
	flag.BoolVar(&c.linters, "linters", false, "also run the linters and type checkers")
	flag.StringVar(&c.stage, "stage", "", "run only this stage")
	flag.StringVar(&c.pkg, "package", "", "run only this package of the stage")
	flag.StringVar(&c.test, "test", "", "run only this test of the stage")
	flag.Parse()
	chosen, err := choose(os.DirFS("."), c)
	if err != nil {
		fmt.Fprintln(os.Stderr, "make test:", err)
		os.Exit(2)
	}
	// The stages have process groups of their own, so they would outlive a signal that ends only this program.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	hasPassed := newRunner(os.Stdout).run(ctx, chosen)
	if stop(); !hasPassed {
		os.Exit(1)
	}
}
