package units

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// readProcessTime returns the session of a process, and the clock ticks that it and its reaped children have used; see proc_pid_stat(5).
func readProcessTime(pid uint32) (session uint32, ticks uint64, ok bool) {
	const sessionField, firstTime, lastTime = 3, 11, 14 // counted from the state, which follows the name
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	if err != nil || len(fields) <= lastTime {
		return 0, 0, false
	}
	for _, field := range fields[firstTime : lastTime+1] {
		used, _ := strconv.ParseUint(field, 10, 64) // the kernel writes numbers
		ticks += used
	}
	id, err := strconv.ParseUint(fields[sessionField], 10, 32)

	return uint32(id), ticks, err == nil
}
