package redisdata

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"
)

// Contents has a text for each key and each library. It is the same in all versions and encodings.
type Contents map[string]string

// Describe reads the databases of some clients, which have different keys, as ordinary commands show them.
func Describe(t testing.TB, clients ...*redis.Client) Contents {
	t.Helper()
	ctx := t.Context()
	out := Contents{}
	for _, c := range clients {
		keys := c.Scan(ctx, 0, "", 1000).Iterator()
		for key := range keys.Vals(ctx) {
			value, err := describeKey(ctx, c, key)
			if err != nil {
				t.Fatalf("read %.40q: %v", key, err)
			}
			out[shorten(fmt.Sprintf("%d/%s", c.Options().DB, key))] = value
		}
		if err := keys.Err(); err != nil {
			t.Fatal(err)
		}

		// A server without functions has none.
		for _, library := range c.FunctionList(ctx, redis.FunctionListQuery{WithCode: true}).Val() {
			out["library "+library.Name] = library.Code
		}
	}
	return out
}

// Equal fails the test unless got has the same data.
func (want Contents) Equal(t testing.TB, got Contents) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the data differs (-want +got):\n%.4000s", diff)
	}
}

func shorten(text string) string {
	if len(text) <= 200 {
		return text
	}
	return fmt.Sprintf("%.40s… %x", text, sha256.Sum256([]byte(text)))
}

func describeKey(ctx context.Context, c *redis.Client, key string) (string, error) {
	var value any
	kind, err := c.Type(ctx, key).Result()
	switch kind {
	case "string":
		value, err = c.Get(ctx, key).Result()
	case "list":
		value, err = c.LRange(ctx, key, 0, -1).Result()
	case "set":
		var members []string
		members, err = c.SMembers(ctx, key).Result()
		value = slices.Sorted(slices.Values(members))
	case "hash":
		value, err = c.HGetAll(ctx, key).Result()
	case "zset":
		value, err = c.ZRangeWithScores(ctx, key, 0, -1).Result()
	case "stream":
		value, err = describeStream(ctx, c, key)
	}

	expires := c.PTTL(ctx, key).Val() > 0
	return fmt.Sprintf("%s, expires %t: %s", kind, expires, shorten(fmt.Sprintf("%#v", value))), err
}

// describeStream leaves out the fields that only some versions have.
func describeStream(ctx context.Context, c *redis.Client, key string) (string, error) {
	reply, err := c.Do(ctx, "XINFO", "STREAM", key, "FULL", "COUNT", 0).Result()
	if err != nil {
		return "", err
	}
	backwards, err := c.Do(ctx, "XREVRANGE", key, "+", "-").Result()

	stream := fields(reply)
	text := fmt.Sprint(stream["length"], stream["last-generated-id"], stream["entries"], backwards)
	for _, one := range stream["groups"].([]any) {
		group := fields(one)
		text += fmt.Sprint(group["name"], group["last-delivered-id"], group["pending"])
		for _, one := range group["consumers"].([]any) {
			consumer := fields(one)
			text += fmt.Sprint(consumer["name"], consumer["seen-time"], consumer["pending"])
		}
	}
	return text, err
}

func fields(reply any) map[any]any {
	out := map[any]any{}
	for pair := range slices.Chunk(reply.([]any), 2) {
		out[pair[0]] = pair[1]
	}
	return out
}
