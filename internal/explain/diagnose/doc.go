// Package diagnose derives from a status what needs an operator, and why a node or a unit is in its state.
//
// It is the only source of these findings. The agent publishes [Attention] in the status, on D-Bus and as metrics, where
// Cockpit reads it. cssc status, watch, explain and doctor call the same functions.
//
// The package is pure: equal inputs give equal results. It decides by fields and kinds, never by texts. Results contain texts
// of other processes unchanged, so the caller must remove control characters before printing.
package diagnose
