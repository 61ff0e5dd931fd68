package excerpt

import (
	"fmt"
	"slices"
	"testing"
)

func numbered(format string, n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf(format, i+1))
	}
	return lines
}

func TestCauseAboveALongOutput(t *testing.T) {
	t.Parallel()
	for cause, trace := range map[string]string{
		`ERROR: relation "isues" does not exist`:                 "  from lib/error.rb:%d",
		"app.rb:1:in `fetch': key not found: \"KEY\" (KeyError)": "lib/error.rb:%d:in `load'",
		"TypeError: x is not a function":                         "    at load (error.js:%d)",
		"java.lang.IllegalStateException: closed":                "\tat shop.Error.main(Error.java:%d)",
		"E: Package 'x' has no installation candidate":           "cleaning up %d",
		"the licence has expired":                                "    at load (main.js:%d)",
	} {
		output := slices.Concat(numbered("warning: cannot use option %d", 30), []string{cause}, numbered(trace, 200))
		got := Cause(output)
		if !slices.Contains(got, cause) || len(got) > 12 {
			t.Errorf("want a few lines with %q, got %q", cause, got)
		}
	}
}

func TestCauseMarksGaps(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ output, want []string }{
		{nil, nil},
		{[]string{"one", " ", "two"}, []string{"one", "two"}},
		{numbered("%d", 20), []string{"… 15 lines", "16", "17", "18", "19", "20"}},
		{append([]string{"fatal"}, numbered("  at f%d", 20)...), []string{"fatal", "… 19 lines", "  at f20"}},
	} {
		if got := Cause(c.output); !slices.Equal(got, c.want) {
			t.Errorf("Cause(%q) = %q, want %q", c.output, got, c.want)
		}
	}
}
