// Package mrredis serves the HTTP interface of the older project mr-redis. Its clients work unchanged: the program mrr, and
// its web page.
package mrredis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// States of an instance.
const (
	Creating = "CREATING"
	Running  = "RUNNING"
	Deleted  = "DELETED"
)

// Instance is a Redis server, as clients know it. Its fields are the clients' JSON.
type Instance struct {
	Name     string
	Type     string // S, or MS with replicas
	Status   string
	Capacity int // MiB
	Master   Server
	Slaves   []Server
	Reason   string `json:",omitempty"` // why it is not RUNNING yet
}

// Server is one copy of an instance.
type Server struct {
	IP, Port           string
	MemoryCapacity     int // MiB
	MemoryUsed         int // bytes
	Uptime             int // seconds
	ClientsConnected   int
	LastSyncedToMaster int // seconds
}

// ErrExists means that an instance has the name.
var ErrExists = errors.New("the name is in use")

// Instances creates Redis servers.
type Instances interface {
	// On reports whether the interface is on.
	On(ctx context.Context) (bool, error)
	// Find returns an instance, also a deleted one. It returns nil if no instance ever had the name.
	Find(ctx context.Context, name string) (*Instance, error)
	// All returns the instances that run.
	All(ctx context.Context) ([]Instance, error)
	// Create requests an instance. again is set if an older one with this name was deleted. perNode is how many
	// of its copies may share a machine, or 0.
	Create(ctx context.Context, name string, megabytes, replicas, perNode int) (again bool, err error)
	Delete(ctx context.Context, name string) error
	// Resize changes the memory, and Replicate the number of replicas.
	Resize(ctx context.Context, name string, megabytes int) error
	Replicate(ctx context.Context, name string, replicas int) error
}

// Handler serves /v1. It carries out each request also if the client hangs up before the answer, as one version of mrr does.
func Handler(instances Instances) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		allow(w.Header(), r.Header.Get("Origin"))
		status, text := answer(context.WithoutCancel(r.Context()), instances, r)
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if status == http.StatusNotFound {
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
		}
		w.WriteHeader(status)
		_, _ = w.Write([]byte(text)) // it fails if the client is gone
	})
}

const notFound = "<!DOCTYPE html><title>Not Found</title><h1>404 Not Found</h1>"

// answer returns the status code and the body for a request.
func answer(ctx context.Context, instances Instances, r *http.Request) (int, string) {
	if r.Method == http.MethodOptions {
		return http.StatusOK, ""
	}
	act := route(r)
	if act == nil {
		return http.StatusNotFound, notFound
	}
	switch on, err := instances.On(ctx); {
	case err != nil && r.Method == http.MethodPost: // see create
		return http.StatusOK, fmt.Sprintf("Instance cannot be created: %v", err)
	case err != nil:
		return failed(err)
	case !on:
		return http.StatusNotFound, notFound
	}
	return act(ctx, instances)
}

// allow lets web pages of other origins use the interface. Browsers ask for this with OPTIONS.
func allow(h http.Header, origin string) {
	if origin != "" {
		h.Set("Access-Control-Allow-Origin", origin)
	}
	h.Set("Access-Control-Allow-Credentials", "true")
	h.Set("Access-Control-Allow-Methods", "GET,POST,PUT,DELETE,OPTIONS")
	h.Set("Access-Control-Allow-Headers", "Origin,Authorization,Access-Control-Allow-Origin,Content-Type")
}

// action carries out a request. It returns the status code and the body. Clients know both, with their spelling errors.
type action func(context.Context, Instances) (int, string)

// route returns what a request asks for, or nil if there is no such path. A slash at the end does not matter.
func route(r *http.Request) action {
	words := strings.Split(strings.TrimSuffix(r.URL.Path, "/"), "/")
	if slices.Contains(words[1:], "") {
		return nil
	}
	is := func(method string, count int, verb string) bool {
		return r.Method == method && len(words) == count && words[1] == "v1" && words[2] == verb
	}
	switch {
	case is(http.MethodPost, 7, "CREATE"):
		return create(words[3], words[4], words[5], words[6], distribution(r.Body))
	case is(http.MethodDelete, 4, "DELETE"):
		return destroy(words[3])
	case is(http.MethodGet, 3, "STATUS"):
		return list
	case is(http.MethodGet, 4, "STATUS"):
		return status(words[3])
	case is(http.MethodPut, 6, "UPDATE") && words[4] == "Memory":
		return update(words[3], words[5], "Upgrading the instance", Instances.Resize)
	case is(http.MethodPut, 6, "UPDATE") && words[4] == "SLAVES":
		return update(words[3], words[5], "Upgrading the instance slaves", Instances.Replicate)
	}
	return nil
}

