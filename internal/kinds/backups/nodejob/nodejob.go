// Package nodejob carries jobs with data of any size from a controller to a small server on a node. A job and its answer are each a
// line of JSON, and then data.
package nodejob

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/failures"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// Serve gives the requests of controllers to a handler until ctx ends, and returns the cause. It tells systemd when it listens.
func Serve(ctx context.Context, address string, port int, handler http.Handler, log *slog.Logger) error {
	ca, err := os.ReadFile(filepath.Join(api.PKIDir, "ca.crt"))
	if err != nil {
		return err
	}
	config, err := pki.StoredServerTLS(string(ca), api.NodePKIDir, "node")
	if err != nil {
		return err
	}
	l, err := tls.Listen("tcp", kind.HostPort(address, port), config)
	if err != nil {
		return err
	}
	web := &http.Server{
		Handler:           onlyControllers(handler),
		ReadHeaderTimeout: 5 * time.Second,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug), // scans and bad certificates
	}
	defer context.AfterFunc(ctx, func() { _ = web.Close() })()
	if _, err := sd.SdNotify(true, sd.SdNotifyReady); err != nil { // podman must not find the socket
		return err
	}
	if err := web.Serve(l); ctx.Err() == nil {
		return err
	}
	return context.Cause(ctx)
}

func onlyControllers(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !slices.Equal(r.TLS.VerifiedChains[0][0].Subject.Organization, []string{"devctl:controller"}) {
			http.Error(w, "only controllers may send jobs", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	}
}

// Accept ends the request of a job that takes long. The controller only waits a short time for the headers of the answer.
func Accept(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // otherwise the controller sees a broken connection, and not the cause of an error
	_ = http.NewResponseController(w).Flush()
}

// Send sends a Body to a node, and returns the answer.
func Send(ctx context.Context, through http.RoundTripper, address string, port int, body io.Reader) (io.ReadCloser, error) {
	request := nodecall.Request{Method: http.MethodPost, URL: "https://" + kind.HostPort(address, port), Body: body}
	resp, err := request.Send(ctx, through)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// Body returns line as JSON, and then what data writes. data may be nil.
func Body(line any, data func(io.Writer) error) io.ReadCloser {
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(w, line, data)) }()
	return r
}

func write(w io.Writer, line any, data func(io.Writer) error) error {
	if err := json.NewEncoder(w).Encode(line); err != nil || data == nil {
		return err
	}
	return data(w)
}

// ReadLine decodes the first line, and returns the rest.
func ReadLine(r io.Reader, into any) (io.Reader, error) {
	in := bufio.NewReaderSize(r, 256<<10)
	line, err := in.ReadSlice('\n')
	if err != nil {
		return nil, fmt.Errorf("the transfer broke off: %w", err)
	}
	return in, json.Unmarshal(line, into)
}

// Answer sends the result of a job, and then what data writes. data may be nil.
func Answer(w http.ResponseWriter, log *slog.Logger, result any, data func(io.Writer) error) {
	if err := write(w, result, data); err != nil {
		log.Warn("cannot send a backup", "error", err, failures.OfRequest)
		panic(http.ErrAbortHandler) // the answer must not look complete
	}
}

// Ports opens the port of a server for the controllers, on all nodes that can have volumes.
func Ports(d api.Deployment, name string, port int, user string) (out []kind.Port) {
	for _, role := range kind.Hosts(d) {
		out = append(out, kind.Open(name, role, port, port, api.RoleMain).Of(user))
	}
	return out
}
