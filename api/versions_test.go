package api

import (
	"net/http"
	"testing"

	"devctl/internal/base/version"
)

// Releases up to 0.4.0 read one of these headers, and refuse a version that is much later than their own.
func TestEveryReleaseAcceptsARequest(t *testing.T) {
	t.Parallel()
	h := http.Header{}
	SetVersion(h)
	if h.Get("Devctl-Version") != "0.1.0" || h.Get("Devctl-Release") != "0.3.0" || VersionOf(h) != version.Version {
		t.Errorf("a request has the header %v", h)
	}
}

func TestScriptsGetTheRealRelease(t *testing.T) {
	t.Parallel()
	h := http.Header{}
	AnswerVersion(h)
	if h.Get("Devctl-Release") != version.Version || VersionOf(h) != version.Version {
		t.Errorf("a response has the header %v", h)
	}
}
