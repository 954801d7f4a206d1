package lab

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// ConsoleTime is the layout of the host's time with which each line of a console begins.
const ConsoleTime = "15:04:05.000"

// Console returns the messages of the kernel and the journal from all boots. Unlike the journal's files, it loses none in a power cut.
func (v *VM) Console() []string {
	text, _ := os.ReadFile(v.file("console")) // missing before the first line

	return slices.Collect(strings.Lines(string(text)))
}

// consoleLog appends the lines of a serial port to a file.
type consoleLog struct {
	path, name string
	line       []byte
}

// Write keeps an incomplete line for the next call.
func (c *consoleLog) Write(text []byte) (int, error) {
	for _, character := range text {
		if character != '\r' {
			c.line = append(c.line, character)
		}
		if character != '\n' {
			continue
		}
		file, err := os.OpenFile(c.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
		if err != nil {
			return 0, err
		}
		_, err = fmt.Fprintf(file, "%s %s %s", time.Now().Format(ConsoleTime), c.name, c.line)
		if err = errors.Join(err, file.Close()); err != nil {
			return 0, err
		}
		c.line = c.line[:0]
	}

	return len(text), nil
}
