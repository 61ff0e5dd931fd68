package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/failures"
	"devctl/internal/controller/server"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// API sends snapshots to admins.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{{Method: http.MethodGet, Path: api.PathSnapshot, Role: api.Admin, Handle: h.getSnapshot}}
}

// take lets use read a snapshot that contains everything written up to revision. It prefers the etcd member on this
// machine. It first sends the member a request that the member can answer only when it has caught up.
func take(ctx context.Context, db *store.Store, use func(revision int64, r io.Reader) error) error {
	endpoints := slices.Clone(db.Etcd.Endpoints())
	remote := func(endpoint string) int {
		u, err := url.Parse(endpoint)
		return kind.Bit(err != nil || u.Hostname() != db.Self.Address)
	}
	slices.SortStableFunc(endpoints, func(a, b string) int { return remote(a) - remote(b) })
	var errs []error
	for _, endpoint := range endpoints {
		used, err := takeAt(ctx, db, endpoint, use)
		if used || ctx.Err() != nil {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func takeAt(ctx context.Context, db *store.Store, endpoint string, use func(revision int64, r io.Reader) error) (used bool, err error) {
	cli, err := discovery.Dial([]string{endpoint}, db.TLS)
	if err != nil {
		return false, err
	}
	defer cli.Close()
	asking, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	resp, err := cli.Get(asking, discovery.DeploymentKey, clientv3.WithCountOnly())
	if err != nil {
		return false, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	snap, err := cli.SnapshotWithVersion(ctx)
	if err != nil {
		return false, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	defer snap.Snapshot.Close()
	if err := use(resp.Header.Revision, snap.Snapshot); err != nil {
		return true, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	return true, nil
}

// getSnapshot streams a snapshot while it is taken. The snapshot ends with its hash, so the client knows whether it is
// complete.
func (h API) getSnapshot(w http.ResponseWriter, r *http.Request) error {
	begun := false
	err := take(r.Context(), h.Store, func(revision int64, r io.Reader) error {
		begun = true
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set(api.SnapshotRevisionHeader, strconv.FormatInt(revision, 10))
		_, err := io.Copy(httpbody.Writer(w), r)
		return err
	})
	switch {
	case err == nil:
		return nil
	case begun:
		h.Log.Warn("snapshot transfer failed", "error", err, failures.OfRequest)
		panic(http.ErrAbortHandler) // the response has started, and must not look complete
	default:
		return h.Unavailable(r.Context(), err)
	}
}
