package scan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
	"devctl/internal/base/lists"
)

const (
	// scanCount is about how many keys one SCAN returns.
	scanCount = 2000
	// batchBytes limits the values that are requested together, which both sides hold in memory.
	batchBytes = 4 << 20
	// A server may not report sizes. Its first keys are then assumed to have firstGuess bytes, and later ones as many as
	// the largest of the previous SCAN, but at least leastGuess.
	firstGuess = batchBytes / 20
	leastGuess = batchBytes / 500
)

// keyReader reads one database. It stops using the commands that the server turns out to refuse.
type keyReader struct {
	client    *redis.Client
	db        uint64
	to        Sink
	converter rdb.Converter
	guess     int64 // the size of a key, if noSizes is set

	noSizes, noDump, noExpiryTimes, noFieldExpiry bool
}

func (s Source) readKeys(ctx context.Context, db database, to Sink) error {
	c, disconnect := s.connect(ctx, db.address, db.number)
	defer disconnect()
	r := &keyReader{client: c, db: uint64(db.number), to: to, guess: firstGuess}

	for cursor := uint64(0); ; {
		keys, next, err := c.Scan(ctx, cursor, "", scanCount).Result()
		if err != nil {
			return fmt.Errorf("SCAN: %w", err)
		}
		batches, err := r.split(ctx, keys)
		if err != nil {
			return err
		}
		r.guess = leastGuess
		for _, batch := range batches {
			if err := r.readBatch(ctx, batch); err != nil {
				return err
			}
		}

		if next == 0 {
			return nil
		}
		cursor = next
	}
}

// askEach sends one command for each key, all together. Each reply has its own error, and err is that of the connection.
func (r *keyReader) askEach(ctx context.Context, keys []string, command func(i int) []any) (replies []*redis.Cmd, err error) {
	pipe := r.client.Pipeline()
	replies = make([]*redis.Cmd, len(keys))
	for i := range keys {
		replies[i] = pipe.Do(ctx, command(i)...)
	}

	if _, err := pipe.Exec(ctx); err != nil && !errors.As(err, new(redis.Error)) {
		return nil, err
	}
	return replies, nil
}

// keyError describes a failed command.
func keyError(reply *redis.Cmd, key string) error {
	return fmt.Errorf("%v of key %.80q: %w", reply.Args()[0], key, reply.Err())
}

// split groups keys into batches of at most batchBytes, or of one key.
func (r *keyReader) split(ctx context.Context, keys []string) (batches [][]string, err error) {
	var sizes []*redis.Cmd
	if !r.noSizes && len(keys) > 0 {
		sizes, err = r.askEach(ctx, keys, func(i int) []any { return []any{"MEMORY", "USAGE", keys[i]} })
		if err != nil {
			return nil, err
		}
		r.noSizes = unavailable(sizes[0].Err())
	}

	start := 0
	var total int64
	for i := range keys {
		size := r.guess
		if !r.noSizes {
			size, _ = sizes[i].Int64() // the key may be gone
		}
		if total+size > batchBytes && i > start {
			batches = append(batches, keys[start:i])
			start = i
			total = 0
		}
		total += size
	}
	if start < len(keys) {
		batches = append(batches, keys[start:])
	}
	return batches, nil
}

// readBatch gives the sink the keys that still exist.
func (r *keyReader) readBatch(ctx context.Context, keys []string) error {
	payloads := make([][]byte, len(keys))
	unread, err := r.dump(ctx, keys, payloads)
	if err != nil {
		return err
	}
	values, err := r.readValues(ctx, lists.Map(unread, func(i int) string { return keys[i] }))
	if err != nil {
		return err
	}
	for n, i := range unread {
		payloads[i] = values[n]
	}

	expiries, err := r.expiries(ctx, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		if payloads[i] == nil || expiries[i] == gone {
			continue
		}
		r.guess = max(r.guess, int64(len(payloads[i])))
		e := rdb.Entry{Key: append([]byte{}, key...), DB: r.db, Expires: max(expiries[i], 0), Payload: payloads[i]}
		if err := r.to.Add(e); err != nil {
			return err
		}
	}
	return nil
}

// dump sets the payloads that DUMP can provide. It returns the indexes of the keys that need other commands.
func (r *keyReader) dump(ctx context.Context, keys []string, payloads [][]byte) (unread []int, err error) {
	var dumps []*redis.Cmd
	if !r.noDump {
		dumps, err = r.askEach(ctx, keys, func(i int) []any { return []any{"DUMP", keys[i]} })
		if err != nil {
			return nil, err
		}
		r.noDump = unavailable(dumps[0].Err())
	}

	for i := range keys {
		if r.noDump {
			unread = append(unread, i)
			continue
		}
		dump, err := dumps[i].Text()
		if errors.Is(err, redis.Nil) {
			continue
		}
		payloads[i] = slices.Clone(r.converter.Convert(dump))
		if payloads[i] == nil {
			unread = append(unread, i)
		}
	}
	return unread, nil
}

// gone is the expiry time of a key that does not exist.
const gone = -2

// expiries returns when each key expires, as Unix time in milliseconds. That is negative for never.
func (r *keyReader) expiries(ctx context.Context, keys []string) ([]int64, error) {
	name := "PEXPIRETIME"
	if r.noExpiryTimes {
		name = "PTTL"
	}
	now := time.Now().UnixMilli()
	replies, err := r.askEach(ctx, keys, func(i int) []any { return []any{name, keys[i]} })
	if err != nil {
		return nil, err
	}
	if !r.noExpiryTimes && unavailable(replies[0].Err()) {
		r.noExpiryTimes = true
		return r.expiries(ctx, keys)
	}

	times := make([]int64, len(keys))
	for i, reply := range replies {
		if times[i], err = reply.Int64(); err != nil {
			return nil, keyError(reply, keys[i])
		}
		if r.noExpiryTimes && times[i] >= 0 {
			times[i] += now
		}
	}
	return times, nil
}
