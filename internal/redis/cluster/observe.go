package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"devctl/internal/redis"
)

// observation is what one member reports at one moment.
type observation struct {
	run    string // ID of its process; changes with every start
	uptime time.Duration
	self   node
	nodes  []node // its view of the cluster, itself included
	state  string // cluster_state: ok | fail
	epoch  uint64 // the current epoch that it knows
	linkUp bool   // of a replica: the link is up and no full copy is in progress
	offset int64  // replication offset
	keys   int64
	used   int64 // bytes that count towards maxmemory
	data   int64 // those of them that its keys take
	fence  int   // its value of fenceSetting
	open   bool  // it has a complete copy and may serve it to others

	hidesShards bool // clients may not ask it for the shards

	tookOver bool   // since it started it was a replica, and then took over
	stuck    string // why it cannot write its log and rejects writes; "" while it can

	logs   bool // it writes a log; Redis stops that before it deletes its data for a new copy
	logged bool // all its data is in its log
}

// observe asks one member for everything at once.
func observe(ctx context.Context, c *redis.Client) (observation, error) {
	replies, err := c.Do(ctx,
		redis.Command{"CLUSTER", "NODES"},
		redis.Command{"CLUSTER", "INFO"},
		redis.Command{"INFO", "server", "replication", "persistence", "memory"},
		redis.Command{"DBSIZE"},
		mayCopy(),
		mayDiscover(),
	)
	if err != nil {
		return observation{}, err
	}
	cluster := redis.ParseInfo(replies[1])
	info := redis.ParseInfo(replies[2])
	o := observation{
		run:    info["run_id"],
		uptime: time.Duration(info.Number("uptime_in_seconds")) * time.Second,
		state:  cluster["cluster_state"],
		open:   replies[4] == "OK",
		linkUp: info["master_link_status"] == "up" && info["master_sync_in_progress"] == "0",

		hidesShards: replies[5] != "OK",
		tookOver:    info["second_repl_offset"] != "-1",
	}
	o.used = info.Number("used_memory") - info.Number("mem_not_counted_for_evict")
	// used_memory_dataset lacks the tables of the keys, which move with them.
	o.data = max(1, info.Number("used_memory")-info.Number("used_memory_startup")-info.Number("mem_total_replication_buffers")-
		info.Number("mem_clients_normal")-info.Number("mem_cluster_links")-info.Number("mem_aof_buffer"))
	o.logs = info["aof_enabled"] == "1"
	rewriting := info["aof_rewrite_in_progress"] == "1" || info["aof_rewrite_scheduled"] == "1"
	o.logged = o.logs && !rewriting
	o.open = o.logs && o.open
	if o.nodes, err = parseNodes(replies[0]); err != nil {
		return observation{}, err
	}
	for _, n := range o.nodes {
		if n.self {
			o.self = n
		}
	}
	if o.keys, err = strconv.ParseInt(replies[3], 10, 64); err != nil {
		return observation{}, fmt.Errorf("number of keys %q is not a number", replies[3])
	}
	if o.epoch, err = strconv.ParseUint(cluster["cluster_current_epoch"], 10, 64); err != nil {
		return observation{}, fmt.Errorf("current epoch %q is not a number", cluster["cluster_current_epoch"])
	}
	// Use this offset for replicas too. The fields about their link are lost when the primary rejects them.
	offset := info["master_repl_offset"]
	if o.offset, err = strconv.ParseInt(offset, 10, 64); err != nil {
		return observation{}, fmt.Errorf("replication offset %q is not a number", offset)
	}
	if info["min_slaves_good_slaves"] != "" {
		setting, err := c.Do(ctx, redis.Command{"CONFIG", "GET", fenceSetting})
		if err != nil {
			return observation{}, err
		}
		if _, err := fmt.Sscan(setting[0], new(string), &o.fence); err != nil {
			return observation{}, fmt.Errorf("read the setting %q: %w", setting[0], err)
		}
	}
	if info["aof_last_write_status"] == "err" {
		o.stuck, err = refusal(ctx, c)
	}
	return o, err
}

// refusal returns why a member that cannot write its log rejects writes, such as "No space left on device". It returns
// "" if the member accepts them again. Redis reports the reason only to a rejected client, and it rejects a PING like a
// write.
func refusal(ctx context.Context, c *redis.Client) (string, error) {
	_, err := c.Do(ctx, redis.Command{"PING"})
	refused, ok := errors.AsType[redis.ReplyError](err)
	if !ok {
		return "", err
	}
	if _, why, found := strings.Cut(string(refused), ": "); found {
		return why, nil
	}
	return string(refused), nil
}

func countSlots(ranges []slotRange) int {
	count := 0
	for _, r := range ranges {
		count += r.last - r.first + 1
	}
	return count
}
