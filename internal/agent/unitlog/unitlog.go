// Package unitlog adds devctl's notes to the log of a service.
package unitlog

import (
	"fmt"

	"github.com/coreos/go-systemd/v22/journal"

	"devctl/units"
)

// Note adds a line that `devctl logs` shows among the output of a unit. It must name the service or the instance.
func Note(unit, message string) error {
	// journalctl shows what root says about a unit among that unit's own lines.
	fields := map[string]string{"OBJECT_SYSTEMD_UNIT": unit, "SYSLOG_IDENTIFIER": units.NoteProgram}
	if err := journal.Send(message, journal.PriWarning, fields); err != nil {
		return fmt.Errorf("write to the log of %s: %w", unit, err)
	}
	return nil
}
