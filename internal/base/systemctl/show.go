// Package systemctl reads the output of systemctl.
package systemctl

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Unit has the properties of one unit. Those that the command did not ask for are empty.
type Unit struct {
	ID          string
	LoadState   string
	ActiveState string
	SubState    string
	FileState   string // enabled, disabled, static and so on
	Restarts    int    // automatic ones, since it was last started on request
	HasJob      bool
	MainPID     string // "0" if it has no process
	ControlPID  string // of a command before or after the main process, or "0"
}

// Exists reports whether systemd has found the unit's text, which may be invalid.
func (u Unit) Exists() bool { return u.LoadState != "not-found" && u.LoadState != "masked" }

// StartsAtBoot reports whether the unit is enabled.
func (u Unit) StartsAtBoot() bool { return u.FileState == "enabled" }

// States is the option of `systemctl show` for all properties except the processes.
const States = "--property=Id,LoadState,ActiveState,SubState,UnitFileState,NRestarts,Job"

// Runner runs a command, and returns its standard output.
type Runner func(ctx context.Context, argv ...string) (string, error)

// Show returns the States of units by the given names, which may be aliases.
func Show(ctx context.Context, run Runner, names []string) (map[string]Unit, error) {
	if len(names) == 0 {
		return nil, nil // systemctl would show the manager
	}
	output, err := run(ctx, append([]string{"systemctl", "show", States}, names...)...)
	if err != nil {
		return nil, fmt.Errorf("ask systemd for the state of units: %w", err)
	}
	shown := ParseShow(output)
	if len(shown) != len(names) {
		return nil, fmt.Errorf("ask systemd for the state of %s: it shows %d units", strings.Join(names, ", "), len(shown))
	}

	states := map[string]Unit{}
	for i, name := range names {
		states[name] = shown[i]
	}
	return states, nil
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
		case "LoadState":
			unit.LoadState = value
		case "SubState":
			unit.SubState = value
		case "UnitFileState":
			unit.FileState = value
		case "NRestarts":
			unit.Restarts, _ = strconv.Atoi(value) // systemd prints a number
		case "Job":
			unit.HasJob = value != ""
		case "MainPID":
			unit.MainPID = value
		case "ControlPID":
			unit.ControlPID = value
		}
	}
	return unit
}
