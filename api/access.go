package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// UserPrefix begins the common name of a user's certificate. No user of etcd has such a name.
const UserPrefix = "user:"

// AccessRole says what a user may do with a stack.
type AccessRole string

// The roles of users. Each one includes the rights of the roles before it.
const (
	Viewer    AccessRole = "viewer"    // sees the status, the events and the logs
	Previewer AccessRole = "previewer" // also deploys and removes environments
	Operator  AccessRole = "operator"  // also deploys, runs and marks services, and manages Redis servers on request
	Admin     AccessRole = "admin"     // may do everything
)

// AccessRoles returns all roles, beginning with the one that has the fewest rights.
func AccessRoles() []AccessRole { return []AccessRole{Viewer, Previewer, Operator, Admin} }

// Includes reports whether the role has all rights of another one.
func (r AccessRole) Includes(other AccessRole) bool {
	all := AccessRoles()
	return slices.Contains(all, other) && slices.Index(all, r) >= slices.Index(all, other)
}

// Access is the right of one user to use the controllers.
type Access struct {
	Name    string     `json:"name"`
	Role    AccessRole `json:"role"`
	Created time.Time  `json:"created"`
	Expires time.Time  `json:"expires"`
	// SSHKeys let an admin log in to cloud machines: public keys, one per line. Unlike a list, this keeps the type comparable.
	SSHKeys string `json:"sshKeys,omitempty"`
}

// AccessRequest is the body of POST /v1/access.
type AccessRequest struct {
	Name    string     `json:"name"`
	Role    AccessRole `json:"role"`
	Seconds int        `json:"seconds"`           // how long it is valid
	CSR     string     `json:"csr"`               // PEM; the common name is UserPrefix and the user's name
	SSHKeys string     `json:"sshKeys,omitempty"` // as in Access
}

// AccessResponse is the response of POST /v1/access.
type AccessResponse struct {
	Access
	Certificate string `json:"certificate"` // PEM
}

// LogsRequest says which log lines of a node to read. It is the query of GET /v1/logs, which the agents take too.
type LogsRequest struct {
	Node   string
	Units  []string  // names or patterns, as journalctl takes them; all units if it is empty
	Lines  int       // the last ones
	Since  time.Time // if it is set: all lines from then on, instead of Lines
	Follow bool      // also send new lines, until the client disconnects
	// OnlyOutput leaves out what systemd and podman say about the units of services. Lines still counts that.
	OnlyOutput bool
}

// Journalctl returns the command that prints these lines on the node.
func (r LogsRequest) Journalctl() []string {
	argv := []string{"journalctl", "--no-pager", "--quiet", "--output=short-iso", "--lines=" + strconv.Itoa(r.Lines)}
	for _, unit := range r.Units {
		argv = append(argv, "--unit="+unit)
	}
	if !r.Since.IsZero() {
		argv = append(argv, "--lines=all", "--since=@"+strconv.FormatInt(r.Since.Unix(), 10))
		if r.Follow {
			return append(argv, "--follow")
		}
	}
	if !r.Follow {
		return argv
	}
	// If there is no line yet, journalctl of systemd 252 shows no later ones either, unless it starts at the beginning.
	return append([]string{"/bin/sh", "-c", `[ -n "$("$@" --lines=1)" ] || set -- "$@" --since=@0; exec "$@" --follow`, "sh"}, argv...)
}

// Query returns the request as the query of a URL.
func (r LogsRequest) Query() string {
	q := url.Values{"node": {r.Node}, "unit": r.Units, "lines": {strconv.Itoa(r.Lines)}, "follow": {strconv.FormatBool(r.Follow)}}
	if !r.Since.IsZero() {
		q.Set("since", r.Since.UTC().Format(time.RFC3339))
	}
	if r.OnlyOutput {
		q.Set("onlyOutput", "true")
	}
	return q.Encode()
}

// ParseLogsRequest reads the query of a request.
func ParseLogsRequest(r *http.Request) (LogsRequest, error) {
	q := r.URL.Query()
	out := LogsRequest{Node: q.Get("node"), Units: q["unit"], Follow: q.Get("follow") == "true"}
	out.OnlyOutput = q.Get("onlyOutput") == "true"
	var err error
	if out.Lines, err = strconv.Atoi(q.Get("lines")); err != nil || out.Lines < 0 {
		return out, &Error{Status: http.StatusBadRequest, Message: "lines=" + strconv.Quote(q.Get("lines")) + " is not a number of lines"}
	}
	if since := q.Get("since"); since != "" {
		if out.Since, err = time.Parse(time.RFC3339, since); err != nil {
			return out, &Error{Status: http.StatusBadRequest, Message: "since=" + strconv.Quote(since) + " is not a time like 2026-01-31T08:00:00Z"}
		}
	}
	return out, nil
}

// Grant gives a user access, instead of what the user had.
func (c *Client) Grant(ctx context.Context, req AccessRequest) (AccessResponse, error) {
	return c.ask[AccessResponse](ctx, "grant access to "+req.Name, http.MethodPost, PathAccess, req)
}

// Access lists who has access.
func (c *Client) Access(ctx context.Context) ([]Access, error) {
	return c.ask[[]Access](ctx, "list who has access", http.MethodGet, PathAccess, nil)
}

// Revoke ends the access of a user or a node. With renew, the machine of the node may join again at once.
func (c *Client) Revoke(ctx context.Context, name string, renew bool) error {
	query := url.Values{"name": {name}}
	if renew {
		query.Set("renew", "true")
	}
	return wrap("revoke the access of "+name, c.call(ctx, http.MethodDelete, PathAccess+"?"+query.Encode(), struct{}{}, &struct{}{}))
}

// Logs writes the lines of a node's journal to w.
func (c *Client) Logs(ctx context.Context, req LogsRequest, w io.Writer) error {
	return wrap("read the journal of "+req.Node, c.try(ctx, func(endpoint string) error {
		resp, err := c.send(ctx, endpoint, http.MethodGet, PathLogs+"?"+req.Query(), nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		_, err = io.Copy(w, resp.Body) // another controller would send the same lines again
		return err
	}))
}
