package api

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"devctl/internal/backoff"
	"devctl/internal/version"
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
	PathHealth      = "/v1/healthz"     // GET → Health
)

// ControllerName is the name in every controller's certificate. It does not depend on the address.
const ControllerName = "controller.devctl"

// VersionHeader contains the version of devctl in every request and response.
const VersionHeader = "Devctl-Version"

// CallerHeader says who sends a request, and with which command. Nobody checks it.
const CallerHeader = "Devctl-Caller"

// SnapshotRevisionHeader contains the etcd revision of a snapshot.
const SnapshotRevisionHeader = "Devctl-Snapshot-Revision"

// EventHeartbeat is the interval of lines in an event stream. Without events, the line is empty. If a client receives
// nothing for three intervals, it assumes that the server is down.
const EventHeartbeat = 3 * time.Second

// Health is the response of GET /v1/healthz.
type Health struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Leader  bool   `json:"leader"` // this controller reconciles
}

// Error is the body of every response that is not a success.
type Error struct {
	Status  int    `json:"-"` // HTTP status code
	Message string `json:"error"`
	Hint    string `json:"hint,omitempty"` // what to do next
}

// Error returns the message, and the hint on its own line.
func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + "\n" + e.Hint
}

// CheckVersion returns nil if two versions of devctl are compatible: they are at most one minor release apart.
// Otherwise the error says which one is older and what to upgrade. self and other are the names of the two programs.
func CheckVersion(self, selfVersion, other, otherVersion string) error {
	mine, okMine := majorMinor(selfVersion)
	theirs, okTheirs := majorMinor(otherVersion)
	switch {
	case !okTheirs:
		return &Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("%s says no version that %s %s knows: %q", other, self, selfVersion, otherVersion),
			Hint: "Use a devctl of version " + selfVersion + "."}
	case okMine && mine[0] == theirs[0] && max(mine[1]-theirs[1], theirs[1]-mine[1]) <= 1:
		return nil
	}
	older := other
	if mine[0] < theirs[0] || mine[0] == theirs[0] && mine[1] < theirs[1] {
		older = self
	}
	return &Error{Status: http.StatusUpgradeRequired,
		Message: fmt.Sprintf("%s has version %s and %s has version %s: these versions are not compatible", self, selfVersion, other, otherVersion),
		Hint:    fmt.Sprintf("Upgrade %s, so that both are at most one minor release apart. A stack cannot skip a release.", older)}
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

const (
	dialTimeout    = 2 * time.Second
	requestTimeout = 20 * time.Second // for one attempt at one controller
	callTimeout    = time.Minute      // for all attempts; enough to elect another leader on a busy machine
	retryPause     = 250 * time.Millisecond
	maxAnswer      = 16 << 20 // bytes
	maxEventLine   = 1 << 20  // bytes
)

// Client calls the controllers of one stack. All of them give the same answers, so it keeps using one until that fails,
// and then tries the next. A call gives up after a minute, unless its context has a deadline. Streams have no such limit. It is
// safe for concurrent use.
type Client struct {
	// Caller is the value of CallerHeader. Set it before the first call.
	Caller string

	endpoints []string
	http      *http.Client
	timeout   time.Duration // of a call without a deadline

	mu   sync.Mutex
	good int // index of the endpoint that last answered
}

// NewClient returns a client for the controllers at endpoints (host:port, at least one). It connects on the first call.
func NewClient(endpoints []string, config *tls.Config) *Client {
	return &Client{endpoints: endpoints, timeout: callTimeout, http: &http.Client{Transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialController(ctx, network, address, config)
		},
		MaxIdleConnsPerHost: 2,
		// The server may need as long as for a full response.
		ExpectContinueTimeout: requestTimeout,
		IdleConnTimeout:       time.Minute,
	}}}
}

// dialController connects to a controller and checks the certificate for ControllerName, because certificates do not
// contain public addresses. Old certificates do not have that name. They stay valid for their address.
func dialController(ctx context.Context, network, address string, config *tls.Config) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	conn, err := dialTLS(ctx, network, address, config, ControllerName)
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return dialTLS(ctx, network, address, config, host)
	}
	return conn, err
}

