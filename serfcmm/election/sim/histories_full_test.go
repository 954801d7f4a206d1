//go:build integration

package sim_test

// histories is the number of histories in CI. "make trials" runs more.
const histories = 20_000
