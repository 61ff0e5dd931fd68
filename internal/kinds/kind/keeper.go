package kind

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"
	"unicode"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/base/wake"
	"devctl/internal/etcd/leased"
	"devctl/internal/pki"
)

// Keeper is the part of a kind that runs in each controller. Any field may be missing, but Wakes and Latest need a Key.
type Keeper struct {
	// Key and Secrets are read from etcd together with the rest of the State.
	Key     Decoder
	Secrets []string
	// Wakes lets the leader start a pass when the value of Key changes.
	Wakes bool
	// Routes are added to the controllers' API.
	Routes []Route
	// Pages serve plain HTTP without a certificate, each on its port of the main nodes.
	Pages map[int]http.Handler
	// SecurePages are like Pages, with TLS and the controller's certificate. Clients need none.
	SecurePages map[int]http.Handler
	// Visitor returns who has sent a request to the console. Exactly one keeper has it.
	Visitor func(*http.Request) (Visitor, error)
	// Pass runs at the start of each pass of the leader, if something is deployed. It sets the values that it stores in s.
	Pass func(ctx context.Context, l Leader, s State) ([]api.Event, error)
	// Work does what takes too long for a pass. It runs on the leader until ctx ends, and returns the cause.
	Work func(ctx context.Context, l Leader) error
	// Guard does what cannot wait for the election of a leader. It runs on each controller until ctx ends.
	Guard func(ctx context.Context, etcd leased.Keys)
	// Latest is set if users change the state through Routes, so that no file describes it.
	Latest *Latest
}

// WakeIf returns a Pass that only wakes the keeper's Work, whenever the state has some.
func WakeIf(work wake.Signal, due func(State) bool) func(context.Context, Leader, State) ([]api.Event, error) {
	return func(_ context.Context, _ Leader, s State) ([]api.Event, error) {
		if due(s) {
			work.Send()
		}
		return nil, nil
	}
}

// Visitor is a user with a session in the console.
type Visitor struct {
	Name   string
	Role   api.AccessRole
	Logout string // the path that ends the session
}

// Latest selects volumes and units by regular expressions for their names. A restore of etcd uses their latest keys instead of the
// snapshot's. It does the same for the keeper's Key and Secrets, from the time when these secrets exist.
type Latest struct {
	Volumes, Units string
	// Dropped matches whole keys that are only true for a moment. A restore deletes them.
	Dropped string
}

// Route is one method of one path. If Handle returns nil, it has sent the response.
type Route struct {
	Method, Path string
	Role         api.AccessRole // the lowest role that may use it; empty for machines that join
	Stream       bool           // the request is a file of any size, not JSON
	Foreign      bool           // other programs than devctl use it, so requests need no version
	Scraped      bool           // the stack's own monitoring may use it
	ForNodes     bool           // only nodes may use it, with their own certificates; it has no Role
	Changes      Changes        // required if it has a Role, and is not GET
	Handle       func(http.ResponseWriter, *http.Request) error
}

// Changes returns the data that a request changes, or nil. The controller refuses apps that do not own it.
type Changes func(*http.Request) Owned

// NoData is the Changes of a route that leaves the data of all owners alone.
func NoData(*http.Request) Owned { return nil }

// ProjectData is the Changes of a route whose data never belongs to an app.
func ProjectData(*http.Request) Owned { return projectData{} }

type projectData struct{}

func (projectData) CheckChange(_ api.Deployment, app string) error {
	return Refuse(http.StatusConflict, "Run the command in the repository that owns the stack.",
		"this changes data of the stack's owner, and this is app %s, so nothing was changed", app)
}

// Owned is data that belongs to the project or to apps.
type Owned interface {
	// CheckChange refuses an app that may not change it.
	CheckChange(in api.Deployment, app string) error
}

// Has reports whether the route has this path. A Path that ends in a slash has all paths below it.
func (r Route) Has(path string) bool {
	return path == r.Path || strings.HasSuffix(r.Path, "/") && strings.HasPrefix(path, r.Path)
}

