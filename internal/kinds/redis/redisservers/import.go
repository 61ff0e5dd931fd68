package redisservers

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
)

// answering is a server whose primary takes keys now.
type answering struct {
	server
	state state
	info  redis.Fields // of its primary
}

func (k *keeper) findAnswering(ctx context.Context, name string) (answering, error) {
	s, one, err := findServer(ctx, k.Controller, name)
	if err != nil {
		return answering{}, err
	}

	info, err := s.info(ctx, one.RedisServer, busyAttempts)
	switch {
	case err != nil:
		return answering{}, kind.Refuse(http.StatusConflict, "`devctl redis show "+one.Name+"` shows its state.", "%v", err)
	case !serves(info):
		return answering{}, errNotServing
	}
	return answering{one, s, info}, nil
}

// getUsage describes the present data of a server.
func (k *keeper) getUsage(w http.ResponseWriter, r *http.Request) error {
	one, err := k.findAnswering(r.Context(), r.URL.Query().Get("name"))
	if err != nil {
		return err
	}
	return httpbody.OK(w, api.RedisUsage{Keys: one.info.Keys(), Memory: one.Memory, Used: one.info.Used()})
}

// postImport writes the keys of a file into a server.
func (k *keeper) postImport(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	if err := httpbody.Unlimited(w); err != nil { // a busy server takes long
		return err
	}
	one, err := k.findAnswering(ctx, r.URL.Query().Get("name"))
	if err != nil {
		return err
	}
	k.Record(r, "import into Redis server %s requested", one.Name)

	file := httpbody.Reader(w, r.Body)
	write := func(ctx context.Context) error { return k.importKeys(ctx, one, file) }
	if one.IsSaved() {
		err = backups.Replace(ctx, k.Controller, backups.Replacing(r, api.DropRedis.Named(one.Name), ""), write)
	} else {
		err = write(ctx)
	}
	if err != nil {
		return httpbody.Abandon(file, err)
	}
	return httpbody.OK(w, struct{}{})
}

// importKeys fails if the server has evicted keys meanwhile. With an eviction policy, a full server refuses nothing.
func (k *keeper) importKeys(ctx context.Context, one answering, file io.Reader) error {
	before, err := k.findAnswering(ctx, one.Name)
	if err != nil {
		return err
	}
	if err := restorerOf(k.Controller, one.state, one.server, true).Restore(ctx, file); err != nil {
		return err
	}

	after, err := k.findAnswering(ctx, one.Name)
	if err != nil {
		return err
	}
	if evicted := evictedSince(before.info, after.info); evicted > 0 {
		return kind.Refuse(http.StatusInsufficientStorage, "", "the server is full, and has evicted %d keys", evicted)
	}
	return nil
}

// evictedSince compares two answers of a server's primary. Another process has its own count.
func evictedSince(before, after redis.Fields) int64 {
	if before["run_id"] != after["run_id"] {
		return after.Number("evicted_keys")
	}
	return after.Number("evicted_keys") - before.Number("evicted_keys")
}
