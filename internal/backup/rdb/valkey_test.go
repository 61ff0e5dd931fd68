package rdb_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"devctl/internal/backup/rdb"
	"devctl/test/program"
	"devctl/test/size"
)

// TestBetweenEngines restores the file of each engine into the other one, and that of Valkey into Valkey.
func TestBetweenEngines(t *testing.T) {
	t.Parallel()
	size.Long(t, "it may have to download Valkey")
	ctx := t.Context()
	start := map[string]func() (*redis.Client, string){
		"Redis": func() (*redis.Client, string) { return server(t) },
		"Valkey": func() (*redis.Client, string) {
			return serverOf(t, program.Valkey(t), "--set-max-listpack-value", "3000000")
		},
	}
	members := []any{"", "text"} // at the limits of each encoding in a packed set
	for _, bits := range []int{0, 7, 12, 15, 23, 31, 62} {
		members = append(members, 1<<bits-1, 1<<bits, -1<<bits, -1<<bits-1)
	}
	for _, length := range []int{63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379, 2097145, 2097146, 2097147} {
		members = append(members, strings.Repeat("x", length))
	}
	contents := func(c *redis.Client) []string {
		c.Get(ctx, "expires soon") // this deletes it
		return []string{
			c.Do(ctx, "DEBUG", "DIGEST").String(), c.Do(ctx, "XINFO", "GROUPS", "stream-empty").String(),
			c.Do(ctx, "XPENDING", "stream-100", "busy").String(), c.FCall(ctx, "greet", nil, "you").String(),
		}
	}
	filled := func(engine string) (*redis.Client, string) {
		c, dir := start[engine]()
		fill(t, c)
		c.SAdd(ctx, "packed", members...)
		return c, dir
	}
	for _, way := range [][2]string{{"Redis", "Valkey"}, {"Valkey", "Valkey"}, {"Valkey", "Redis"}} {
		from, dir := filled(way[0])
		data := saved(t, from, dir)
		newer := way[0] == "Valkey"
		if got := from.ObjectEncoding(ctx, "packed").Val(); newer && got != "listpack" {
			t.Fatalf("the set is a %s", got)
		}
		if rdb.NewReader(bytes.NewReader(data)).FromValkey() != newer {
			t.Errorf("the file of %s is taken for that of the other engine", way[0])
		}
		to, _ := start[way[1]]()
		keys := restore(t, to, data)
		same, _ := filled(way[1]) // each engine has its own digest for the same data
		if diff := cmp.Diff(contents(same), contents(to)); diff != "" {
			t.Errorf("%v: the data differs (-written +restored):\n%s", way, diff)
		}
		if counted, err := rdb.Count(bytes.NewReader(data)); counted != keys || err != nil {
			t.Errorf("%v: %d keys were restored and %d counted: %v", way, keys, counted, err)
		}
	}
}
