// Package systemctl reads the output of systemctl.
package systemctl

import "strings"

// Unit has the properties of one unit. Those that the command did not ask for are empty.
type Unit struct {
	ID          string
	ActiveState string
	MainPID     string // "0" if it has no process
	ControlPID  string // of a command before or after the main process, or "0"
}

// ParseShow reads the output of `systemctl show`, which must include the property Id. Lines may end as in a terminal.
func ParseShow(output string) []Unit {
	var all []Unit
	for block := range strings.SplitSeq(strings.ReplaceAll(output, "\r", ""), "\n\n") {
		if unit := parseUnit(block); unit.ID != "" {
			all = append(all, unit)
		}
	}
	return all
}

func parseUnit(block string) Unit {
	var unit Unit
	for line := range strings.Lines(block) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch name {
		case "Id":
			unit.ID = value
		case "ActiveState":
			unit.ActiveState = value
		case "MainPID":
			unit.MainPID = value
		case "ControlPID":
			unit.ControlPID = value
		}
	}
	return unit
}
