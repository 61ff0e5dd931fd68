package agent

import (
	"context"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/agent/readiness"
	"devctl/internal/api/secretref"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/lists"
	"devctl/internal/base/redact"
)

// unitSecrets are the secrets that the logs of instances may contain, by unit. The reports of a node quote these logs, and
// end up in events, in `devctl status` and in the output of CI. What the agent has observed itself needs no mask.
type unitSecrets map[string]versionSecrets

// versionSecrets also has the secrets of the previous version, whose lines are still in the log after a rollback.
type versionSecrets struct {
	hash              string // of the assignment
	current, previous []string
}

// note stores the secrets of an instance. filled are the values of its placeholders by name, which also stand for plain settings.
func (u unitSecrets) note(a api.Assignment, filled map[string]string) {
	if a.Instance == nil {
		return
	}

	known := u[a.Unit]
	if known.hash != a.Hash {
		known = versionSecrets{hash: a.Hash, previous: known.current}
	}
	known.current = secrettext.Plain(a.Instance.SecretTexts)
	for name, value := range filled {
		if slices.Contains(a.Instance.SecretTexts, secretref.Of(name)) || redact.LikePassword(value) {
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

func (u unitSecrets) maskOf(unit string) redact.Mask {
	return redact.Of(slices.Concat(u[unit].current, u[unit].previous)...)
}

// masked returns a text that comes from a unit without the unit's secrets.
func (u unitSecrets) masked(unit, text string) string {
	if text == "" {
		return ""
	}
	return u.maskOf(unit).Text(text)
}

// maskedNode removes the secrets from the output of instances, before any of its lines is shortened.
type maskedNode struct {
	readiness.Node
	secrets unitSecrets
}

func (n maskedNode) Output(ctx context.Context, unit string, of readiness.Attempt, lines int) ([]string, error) {
	output, err := n.Node.Output(ctx, unit, of, lines)
	return lists.Map(output, n.secrets.maskOf(unit).Text), err
}
