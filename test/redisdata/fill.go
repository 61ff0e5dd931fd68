package redisdata

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// Library has the function greet.
const Library = `#!lua name=greetings
redis.register_function('greet', function(keys, args) return 'hello ' .. args[1] end)`

// Expiry is when the key "expires" does so.
var Expiry = time.Now().Add(24 * time.Hour).Truncate(time.Millisecond)

// Fill writes keys of every type, in every encoding that Redis has for the type. It also loads Library, if the server
// has functions.
func Fill(t testing.TB, c redis.Cmdable) {
	t.Helper()
	ctx := t.Context()
	p := c.Pipeline()
	fillStrings(ctx, p)
	fillCollections(ctx, p)
	fillStreams(ctx, p)
	commands, _ := p.Exec(ctx)
	for _, command := range commands {
		if err := command.Err(); err != nil && !errors.Is(err, redis.Nil) {
			t.Fatalf("%s: %v", command.Name(), err)
		}
	}

	if err := c.FunctionLoadReplace(ctx, Library).Err(); err != nil && !redis.HasErrorPrefix(err, "unknown command") {
		t.Fatal(err)
	}
}

func fillStrings(ctx context.Context, p redis.Pipeliner) {
	for _, key := range []string{
		"", "plain", "12", "-12", "300", "-300", "70000", "-70000", "5000000000", "binary \x00\xff\r\n",
		strings.Repeat("long ", 50), strings.Repeat("\x01", 3000), strings.Repeat("0123456789abcdef", 5000),
	} {
		p.Set(ctx, key, "value of "+key, 0)
	}
	for i, value := range []string{"", "7", "-700", "70000", "123456789012", strings.Repeat("a", 200), strings.Repeat("b", 3<<20)} {
		p.Set(ctx, fmt.Sprint("string-", i), value, 0)
	}

	p.Set(ctx, "expires", "later", 0)
	p.PExpireAt(ctx, "expires", Expiry)
	for i := range 100 {
		p.PFAdd(ctx, "counter", i)
	}
	p.SetBit(ctx, "bits", 1000, 1)
}

func fillCollections(ctx context.Context, p redis.Pipeliner) {
	for _, size := range []int{1, 100, 1000} {
		for i := range size {
			member := fmt.Sprintf("member-%d", i)
			p.RPush(ctx, fmt.Sprint("list-", size), member)
			p.SAdd(ctx, fmt.Sprint("set-", size), member)
			p.SAdd(ctx, fmt.Sprint("numbers-", size), i*70000)
			p.HSet(ctx, fmt.Sprint("hash-", size), member, i)
			p.ZAdd(ctx, fmt.Sprint("sorted-", size), redis.Z{Score: float64(i) / 3, Member: member})
		}
	}

	p.RPush(ctx, "list-large", strings.Repeat("c", 100000), strings.Repeat("0123456789", 2000), "small")
	p.RPush(ctx, "list-limit", strings.Repeat("c", 16378), "small") // versions disagree about how to pack this size
	p.HSet(ctx, "hash-large", "field", strings.Repeat("d", 100000))
	p.ZAdd(ctx, "sorted-large", redis.Z{Score: 1, Member: strings.Repeat("e", 100000)})
	p.ZAdd(ctx, "sorted-extreme", redis.Z{Score: math.Inf(1), Member: "most"}, redis.Z{Score: math.Inf(-1), Member: "least"})
	p.GeoAdd(ctx, "places", &redis.GeoLocation{Name: "here", Longitude: 13.4, Latitude: 52.5})
}

func fillStreams(ctx context.Context, p redis.Pipeliner) {
	for _, size := range []int{1, 100, 1000} {
		for i := range size {
			p.Do(ctx, "XADD", fmt.Sprint("stream-", size), fmt.Sprintf("%d-1", i+1), "field", fmt.Sprint("member-", i))
		}
	}
	p.XGroupCreate(ctx, "stream-100", "idle", "$")
	p.XGroupCreate(ctx, "stream-100", "busy", "0")
	for _, read := range []struct {
		consumer string
		count    int64
	}{{"one", 30}, {"two", 5}} {
		p.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "busy", Consumer: read.consumer, Streams: []string{"stream-100", ">"}, Count: read.count})
	}
	p.XAck(ctx, "stream-100", "busy", "1-1", "2-1")
	p.XDel(ctx, "stream-100", "3-1", "100-1")
	p.XGroupCreateMkStream(ctx, "stream-empty", "waiting", "$")

	// These entries have different fields, large steps between their IDs, and values at the limits of a listpack's encodings.
	for i, length := range []int{0, 63, 64, 122, 123, 16377, 16378, 16379} {
		id := fmt.Sprintf("%d-%d", 1<<(8*i), 1000-i)
		p.Do(ctx, "XADD", "stream-mixed", id, fmt.Sprint("field-", i%3), strings.Repeat("x", length), "number", -i)
	}
}
