package main

import (
	"os"
	"strconv"
	"strings"
)

// load is the CPU time of the machine at the start of a measurement.
type load struct{ idle, total float64 }

// startLoad reads the kernel's counters. The result is zero if there are none.
func startLoad() load {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return load{}
	}
	line, _, _ := strings.Cut(string(text), "\n")
	var l load
	for i, field := range strings.Fields(line) {
		ticks, err := strconv.ParseFloat(field, 64)
		if err != nil {
			continue // the name of the line
		}
		l.total += ticks
		if i == 4 || i == 5 { // idle, and waiting for a disk
			l.idle += ticks
		}
	}

	return l
}

// busy returns the share of CPU time that was used since then, in percent.
func (l load) busy() float64 {
	now := startLoad()
	if now.total <= l.total {
		return 0
	}

	return 100 * (1 - (now.idle-l.idle)/(now.total-l.total))
}
