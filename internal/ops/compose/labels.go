package compose

import (
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
)

var ownLabels = []string{api.LabelBackupCommand, api.LabelBackupTimeout}

// checkLabels reports the labels for devctl that would have no effect. A backup would then lack its dump.
func (l *reader) checkLabels(path string, out Service) {
	path += ".labels."
	for _, name := range slices.Sorted(maps.Keys(out.Labels)) {
		if strings.HasPrefix(strings.ToLower(name), "devctl.") && !slices.Contains(ownLabels, name) {
			l.report(path+name, "is not a label of devctl%s", suggest.Hint(name, ownLabels))
		}
	}

	command, hasCommand := out.Labels[api.LabelBackupCommand]
	switch key := path + api.LabelBackupCommand; {
	case !hasCommand:
	case strings.TrimSpace(command) == "":
		l.report(key, "is empty: name a command, or remove the label")
	case out.Trigger != nil:
		l.report(key, "only works for a service that runs all the time, because it runs in the service's container")
	case !slices.ContainsFunc(out.Stored(), func(v api.Volume) bool { return !v.ReadOnly }):
		l.report(key, "only works for a service with a writable volume: mount the volume that gets the dump")
	}

	_, hasTimeout := out.Labels[api.LabelBackupTimeout]
	if _, err := out.BackupTimeout(); err != nil {
		l.report(path+api.LabelBackupTimeout, "%v", err)
	} else if hasTimeout && !hasCommand {
		l.report(path+api.LabelBackupTimeout, "only works together with the label %s", api.LabelBackupCommand)
	}
}