// distribution returns how many copies may share a machine, or 0 if the body does not say it. No body is an error, whatever its
// content type.
func distribution(body io.Reader) int {
	var options struct{ Distribution int }
	if json.NewDecoder(io.LimitReader(body, 64<<10)).Decode(&options) != nil {
		return 0
	}
	return max(0, options.Distribution)
}

// create requests an instance. The web page waits forever after any status except 200 and 201, so refusals have 200.
func create(name, capacity, masters, slaves string, perNode int) action {
	return func(ctx context.Context, instances Instances) (int, string) {
		var megabytes, replicas int
		var err error
		if megabytes, err = number(capacity); err == nil {
			if replicas, err = number(slaves); err == nil {
				_, err = number(masters) // an instance has one
			}
		}
		again := false
		if err == nil {
			again, err = instances.Create(ctx, name, megabytes, replicas, perNode)
		}
		const accepted = "Request Accepted, Instance will be created."
		switch {
		case errors.Is(err, ErrExists):
			return http.StatusOK, fmt.Sprintf("Instance %s already exist, cannot be created", name)
		case err != nil:
			return http.StatusOK, fmt.Sprintf("Instance %s cannot be created: %v", name, err)
		case again:
			return http.StatusCreated, fmt.Sprintf("Instance %s already exist, but in deleted state re-creating it", name) + accepted
		}
		return http.StatusCreated, accepted
	}
}

func destroy(name string) action {
	return func(ctx context.Context, instances Instances) (int, string) {
		found, err := instances.Find(ctx, name)
		switch {
		case err != nil:
			return failed(err)
		case found == nil:
			return http.StatusUnauthorized, fmt.Sprintf("Instance %s does not exist, cannot be deleted", name)
		case found.Status == Deleted:
			return http.StatusUnauthorized, fmt.Sprintf("Instance %s is already deleted", name)
		}
		if err := instances.Delete(ctx, name); err != nil {
			return failed(err)
		}
		return http.StatusOK, "Request Placed for destroying"
	}
}

func status(name string) action {
	return func(ctx context.Context, instances Instances) (int, string) {
		found, err := instances.Find(ctx, name)
		if err != nil {
			return failed(err)
		}
		if found == nil {
			return http.StatusNotImplemented, fmt.Sprintf("Instance %s does not exist, error", name)
		}
		return encode(found)
	}
}

func list(ctx context.Context, instances Instances) (int, string) {
	all, err := instances.All(ctx)
	if err != nil {
		return failed(err)
	}
	return encode(append([]Instance{}, all...))
}

func update(name, value, done string, change func(Instances, context.Context, string, int) error) action {
	return func(ctx context.Context, instances Instances) (int, string) {
		found, err := instances.Find(ctx, name)
		if err != nil {
			return failed(err)
		}
		if found == nil || found.Status == Deleted {
			return http.StatusNotImplemented, fmt.Sprintf("Instance %s does not exist, error", name)
		}
		n, err := number(value)
		if err == nil {
			err = change(instances, ctx, name, n)
		}
		if err != nil {
			return http.StatusBadRequest, fmt.Sprintf("Instance %s cannot be changed: %v", name, err)
		}
		return http.StatusOK, done
	}
}

func failed(err error) (int, string) { return http.StatusServiceUnavailable, err.Error() }

func encode(v any) (int, string) {
	text, err := json.Marshal(v)
	if err != nil {
		return http.StatusInternalServerError, err.Error()
	}
	return http.StatusOK, string(text)
}

func number(text string) (int, error) {
	n, err := strconv.ParseUint(text, 10, 31) // more megabytes could overflow as bytes
	if err != nil {
		return 0, fmt.Errorf("%q is not a number", text)
	}
	return int(n), nil
}
