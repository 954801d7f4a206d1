package behavior

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/integration/lab"
)

const journalFile = "journal.json"

// keepRecords saves what cssc says at the end, and what the agents have logged since the event.
func (w *watcher) keepRecords(ctx context.Context) {
	w.keepExplanation(ctx, "explain.txt", w.Member(w.t, w.seen.master()))
	if w.seen.master() != w.first.Name {
		w.keepExplanation(ctx, "explain-on-old-master.txt", w.first)
	}
	var entries []byte
	for _, node := range w.Nodes() {
		since := fmt.Sprintf("--since=@%.3f", float64(w.beganAt.UnixMilli())/1000)
		entries = append(entries, node.Journal(w.t, "-o", "json", since, "_SYSTEMD_UNIT=cssc-agent.service")...)
	}
	if err := os.WriteFile(filepath.Join(w.folder, journalFile), entries, 0o644); err != nil {
		w.t.Fatalf("keep the journal: %v", err)
	}
}

func (w *watcher) keepExplanation(ctx context.Context, name string, node *lab.Node) {
	args := []string{"explain"}
	if w.kind.hasGroup() {
		args = append(args, "--group", ownGroup)
	}
	output, _ := ask(ctx, node, args...)
	if err := os.WriteFile(filepath.Join(w.folder, name), []byte(output), 0o644); err != nil {
		w.logf("keep the explanation: %v", err)
	}
}

// Rules returns the values of the journal field CSSC_RULE in the records of a cell, each once.
func Rules(folder string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(folder, journalFile))
	if err != nil {
		return nil, err
	}
	var rules []string
	for entries := json.NewDecoder(bytes.NewReader(text)); ; {
		var entry struct {
			Rule string `json:"CSSC_RULE"`
		}
		if err = entries.Decode(&entry); errors.Is(err, io.EOF) {
			return rules, nil
		} else if err != nil {
			return nil, fmt.Errorf("journal in %s: %w", folder, err)
		}
		if entry.Rule != "" && !slices.Contains(rules, entry.Rule) {
			rules = append(rules, entry.Rule)
		}
	}
}
