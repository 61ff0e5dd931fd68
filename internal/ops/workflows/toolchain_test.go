package workflows

import (
	"fmt"
	"strings"
	"testing"
)

// TestGoOfADistribution uses the version that the Go of Fedora and Arch reports.
func TestGoOfADistribution(t *testing.T) {
	t.Parallel()
	const url, patched = "https://example.com/devctl", "go1.26.8-X:nodwarf5"
	for source, want := range map[Source]string{
		{Git: url, Go: patched}:                                      "GOTOOLCHAIN=go1.26.8 ",
		{Git: url, Go: "go1.26.8"}:                                   "<nil>",
		{Archive: url, SHA256: strings.Repeat("0", 64), Go: patched}: "<nil>",
	} {
		c := config(GitHub, "aws", "s3://state")
		c.Source = source
		if got := fmt.Sprint(c.Check()); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %s", source, got, want)
		}
	}
}
