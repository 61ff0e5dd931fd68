package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Paths of the controller's API that change services without their Compose files.
const (
	PathControl  = "/v1/control"  // POST ControlRequest → DeployResponse
	PathHistory  = "/v1/history"  // GET → History
	PathRollback = "/v1/rollback" // POST RollbackRequest → DeployResponse
)

// Action is what a ControlRequest does to services.
type Action string

// The actions. Restart also starts a stopped service.
const (
	Restart Action = "restart"
	Stop    Action = "stop"
	Start   Action = "start"
)

// Control is what actions have done to a service. Deployments and rollbacks keep it.
type Control struct {
	Stopped   bool   `json:"stopped,omitempty"`
	Restarted string `json:"restarted,omitempty"` // the revision of the deployment before its last restart
}

// ControlRequest is the body of POST /v1/control.
type ControlRequest struct {
	Action   Action   `json:"action"`
	Services []string `json:"services"`
	Base     string   `json:"base"` // as in a ServicesRequest
}

// RollbackRequest is the body of POST /v1/rollback.
type RollbackRequest struct {
	Number int    `json:"number"` // of a Release
	Base   string `json:"base"`   // as in a ServicesRequest
	// RunTasks means that the release's Tasks run as in a deployment. Otherwise they count as finished.
	RunTasks bool `json:"runTasks,omitempty"`
	// AllowDataLoss has the names of the LeftData that services may leave, with commas between them.
	AllowDataLoss string `json:"allowDataLoss,omitempty"`
}

// History is the response of GET /v1/history.
type History struct {
	Deployed string          `json:"deployed"` // revision of the desired deployment
	Services ServiceVersions `json:"services"` // in this deployment
	Releases []Release       `json:"releases"` // the oldest first
	// Apps are the names of all apps. Each has a history of its own.
	Apps []string `json:"apps,omitempty"`
	// App is the one whose history this is. It is empty for the stack's project.
	App string `json:"app,omitempty"`
	// Stopped are the services that a user has stopped. They stay stopped in a rollback.
	Stopped []string `json:"stopped,omitempty"`
}

// Release is a set of the stack's own services that has worked.
type Release struct {
	Number   int             `json:"number"`
	Time     time.Time       `json:"time,omitzero"` // unknown if an older devctl deployed it
	Services ServiceVersions `json:"services"`
	// Tasks names the services that run once. Controllers before 0.4 leave it out, and run them in each rollback.
	Tasks []string `json:"tasks,omitempty"`
	// Changes are those since the release before it, if that one is still kept.
	Changes []ServiceChange `json:"changes,omitempty"`
	// RollbackChanges are those that a rollback to it would make now.
	RollbackChanges []ServiceChange `json:"rollbackChanges,omitempty"`
	// Failed names the service that has failed soon after the deploy.
	Failed string `json:"failed,omitempty"`
	Source
}

// Source says who has deployed a release, and from what. It is empty if that is unknown.
type Source struct {
	User string `json:"user,omitempty"` // the name of the access
	// Caller is who the client says it is, such as "alice on laptop". The controllers cannot check it, nor the commit.
	Caller string `json:"caller,omitempty"`
	Commit Commit `json:"commit,omitzero"`
	// RollbackTo is the number of the release that a rollback has returned to. Commit is then that release's.
	RollbackTo int `json:"rollbackTo,omitempty"`
}

// Commit is the state of a git checkout.
type Commit struct {
	Hash  string `json:"hash"`
	Dirty bool   `json:"dirty,omitempty"` // tracked files had uncommitted changes
	// Time is when it was committed. It tells the order of two commits where a clone lacks the history.
	Time time.Time `json:"time,omitzero"`
	// Tree is git's hash of its files. A squash merge often keeps it.
	Tree string `json:"tree,omitempty"`
	// Subject is the start of its message.
	Subject string `json:"subject,omitempty"`
}

// String returns the short hash as `git describe --dirty` does, or "" for an unknown commit.
func (c Commit) String() string {
	if c.Dirty {
		return fmt.Sprintf("%.8s-dirty", c.Hash)
	}
	return fmt.Sprintf("%.8s", c.Hash)
}

var commitHash = regexp.MustCompile(`^[0-9a-f]{40,64}$`)

// CommitIn returns the commit in the query of a deployment, or the zero value.
func CommitIn(query url.Values) Commit {
	if !commitHash.MatchString(query.Get("head")) {
		return Commit{}
	}
	return Commit{
		Hash: query.Get("head"), Dirty: query.Get("dirty") == "true", Time: parseSeconds(query.Get("time")),
		Tree: commitHash.FindString(query.Get("tree")), Subject: plainSubject(query.Get("subject")),
	}
}

// plainSubject returns a short text that is safe to print on a terminal.
func plainSubject(text string) string {
	printable := func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}
	return fmt.Sprintf("%.100s", strings.Map(printable, text))
}

func (c Commit) addTo(query url.Values) {
	if c.Hash == "" {
		return
	}
	query.Set("head", c.Hash)
	query.Set("dirty", strconv.FormatBool(c.Dirty))
	if !c.Time.IsZero() {
		query.Set("time", strconv.FormatInt(c.Time.Unix(), 10))
	}
	if c.Tree != "" {
		query.Set("tree", c.Tree)
	}
	if c.Subject != "" {
		query.Set("subject", plainSubject(c.Subject))
	}
}

// ServiceChange is what a release does to a service.
type ServiceChange struct {
	Service string `json:"service"`
	Action  string `json:"action"` // adds | changes | removes
	// Details name the settings that differ. They have no value that could be a secret.
	Details []string `json:"details,omitempty"`
	// Variables names those that it adds, changes or removes.
	Variables []string `json:"variables,omitempty"`
}

// ServiceVersions has a hash of the image and the settings of each service, by name.
type ServiceVersions map[string]string

// Since says in words how the services differ from earlier ones.
func (v ServiceVersions) Since(before ServiceVersions) []string {
	out := []string{}
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if before[name] == "" {
			out = append(out, "adds "+name)
		} else if before[name] != v[name] {
			out = append(out, "changes "+name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if v[name] == "" {
			out = append(out, "removes "+name)
		}
	}
	return out
}

// Control restarts, stops or starts services. Like Deploy, it returns before the nodes have done it.
func (c *Client) Control(ctx context.Context, req ControlRequest) (DeployResponse, error) {
	return c.ask[DeployResponse](ctx, string(req.Action)+" services", http.MethodPost, PathControl, req)
}

// Releases returns the releases that RollBack can return to.
func (c *Client) Releases(ctx context.Context) (History, error) {
	return c.ask[History](ctx, "get the history", http.MethodGet, PathHistory, nil)
}

// RollBack deploys the services of a release again.
func (c *Client) RollBack(ctx context.Context, req RollbackRequest) (DeployResponse, error) {
	return c.ask[DeployResponse](ctx, "roll back", http.MethodPost, PathRollback, req)
}
