package redisbackups

import (
	"context"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
)

// importable returns the latest state, if the cluster can take keys now.
func (k keeper) importable(ctx context.Context) (state, error) {
	s, err := look(ctx, k.Controller)
	if err != nil {
		return s, k.Unavailable(ctx, err)
	}

	shards, err := s.wholeShards()
	switch {
	case err != nil: // not as unavailable: the client would ask again without end
		return s, kind.Refuse(http.StatusConflict, "`devctl status` shows its state.", "%v", err)
	case len(shards) == 0:
		return s, kind.Refuse(http.StatusConflict, "`devctl redis list` shows its Redis servers.", "the stack has no Redis Cluster")
	}
	return s, nil
}

// getUsage describes the present data of the cluster.
func (k keeper) getUsage(w http.ResponseWriter, r *http.Request) error {
	s, err := k.importable(r.Context())
	if err != nil {
		return err
	}
	keys, err := countKeys(r.Context(), k.Controller, s)
	if err != nil {
		return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
	}

	spec := s.Deployment.Redis
	return httpbody.OK(w, api.RedisUsage{Keys: keys, Memory: int64(spec.Shards) * spec.MaxMemory})
}

// postImport writes the keys of a file into the cluster.
func (k keeper) postImport(w http.ResponseWriter, r *http.Request) error {
	s, err := k.importable(r.Context())
	if err != nil {
		return err
	}
	admin, err := rediscluster.Admin(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "import into the Redis Cluster requested")

	restorer := s.restorer(admin, func(int) {})
	restorer.Replace = true
	file := httpbody.Reader(w, r.Body)
	if err := restorer.Restore(r.Context(), file); err != nil {
		return httpbody.Abandon(file, err)
	}
	return httpbody.OK(w, struct{}{})
}
