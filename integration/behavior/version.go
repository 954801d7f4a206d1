package behavior

import (
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/integration/lab"
)

// Current names the work tree.
const Current = "current"

// Version is the cssc that plays: a release or [Current], on a new cluster or on one that was set up with an earlier release.
type Version struct{ Release, UpgradedTo string }

// releases has the commit of each release that can play.
func releases() map[string]string {
	return map[string]string{"0.7": lab.LastRelease}
}

// String returns the name of its results, such as "0.7-to-current".
func (v Version) String() string {
	if v.UpgradedTo == "" {
		return v.Release
	}

	return v.Release + "-to-" + v.UpgradedTo
}

// Check returns an error unless the version can play.
func (v Version) Check() error {
	for _, name := range []string{v.Release, v.UpgradedTo} {
		if releases()[name] == "" && name != Current && name != "" {
			return fmt.Errorf("there is no release %q; choose 0.7 or %s", name, Current)
		}
	}
	if v.Release == "" || v.UpgradedTo != "" && v.UpgradedTo <= v.Release {
		return errors.New("an upgrade goes from a release to a later one, or to " + Current)
	}

	return nil
}

// install returns how the nodes get the release. Only an upgrade needs packages, whose installation takes longer than a boot.
func (v Version) install() (config lab.ClusterConfig, err error) {
	switch {
	case v.UpgradedTo != "":
		config.Packages = packagesOf(v.Release)
	case v.Release == Current:
		config.Tree, err = lab.InstallTree()
	default:
		config.Tree, err = lab.CommitTree(releases()[v.Release])
	}

	return config, err
}

func packagesOf(name string) string {
	if name == Current {
		return lab.NewerVersion
	}

	return releases()[name]
}

// build compiles all that the version needs.
func (v Version) build() error {
	_, err := v.install()
	if v.UpgradedTo != "" {
		for _, name := range []string{v.Release, v.UpgradedTo} {
			_, packagesErr := lab.Packages(lab.Deb, packagesOf(name))
			err = errors.Join(err, packagesErr)
		}
	}

	return err
}