// Refuse returns the error with which a route refuses a request. The hint says what to do next.
func Refuse(status int, hint, format string, args ...any) error {
	return &api.Error{Status: status, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// Caller returns who a client says it is, such as "alice on laptop", or "".
func Caller(r *http.Request) string {
	caller, _, _ := strings.Cut(r.Header.Get(api.CallerHeader), ", ") // its command follows
	return fmt.Sprintf("%.200s", strings.Join(strings.FieldsFunc(caller, unicode.IsControl), ""))
}

// RefuseRole returns the error for a user whose role does not allow a request.
func RefuseRole(has api.AccessRole, format string, args ...any) error {
	return &api.Error{Status: http.StatusForbidden, Role: has, Message: fmt.Sprintf(format, args...), Hint: "Ask an admin of the stack for another role."}
}

// Controller is what a keeper can use on any controller.
type Controller struct {
	Log *slog.Logger
	// Look returns the latest state. Callers share it, and must not change it.
	Look   func(ctx context.Context) (State, error)
	Store  Store
	Secret func(ctx context.Context, name string) (string, error)
	// Survey returns the latest state, its status without certificates and Health.Conditions, and a Store that only
	// writes while these keys are as in that state.
	Survey func(ctx context.Context, keys ...string) (State, api.Status, Store, error)
	// List returns the values of the keys with a prefix, by the rest of their keys.
	List func(ctx context.Context, prefix string) (map[string][]byte, error)
	// Leased is for keys whose leases another program renews.
	Leased leased.Keys
	// CreateSecret creates a random secret, unless it exists.
	CreateSecret func(ctx context.Context, name string) error
	// Backups returns where a deployment stores backups, or nil for nowhere.
	Backups func(*api.Deployment) backup.Place
	// Archives returns those of all kinds.
	Archives func(api.Deployment) []Archive
	// Nodes sends requests to nodes, with the controller's certificate.
	Nodes http.RoundTripper
	// Users returns who has access to the controllers now.
	Users func(ctx context.Context) ([]api.Access, error)
	// Record tells users who has changed something.
	Record func(r *http.Request, format string, args ...any)
	// Unavailable turns an error of etcd into the answer for a client.
	Unavailable func(ctx context.Context, cause error) error
}

// Explain is Unavailable for an error that may also be nil or a refusal. These stay as they are.
func (c Controller) Explain(ctx context.Context, err error) error {
	if err == nil || errors.As(err, new(*api.Error)) {
		return err
	}
	return c.Unavailable(ctx, err)
}

// WithState gives a handler the latest state.
func (c Controller) WithState(handle func(http.ResponseWriter, *http.Request, State) error) httpbody.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		s, err := c.Look(r.Context())
		if err != nil {
			return c.Unavailable(r.Context(), err)
		}
		return handle(w, r, s)
	}
}

// ErrNoSecret is in the error of Controller.Secret for a secret that does not exist.
var ErrNoSecret = errors.New("the deployment has no secret")

// Leader is what a keeper can use on the leading controller. Its functions that write fail once another one leads.
type Leader struct {
	Controller
	Authority pki.Pair // the stack's CA
	// Now returns the time on most clocks.
	Now func() time.Time
	// Confirm fails unless a quorum confirms that this controller still leads.
	Confirm func(ctx context.Context) error
	// Publish stores a value for as long as this controller leads.
	Publish func(ctx context.Context, key string, value any) error
	// Forget deletes the keys with a prefix.
	Forget func(ctx context.Context, prefix string) error
	// ForgetVolume deletes the location of a volume.
	ForgetVolume func(ctx context.Context, name string) error
	// PlaceVolume changes the location of a volume.
	PlaceVolume func(ctx context.Context, name, location string) error
	// Hurry shortens the pauses between passes for a few seconds. Only Pass may call it.
	Hurry func()
}

// ClockError is the difference from which on a clock counts as wrong. Heartbeats arrive faster than that.
const ClockError = 5 * time.Second

// State is what a controller has read from etcd, at one revision.
type State struct {
	Time       time.Time       // when the keeper got it, on most clocks
	Deployment *api.Deployment // nil before the first one
	Nodes
	Assignments []api.Assignment
	Units
	Volumes map[string]string // as in api.StackFacts
	Spares  []string          // names of those that should be on
	Values  Values
	Secrets map[string]string // of keepers, if they exist
	// HaveTurn are the IDs of the machines that an update or scaling may take down.
	HaveTurn []string
	// NeverWorked is set if services were deployed, and none of them has worked.
	NeverWorked bool
	// HasWorked is set if a deployment with services has worked.
	HasWorked bool
	// HalfFilled reports whether the first start of a database on a volume was cut short.
	HalfFilled func(volume string) bool
	// Suspects are the nodes that have probably failed, although their records are still there. Only the leader knows them.
	Suspects []string
	// Target returns what should run, with every expected node. Sorted returns it as Kind.Units gets it. Both need a deployment.
	Target func() api.Target
	Sorted func() (api.Target, []api.Assignment)
	// Pending returns the assignments that the leader has yet to write or delete. It needs a deployment too.
	Pending func() []api.Assignment
}

// Stored returns the facts that are in etcd's keys for volumes, and in the values of keepers.
func (s State) Stored() api.StackFacts { return Complete(api.StackFacts{Volumes: s.Volumes}, s.Values) }

// TaskCall says that a task has run for an alarm. The controllers store calls together with the runs, so each runs once.
type TaskCall struct {
	Task string `json:"task"`
	api.AlarmChange
	Time time.Time `json:"time"`
}
