package controller

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/redis"
	"devctl/test/poll"
)

// TestPasswordsOverlap replaces passwords of a running stack. Each new one is valid on all members of the Redis Cluster before anything
// uses it, and the old one ends later.
func TestPasswordsOverlap(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	whole := wholeRedis()
	c.control(1, func(ctx context.Context, spec api.RedisSpec, members []redis.Member, creds redis.Credentials, confirm func(context.Context) error) (api.RedisStatus, []string, error) {
		creds.Password = testSecrets[api.SecretRedisAdmin] // the real Redis accepts both
		return whole(ctx, spec, members, creds, confirm)
	})
	cli := c.admin()
	events := c.events(cli)
	d := testDeployment(2, 3)
	agents := startAgents(t, c, d.Nodes)
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	eventuallyStatus(t, cli, settled)

	root := c.etcd(c.load("controller"))
	secret := func(name string) string { return get(t, root, discovery.SecretKey(name)) }
	valid := func() map[string][]string {
		t.Helper()
		now, err := cli.Assignments(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return now.Passwords
	}
	// One member does not take over its new files.
	agents["data-2"].mu.Lock()
	agents["data-2"].broken = map[string]string{"redis-1.service": "busy", "redis-2.service": "busy", "redis-3.service": "busy"}
	agents["data-2"].mu.Unlock()
	next := maps.Clone(testSecrets)
	next[api.SecretRedisApp], next[api.SecretRedisAdmin], next[api.SecretStats] = "new app", "new admin", "new stats"
	none := 0
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: next, Keep: &none}); err != nil {
		t.Fatal(err)
	}
	waitEvent(t, events, ".service on data-2 failed: busy")
	if app, admin := secret(api.SecretRedisApp), secret(api.SecretRedisAdmin); app != "app" || admin != "geheim" {
		t.Errorf("before all members accept them, %q and %q are in use", app, admin)
	}
	if got := secret(api.SecretStats); got != "new stats" { // no member of Redis has to accept it
		t.Errorf("the stats page accepts %q", got)
	}
	want := map[string][]string{
		api.SecretRedisApp:   {api.HashOf("app"), api.HashOf("new app")},
		api.SecretRedisAdmin: {api.HashOf("geheim"), api.HashOf("new admin")},
	}
	if diff := cmp.Diff(want, valid()); diff != "" {
		t.Errorf("valid passwords (-want +got):\n%s", diff)
	}
	if st, err := cli.Status(t.Context()); err != nil || st.Settled {
		t.Errorf("settled before the passwords are in use: %v, %v", st.Settled, err)
	}

	agents["data-2"].mu.Lock()
	agents["data-2"].broken = map[string]string{}
	agents["data-2"].mu.Unlock()
	assigned, err := discovery.List(t.Context(), root, discovery.AssignmentsOf("data-2"))
	if err != nil {
		t.Fatal(err)
	}
	units, err := discovery.ParseAssignments(assigned.Values)
	if err != nil {
		t.Fatal(err)
	}
	agents["data-2"].apply(units)
	eventuallyStatus(t, cli, settled)
	if app, admin := secret(api.SecretRedisApp), secret(api.SecretRedisAdmin); app != "new app" || admin != "new admin" {
		t.Errorf("%q and %q are in use", app, admin)
	}
	// The clients' old password was to end at once. The stack's own users need some time.
	poll.Until(t, "the old password of clients ends", func() error {
		if diff := cmp.Diff(map[string][]string{api.SecretRedisAdmin: want[api.SecretRedisAdmin]}, valid()); diff != "" {
			return errors.New(diff)
		}
		return nil
	})
	eventuallyStatus(t, cli, settled)
}

