package compose

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"devctl/stacks"
)

// notesOf returns the notes about files that must be accepted, one in each line.
func notesOf(t *testing.T, content map[string]string) string {
	t.Helper()
	paths := files(t, content)
	if _, err := Load(team(paths), nil, &Vault{}); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, n := range onlyNotes(team(paths), nil) {
		fmt.Fprintln(&b, n)
	}
	return strings.ReplaceAll(b.String(), filepath.Dir(paths[0])+"/", "")
}

func TestNotes(t *testing.T) {
	t.Parallel()
	got := notesOf(t, map[string]string{"team.yaml": `services:
  a: {image: a, logging: {driver: syslog}}
  b: {image: b, logging: {}}
  c: {image: c, logging: {driver: syslog}, profiles: [debug]}
`})
	if want := "team.yaml:2:17: services.a.logging: has no effect: `devctl logs` shows the output of all instances\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func onlyNotes(spec *stacks.Spec, env []string) []stacks.Problem {
	notes, _ := Remarks(spec, env)
	return notes
}
