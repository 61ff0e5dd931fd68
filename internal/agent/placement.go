package agent

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/etcd/discovery"
)

// followPlacement calls changed with the placement that the leading controller has written: at the start, and after
// changes. It calls changed with nil if the controllers are older, and write none or do not let this node read it.
func followPlacement(ctx context.Context, cli *clientv3.Client, log *slog.Logger, changed func(*api.Placement)) error {
	var retry backoff.Backoff
	for {
		_, _, found, err := discovery.GetRaw(ctx, cli, discovery.PlacementKey)
		if err == nil && !found || errors.Is(err, rpctypes.ErrPermissionDenied) {
			changed(nil)
		}
		if err == nil || errors.Is(err, rpctypes.ErrPermissionDenied) {
			break
		}
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
	return discovery.Follow(ctx, cli, discovery.PlacementKey, log, func(s discovery.Snapshot) {
		text, found := s.Values[""]
		if !found {
			return // what was known stays
		}
		p := &api.Placement{}
		if err := json.Unmarshal(text, p); err != nil {
			log.Error("the controllers' placement is invalid, keeping the last one", "error", err)
			return
		}
		changed(p)
	})
}
