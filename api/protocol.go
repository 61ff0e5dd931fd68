package api

import "errors"

// Paths of the controller's API.
const (
	PathJoin        = "/v1/join"        // POST JoinRequest → JoinResponse
	PathDeployment  = "/v1/deployment"  // PUT (?base=REVISION) DeployRequest → DeployResponse
	PathServices    = "/v1/services"    // GET → Assigned, PUT ServicesRequest → DeployResponse
	PathHash        = "/v1/hash"        // POST HashRequest → HashResponse
	PathAssignments = "/v1/assignments" // GET → Assigned
	PathWorkers     = "/v1/workers"     // PUT WorkersRequest → WorkersResponse
	PathDrain       = "/v1/drain"       // PUT DrainRequest → DrainResponse
	PathVolume      = "/v1/volume"      // PUT VolumeRequest → nothing, DELETE ?name=NAME → Drop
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
	Status  int        `json:"-"`              // HTTP status code
	Code    ErrorCode  `json:"code,omitempty"` // if the status code does not say enough
	Message string     `json:"error"`
	Hint    string     `json:"hint,omitempty"`  // what to do next
	Role    AccessRole `json:"role,omitempty"`  // the caller's role, if the route needs a higher one
	Field   string     `json:"field,omitempty"` // with ErrorUnknownField
	// Left is set with ErrorLeavesData. The pointer keeps Error comparable.
	Left *[]LeftData `json:"left,omitempty"`
}

// ErrorCode names the cause of an Error. Programs decide by it, because messages may change in any release.
type ErrorCode string

// The codes of errors.
const (
	ErrorNoQuorum     ErrorCode = "no-quorum"     // most members of etcd do not respond
	ErrorNoRoute      ErrorCode = "no-route"      // the controller is too old for the path
	ErrorUnknownField ErrorCode = "unknown-field" // or for a field of the request
	ErrorVolumeLost   ErrorCode = "volume-lost"   // a service cannot change until its volume is back
	ErrorLeavesData   ErrorCode = "leaves-data"   // services would lack their data, and the request does not allow that
)

// ErrorWith returns the Error in err if it has this code, or nil.
func ErrorWith(err error, code ErrorCode) *Error {
	if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == code {
		return refusal
	}
	return nil
}

// Error returns the message, and the hint on its own line.
func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + "\n" + e.Hint
}
