package redisbackups

import (
	"context"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/redis"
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
	admin, err := rediscluster.Admin(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}

	spec := s.Deployment.Redis
	usage := api.RedisUsage{Memory: int64(spec.Shards) * spec.MaxMemory}
	shards, _ := s.wholeShards() // importable has checked them
	for _, address := range primaries(shards) {
		info, err := redis.Info(r.Context(), address, admin)
		if err != nil {
			return &api.Error{Status: http.StatusServiceUnavailable, Message: err.Error()}
		}
		usage.Keys += info.Keys()
		usage.Used += info.Used()
	}
	return httpbody.OK(w, usage)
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
	write := func(ctx context.Context) error { return restorer.Restore(ctx, file) }
	if err := backups.Replace(r.Context(), k.Controller, backups.Replacing(r, wholeCluster, ""), write); err != nil {
		return httpbody.Abandon(file, err)
	}
	return httpbody.OK(w, struct{}{})
}
