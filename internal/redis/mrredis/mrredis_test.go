package mrredis

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/test/poll"
)

// fake keeps instances in memory.
type fake struct {
	all     map[string]*Instance
	created chan string
	err     error
}

func (f *fake) On(context.Context) (bool, error) { return f.all != nil, f.err }

func (f *fake) Find(_ context.Context, name string) (*Instance, error) { return f.all[name], nil }

func (f *fake) All(context.Context) (out []Instance, err error) {
	for _, one := range f.all {
		if one.Status == Running {
			out = append(out, *one)
		}
	}
	return out, nil
}

func (f *fake) Create(ctx context.Context, name string, megabytes, replicas, _ int) (bool, error) {
	old := f.all[name]
	switch {
	case ctx.Err() != nil:
		return false, ctx.Err()
	case name == "bad":
		return false, errors.New("no worker has room")
	case old != nil && old.Status != Deleted:
		return false, ErrExists
	}
	f.all[name] = &Instance{Name: name, Type: "S", Status: Creating, Capacity: megabytes, Slaves: make([]Server, replicas)}
	if f.created != nil {
		f.created <- name
	}
	return old != nil, nil
}

func (f *fake) Delete(_ context.Context, name string) error {
	f.all[name].Status = Deleted
	return nil
}

func (f *fake) Resize(_ context.Context, name string, megabytes int) error {
	f.all[name].Capacity = megabytes
	return nil
}

func (f *fake) Replicate(_ context.Context, name string, replicas int) error {
	f.all[name].Slaves = make([]Server, replicas)
	return nil
}

// TestInterface sends requests one after the other. The texts are exactly those that clients know.
func TestInterface(t *testing.T) {
	t.Parallel()
	f := &fake{all: map[string]*Instance{"up": {Name: "up", Type: "S", Status: Running, Capacity: 100, Master: Server{IP: "198.18.0.10", Port: "30000", MemoryCapacity: 100}, Slaves: []Server{}}}}
	const master = `{"IP":"198.18.0.10","Port":"30000","MemoryCapacity":100,"MemoryUsed":0,"Uptime":0,"ClientsConnected":0,"LastSyncedToMaster":0}`
	const up = `{"Name":"up","Type":"S","Status":"RUNNING","Capacity":100,"Master":` + master + `,"Slaves":[]}`
	for _, tc := range []struct {
		request string
		status  int
		want    string
	}{
		{"GET /v1/STATUS", 200, "[" + up + "]"},
		{"GET /v1/STATUS/up/", 200, up},
		{"GET /v1/STATUS/none", 501, "Instance none does not exist, error"},
		{"POST /v1/CREATE/a/32/1/0", 201, "Request Accepted, Instance will be created."},
		{"POST /v1/CREATE/a/32/1/0", 200, "Instance a already exist, cannot be created"},
		{"POST /v1/CREATE/b/many/1/0", 200, `Instance b cannot be created: "many" is not a number`},
		{"POST /v1/CREATE/bad/32/1/0", 200, "Instance bad cannot be created: no worker has room"},
		{"DELETE /v1/DELETE/a", 200, "Request Placed for destroying"},
		{"DELETE /v1/DELETE/a", 401, "Instance a is already deleted"},
		{"DELETE /v1/DELETE/none", 401, "Instance none does not exist, cannot be deleted"},
		{"POST /v1/CREATE/a/32/1/0/", 201, "Instance a already exist, but in deleted state re-creating itRequest Accepted, Instance will be created."},
		{"PUT /v1/UPDATE/a/Memory/64", 200, "Upgrading the instance"},
		{"PUT /v1/UPDATE/a/SLAVES/2", 200, "Upgrading the instance slaves"},
		{"PUT /v1/UPDATE/none/Memory/64", 501, "Instance none does not exist, error"},
		{"PUT /v1/UPDATE/none/SLAVES/2", 501, "Instance none does not exist, error"},
		{"PUT /v1/UPDATE/a/Memory/17592186044416", 400, `Instance a cannot be changed: "17592186044416" is not a number`},
		{"GET /", 404, notFound},
		{"GET /v1/CREATE/a/32/1/0", 404, notFound},
		{"GET /v1//STATUS", 404, notFound},
		{"GET /v1/status", 404, notFound},
		{"PUT /v1/UPDATE/a/memory/64", 404, notFound},
		{"OPTIONS /v1/CREATE/a/32/1/0", 200, ""},
	} {
		client{"application/json", `{"Distribution": "broken`, origin}.expect(t, f, tc.request, tc.status, tc.want)
	}
	if a := f.all["a"]; a.Capacity != 64 || len(a.Slaves) != 2 {
		t.Errorf("after the updates, a is %+v", a)
	}
}

