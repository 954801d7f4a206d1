// Package settings has valid values for each key of the configuration. The random sequences draw from them, and the tests of packages
// offer them to the released versions.
package settings
