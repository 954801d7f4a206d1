package hooks

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"
)

const (
	// maxLines bounds the lines of one command in outputWindow, and maxLine their length. journald would otherwise suppress all
	// messages of the service.
	maxLines     = 1000
	maxLine      = 4 << 10
	outputWindow = time.Minute
	// dropSize and dropInterval slow a command down whose output is dropped, so that it cannot occupy a processor.
	dropSize     = 64 << 10
	dropInterval = 10 * time.Millisecond
	// drainTimeout bounds the wait for the last output, because a process that the command has left behind keeps the pipe open.
	drainTimeout = 100 * time.Millisecond
)

// copyOutput copies the output of a command until all of its processes have ended, and drops what exceeds the limits.
func copyOutput(to io.Writer, from io.Reader, hook string) {
	reader := bufio.NewReaderSize(from, maxLine)
	for lines, end := 0, time.Now().Add(outputWindow); ; lines++ {
		line, err := reader.ReadSlice('\n')
		if time.Now().After(end) {
			lines = 0
			end = time.Now().Add(outputWindow)
		}
		switch {
		case len(line) == 0:
		case lines >= maxLines:
			_, _ = fmt.Fprintf(to, "<4>hook %s: more than %d lines of output in a minute; the rest is dropped\n", hook, maxLines)
			dropUntil(reader, end)
		case err != nil:
			_, _ = fmt.Fprintf(to, "%s\n", line)
		default:
			_, _ = to.Write(line)
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return
		}
	}
}

func dropUntil(from io.Reader, end time.Time) {
	for buffer := make([]byte, dropSize); time.Now().Before(end); <-time.After(dropInterval) {
		if _, err := from.Read(buffer); err != nil {
			return
		}
	}
}
