package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"devctl/internal/base/version"
)

// Paths of the controller's API.
const (
	PathJoin        = "/v1/join"        // POST JoinRequest → JoinResponse
	PathDeployment  = "/v1/deployment"  // PUT (?base=REVISION) DeployRequest → DeployResponse
	PathServices    = "/v1/services"    // GET → Assigned, PUT ServicesRequest → DeployResponse
	PathHash        = "/v1/hash"        // POST HashRequest → HashResponse
	PathAssignments = "/v1/assignments" // GET → Assigned
	PathWorkers     = "/v1/workers"     // PUT WorkersRequest → WorkersResponse
	PathDrain       = "/v1/drain"       // PUT DrainRequest → DrainResponse
	PathVolume      = "/v1/volume"      // PUT VolumeRequest → nothing
	PathRun         = "/v1/run"         // POST RunRequest → Run
	PathMark        = "/v1/mark"        // PUT MarkRequest → nothing
	PathStatus      = "/v1/status"      // GET → Status
	PathEvents      = "/v1/events"      // GET ?after=SEQ → Event lines, until the client disconnects
	PathSnapshot    = "/v1/snapshot"    // GET → a snapshot of etcd, for etcd's own tools
	PathBackup      = "/v1/backup"      // POST → BackupTask
	PathRestore     = "/v1/restore"     // POST RestoreRequest → BackupTask
	PathShard       = "/v1/shard"       // GET ?shard=N, from 0 → its data, as a Redis file
	PathKeys        = "/v1/keys"        // POST (see KeysRequest) such a file → nothing
	PathAccess      = "/v1/access"      // POST AccessRequest → AccessResponse, GET → list of Access, DELETE ?name=NAME
	PathLogs        = "/v1/logs"        // GET (see LogsRequest) → lines of a node's journal
	PathForward     = "/v1/forward"     // GET (see ForwardRequest) → a TCP connection to a container
	PathHealth      = "/v1/healthz"     // GET → Health
)

// ControllerName is the name in every controller's certificate. It does not depend on the address.
const ControllerName = "controller.devctl"

// VersionHeader contains the version of devctl in every request and response. See SetVersion.
const VersionHeader = "Devctl-Version"

// ReleaseHeader contains a later version than VersionHeader. See AnswerVersion.
const ReleaseHeader = "Devctl-Release"

// CallerHeader says who sends a request, and with which command. Nobody checks it.
const CallerHeader = "Devctl-Caller"

// SnapshotRevisionHeader contains the etcd revision of a snapshot.
const SnapshotRevisionHeader = "Devctl-Snapshot-Revision"

// Health is the response of GET /v1/healthz.
type Health struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Leader  bool   `json:"leader"` // this controller reconciles
}

// Error is the body of every response that is not a success.
type Error struct {
	Status  int        `json:"-"` // HTTP status code
	Message string     `json:"error"`
	Hint    string     `json:"hint,omitempty"` // what to do next
	Role    AccessRole `json:"role,omitempty"` // the caller's role, if the route needs a higher one
}

// Error returns the message, and the hint on its own line.
func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + "\n" + e.Hint
}

// CheckVersion returns nil if two versions of devctl are compatible. All releases up to this one are. A later one
// with the same major version decides by itself, because only it can know.
// Otherwise the error says which one is older and what to upgrade. self and other are the names of the two programs.
func CheckVersion(self, selfVersion, other, otherVersion string) error {
	mine, okMine := majorMinor(selfVersion)
	theirs, okTheirs := majorMinor(otherVersion)
	switch {
	case !okTheirs:
		return &Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("%s says no version that %s %s knows: %q", other, self, selfVersion, otherVersion),
			Hint: "Use a devctl of version " + selfVersion + "."}
	case okMine && mine[0] == theirs[0] && mine[1]-theirs[1] <= 1:
		return nil
	case released(selfVersion) && released(otherVersion):
		return nil
	}
	older := other
	if mine[0] < theirs[0] {
		older = self
	}
	return &Error{Status: http.StatusUpgradeRequired,
		Message: fmt.Sprintf("%s has version %s and %s has version %s: these versions are not compatible", self, selfVersion, other, otherVersion),
		Hint:    fmt.Sprintf("Upgrade %s, so that both are at most one minor release apart.", older)}
}

// released reports whether this devctl is tested with a version.
func released(v string) bool {
	return !version.Before(v, FirstVersion) && !version.Before(version.Version, v)
}

func majorMinor(v string) ([2]int, bool) {
	parts := strings.SplitN(strings.TrimPrefix(v, "v"), ".", 3)
	if len(parts) < 2 {
		return [2]int{}, false
	}
	major, err1 := strconv.Atoi(parts[0])
	minor, err2 := strconv.Atoi(parts[1])
	return [2]int{major, minor}, err1 == nil && err2 == nil
}