func dialTLS(ctx context.Context, network, address string, config *tls.Config, name string) (net.Conn, error) {
	config = config.Clone()
	config.ServerName = name
	ctx, cancel := context.WithTimeout(ctx, 2*dialTimeout)
	defer cancel()
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
	return dialer.DialContext(ctx, network, address)
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Deploy sets the desired deployment and its secrets. It returns when they are stored, not when everything runs. To
// wait for that, follow Events after the Seq of the response, or poll Status until it is settled.
func (c *Client) Deploy(ctx context.Context, req DeployRequest) (DeployResponse, error) {
	var out DeployResponse
	err := c.call(ctx, http.MethodPut, PathDeployment+"?base="+url.QueryEscape(req.Base), req, &out)
	return out, wrap("deploy", err)
}

// UnknownField returns a field of a deployment that one of the controllers does not know, or "". It asks all of them, because they
// have different versions during an upgrade. Those that do not answer are left out.
//
// It sends the deployment without its stack's name. Controllers of all versions read such a request, and then refuse it. They would
// ignore a new parameter that asks for a dry run, and deploy.
func (c *Client) UnknownField(ctx context.Context, d Deployment) string {
	d.Stack = ""
	body, _ := json.Marshal(DeployRequest{Deployment: d}) // it is plain data
	fields := make([]string, len(c.endpoints))
	var all sync.WaitGroup
	for i, endpoint := range c.endpoints {
		all.Go(func() {
			resp, err := c.send(ctx, endpoint, http.MethodPut, PathDeployment, body)
			if err == nil {
				resp.Body.Close()
			}
			fields[i] = RefusedField(err)
		})
	}
	all.Wait()
	return cmp.Or(fields...)
}

// RefusedField returns the unknown field for which a controller has refused a request. For other errors it returns "".
func RefusedField(err error) string {
	refusal, ok := errors.AsType[*Error](err)
	if !ok || refusal.Status != http.StatusBadRequest {
		return ""
	}
	_, field, _ := strings.Cut(refusal.Message, "json: unknown field ")
	return strings.Trim(field, `"`)
}

// Workers sets the number of workers in the cloud's group. It returns when the cloud accepts the number, before the
// workers start.
func (c *Client) Workers(ctx context.Context, req WorkersRequest) (WorkersResponse, error) {
	var out WorkersResponse
	err := c.call(ctx, http.MethodPut, PathWorkers, req, &out)
	return out, wrap("scale workers", err)
}

// Volume sets which worker has a volume.
func (c *Client) Volume(ctx context.Context, req VolumeRequest) error {
	return wrap("change volume "+req.Name, c.call(ctx, http.MethodPut, PathVolume, req, &struct{}{}))
}

// Run starts a run of a service that ends by itself.
func (c *Client) Run(ctx context.Context, req RunRequest) (Run, error) {
	var out Run
	err := c.call(ctx, http.MethodPost, PathRun, req, &out)
	return out, wrap("run "+req.Service, err)
}

// Mark sets the state of a service that its watchers get.
func (c *Client) Mark(ctx context.Context, req MarkRequest) error {
	return wrap("mark "+req.Service, c.call(ctx, http.MethodPut, PathMark, req, &struct{}{}))
}

// Assignments returns what the nodes must run now.
func (c *Client) Assignments(ctx context.Context) (Assigned, error) {
	var out Assigned
	err := c.call(ctx, http.MethodGet, PathAssignments, nil, &out)
	return out, wrap("get assignments", err)
}

// Status returns the status of the stack.
func (c *Client) Status(ctx context.Context) (Status, error) {
	var out Status
	err := c.call(ctx, http.MethodGet, PathStatus, nil, &out)
	return out, wrap("get status", err)
}

// Health returns the health of the controller that last answered, or else of the first one that does.
func (c *Client) Health(ctx context.Context) (Health, error) {
	var out Health
	err := c.call(ctx, http.MethodGet, PathHealth, nil, &out)
	return out, wrap("get health", err)
}

// Join requests a certificate for a new node.
func (c *Client) Join(ctx context.Context, req JoinRequest) (JoinResponse, error) {
	var out JoinResponse
	err := c.call(ctx, http.MethodPost, PathJoin, req, &out)
	return out, wrap("join as "+strconv.Quote(req.Name), err)
}

// Events calls f once for every event after the given sequence number, in order. It continues until ctx ends or f
// returns an error, which it returns. If a controller fails, it continues at the same event with the next one.
func (c *Client) Events(ctx context.Context, after int64, f func(Event) error) error {
	last := after
	err := c.try(ctx, func(endpoint string) error {
		return c.follow(ctx, endpoint, &last, f)
	})
	return wrap("follow events", err)
}

// Snapshot writes a snapshot of etcd to w and returns its revision. The snapshot ends with a hash that proves it is
// complete.
func (c *Client) Snapshot(ctx context.Context, w io.Writer) (revision int64, err error) {
	err = c.try(ctx, func(endpoint string) error {
		resp, err := c.send(ctx, endpoint, http.MethodGet, PathSnapshot, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if revision, err = strconv.ParseInt(resp.Header.Get(SnapshotRevisionHeader), 10, 64); err != nil {
			return fmt.Errorf("read the revision of a snapshot of %s: %w", endpoint, err)
		}
		// It cannot retry with another controller, because w already has a part of the snapshot.
		if _, err := io.Copy(w, resp.Body); err != nil {
			return fmt.Errorf("read a snapshot of %s: %w", endpoint, err)
		}
		return nil
	})
	return revision, wrap("get a snapshot", err)
}

func wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", action, err)
}

// temporary marks an error that another controller, or a later attempt, may not have.
type temporary struct{ error }

func (t temporary) Unwrap() error { return t.error }

// call sends one request and retries temporary errors.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("encode request: %w", err)
		}
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	return c.try(ctx, func(endpoint string) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		resp, err := c.send(ctx, endpoint, method, path, body)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		if err != nil {
			return temporary{fmt.Errorf("read the response of %s: %w", endpoint, err)}
		}
		if err := json.Unmarshal(answer, out); err != nil {
			return fmt.Errorf("decode the response of %s: %w", endpoint, err)
		}
		return nil
	})
}

