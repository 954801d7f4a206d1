// Command stored records the files that a release stores, for the tests of internal/upgrade. As root:
//
//	go run ./integration/cmd/stored COMMIT internal/upgrade/testdata/0.8.zip
//
// Three nodes of that release get a new configuration, change their master, lock n3, and save an in-sync set and a checkpoint, as far as
// the release can. A pair gets a witness, if the release has one. The archive has a folder for each machine, with its files under their
// paths. The folder "reported" in there has what the release has said about that machine, so the tests need no help from today's code.
package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/integration/lab"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: stored COMMIT ARCHIVE.zip")
		os.Exit(2)
	}
	os.Exit(lab.Main(func(ctx context.Context, t lab.TB) {
		if err := record(ctx, t, os.Args[1], os.Args[2]); err != nil {
			t.Fatalf("record the files of %s: %v", os.Args[1], err)
		}
	}))
}

func record(ctx context.Context, t lab.TB, commit, archive string) error {
	tree, err := lab.CommitTree(commit)
	if err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "cssc-stored")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	r := &release{t: t, tree: tree, into: folder}
	r.recordCluster(ctx)
	if _, err := os.Stat(filepath.Join(tree, "usr/bin/cssc-witness")); err == nil {
		r.recordWitness(ctx)
	}

	return pack(os.DirFS(folder), archive)
}

func pack(files fs.FS, path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	archive := zip.NewWriter(file)

	return errors.Join(archive.AddFS(files), archive.Close(), file.Close())
}
