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
	ReleaseHeader = "Devctl-Release" // devctl's own programs send it too, and scripts do not
)

// SetVersion adds this program's version to the header of a request or response.
func SetVersion(h http.Header) {
	h.Set(VersionHeader, version.Version)
	h.Set(ReleaseHeader, version.Version)
}

// VersionOf returns the version of the program that has sent a request or response.
func VersionOf(h http.Header) string {
	return cmp.Or(h.Get(ReleaseHeader), h.Get(VersionHeader))
}

// isTooOld reports whether a program from before the last release has sent a request or response.
func isTooOld(h http.Header) bool {
	return h.Get(ReleaseHeader) != "" && version.Before(VersionOf(h), version.Last)
}

// CheckClient refuses the header of a request if the controllers cannot serve its sender. A devctl from before the last
// release may misread their answers.
func CheckClient(h http.Header) error {
	if err := CheckVersion("the controller", version.Version, "devctl", VersionOf(h)); err != nil || !isTooOld(h) {
		return err
	}
	return &Error{
		Status:  http.StatusUpgradeRequired,
		Message: "this devctl is too old for the stack, which runs " + version.Version,
		Hint:    "Install devctl " + version.Version + ".",
	}
}

// checkAnswerable refuses what a controller from before the last release says about its stack, because this program may
// misread it. Its health passes, which names its version. So does a change, which it has made by now.
func checkAnswerable(resp *http.Response) error {
	if !isTooOld(resp.Header) || resp.Request.Method != http.MethodGet || resp.Request.URL.Path == PathHealth {
		return nil
	}
	theirs := VersionOf(resp.Header)
	return &Error{
		Status:  http.StatusUpgradeRequired,
		Message: fmt.Sprintf("the controllers run devctl %s, which is too old for devctl %s", theirs, version.Version),
		Hint:    "Use devctl " + theirs + " for this stack. `devctl docs upgrade` has the ways to a newer one.",
	}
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
