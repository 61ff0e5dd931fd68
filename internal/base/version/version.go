// Package version holds the version of devctl and devctld, and the versions of the formats that they store.
package version

// Version is the release of this source, or the next one. It does not contain the commit. Machines are created from
// devctld, among other things, so a build that changes nothing in devctld must not change its bytes.
const Version = "0.10.0"
