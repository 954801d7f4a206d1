package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
)

// settings holds the command-line flags.
type settings struct {
	configDir, stateDir, runDir, bus string

	version, leave, downgrade bool
}

// parse reads the command line. For --help it also prints the usage; the caller prints errors.
func parse(args []string, usage io.Writer) (settings, error) {
	var s settings
	flags := flag.NewFlagSet("cssc-agent", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&s.configDir, "config-dir", "/etc/cssc", "directory with cssc.toml and conf.d")
	flags.StringVar(&s.stateDir, "state-dir", "/var/lib/cssc", "directory for persistent state")
	flags.StringVar(&s.runDir, "run-dir", "/run/cssc", "directory for runtime state")
	flags.StringVar(&s.bus, "bus", "", "address of the message bus (default: the system bus)")
	flags.BoolVar(&s.version, "version", false, "print the version and exit")
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprint(usage, "Usage: cssc-agent [flags]            run the sequences of this node\n"+
			"       cssc-agent [flags] leave      call the shutdown callbacks while systemd stops the node\n"+
			"       cssc-agent [flags] downgrade  prepare the state of this node for version 0.2\n\nFlags:\n")
		flags.SetOutput(usage)
		flags.PrintDefaults()
	}
	if err != nil {
		return s, err
	}
	switch rest := flags.Args(); {
	case len(rest) == 0:
	case len(rest) == 1 && rest[0] == "leave":
		s.leave = true
	case len(rest) == 1 && rest[0] == "downgrade":
		s.downgrade = true
	default:
		return s, fmt.Errorf("unknown argument %q, the commands are \"leave\" and \"downgrade\"", rest[len(rest)-1])
	}

	return s, nil
}
