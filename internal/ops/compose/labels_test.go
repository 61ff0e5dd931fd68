package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestLabelsForDevctl(t *testing.T) {
	t.Parallel()
	const mount = "volumes: ['data:/data'], "
	for keys, refusal := range map[string]string{
		mount + "labels: {devctl.backup.command: dump, devctl.backup.timeout: 90s, com.example.devctl.team: a}": "",

		mount + "labels: {devctl.backup.comand: dump}":                             `is not a label of devctl; did you mean "devctl.backup.command"?`,
		mount + "labels: [Devctl.backup.command=dump]":                             "is not a label of devctl",
		mount + "labels: {devctl.backup.command: ' '}":                             "is empty",
		mount + "labels: {devctl.backup.command: dump, devctl.backup.timeout: 5h}": "must be a duration from 1s to 3h",
		mount + "labels: {devctl.backup.timeout: 5m}":                              "only works together with",

		"labels: {devctl.backup.command: dump}":                                            "with a writable volume",
		"volumes: ['data:/data:ro'], labels: {devctl.backup.command: dump}":                "with a writable volume",
		mount + "x-devctl: {schedule: '0 3 * * *'}, labels: {devctl.backup.command: dump}": "runs all the time",
	} {
		file := fmt.Sprintf("services:\n  web: {image: a, %s}\nvolumes: {data: {}}\n", keys)
		_, err := Load(team(files(t, map[string]string{"team.yaml": file})), nil, &Vault{})
		if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("%s: got %v, want %q", keys, err, refusal)
		}
	}
}
