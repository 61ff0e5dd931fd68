package agent

import (
	"context"
	"encoding/json"
	"log/slog"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

// followPlacement calls changed with the placement that the leading controller has written: at the start, and after
// changes.
func followPlacement(ctx context.Context, cli *clientv3.Client, log *slog.Logger, changed func(*api.Placement)) error {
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
