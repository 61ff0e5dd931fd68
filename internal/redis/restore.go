package redis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/backup/rdb"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
)

const (
	restoreBatch = 4 << 20 // bytes to send before the answers are read
	restoreKeys  = 5000    // keys to send before the answers are read
	// stallTimeout is how long a restore retries while no key arrives. A primary may be replaced in that time.
	stallTimeout = 2 * time.Minute
	// MaxValue is the maximum size of an argument of a command in Redis, and so of a value (proto-max-bulk-len).
	MaxValue = 512 << 20
	// waitForReplica is how many milliseconds a replica may take to confirm a batch.
	waitForReplica = "2000"
)

// Owners reports for each primary, by its address (host:port), whether it owns a slot.
type Owners map[string]func(slot int) bool

// Restorer writes keys into a cluster or a server. Without Replace, it keeps existing keys. So a restore may run again,
// and never replaces what a client has written since.
type Restorer struct {
	// Owners returns the current primaries of a cluster.
	Owners func(context.Context) (Owners, error)
	// Primary is set instead of Owners for a server. It returns the current address of its primary.
	Primary  func(context.Context) (string, error)
	Creds    Credentials
	Replicas bool // wait until a replica confirms every key
	Replace  bool // keys and libraries replace those with the same names
	// Alone are the addresses of primaries whose replicas are away. These do not wait.
	Alone []string
	// Restored is called with the number of keys that arrived since the last call.
	Restored func(keys int)

	owners  Owners             // as last reported
	clients map[string]*Client // by address
}

// Restore writes the entries of one file in Redis' own format.
func (r *Restorer) Restore(ctx context.Context, file io.Reader) error {
	r.clients = map[string]*Client{}
	defer func() {
		for _, client := range r.clients {
			client.Close()
		}
	}()

	entries := rdb.NewReader(file)
	var batch []rdb.Entry
	size := 0
	for {
		entry, err := entries.Next()
		ended := errors.Is(err, io.EOF)
		if err != nil && !ended {
			return err
		}

		otherDB := len(batch) > 0 && entry.DB != batch[0].DB // all keys of a batch are in one database
		if ended || otherDB || size >= restoreBatch || len(batch) >= restoreKeys {
			if err := r.send(ctx, batch); err != nil || ended {
				return err
			}
			batch = batch[:0]
			size = 0
		}

		switch {
		case len(entry.Payload) > MaxValue:
			return fmt.Errorf("%s is too large: Redis can restore at most %d bytes", describe(entry), MaxValue)
		case entry.DB != 0 && r.Primary == nil:
			return fmt.Errorf("the file has keys in database %d, and a cluster has database 0 only", entry.DB)
		}
		entry.Payload = slices.Clone(entry.Payload)
		batch = append(batch, entry)
		size += len(entry.Payload)
	}
}

// Flush deletes all keys.
func (r *Restorer) Flush(ctx context.Context) error {
	primaries, err := r.ask(ctx)
	for address := range primaries {
		// The cluster's admin only has this right for a moment.
		_, flushErr := Once(ctx, address, r.Creds,
			Command{"ACL", "SETUSER", r.Creds.User, "+flushall"}, Command{"FLUSHALL", "ASYNC"}, Command{"ACL", "SETUSER", r.Creds.User, "-flushall"})
		err = errors.Join(err, flushErr)
	}
	if err != nil {
		return fmt.Errorf("delete the keys: %w", err)
	}
	return nil
}

