package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/linux/fileid"
)

// TestFilesOfEachReleaseOpenWhole reads what integration/cmd/stored has recorded.
func TestFilesOfEachReleaseOpenWhole(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0.4", "0.5", "0.6", "0.7"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			root := unpackWitness(t, release)
			dir, tokens, err := readDir(root + "/var/lib/private/cssc-witness")
			if err != nil || len(tokens) != 1 || tokens[0].Cluster != "lab" || !tokens[0].IsValid() {
				t.Fatalf("the tokens are %+v, %v; want that of the cluster lab", tokens, err)
			}
			makeOriginal(t, dir.votePath(tokens[0].ID, ""))
			saved, err := dir.loadVote(tokens[0].ID, "")
			if err != nil {
				t.Fatal(err)
			}
			want, _ := os.ReadFile(root + "/reported/master")
			if got := fmt.Sprintln(saved.State.Master.Node, uint64(saved.State.Term)); got != string(want) {
				t.Errorf("master and term are %q, want %q", got, want)
			}
			if len(saved.State.Record.Voters) != 3 || len(saved.Data) == 0 || saved.Saves == 0 {
				t.Errorf("the vote is %+v; want three voters and the cluster state", saved)
			}
		})
	}
}

func unpackWitness(t *testing.T, release string) string {
	t.Helper()
	archive, err := zip.OpenReader("../../internal/upgrade/testdata/" + release + ".zip")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	if err := errors.Join(os.CopyFS(folder, archive), archive.Close()); err != nil {
		t.Fatal(err)
	}

	return folder + "/witness"
}

// makeOriginal gives a vote the identity of its unpacked file, because the witness discards a copy. It changes no other byte of the record.
func makeOriginal(t *testing.T, path string) {
	t.Helper()
	var stored struct{ File string }
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sum, body, _ := bytes.Cut(text, []byte{'\n'})
	if err := json.Unmarshal(body, &stored); err != nil || !bytes.Equal(sum, checksum(body)) {
		t.Fatalf("%s is damaged: %v", path, err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	identity, err := fileid.Of(file)
	body = []byte(strings.Replace(string(body), stored.File, identity, 1))
	if err := errors.Join(err, file.Close(), os.WriteFile(path, fmt.Appendf(nil, "%s\n%s", checksum(body), body), 0o600)); err != nil {
		t.Fatal(err)
	}
}
