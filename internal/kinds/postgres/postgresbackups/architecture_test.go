package postgresbackups

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckArchitecture(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		saved, nodes string
		local, fits  bool
	}{
		{saved: "arm64", nodes: "arm64", fits: true},
		{saved: "arm64", nodes: "amd64"},
		{saved: "amd64", nodes: "arm64", local: true},
		{saved: "", nodes: "amd64", fits: true},
		{saved: "", nodes: "arm64"},
		{saved: "", nodes: "arm64", local: true, fits: true},
	} {
		err := SavedServer{Architecture: c.saved}.CheckArchitecture(c.nodes, c.local)
		if c.fits != (err == nil) || !c.fits && !strings.Contains(fmt.Sprint(err), "postgres export") {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}