// send writes all entries, even if primaries change meanwhile.
func (r *Restorer) send(ctx context.Context, batch []rdb.Entry) error {
	retry := backoff.Backoff{Max: time.Second}
	lastProgress := time.Now()
	for len(batch) > 0 {
		left, err := r.try(ctx, batch)
		if _, ok := errors.AsType[*refused](err); ok {
			return err
		}

		if len(left) < len(batch) {
			lastProgress = time.Now()
			retry.Reset()
			r.Restored(countKeys(batch) - countKeys(left))
		}
		if len(left) > 0 && time.Since(lastProgress) > stallTimeout {
			return fmt.Errorf("no key could be written for %s: %w", stallTimeout, err)
		}
		batch = left
		if len(batch) == 0 {
			return nil
		}

		r.owners = nil // ask again
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
	return nil
}

// countKeys counts the keys among the entries. The others are function libraries.
func countKeys(entries []rdb.Entry) int {
	return lists.Count(entries, func(e rdb.Entry) bool { return e.Key != nil })
}

// refused is an error that a retry would not change.
type refused struct {
	entry  string
	answer ReplyError
}

func (r *refused) Error() string { return fmt.Sprintf("Redis refuses %s: %s", r.entry, r.answer) }

// describe returns what an entry is, without its name. Errors go into logs, and the names of keys are user data.
func describe(e rdb.Entry) string {
	if e.Key == nil {
		return fmt.Sprintf("a library of functions of %d bytes", len(e.Payload))
	}
	return fmt.Sprintf("a key of %d bytes in slot %d", len(e.Payload), SlotOf(e.Key))
}

// try sends every entry once to its primary, and returns those that did not arrive.
func (r *Restorer) try(ctx context.Context, batch []rdb.Entry) (left []rdb.Entry, err error) {
	if r.owners == nil {
		if r.owners, err = r.ask(ctx); err != nil {
			return batch, err
		}
	}

	want := make([]int, len(batch)) // number of primaries that must get it
	parts := map[string][]int{}     // indexes in the batch, by address
	for i, entry := range batch {
		want[i] = 1
		if entry.Key == nil {
			want[i] = len(r.owners) // every primary has all functions
		}
		for address, owns := range r.owners {
			if entry.Key == nil || owns(SlotOf(entry.Key)) {
				parts[address] = append(parts[address], i)
			}
		}
	}

	var g errgroup.Group
	results := map[string][]bool{}
	for address, part := range parts {
		done := make([]bool, len(part))
		results[address] = done
		client := r.clients[address]
		if client == nil {
			client = NewClient(address, r.Creds)
			r.clients[address] = client
		}
		g.Go(func() error { return r.restore(ctx, client, batch, part, done) })
	}

	err = g.Wait()
	arrived := make([]int, len(batch)) // number of primaries that have it
	for address, part := range parts {
		for k, i := range part {
			if results[address][k] {
				arrived[i]++
			}
		}
	}
	for i, entry := range batch {
		if arrived[i] < want[i] {
			left = append(left, entry)
		}
	}
	if err == nil && len(left) > 0 {
		err = errors.New("some slots have no primary")
	}
	return left, err
}

// ask returns the current primaries.
func (r *Restorer) ask(ctx context.Context) (Owners, error) {
	if r.Primary != nil {
		address, err := r.Primary(ctx)
		return Owners{address: func(int) bool { return true }}, err
	}
	return r.Owners(ctx)
}

// restore sends a part of the batch to one primary. It sets done for the entries that this primary has now. It returns
// a *refused if a retry would not help.
func (r *Restorer) restore(ctx context.Context, client *Client, batch []rdb.Entry, part []int, done []bool) error {
	if _, err := client.Do(ctx, r.preparation(batch)...); err != nil { // connects
		return fmt.Errorf("reach Redis at %s: %w", client.address, err)
	}

	fail := func(err error) error {
		client.Close()
		clear(done)
		return fmt.Errorf("write to Redis at %s: %w", client.address, err)
	}
	if err := client.conn.SetDeadline(time.Now().Add(streamTimeout)); err != nil {
		return fail(err)
	}
	defer interruptible(ctx, client.conn)()

	out := bufio.NewWriterSize(client.conn, 64<<10)
	now := time.Now()
	for _, i := range part {
		writeCommand(out, r.command(batch[i], now)...)
	}
	confirms := r.Replicas && !slices.Contains(r.Alone, client.address)
	if confirms {
		writeCommand(out, []byte("WAIT"), []byte("1"), []byte(waitForReplica))
	}
	if err := out.Flush(); err != nil {
		return fail(err)
	}

	var temporary error
	for k, i := range part {
		_, err := readReply(client.reader)
		switch answer, answered := errors.AsType[ReplyError](err); {
		case err == nil:
			done[k] = true
		case !answered:
			return fail(err)
		case strings.HasPrefix(string(answer), "BUSYKEY"),
			batch[i].Key == nil && strings.HasSuffix(string(answer), "already exists"):
			done[k] = true
		case passing(answer):
			temporary = fmt.Errorf("write to Redis at %s: %w", client.address, answer)
		default:
			clear(done)
			client.Close() // it still has unread answers
			return &refused{entry: describe(batch[i]), answer: answer}
		}
	}

	if confirms {
		confirmed, err := readReply(client.reader)
		if err != nil {
			return fail(err)
		}
		if confirmed == "0" {
			clear(done)
			return fmt.Errorf("write to Redis at %s: no replica confirms it", client.address)
		}
	}
	return temporary
}

// preparation returns the commands that a connection needs before a batch.
func (r *Restorer) preparation(batch []rdb.Entry) []Command {
	if r.Primary != nil {
		// A server closes other connections that take much of its memory, as a large value does.
		return []Command{{"CLIENT", "NO-EVICT", "on"}, {"SELECT", fmt.Sprint(batch[0].DB)}}
	}

	// The pattern in the cluster's rule %W~* does not match an empty name, which clients may use. Another rule in the
	// members' files would restart them all.
	if slices.ContainsFunc(batch, func(e rdb.Entry) bool { return e.Key != nil && len(e.Key) == 0 }) {
		return []Command{{"ACL", "SETUSER", r.Creds.User, "%W~"}}
	}
	return nil
}

// command returns the one that writes an entry.
func (r *Restorer) command(e rdb.Entry, now time.Time) [][]byte {
	if e.Key == nil {
		policy := "APPEND"
		if r.Replace {
			policy = "REPLACE"
		}
		return [][]byte{[]byte("FUNCTION"), []byte("RESTORE"), e.Payload, []byte(policy)}
	}

	words := [][]byte{[]byte("RESTORE"), e.Key, strconv.AppendInt(nil, e.Expires, 10), e.Payload, []byte("ABSTTL")}
	if r.Replace && !e.Expired(now) { // an expired key would only delete the present one
		words = append(words, []byte("REPLACE"))
	}
	return words
}

// passing reports whether the same command may succeed soon, on this member or another one.
func passing(answer ReplyError) bool {
	kind, _, _ := strings.Cut(string(answer), " ")
	return slices.Contains([]string{"MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "READONLY", "NOREPLICAS", "MASTERDOWN", "MISCONF", "BUSY"}, kind)
}

// writeCommand writes one command. It needs no error: a bufio.Writer keeps its first error until Flush.
func writeCommand(w *bufio.Writer, words ...[]byte) {
	fmt.Fprintf(w, "*%d\r\n", len(words))
	for _, word := range words {
		fmt.Fprintf(w, "$%d\r\n", len(word))
		_, _ = w.Write(word)
		_, _ = w.WriteString("\r\n")
	}
}