func TestReplacePasswords(t *testing.T) {
	t.Parallel()
	app, all := discovery.SecretKey(api.SecretRedisApp), discovery.PasswordsKey
	now := map[string]string{}
	set := func(password string) passwords {
		t.Helper()
		writes, err := replacePasswords(now, map[string]string{app: password, "other": "x"}, time.Hour, time.Now())
		if err != nil || writes["other"] != "x" {
			t.Fatalf("writes %v, %v", writes, err)
		}
		maps.Copy(now, writes)
		stored := passwords{}
		if now[all] != "" {
			if err := json.Unmarshal([]byte(now[all]), &stored); err != nil {
				t.Fatal(err)
			}
		}
		return stored
	}
	if got := set("one"); now[app] != "one" || len(got) > 0 {
		t.Errorf("the first password gives %v, and %+v", now[app], got)
	}
	if got := set("one"); len(got) > 0 {
		t.Errorf("the same password gives %+v", got)
	}
	for _, step := range []struct {
		password string
		valid    []string
	}{
		{"two", []string{"one", "two"}},
		{"two", []string{"one", "two"}},
		{"three", []string{"one", "two", "three"}},
		{"one", []string{"one", "two", "three"}}, // back to the one in use
	} {
		got := set(step.password)[api.SecretRedisApp]
		var hashes []string
		for _, password := range step.valid {
			hashes = append(hashes, api.HashOf(password))
		}
		if now[app] != "one" || got.Next != step.password || !slices.Equal(got.Valid, hashes) || got.Keep != time.Hour {
			t.Errorf("after %q, %q is in use and %+v waits", step.password, now[app], got)
		}
	}

	stats, former, begun := discovery.SecretKey(api.SecretStats), discovery.SecretKey(api.SecretFormerStats), time.Now()
	writes, err := replacePasswords(map[string]string{stats: "one"}, map[string]string{stats: "two"}, time.Hour, begun)
	if err != nil || writes[stats] != "two" || writes[former] != "one" {
		t.Errorf("another password for the stats page writes %v, %v", writes, err)
	}
	var stored passwords
	if err := json.Unmarshal([]byte(writes[all]), &stored); err != nil || !stored[api.SecretStats].Until.Equal(begun.Add(time.Hour)) || stored.waiting() {
		t.Errorf("and stores %+v, %v", stored, err)
	}
}

// TestFrequentRotations checks that a password ends in time, although each rotation comes before the last one has ended.
func TestFrequentRotations(t *testing.T) {
	t.Parallel()
	app, at := discovery.SecretKey(api.SecretRedisApp), noon
	stored := map[string]string{app: "0"}
	var all passwords
	for _, password := range []string{"1", "2", "3", "4"} {
		writes, err := replacePasswords(stored, map[string]string{app: password}, time.Hour, at)
		var waiting passwords
		if err := errors.Join(err, json.Unmarshal([]byte(writes[discovery.PasswordsKey]), &waiting)); err != nil {
			t.Fatal(err)
		}
		all, _, _ = waiting.step(at, true, false)
		text, err := json.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		stored[app], stored[discovery.PasswordsKey], at = password, string(text), at.Add(40*time.Minute)
	}
	if got, want := all[api.SecretRedisApp].Valid, []string{api.HashOf("2"), api.HashOf("3"), api.HashOf("4")}; !slices.Equal(got, want) {
		t.Errorf("valid are %q, want %q", got, want)
	}
}

// TestPasswordSteps checks when a new password is used, and when the old one ends.
func TestPasswordSteps(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	all := passwords{
		api.SecretRedisCheck: {Next: "new", Valid: []string{"a", "b"}, Keep: time.Hour},
		api.SecretStats:      {Until: now.Add(30 * time.Minute)},
	}
	for _, step := range []struct {
		after          time.Duration
		accepted, deaf bool
		secrets        []string
		left           []string
		until          time.Duration // of the password for checks
	}{
		{0, false, false, nil, []string{api.SecretStats, api.SecretRedisCheck}, 0},
		{0, true, false, []string{api.SecretRedisCheck}, []string{api.SecretStats, api.SecretRedisCheck}, time.Hour},
		{59 * time.Minute, true, false, []string{api.SecretFormerStats}, []string{api.SecretRedisCheck}, time.Hour},
		{time.Hour, true, true, nil, []string{api.SecretRedisCheck}, time.Hour + ownGrace},
		{time.Hour + ownGrace, true, false, nil, nil, 0},
	} {
		left, secrets, _ := all.step(now.Add(step.after), step.accepted, step.deaf)
		all = left
		if got := slices.Sorted(maps.Keys(secrets)); !slices.Equal(got, step.secrets) {
			t.Errorf("after %v, %q change, want %q", step.after, got, step.secrets)
		}
		if got := slices.Sorted(maps.Keys(left)); !slices.Equal(got, step.left) {
			t.Errorf("after %v, %q are left, want %q", step.after, got, step.left)
		}
		if until := left[api.SecretRedisCheck].Until; step.until > 0 && !until.Equal(now.Add(step.until)) {
			t.Errorf("after %v, the old password ends at %v", step.after, until)
		}
	}
}
