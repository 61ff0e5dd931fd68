package api

import (
	"cmp"
	"net/http"

	"devctl/internal/base/version"
)

// FirstVersion is the version of the first two releases.
const FirstVersion = "0.1.0"

// commonRelease is a version that the releases from 0.2.0 to 0.4.0 all accept. Each refuses those that are more than one
// minor release ahead of it.
const commonRelease = "0.3.0"

// actualHeader contains the real version since 0.5.0.
const actualHeader = "Devctl-Actual-Version"

// SetVersion adds this program's version to the header of a request. Each earlier release must accept the request, so
// the headers that they read have versions of their time.
func SetVersion(h http.Header) {
	h.Set(VersionHeader, FirstVersion)
	h.Set(ReleaseHeader, commonRelease)
	h.Set(actualHeader, version.Version)
}

// AnswerVersion is SetVersion for an answer. ReleaseHeader has the real version, unless an earlier release has asked.
func AnswerVersion(answer, request http.Header) {
	SetVersion(answer)
	if request.Get(ReleaseHeader) == "" || request.Get(actualHeader) != "" {
		answer.Set(ReleaseHeader, version.Version)
	}
}

// VersionOf returns the version of the program that has sent a request or response.
func VersionOf(h http.Header) string {
	return cmp.Or(h.Get(actualHeader), h.Get(ReleaseHeader), h.Get(VersionHeader))
}

// OfFirstRelease reports whether an agent of the first release wrote the record. All later ones report their memory.
func (r NodeRecord) OfFirstRelease() bool { return r.Version == FirstVersion && r.Memory == 0 }
