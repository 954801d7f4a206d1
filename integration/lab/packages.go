package lab

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"runtime"
)

// Two versions of the packages, built from the same sources.
const (
	OlderVersion = "1.0.0"
	NewerVersion = "1.1.0"
)

// DistVersion is that of the packages that "make dist" builds from the archive of the sources.
const DistVersion = "1.2.0"

// Kinds of packages. contrib/packages has a script for each.
const (
	Deb = "deb"
	RPM = "rpm"
)

// PackageVersion returns the version of the packages of a released commit, as its own Makefile names them. Any other text is
// returned as it is.
func PackageVersion(commit string) string {
	return cmp.Or(map[string]string{
		FirstRelease: "0.0~20261127.085908.e0a7443",
		SixthRelease: "0.6.0~20270103.144507.g9a996ca",
		LastRelease:  "0.7.0~20270104.214835.g9521017",
	}[commit], commit)
}

// Packages builds the packages of the kind and version, once for all processes with the same sources, and returns their folder in
// build/, which has no others. The version may be a released commit, whose packages are kept in the cache.
func Packages(kind, version string) (string, error) {
	build := func(source, into string) []string {
		if version == DistVersion {
			return []string{filepath.Join(source, "contrib/packages/dist.sh"), version, into, runtime.GOARCH}
		}
		// dpkg-deb's default, xz, takes longer than the rest of the build, and slows every installation.
		return []string{
			"env", "DPKG_DEB_COMPRESSOR_TYPE=gzip", "DPKG_DEB_COMPRESSOR_LEVEL=1",
			filepath.Join(source, "contrib", "packages", kind+".sh"), PackageVersion(version), into,
		}
	}
	if PackageVersion(version) != version {
		return buildCommit(version, kind, build)
	}

	return buildWorkTree(kind+"-"+version, build)
}

// CopyPackages copies the named Debian packages of the version into the node, and returns the command that installs them.
func (n *Node) CopyPackages(t TB, version string, names ...string) []string {
	t.Helper()
	folder, err := Packages(Deb, version)
	if err != nil {
		t.Fatalf("build packages %s: %v", version, err)
	}
	argv := n.Apt("install", "--allow-downgrades")
	for _, name := range names {
		files, _ := filepath.Glob(filepath.Join(folder, name+"_*.deb"))
		if len(files) != 1 {
			t.Fatalf("packages %s: %q is in %d files, want one", version, name, len(files))
		}
		argv = append(argv, "/var/tmp/"+filepath.Base(files[0]))
		n.Copy(t, files[0], argv[len(argv)-1])
	}

	return argv
}

// InstallPackages installs, upgrades or downgrades the named Debian packages to the version with apt. If the
// node is off, they are installed in its root folder, as in an image.
func (n *Node) InstallPackages(t TB, version string, names ...string) {
	t.Helper()
	argv := n.CopyPackages(t, version, names...)
	for _, path := range argv[len(argv)-len(names):] {
		defer func() { _ = os.Remove(n.path(path)) }()
	}
	if n.Running() {
		n.Run(t, argv...)
	} else if err := command(context.Background(), "chroot", append([]string{n.Root()}, argv...)...); err != nil {
		t.Fatalf("install packages into node %s: %v", n.Name, err)
	}
}

// Apt returns a command line of apt-get that needs no input and no network.
func (*Node) Apt(command string, args ...string) []string {
	return append([]string{
		"env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-y", "-q", "--no-install-recommends", "-o", "APT::Sandbox::User=root", command,
	}, args...)
}
