// Package upgrade converts what earlier releases have stored into today's form. No other code knows an old format.
//
// The functions are pure, and each file covers one format. A field that is only optional needs none. The folder testdata has the files
// that each release has really stored, and the test opens them all.
package upgrade
