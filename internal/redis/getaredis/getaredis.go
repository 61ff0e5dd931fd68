// Package getaredis serves the web page and the API of the older project Get A Redis. One click gives a small Redis
// server for some hours, without a login.
package getaredis

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"
)

// Limits are what a server from the page has.
type Limits struct {
	Memory      int64         // bytes
	Connections int           // at the same time
	Time        time.Duration // until the server is deleted
	PerCaller   int           // servers at the same time
}

// Megabytes returns the memory as Redis counts it.
func (l Limits) Megabytes() int64 { return l.Memory >> 20 }

// Lifetime returns the time in words.
func (l Limits) Lifetime() string {
	n := int(l.Time / time.Minute)
	unit := "minute"
	if n%60 == 0 {
		n /= 60
		unit = "hour"
	}
	if n != 1 {
		unit += "s"
	}
	return fmt.Sprint(n, " ", unit)
}

// Server is a new Redis server.
type Server struct {
	Address  string
	Port     int
	Password string
}

// Usage is the state of a server.
type Usage struct {
	Used    int64     `json:"used"`   // bytes; 0 if the server does not answer
	Memory  int64     `json:"memory"` // maximum in bytes
	Expires time.Time `json:"expires"`
}

// Reasons why a caller gets no server. Clients of the older project know these texts.
var (
	//lint:ignore ST1005 the exact text
	ErrCallerLimit = errors.New("Instances limit per IP reached")
	//lint:ignore ST1005 the exact text
	ErrNoRoom = errors.New("Cannot schedule container.")
)

// Servers creates Redis servers.
type Servers interface {
	// Limits returns nil if the page is off.
	Limits(ctx context.Context) (*Limits, error)
	// Started returns how many servers have been created so far.
	Started(ctx context.Context) (int64, error)
	// Request creates a server for a caller, and returns when it answers. If the caller repeats an id that is not
	// empty, it gets the same server again.
	Request(ctx context.Context, caller, id string) (Server, error)
	// Usage returns nil if there is no such server, or if it has another password.
	Usage(ctx context.Context, port int, password string) (*Usage, error)
}

//go:embed page.html
var text string

var page = template.Must(template.New("page").Parse(text))

// Handler serves the page at /, and /instance for the page and other programs. callerOf returns who sent a request.
func Handler(servers Servers, callerOf func(*http.Request) (string, error)) http.Handler {
	h := &handler{servers: servers, callerOf: callerOf}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", h.whileOn(h.getPage))
	mux.HandleFunc("POST /instance", h.whileOn(h.postInstance))
	mux.HandleFunc("GET /instance/{port}", h.whileOn(h.getUsage))
	return mux
}

type handler struct {
	servers  Servers
	callerOf func(*http.Request) (string, error)
	// lastLimits lets a visitor still get the page while the stack's database does not answer.
	lastLimits atomic.Pointer[Limits]
}

// whileOn responds with 404 while the page is off, and with the text of an error.
func (h *handler) whileOn(serve func(http.ResponseWriter, *http.Request, Limits) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		limits, err := h.limits(r)
		if err != nil {
			sendError(w, err)
			return
		}
		if limits == nil {
			http.NotFound(w, r)
			return
		}

		if err := serve(w, r, *limits); err != nil {
			sendError(w, err)
		}
	}
}

// limits returns nil if the page is off.
func (h *handler) limits(r *http.Request) (*Limits, error) {
	limits, err := h.servers.Limits(r.Context())
	if err == nil {
		h.lastLimits.Store(limits)
		return limits, nil
	}
	if last := h.lastLimits.Load(); last != nil && r.URL.Path == "/" {
		return last, nil
	}
	return nil, err
}

func sendError(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	if errors.Is(err, ErrCallerLimit) {
		status = http.StatusForbidden
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(err.Error()))
}

// securityPolicy is the format of the page's Content-Security-Policy. Its argument is a nonce.
const securityPolicy = "default-src 'none'; style-src 'nonce-%[1]s'; script-src 'nonce-%[1]s'; connect-src 'self'; " +
	"img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func (h *handler) getPage(w http.ResponseWriter, r *http.Request, limits Limits) error {
	started, err := h.servers.Started(r.Context())
	if err != nil {
		started = 0 // the page then leaves it out
	}

	nonce := rand.Text()
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", fmt.Sprintf(securityPolicy, nonce))
	return page.Execute(w, struct {
		Limits
		Started     int64
		Nonce, Host string
	}{limits, started, nonce, r.Host})
}

// requestID is too long to guess, because it leads to a password.
var requestID = regexp.MustCompile(`^[0-9a-f]{32}$`)

func (h *handler) postInstance(w http.ResponseWriter, r *http.Request, _ Limits) error {
	caller, err := h.callerOf(r)
	if err != nil {
		return err
	}
	id := r.Header.Get("Idempotency-Key")
	if id != "" && !requestID.MatchString(id) {
		http.Error(w, "Idempotency-Key must be 32 random hexadecimal digits", http.StatusBadRequest)
		return nil
	}
	server, err := h.servers.Request(r.Context(), caller, id)
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, err = fmt.Fprintf(w, `{"IP": %q, "port": "%d", "password": %q}`, server.Address, server.Port, server.Password)
	return err
}

func (h *handler) getUsage(w http.ResponseWriter, r *http.Request, _ Limits) error {
	port, err := strconv.Atoi(r.PathValue("port"))
	_, password, login := r.BasicAuth()
	if err != nil || !login {
		http.NotFound(w, r)
		return nil
	}

	usage, err := h.servers.Usage(r.Context(), port, password)
	if err != nil {
		return err
	}
	if usage == nil {
		http.NotFound(w, r)
		return nil
	}

	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(usage)
}
