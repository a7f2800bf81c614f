// Package console types the commands of a page into a shell, as a reader would, and compares what they print
// with the page.
package console

import "strings"

// Interrupt is the command for Ctrl-C.
const Interrupt = "^C"

// Broken takes the place of the terminal in a block that shows a test failing after a reader has changed the code.
const Broken = "broken"

// Step is a command on a page and its expected output.
type Step struct {
	Terminal string // "1" or "3", where a program keeps running; "" is terminal 2
	Line     int    // in the page
	Command  string // "" to wait for more output
	Want     []string
}

// Steps returns the steps in a block of commands and output.
func Steps(terminal string, firstLine int, lines []string) (steps []Step) {
	for i, line := range lines {
		command, typed := strings.CutPrefix(line, "$ ")
		if line == Interrupt {
			command, typed = Interrupt, true
		}
		switch last := len(steps) - 1; {
		case typed:
			steps = append(steps, Step{Terminal: terminal, Line: firstLine + i, Command: command})
		case i == 0:
			steps = append(steps, Step{Terminal: terminal, Line: firstLine, Want: []string{line}})
		default:
			steps[last].Want = append(steps[last].Want, line)
		}
	}
	return steps
}
