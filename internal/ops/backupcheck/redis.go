package backupcheck

import (
	"context"
	"fmt"

	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/backup/rdb"
	"devctl/internal/kinds/redis/valkey"
	"devctl/internal/ops"
)

// rdbParts returns the shards of the cluster, and the servers.
func (b Backup) rdbParts() (out []part) {
	add := func(of backup.Part, name, path string, number int) {
		out = append(out, part{
			of: of, name: name, path: path + ".rdb",
			check:  func(ctx context.Context) (string, error) { return b.checkRDB(ctx, number) },
			export: func(ctx context.Context, to target) error { return to.writeFile(b.file(ctx, number)) },
		})
	}
	for shard := range b.Info.Shards {
		add(backup.Cluster, fmt.Sprint("Redis shard ", shard+1), fmt.Sprint("redis-cluster/shard-", shard+1), shard)
	}
	for _, s := range b.Info.Servers {
		_, number := b.Info.Server(s.Name)
		server := backup.ServerPart.Named(s.Name)
		add(server, server.String(), "redis/"+s.Name, number)
	}
	return out
}

// loadRDB starts Redis with /tmp/dump.rdb, and prints the numbers of its expired and its other keys.
const loadRDB = `cd /tmp
redis-server --port 0 --unixsocket socket --save '' --sanitize-dump-payload yes --loglevel warning \
	--crash-log-enabled no >log 2>&1 &
until [ "$(redis-cli -s socket ping 2>&1)" = PONG ]; do
	kill -0 $! 2>/dev/null || {
		sed -n '1,/Server initialized/d; /WARNING/d; s/^[^#]* # //p' log | head -n 3 >&2
		wait $!
		exit 1
	}
	sleep 0.1
done
redis-cli -s socket info persistence | grep -E '^rdb_last_load_keys_(expired|loaded):' | sort | cut -d: -f2`

// engineFor returns the image of the program that wrote a file.
func (b Backup) engineFor(ctx context.Context, number int) (images.Extra, error) {
	file, err := backup.OpenPlain(ctx, b.Files, b.Info, number, b.Keys)
	if err != nil {
		return images.Extra{}, err
	}
	defer file.Close()
	if rdb.NewReader(file).FromValkey() {
		return imageOf(valkey.Kind, valkey.Setting), nil
	}
	return images.Extra{Name: "redis"}, nil
}

func (b Backup) checkRDB(ctx context.Context, number int) (string, error) {
	var expired, loaded int
	engine, err := b.engineFor(ctx, number)
	if err != nil {
		return "", err
	}
	err = b.withContainer(ctx, engine, func(c container) error {
		if err := c.feed(ctx, b.file(ctx, number), shell("cat >/tmp/dump.rdb")...); err != nil {
			return err
		}
		counts, err := c.output(ctx, shell(loadRDB)...)
		if err != nil {
			return fmt.Errorf("load it into Redis: %w", err)
		}
		_, err = fmt.Sscan(counts, &expired, &loaded)
		return err
	})
	contents := ops.Count(loaded, "key", "keys")
	switch file := b.Info.Files()[number]; {
	case err != nil:
		return "", err
	case file.Unchecked != "":
		return "", fmt.Errorf("its engine loads %s, but devctl can only export it: %s", contents, file.Unchecked)
	case int64(loaded+expired) != file.Keys:
		return "", fmt.Errorf("only %d of its %d keys load into Redis", loaded+expired, file.Keys)
	case expired > 0:
		contents += fmt.Sprintf(", and %d expired", expired)
	}
	return contents, nil
}
