package logshipping

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

const (
	// A controller holds up to maxRelayed batches of up to maxBatch bytes. Further nodes wait.
	maxRelayed = 32
	maxBatch   = 4 << 20

	// lookupAge is how long a controller uses what it has read about the receiver.
	lookupAge = 2 * time.Second
	// After a failed lookup, it uses the last result for lookupPause. Each lookup without a quorum takes lookupTimeout.
	lookupTimeout = 2 * time.Second
	lookupPause   = 20 * time.Second
)

var errOff = kind.Refuse(http.StatusConflict, "Add it, and run `devctl up`.", "the stack's spec has no %s", Setting)

// relay passes the batches of nodes on to the receiver. It stores nothing: a node repeats a batch until it is accepted.
type relay struct {
	kind.Controller
	transport *http.Transport
	slots     chan struct{}

	mu      sync.Mutex
	known   *destination
	expires time.Time
}

// destination is what a controller has last read from etcd.
type destination struct {
	receiver otlp.Receiver
	state    kind.State
}

func newKeeper(c kind.Controller) kind.Keeper {
	r := &relay{Controller: c, slots: make(chan struct{}, maxRelayed)}
	r.transport = &http.Transport{DialContext: r.dial, MaxIdleConnsPerHost: maxRelayed, IdleConnTimeout: 30 * time.Second}

	return kind.Keeper{Routes: []kind.Route{
		{Method: http.MethodPost, Path: api.PathLogBatch, ForNodes: true, Stream: true, Handle: r.postBatch},
		{Method: http.MethodPost, Path: api.PathTestLog, Role: api.Operator, Changes: kind.NoData, Handle: r.postTest},
	}}
}

func (r *relay) postBatch(w http.ResponseWriter, req *http.Request) error {
	ctx := req.Context()
	select {
	case r.slots <- struct{}{}:
		defer func() { <-r.slots }()
	case <-time.After(otlp.Timeout / 2):
		return httpbody.OK(w, otlp.Failure(errors.New("the receiver is too slow for the batches of all nodes")))
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, req.Body, maxBatch))
	if err != nil {
		return kind.Refuse(http.StatusBadRequest, "", "read the batch: %v", err)
	}
	to, err := r.lookup(ctx)
	if err != nil {
		return r.Explain(ctx, err)
	}

	return httpbody.OK(w, to.receiver.Post(ctx, r.transport, body))
}

// postTest sends one line with the latest settings.
func (r *relay) postTest(w http.ResponseWriter, req *http.Request) error {
	r.mu.Lock()
	r.expires = time.Time{}
	r.mu.Unlock()

	ctx := req.Context()
	to, err := r.lookup(ctx)
	if err != nil {
		return r.Explain(ctx, err)
	}

	d := to.state.Deployment
	line := otlp.Record{
		Source:   otlp.Source{Stack: d.Stack, Node: "controller", Service: "devctl-verify", Instance: "devctl-verify"},
		Time:     time.Now(),
		Severity: otlp.Info,
		Body:     "devctl verify " + rand.Text()[:8],
	}
	body, err := new(otlp.Encoder).Encode([]otlp.Record{line})
	if err != nil {
		return err
	}

	receipt := to.receiver.Post(ctx, r.transport, body)

	return httpbody.OK(w, api.TestLogResponse{
		Receiver: urlOf(*d).Host, Line: line.Body, Accepted: receipt.Accepted() && receipt.Rejected == 0, Response: receipt.Message,
	})
}

// lookup returns where batches go. Without a quorum it keeps the last result, because the logs may explain the outage.
func (r *relay) lookup(ctx context.Context) (*destination, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known != nil && time.Now().Before(r.expires) {
		return r.known, nil
	}

	latest, err := r.read(ctx)
	switch {
	case err == nil:
		r.known = latest
		r.expires = time.Now().Add(lookupAge)
	case errors.Is(err, errOff), r.known == nil:
		r.known = nil
		return nil, err
	default:
		r.expires = time.Now().Add(lookupPause)
	}

	return r.known, nil
}

func (r *relay) read(ctx context.Context) (*destination, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTimeout) // other requests wait for the result
	defer cancel()

	state, err := r.Look(ctx)
	if err != nil {
		return nil, err
	}
	if state.Deployment == nil || !On(*state.Deployment) {
		return nil, errOff
	}

	headers, err := r.Secret(ctx, Secret)
	if err != nil && !errors.Is(err, kind.ErrNoSecret) {
		return nil, fmt.Errorf("read the secret %s: %w", Secret, err)
	}
	receiver := otlp.Receiver{URL: urlOf(*state.Deployment).String(), Headers: otlp.ParseHeaders(headers)}

	return &destination{receiver: receiver, state: state}, nil
}

// dial connects to the receiver.
func (r *relay) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, otlp.Timeout) // the transport lets a dial outlive its request
	defer cancel()

	host, _, _ := net.SplitHostPort(address) // the transport has joined them
	if !isService(host) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}

	to, err := r.lookup(ctx)
	if err != nil {
		return nil, err
	}

	return dialService(ctx, r.Nodes, to.state, host, portOf(urlOf(*to.state.Deployment)))
}