// TestClientHangsUp sends what one version of mrr does: it announces a body, sends none, and closes the connection.
func TestClientHangsUp(t *testing.T) {
	t.Parallel()
	f := &fake{all: map[string]*Instance{}, created: make(chan string, 1)}
	srv := httptest.NewServer(Handler(f))
	defer srv.Close()
	conn, err := net.Dial("tcp", srv.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(conn, "POST /v1/CREATE/gone/100/1/0 HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nContent-Type: application/json\r\n\r\n")
	if err := errors.Join(err, conn.Close()); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the instance is created", func() error {
		select {
		case <-f.created:
			return nil
		default:
			return errors.New("not yet")
		}
	})
}

func TestOff(t *testing.T) {
	t.Parallel()
	client{origin: origin}.expect(t, &fake{}, "GET /v1/STATUS", 404, notFound)
}

func TestUnavailable(t *testing.T) {
	t.Parallel()
	f, page := &fake{err: errors.New("etcd is down")}, client{origin: origin}
	page.expect(t, f, "OPTIONS /v1/CREATE/a/32/1/0", 200, "")
	page.expect(t, f, "POST /v1/CREATE/a/32/1/0", 200, "Instance cannot be created: etcd is down")
	for _, request := range []string{"GET /v1/STATUS/", "GET /v1/STATUS/a", "DELETE /v1/DELETE/a", "PUT /v1/UPDATE/a/Memory/64"} {
		page.expect(t, f, request, 503, "etcd is down")
	}
}

// TestClients creates and deletes an instance as each known client does.
func TestClients(t *testing.T) {
	t.Parallel()
	const form, fields = "application/x-www-form-urlencoded", `{"name":"a","capacity":32,"masters":1,"slaves":0}`
	for name, tc := range map[string]struct {
		list    string
		creator client
	}{
		"the published mrr":      {"GET /v1/STATUS", client{"application/json", "", ""}},
		"mrr with a file":        {"GET /v1/STATUS", client{"application/json", `{"Distribution": 2}`, ""}},
		"curl":                   {"GET /v1/STATUS", client{form, `{"Distribution": 2}`, ""}},
		"the web page":           {"GET /v1/STATUS/", client{"application/json;charset=utf-8", fields, origin}},
		"the web page as a form": {"GET /v1/STATUS/", client{form, fields, origin}},
	} {
		t.Run(name, func(t *testing.T) {
			f, plain := &fake{all: map[string]*Instance{}}, client{origin: tc.creator.origin}
			plain.expect(t, f, tc.list, 200, "[]")
			tc.creator.expect(t, f, "POST /v1/CREATE/a/32/1/0", 201, "Request Accepted, Instance will be created.")
			tc.creator.expect(t, f, "POST /v1/CREATE/a/32/1/0", 200, "Instance a already exist, cannot be created")
			plain.expect(t, f, "DELETE /v1/DELETE/a", 200, "Request Placed for destroying")
		})
	}
}

const origin = "http://old.example"

// client is what a client sends with a request.
type client struct{ contentType, body, origin string }

// expect sends a request, and checks the answer with all its headers.
func (c client) expect(t *testing.T, f *fake, request string, status int, text string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, strings.NewReader(c.body))
	want := http.Header{
		"Content-Type":                     {"text/plain; charset=utf-8"},
		"Access-Control-Allow-Credentials": {"true"},
		"Access-Control-Allow-Methods":     {"GET,POST,PUT,DELETE,OPTIONS"},
		"Access-Control-Allow-Headers":     {"Origin,Authorization,Access-Control-Allow-Origin,Content-Type"},
	}
	if c.contentType != "" {
		r.Header.Set("Content-Type", c.contentType)
	}
	if c.origin != "" {
		r.Header.Set("Origin", c.origin)
		want.Set("Access-Control-Allow-Origin", c.origin)
	}
	if status == http.StatusNotFound {
		want.Set("Content-Type", "text/html; charset=utf-8")
	}
	if Handler(f).ServeHTTP(w, r); w.Code != status || w.Body.String() != text {
		t.Errorf("%s gets %d %q, want %d %q", request, w.Code, w.Body, status, text)
	}
	if diff := cmp.Diff(want, w.Result().Header); diff != "" {
		t.Errorf("the headers for %s (-want +got):\n%s", request, diff)
	}
}
