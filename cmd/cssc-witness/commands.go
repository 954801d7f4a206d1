package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/witness"
)

// maxTokenInput limits the token on the standard input.
const maxTokenInput = 4 << 10

// add stores a token. The vote of a cluster that is known already stays.
func add(s settings, in io.Reader, out, prompt io.Writer) error {
	if s.token == secretarg.StandardInput && secretarg.IsTerminal(in) {
		s.token = secretarg.Ask(prompt)
	} else if s.token == secretarg.StandardInput {
		text, err := io.ReadAll(io.LimitReader(in, maxTokenInput))
		if err != nil {
			return fmt.Errorf("read the token: %w", err)
		}
		s.token = string(text)
	}
	token, err := witness.ParseToken(s.token)
	if err != nil {
		return fmt.Errorf("%w; print the whole command again, on a node: cssc witness token", err)
	}
	dir, err := openDir(s.dir, true)
	if err == nil {
		err = dir.addToken(token)
	}
	if err != nil {
		return withAdvice(err, s.dir)
	}
	next := "check on a node: cssc status"
	if !dir.isServed() {
		next = "it gets its vote while this runs: cssc-witness serve --state " + s.dir
	}
	_, err = fmt.Fprintf(out, "%s is added; %s\n", label(token), next)

	return err
}

// label names a cluster for people.
func label(token witness.Token) string {
	return "cluster " + plaintext.Line(token.Cluster) + " (" + token.ID + ")"
}

func withAdvice(err error, dir string) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; run this as the owner of %s, or name another directory: --state DIR", err, dir)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w; name the directory of the witness: --state DIR", err)
	default:
		return fmt.Errorf("%w; make sure that %s is a writable directory with free space", err, dir)
	}
}

// list shows what is on the disk, so it needs no running witness.
func list(s settings, out io.Writer) error {
	dir, tokens, err := readDir(s.dir)
	if err != nil {
		return withAdvice(err, s.dir)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(table, "CLUSTER\tID\tMASTER\tTERM\tLAST CONTACT")
	for _, token := range tokens {
		name := plaintext.Line(token.Cluster)
		listVote(table, dir, name, token.ID, "")
		for _, group := range dir.groups(token.ID) {
			listVote(table, dir, name+"/"+group, token.ID, group)
		}
	}

	return table.Flush()
}

func listVote(table io.Writer, dir stateDir, name, id, group string) {
	master := "-"
	term := "-"
	contact := "never"
	if saved, _ := dir.loadVote(id, group); saved != nil {
		master = cmp.Or(string(saved.State.Master.Node), "-")
		term = strconv.FormatUint(uint64(saved.State.Record.Term), 10)
	}
	if info, err := os.Stat(dir.votePath(id, group)); err == nil {
		contact = info.ModTime().Format(time.DateTime)
	}
	_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", name, id, plaintext.Line(master), term, contact)
}

// remove deletes the token and the votes of a cluster.
func remove(s settings, out io.Writer) error {
	dir, tokens, err := readDir(s.dir)
	if err != nil {
		return withAdvice(err, s.dir)
	}
	tokens = lists.Filter(tokens, func(token witness.Token) bool { return token.ID == s.cluster || token.Cluster == s.cluster })
	ids := lists.Map(tokens, func(token witness.Token) string { return token.ID })
	switch {
	case len(ids) == 0:
		return fmt.Errorf("no cluster has that name or ID; see: cssc-witness list --state %s", s.dir)
	case len(ids) > 1:
		return fmt.Errorf("%d clusters are named %s; give one of their IDs: %s", len(ids), s.cluster, strings.Join(ids, ", "))
	}
	if err := dir.remove(ids[0]); err != nil {
		return withAdvice(err, s.dir)
	}
	_, err = fmt.Fprintf(out, "%s is removed; if it still lists this witness, run on a node: cssc witness remove\n", label(tokens[0]))

	return err
}
