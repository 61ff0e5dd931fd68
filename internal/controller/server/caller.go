package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/suggest"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// These are organisations in client certificates. They decide what the holder may do.
const (
	OrgAdmin     = "devctl:admin"
	OrgBootstrap = "devctl:bootstrap"
	OrgUser      = "devctl:user" // see package access
)

// visitorKey is the key of a user's name in the context of a request that the console has admitted. A client cannot set it.
type visitorKey struct{}

// VisitorOf returns the user who has sent a request through the console's host.
func VisitorOf(r *http.Request) (name string, found bool) {
	name, found = r.Context().Value(visitorKey{}).(string)
	return name, found
}

// CertificateOf returns the verified certificate of a request's sender. Visitors have none.
func CertificateOf(r *http.Request) *x509.Certificate {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil
	}
	return r.TLS.VerifiedChains[0][0]
}

// HolderOf returns who the client is, according to its certificate or to its session in the console.
func HolderOf(r *http.Request) (commonName, organization string) {
	if name, visits := VisitorOf(r); visits {
		return api.UserPrefix + name, OrgUser
	}
	certificate := CertificateOf(r)
	if certificate == nil {
		return "", ""
	}
	subject := certificate.Subject
	return subject.CommonName, strings.Join(subject.Organization, ",")
}

type roleKey struct{}

// RoleOf returns the role with which the router has admitted a user. It is empty for machines.
func RoleOf(r *http.Request) api.AccessRole {
	role, _ := r.Context().Value(roleKey{}).(api.AccessRole)
	return role
}

// ForVisitor returns the API for the requests of a visitor.
func (m *Router) ForVisitor(visitor string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(context.WithValue(r.Context(), visitorKey{}, visitor))
		api.SetVersion(r.Header)
		r.Header.Set(api.CallerHeader, "console at "+r.Host)
		m.ServeHTTP(w, r)
	})
}

// Backend is what all handlers use.
type Backend struct {
	*store.Store
	Leading *atomic.Bool // whether this controller leads
}

// Reply sends a successful response. Its result is that of the handler.
func Reply(w http.ResponseWriter, body any) error {
	return httpbody.OK(w, body)
}

// Refusals returns a function that creates errors with this status, and without a hint.
func Refusals(status int) func(format string, args ...any) error {
	return func(format string, args ...any) error { return kind.Refuse(status, "", format, args...) }
}

// Reader is a Backend, or an API that has one.
type Reader interface {
	Read(context.Context) (state.State, error)
	Unavailable(ctx context.Context, cause error) error
}

// WithState gives a handler the body of its request, and the state to which it applies.
func WithState[T any](b Reader, handle func(http.ResponseWriter, *http.Request, T, state.State) error) httpbody.Handler {
	return httpbody.WithJSON(func(w http.ResponseWriter, r *http.Request, body T) error {
		s, err := b.Read(r.Context())
		if err != nil {
			return b.Unavailable(r.Context(), err)
		}
		if s, err = ForApp(r, s); err != nil {
			return err
		}
		return handle(w, r, body, s)
	})
}

// ForApp returns the state as the app of a request sees it. It refuses an app that the stack does not list.
// The console names the app in the URL, because its server passes no headers on.
func ForApp(r *http.Request, s state.State) (state.State, error) {
	app := cmp.Or(r.Header.Get(api.AppHeader), r.URL.Query().Get("app"))
	listed := s.Apps().Names
	if app != "" && !slices.Contains(listed, app) {
		return s, kind.Refuse(http.StatusConflict, "The stack's owner must add it to devctl:apps in the spec, and run `devctl up`.",
			"the stack has no app %.80q%s", app, suggest.Hint(app, listed))
	}
	return s.Of(app), nil
}

// maxCaller limits what a client can say about itself.
const maxCaller = 200

// SenderOf returns the user of a request, and what its client says about itself, as in api.CallerHeader.
func SenderOf(r *http.Request) (user, caller string) {
	name, _ := HolderOf(r)
	caller = r.Header.Get(api.CallerHeader)
	state.Plain(&caller)
	return strings.TrimPrefix(name, api.UserPrefix), caller[:min(len(caller), maxCaller)]
}

// Record tells users who has changed something. The leader writes an event about it.
func (b Backend) Record(r *http.Request, format string, args ...any) {
	user, caller := SenderOf(r)
	change := fmt.Sprintf(format, args...) + " by " + user
	if caller != "" {
		change += " (" + caller + ")"
	}
	b.Log.Info(change)
	key := fmt.Sprintf("%s%020d-%s", discovery.ChangesPrefix, time.Now().UnixNano(), rand.Text()[:8])
	if _, err := b.Commit(context.WithoutCancel(r.Context()), nil, clientv3.OpPut(key, change)); err != nil {
		b.Log.Warn("cannot write an event about this change", "error", err)
	}
}
