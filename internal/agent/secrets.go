package agent

import (
	"bytes"
	"context"
	"log/slog"
	"maps"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery"
)

// followSecrets calls changed when the secrets with a prefix get other values, until ctx ends.
func followSecrets(ctx context.Context, cli *clientv3.Client, prefix string, log *slog.Logger, changed func()) error {
	var last map[string][]byte
	return discovery.Follow(ctx, cli, discovery.SecretKey(prefix), log, func(s discovery.Snapshot) {
		if !maps.EqualFunc(last, s.Values, bytes.Equal) {
			last = s.Values
			changed()
		}
	})
}