// try calls attempt for one controller after the other, starting with the one that last answered. It stops when attempt
// succeeds, returns a permanent error, or ctx ends. In the last case, the error contains the last error of every
// controller.
func (c *Client) try(ctx context.Context, attempt func(endpoint string) error) error {
	if len(c.endpoints) == 0 {
		return errors.New("no controller is known")
	}
	failures := make([]error, len(c.endpoints))
	c.mu.Lock()
	start := c.good
	c.mu.Unlock()
	for i := 0; ; i++ {
		n := (start + i) % len(c.endpoints)
		err := attempt(c.endpoints[n])
		if ended := ctx.Err(); ended != nil && err != nil {
			if failures[n] == nil || !errors.Is(err, ended) {
				failures[n] = err
			}
			return noAnswer(ended, failures)
		}
		if _, again := errors.AsType[temporary](err); !again {
			c.mu.Lock()
			c.good = n
			c.mu.Unlock()
			return err
		}
		failures[n] = err
		if (i+1)%len(c.endpoints) != 0 {
			continue
		}
		if backoff.Sleep(ctx, retryPause) != nil {
			return noAnswer(ctx.Err(), failures)
		}
	}
}

// noAnswer returns the error for giving up. If a controller said why it cannot serve, that is the cause.
func noAnswer(ended error, failures []error) error {
	var said []error
	for _, f := range failures {
		if e, ok := errors.AsType[*Error](f); ok {
			return fmt.Errorf("%w (%w)", e, ended)
		}
		if f != nil {
			said = append(said, f)
		}
	}
	if len(said) == 0 {
		return ended
	}
	return fmt.Errorf("no controller answered (%w): %w", ended, errors.Join(said...))
}

// send sends one request to one controller and returns the response if it is a success.
func (c *Client) send(ctx context.Context, endpoint, method, path string, body []byte) (*http.Response, error) {
	return c.stream(ctx, endpoint, method, path, "application/json", bytes.NewReader(body))
}

// contentFile is the type of a body that is a file.
const contentFile = "application/octet-stream"

// stream is send for a body that may not fit into memory.
func (c *Client) stream(ctx context.Context, endpoint, method, path, kind string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "https://"+endpoint+path, body)
	if err != nil {
		return nil, fmt.Errorf("create request: %w", err)
	}
	req.Header.Set(VersionHeader, version.Version)
	if c.Caller != "" {
		req.Header.Set(CallerHeader, c.Caller)
	}
	if method != http.MethodGet {
		req.Header.Set("Content-Type", kind)
	}
	if kind == contentFile {
		req.Header.Set("Expect", "100-continue") // the server can refuse the request before the file is sent
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
			return nil, fmt.Errorf("%s is not a controller of this stack, or the stack has a new CA: %w", endpoint, err)
		}
		// crypto/tls does not export the type for an alert from the other side.
		if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
			return nil, fmt.Errorf("%s does not accept this certificate: %w", endpoint, err)
		}
		return nil, temporary{fmt.Errorf("ask %s: %w", endpoint, err)}
	}
	// A server that rejects our version explains that in its own error.
	if resp.StatusCode == http.StatusOK {
		if err := CheckVersion("devctl", version.Version, "the controller", resp.Header.Get(VersionHeader)); err != nil {
			resp.Body.Close()
			return nil, err
		}
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, refusal(resp)
}

func refusal(resp *http.Response) error {
	e := &Error{}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil || json.Unmarshal(text, e) != nil || e.Message == "" {
		e.Message = "the controller answered " + resp.Status
	}
	e.Status = resp.StatusCode
	if e.Status == http.StatusServiceUnavailable {
		return temporary{e}
	}
	return e
}

// errQuiet is the reason for giving up a stream without heartbeats.
var errQuiet = errors.New("the stream timed out")

// follow calls f for the events of one controller after *last. It sets *last to the last event that f received.
func (c *Client) follow(ctx context.Context, endpoint string, last *int64, f func(Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	quiet := time.AfterFunc(3*EventHeartbeat, func() { cancel(errQuiet) })
	defer quiet.Stop()
	resp, err := c.send(ctx, endpoint, http.MethodGet, PathEvents+"?after="+strconv.FormatInt(*last, 10), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxEventLine)
	for lines.Scan() {
		quiet.Reset(3 * EventHeartbeat)
		if len(lines.Bytes()) == 0 {
			continue
		}
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return fmt.Errorf("decode an event of %s: %w", endpoint, err)
		}
		if e.Seq <= *last {
			continue
		}
		if err := f(e); err != nil {
			return err
		}
		*last = e.Seq
	}
	if cause := context.Cause(ctx); errors.Is(cause, errQuiet) {
		return temporary{fmt.Errorf("follow events of %s: %w", endpoint, cause)}
	}
	if err := lines.Err(); err != nil {
		return temporary{fmt.Errorf("follow events of %s: %w", endpoint, err)}
	}
	return temporary{fmt.Errorf("follow events of %s: %w", endpoint, io.ErrUnexpectedEOF)}
}
