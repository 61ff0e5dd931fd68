package agent

import (
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/base/redact"
)

// unitSecrets are the secrets that the logs of instances may contain, by unit. The reports of a node quote these logs, and
// end up in events, in `devctl status` and in the output of CI.
type unitSecrets map[string]versionSecrets

// versionSecrets also has the secrets of the previous version, whose lines are still in the log after a rollback.
type versionSecrets struct {
	hash              string // of the assignment
	current, previous []string
}

// note stores the secrets of an instance. filled are the values of its placeholders, which also stand for plain settings.
func (u unitSecrets) note(a api.Assignment, filled []string) {
	if a.Instance == nil {
		return
	}

	known := u[a.Unit]
	if known.hash != a.Hash {
		known = versionSecrets{hash: a.Hash, previous: known.current}
	}
	known.current = slices.Clone(a.Instance.SecretTexts)
	for _, value := range filled {
		if redact.LikePassword(value) {
			known.current = append(known.current, value)
		}
	}
	u[a.Unit] = known
}

// keepOnly forgets the secrets of all other units. The list is sorted.
func (u unitSecrets) keepOnly(units []string) {
	maps.DeleteFunc(u, func(unit string, _ versionSecrets) bool {
		_, kept := slices.BinarySearch(units, unit)
		return !kept
	})
}

// masked returns the status of a unit without its secrets.
func (u unitSecrets) masked(status api.UnitStatus) api.UnitStatus {
	if status.Message == "" && status.Cause == "" {
		return status
	}

	known := u[status.Name]
	mask := redact.Of(slices.Concat(known.current, known.previous)...)
	status.Message = mask.Text(status.Message)
	status.Cause = mask.Text(status.Cause)
	return status
}
