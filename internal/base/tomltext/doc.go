// Package tomltext finds the positions of the keys in a TOML text, and edits its arrays of tables in place.
//
// BurntSushi/toml decides what a text means, but it reports positions only for its own errors, and writes neither comments nor the
// original order. [Scan] supplies the positions. [Document] uses them to change only the lines of one entry, and parses every result
// to confirm that nothing else has changed.
package tomltext
