package api

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"devctl/internal/base/version"
)

// releasedHeader is the header of a request from a release of devctl.
func releasedHeader(release string) http.Header {
	return http.Header{VersionHeader: {release}, ReleaseHeader: {release}}
}

func TestCheckClient(t *testing.T) {
	t.Parallel()
	own := http.Header{}
	SetVersion(own)

	for name, c := range map[string]struct {
		header  http.Header
		refusal string
	}{
		"this devctl":      {own, ""},
		"the last release": {releasedHeader(version.Last), ""},
		"an old script":    {http.Header{VersionHeader: {"0.5.0"}}, ""},
		"an older release": {releasedHeader("0.8.0"), "this devctl is too old"},
		"no version":       {http.Header{}, "says no version"},
	} {
		err := CheckClient(c.header)
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}

func TestScriptsGetTheRealRelease(t *testing.T) {
	t.Parallel()
	h := http.Header{}
	SetVersion(h)
	if h.Get("Devctl-Release") != version.Version || VersionOf(h) != version.Version {
		t.Errorf("a response has the header %v", h)
	}
}

func TestOldControllerOnlyTellsItsVersion(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	for release, tooOld := range map[string]bool{"0.8.0": true, version.Last: false} {
		c := NewClient([]string{ca.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(ReleaseHeader, release)
			fmt.Fprintf(w, `{"version": %q}`, release)
		})}, ca.client)
		defer c.Close()

		if health, err := c.Health(t.Context()); err != nil || health.Version != release {
			t.Errorf("the health of %s: %+v, %v", release, health, err)
		}
		_, err := c.Status(t.Context())
		refusal, refused := errors.AsType[*Error](err)
		if (err != nil) != tooOld || tooOld && (!refused || refusal.Status != http.StatusUpgradeRequired) {
			t.Errorf("the status of %s: %v", release, err)
		}
	}
}
