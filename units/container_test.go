package units_test

import (
	"strings"
	"testing"

	"devctl/units"
)

func TestContainerKeepsEachValueOneWord(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ value, argument, variable string }{
		{"plain", `plain`, `X=plain`},
		{"", `''`, `X=`},
		{";", `';'`, `X=;`},
		{"good morning", `'good morning'`, `"X=good morning"`},
		{`echo "${HOME}" 100%`, `'echo "$${HOME}" 100%%'`, `"X=echo \"${HOME}\" 100%%"`},
		{`it's a\b`, `"it's a\\b"`, `"X=it's a\\b"`},
		{"a\nExecStart=b", `"a\nExecStart=b"`, `"X=a\nExecStart=b"`},
		{"%N", `'%%N'`, `X=%N`},
	} {
		s := units.Container{Image: "agent", Entrypoint: "sh", Args: []string{"-c", tc.value}}.Service()
		s.Environment = []string{"X=" + tc.value}
		text := s.Unit("agent.service").Text

		for _, want := range []string{" -c " + tc.argument + "\n", "\nEnvironment=" + tc.variable + "\n"} {
			if !strings.Contains(text, want) {
				t.Errorf("for %q, the unit lacks %q:\n%s", tc.value, want, text)
			}
		}
	}
}
