package units

import "strings"

// halt is a condition that is never true. It leaves the commands that stop the unit as they are.
const halt = "\n[Unit]\n# devctl has halted this unit.\nConditionPathExists=!/\n"

// Halt returns the text of a unit that stops at its next restart, and then never starts, not even at boot.
func Halt(text string) string { return text + halt }

// IsHalted reports whether the text of a unit comes from Halt.
func IsHalted(text string) bool { return strings.HasSuffix(text, halt) }
