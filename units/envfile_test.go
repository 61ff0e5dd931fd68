package units_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/units"
)

func TestParseEnv(t *testing.T) {
	t.Parallel()
	got := units.ParseEnv("# written by Ignition\nA=1\n\n B=two words \nC=\"quoted\"\nD='x=y'\nE=\nno line\n#F=6\nG=\"\n")
	want := map[string]string{"A": "1", "B": "two words", "C": "quoted", "D": "x=y", "E": "", "G": `"`}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("values (-want +got):\n%s", d)
	}
}

func FuzzParseEnv(f *testing.F) {
	f.Add("A=1\nB=\"2\"\n")
	f.Add("=\n'='")
	f.Fuzz(func(t *testing.T, text string) {
		for key, value := range units.ParseEnv(text) {
			if strings.ContainsAny(key+value, "\n") {
				t.Errorf("%q=%q spans lines", key, value)
			}
		}
	})
}
