package api

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"devctl/internal/base/version"
)

// The headers with a version of devctl.
const (
	VersionHeader = "Devctl-Version" // each request needs it
	ReleaseHeader = "Devctl-Release" // each response has it
	actualHeader  = "Devctl-Actual-Version"
)

// SetVersion adds this program's version to the header of a request. The controllers of every release must accept the request,
// because a stack that is too old to upgrade still needs a backup. The early ones read the first two headers, and refuse later versions.
func SetVersion(h http.Header) {
	h.Set(VersionHeader, "0.1.0")
	h.Set(ReleaseHeader, "0.3.0")
	h.Set(actualHeader, version.Version)
}

// AnswerVersion adds this program's version to the header of a response.
func AnswerVersion(h http.Header) {
	h.Set(VersionHeader, version.Version)
	h.Set(ReleaseHeader, version.Version)
}

// VersionOf returns the version of the program that has sent a request or response.
func VersionOf(h http.Header) string {
	return cmp.Or(h.Get(actualHeader), h.Get(ReleaseHeader), h.Get(VersionHeader))
}

// CheckVersion returns nil if two versions of devctl have the same major version. Otherwise the error says what to upgrade.
// self and other are the names of the two programs.
func CheckVersion(self, selfVersion, other, otherVersion string) error {
	mine, _ := major(selfVersion)
	theirs, valid := major(otherVersion)
	if !valid {
		return &Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("%s says no version that %s %s knows: %q", other, self, selfVersion, otherVersion),
			Hint: "Use a devctl of version " + selfVersion + "."}
	}
	if mine == theirs {
		return nil
	}

	older := other
	if mine < theirs {
		older = self
	}
	return &Error{Status: http.StatusUpgradeRequired,
		Message: fmt.Sprintf("%s has version %s and %s has version %s: these versions are not compatible", self, selfVersion, other, otherVersion),
		Hint:    fmt.Sprintf("Upgrade %s, so that both have the same major version.", older)}
}

func major(v string) (number int, valid bool) {
	first, _, hasMinor := strings.Cut(strings.TrimPrefix(v, "v"), ".")
	number, err := strconv.Atoi(first)
	return number, hasMinor && err == nil
}
