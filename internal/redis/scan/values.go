package scan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
)

// readCommand returns the command that reads a whole value at one moment. For other types, it only repeats TYPE.
func readCommand(kind, key string) []any {
	switch kind {
	case "string":
		return []any{"GET", key}
	case "list":
		return []any{"LRANGE", key, 0, -1}
	case "set":
		return []any{"SMEMBERS", key}
	case "hash":
		return []any{"HGETALL", key}
	case "zset":
		return []any{"ZRANGE", key, 0, -1, "WITHSCORES"}
	case "stream":
		return streamCommand(key, streamPage)
	}
	return []any{"TYPE", key}
}

// readValues reads keys with the commands of their types. It returns their payloads, or nil for those that are gone or lost.
func (r *keyReader) readValues(ctx context.Context, keys []string) ([][]byte, error) {
	types, err := r.askEach(ctx, keys, func(i int) []any { return []any{"TYPE", keys[i]} })
	if err != nil {
		return nil, err
	}
	kinds := make([]string, len(keys))
	for i, reply := range types {
		if kinds[i], err = reply.Text(); err != nil {
			return nil, keyError(reply, keys[i])
		}
	}

	values, err := r.askEach(ctx, keys, func(i int) []any { return readCommand(kinds[i], keys[i]) })
	if err != nil {
		return nil, err
	}
	payloads := make([][]byte, len(keys))
	var hashes []hash
	for i, reply := range values {
		value, err := reply.Result()
		if list, isList := value.([]any); isGone(err) || isList && len(list) == 0 {
			continue
		}
		if err != nil {
			return nil, keyError(reply, keys[i])
		}

		payloads[i], err = r.encode(ctx, keys[i], kinds[i], value)
		if err != nil && !isGone(err) {
			return nil, fmt.Errorf("read key %.80q: %w", keys[i], err)
		}
		if kinds[i] == "hash" {
			hashes = append(hashes, hash{keys[i], value.([]any)})
		}
	}
	return payloads, r.checkFieldExpiry(ctx, hashes)
}

// isGone reports whether a key was deleted after its type was read. It may already be back with another type.
func isGone(err error) bool {
	return errors.Is(err, redis.Nil) || redis.HasErrorPrefix(err, "WRONGTYPE") || redis.HasErrorPrefix(err, "no such key")
}

// encode returns the payload for the reply to readCommand.
func (r *keyReader) encode(ctx context.Context, key, kind string, value any) (payload []byte, err error) {
	var p parser
	switch kind {
	case "none":
	case "string":
		payload = rdb.String(p.text(value))
	case "list":
		payload = rdb.List(p.texts(value))
	case "set":
		payload = rdb.Set(p.texts(value))
	case "hash":
		payload = rdb.Hash(p.pairs(value))
	case "zset":
		var members []rdb.Scored
		for pair := range slices.Chunk(p.pairs(value), 2) {
			members = append(members, rdb.Scored{Member: pair[0], Score: p.score(pair[1])})
		}
		payload = rdb.SortedSet(members)
	case "stream":
		return r.encodeStream(ctx, key, value)
	default:
		r.to.Lose(key, "keys of the type "+kind)
	}
	return payload, p.err
}

// hash is a key with its fields and their values.
type hash struct {
	key   string
	pairs []any
}

// fieldsPerCommand keeps the command for a large hash small.
const fieldsPerCommand = 1000

// checkFieldExpiry reports the hashes that have a field with its own expiry time, which came with Redis 7.4.
func (r *keyReader) checkFieldExpiry(ctx context.Context, hashes []hash) error {
	if r.noFieldExpiry {
		return nil
	}
	var keys []string
	var commands [][]any
	for _, h := range hashes {
		for pairs := range slices.Chunk(h.pairs, 2*fieldsPerCommand) {
			command := []any{"HPTTL", h.key, "FIELDS", len(pairs) / 2}
			for pair := range slices.Chunk(pairs, 2) {
				command = append(command, pair[0])
			}
			keys = append(keys, h.key)
			commands = append(commands, command)
		}
	}
	replies, err := r.askEach(ctx, keys, func(i int) []any { return commands[i] })
	if err != nil {
		return err
	}

	reported := map[string]bool{}
	for i, reply := range replies {
		times, err := reply.Int64Slice()
		switch {
		case unavailable(err):
			r.skipFieldExpiry(err)
			return nil
		case err != nil && !isGone(err):
			return keyError(reply, keys[i])
		case !reported[keys[i]] && slices.ContainsFunc(times, func(left int64) bool { return left >= 0 }):
			reported[keys[i]] = true
			r.to.Lose(keys[i], "expiry times of fields, in hashes")
		}
	}
	return nil
}

// skipFieldExpiry notes that a server refuses HPTTL. Nothing is lost if it is too old to have the command.
func (r *keyReader) skipFieldExpiry(refusal error) {
	r.noFieldExpiry = true
	if redis.HasErrorPrefix(refusal, "NOPERM") || !r.noDump { // otherwise DUMP would have fitted
		r.to.Note("The source does not report whether fields of hashes expire. They arrive without their own expiry times.")
	}
}
