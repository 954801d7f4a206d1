package main

import (
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

// maxAuthorityFile bounds the bytes that are read of a file with certificates.
const maxAuthorityFile = 16 << 20

// fileVersion identifies a file and its content.
type fileVersion struct {
	device, inode uint64
	size          int64
	changedAt     syscall.Timespec
}

// systemAuthorities holds the certificate authorities of the system, which crypto/x509 would read once per process. All checks
// share it, because parsing them takes milliseconds. It is safe for concurrent use.
type systemAuthorities struct {
	mutex sync.Mutex
	files map[fileVersion]string
	pool  *x509.CertPool
}

// current returns the authorities, and parses them again if a file has changed.
func (a *systemAuthorities) current() *x509.CertPool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	files := regularFiles(systemAuthorityFiles())
	if a.pool == nil || !maps.Equal(files, a.files) {
		a.files = files
		a.pool = x509.NewCertPool()
		for version, path := range files {
			text, err := readAuthorityFile(path)
			if err != nil {
				delete(files, version) // the next attempt reads it again
			}
			a.pool.AppendCertsFromPEM(text)
		}
	}

	return a.pool
}

// fileAuthorities reads a ca_file.
func fileAuthorities(path string) (*x509.CertPool, error) {
	text, err := readAuthorityFile(path)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(textfile.Decode(text))) {
		return nil, fmt.Errorf("ca_file %s contains no certificate in PEM format", path)
	}

	return pool, nil
}

// systemAuthorityFiles returns the distribution's bundle, and the entries of the directories with certificates.
func systemAuthorityFiles() (paths []string) {
	bundles := []string{
		"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/pki/tls/cacert.pem",
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem",
	}
	if path := os.Getenv("SSL_CERT_FILE"); path != "" {
		bundles = []string{path}
	}
	if bundle, exists := lists.Find(bundles, func(path string) bool { _, err := os.Stat(path); return err == nil }); exists {
		paths = append(paths, bundle)
	}
	dirs := filepath.SplitList(os.Getenv("SSL_CERT_DIR"))
	if len(dirs) == 0 {
		dirs = []string{"/etc/ssl/certs", "/etc/pki/tls/certs"}
	}
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir) // each distribution has only some of them
		for _, entry := range entries {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}

	return paths
}

// regularFiles returns one path for each regular file. Most entries of a directory with certificates are links.
func regularFiles(paths []string) map[fileVersion]string {
	files := make(map[fileVersion]string, len(paths))
	for _, path := range paths {
		var status syscall.Stat_t
		if syscall.Stat(path, &status) == nil && status.Mode&syscall.S_IFMT == syscall.S_IFREG {
			files[fileVersion{status.Dev, status.Ino, status.Size, status.Ctim}] = path
		}
	}

	return files
}

// readAuthorityFile returns nothing for a file that is not regular.
func readAuthorityFile(path string) ([]byte, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, err
	}

	return io.ReadAll(io.LimitReader(file, maxAuthorityFile))
}
