package main

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
)

// openData opens a file or directory on the server's disk, so that a read leaves its access time alone. That write would wait for a
// dead disk even if the content is cached. This program could then not exit, and its unit would keep the role on this node.
func openData(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOATIME, 0)
	if errors.Is(err, syscall.EPERM) { // only the owner of the file and root may ask for that
		return os.Open(path)
	}

	return file, err
}

// listData is os.ReadDir with openData.
func listData(path string) ([]os.DirEntry, error) {
	directory, err := openData(path + "/") // the open of a FIFO would wait
	if err != nil {
		return nil, err
	}
	entries, err := directory.ReadDir(-1)
	slices.SortFunc(entries, func(a, b os.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })

	return entries, errors.Join(err, directory.Close())
}

// openFile opens a file of the data directory as its owner.
func (i *installation) openFile(name string) (*os.File, error) {
	return asOwner(&i.owner, func() (*os.File, error) { return openData(i.path(name)) })
}

// readFile returns a file of the data directory, or nothing.
func (i *installation) readFile(name string) []byte {
	file, err := i.openFile(name)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()
	text, _ := io.ReadAll(file)

	return text
}
