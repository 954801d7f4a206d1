package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// buildWorkTree is buildCommit for the sources as they are. The tests of each folder are a process of their own, and share the result.
func buildWorkTree(name string, build func(source, into string) []string) (string, error) {
	top, err := Repository()
	if err != nil {
		return "", err
	}
	results, err := ownResults()
	if err != nil {
		return "", err
	}
	ctx := context.Background()

	return makeOnce(ctx, filepath.Join(results.Name(), name), func(into string) error {
		argv := build(top, into)

		return command(ctx, argv[0], argv[1:]...)
	})
}

// ownResults returns the folder for what is built from the sources that this process has found at the first call.
//
//nolint:gochecknoglobals // the folder stays open, and thus in use, until the process ends
var ownResults = sync.OnceValues(func() (*os.File, error) {
	top, err := Repository()
	if err != nil {
		return nil, err
	}
	version, err := exec.CommandContext(context.Background(), filepath.Join(top, "contrib/packages/version.sh")).Output()
	if err != nil {
		return nil, fmt.Errorf("version of the sources: %w", err)
	}
	name, err := hashSources(os.DirFS(top), string(version)+runtime.Version())
	if err != nil {
		return nil, err
	}

	// The underscore hides the installed Go examples from "./...".
	return useResults(filepath.Join(top, "build", "_lab"), name)
})

// hashSources returns a name that changes with the version and with each file from which programs and packages are built.
func hashSources(top fs.FS, version string) (string, error) {
	hash := sha256.New()
	_, _ = fmt.Fprintf(hash, "%q", version)
	err := fs.WalkDir(top, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case entry.IsDir() && (slices.Contains([]string{"build", "integration/behavior", "integration/compare"}, path) ||
			strings.HasPrefix(entry.Name(), ".") || entry.Name() == "__pycache__"):
			return fs.SkipDir
		case !entry.Type().IsRegular() || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		info, infoErr := entry.Info()
		text, err := fs.ReadFile(top, path)
		if err = errors.Join(infoErr, err); err == nil {
			_, _ = fmt.Fprintf(hash, "%q %v %x", path, info.Mode(), sha256.Sum256(text))
		}

		return err
	})

	return hex.EncodeToString(hash.Sum(nil)[:8]), err
}

// useResults creates the named folder, which is in use until the caller closes it, and removes the others that are not in use.
func useResults(parent, name string) (*os.File, error) {
	unlock, err := lock(context.Background(), parent+".lock")
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err = os.MkdirAll(filepath.Join(parent, name), 0o755); err != nil {
		return nil, err
	}
	folder, err := os.Open(filepath.Join(parent, name))
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(folder.Fd()), syscall.LOCK_SH); err == nil {
		err = removeUnused(parent)
	}
	if err != nil {
		return nil, errors.Join(err, folder.Close())
	}

	return folder, nil
}

func removeUnused(parent string) error {
	entries, err := os.ReadDir(parent)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		folder, err := os.Open(filepath.Join(parent, entry.Name()))
		if err != nil {
			return err
		}
		if syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
			err = os.RemoveAll(folder.Name())
		}
		if err = errors.Join(err, folder.Close()); err != nil {
			return err
		}
	}

	return nil
}
