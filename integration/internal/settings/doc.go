// Package settings has valid values for each key of the configuration. The random sequences draw from them.
package settings
