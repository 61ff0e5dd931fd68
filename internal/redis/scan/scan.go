// Package scan reads all data of a running Redis or Valkey of any version, as an ordinary client. Hosted services
// forbid replication, and each version has its own format for files.
//
// Each key is read at one moment, but different keys at different ones.
package scan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"devctl/internal/backup/rdb"
	"devctl/internal/base/dial"
)

// replyTimeout is how long a server may take for one batch of commands.
const replyTimeout = 2 * time.Minute

// Source is a server or a cluster at a URL.
type Source struct {
	options redis.Options
	onlyDB  bool // the URL names a database
}

// Sink receives what a Source has.
type Sink interface {
	// Expect gets an estimate of the number of keys, before the first one.
	Expect(keys int64)
	// Add gets a key or a library. It must not keep the payload. A key may come twice.
	Add(rdb.Entry) error
	// Lose gets a key of which Redis 7.0 cannot store everything. what is the plural for such losses.
	Lose(key, what string)
	// Note gets a sentence about data that was not read.
	Note(text string)
}

// silenceClient keeps the library from printing the errors that it also returns.
var silenceClient = sync.OnceFunc(logging.Disable)

// Parse reads a URL. password is for one that has none. Errors do not contain the URL, which may have a password.
func Parse(text, password string) (Source, error) {
	silenceClient()
	address, err := url.Parse(text)
	if err != nil || address.Fragment != "" {
		return Source{}, errors.New("the URL is not valid; write special characters in a password as %XX, such as %23 for #")
	}
	scheme, known := schemes[address.Scheme]
	if !known {
		return Source{}, errors.New("a URL must start with redis://, or with rediss:// for TLS")
	}
	address.Scheme = scheme

	options, err := redis.ParseURL(address.String())
	if err != nil || options.DB < 0 {
		return Source{}, errors.New("the URL must have the form redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE][?skip_verify=true]")
	}
	if options.Password == "" {
		options.Password = password
	}
	if options.Username == "default" { // Redis 5 has no users
		options.Username = ""
	}
	onlyDB := strings.Trim(address.Path, "/") != "" || address.Query().Has("db")
	return Source{options: *options, onlyDB: onlyDB}, nil
}

// String returns the address, without credentials.
func (s Source) String() string { return s.options.Addr }

// connect returns a client of one database. It closes when ctx ends, which interrupts its commands.
func (s Source) connect(ctx context.Context, address string, db int) (c *redis.Client, disconnect func()) {
	options := s.options
	options.Addr = address
	options.DB = db
	options.Protocol = 2 // replies then have the same types in all versions
	options.DisableIdentity = true
	options.ReadTimeout = replyTimeout
	options.Dialer = func(ctx context.Context, _, address string) (net.Conn, error) {
		return dial.TLS(ctx, address, s.options.TLSConfig)
	}

	c = redis.NewClient(&options)
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	return c, func() {
		stop()
		_ = c.Close() // it has only read
	}
}

// Read gives the sink all keys, and then the libraries of functions.
func (s Source) Read(ctx context.Context, to Sink) error {
	err := s.read(ctx, to)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s Source) read(ctx context.Context, to Sink) error {
	primaries, slots, err := s.primaries(ctx)
	if redis.HasErrorPrefix(err, "NOAUTH") {
		return fmt.Errorf("%s needs a password: put it into the URL, or into REDISCLI_AUTH", s)
	}
	if err != nil {
		return fmt.Errorf("connect to %s: %w", s, err)
	}
	databases, err := s.choose(ctx, primaries, to)
	if err != nil {
		return err
	}

	for _, db := range databases {
		if err := s.readKeys(ctx, db, to); err != nil {
			return fmt.Errorf("read database %d of %s: %w", db.number, db.address, err)
		}
	}
	if err := s.readFunctions(ctx, primaries, to); err != nil {
		return err
	}

	_, after, err := s.primaries(ctx)
	if err != nil {
		return fmt.Errorf("connect to %s again: %w", s, err)
	}
	if !slices.Equal(slots, after) {
		return fmt.Errorf("slots of %s have moved to other primaries meanwhile, so keys may be missing", s)
	}
	return nil
}

// choose returns the databases to read, and tells the sink what to expect.
func (s Source) choose(ctx context.Context, primaries []string, to Sink) ([]database, error) {
	var chosen []database
	var keys int64
	others := map[int]int64{}
	for _, address := range primaries {
		all, err := s.databases(ctx, address)
		if err != nil {
			return nil, fmt.Errorf("list the databases of %s: %w", address, err)
		}
		for _, db := range all {
			if s.onlyDB && db.number != s.options.DB {
				others[db.number] += db.keys
				continue
			}
			chosen = append(chosen, db)
			keys += db.keys
		}
	}

	for _, number := range slices.Sorted(maps.Keys(others)) {
		const text = "The source also has keys in database %d. To import all databases, remove the number from the URL."
		to.Note(fmt.Sprintf(text, number))
	}
	to.Expect(keys)
	return chosen, nil
}

// OneDatabase reports whether the URL names the only database to read.
func (s Source) OneDatabase() bool { return s.onlyDB }

// unavailable reports whether a server lacks a command, or forbids it.
func unavailable(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok {
		return false
	}
	text := strings.ToLower(reply.Error())
	return slices.ContainsFunc(refusals, func(words string) bool { return strings.Contains(text, words) })
}

// refusals are the words with which Redis and its hosting services refuse a command.
var refusals = []string{
	"noperm", "unknown", "not allowed", "not supported", "unsupported", "does not support", "disabled", "not available",
}
