package passwords

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func TestReplacePasswords(t *testing.T) {
	t.Parallel()
	app, all := discovery.SecretKey(api.SecretRedisApp), discovery.PasswordsKey
	now := map[string]string{}
	set := func(password string) Changes {
		t.Helper()
		writes, err := Replace(now, map[string]string{app: password, "other": "x"}, time.Hour, time.Now())
		if err != nil || writes["other"] != "x" {
			t.Fatalf("writes %v, %v", writes, err)
		}
		maps.Copy(now, writes)
		stored := Changes{}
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
	writes, err := Replace(map[string]string{stats: "one"}, map[string]string{stats: "two"}, time.Hour, begun)
	if err != nil || writes[stats] != "two" || writes[former] != "one" {
		t.Errorf("another password for the stats page writes %v, %v", writes, err)
	}
	var stored Changes
	if err := json.Unmarshal([]byte(writes[all]), &stored); err != nil || !stored[api.SecretStats].Until.Equal(begun.Add(time.Hour)) || stored.Waiting() {
		t.Errorf("and stores %+v, %v", stored, err)
	}
}

// TestFrequentRotations checks that a password ends in time, although each rotation comes before the last one has ended.
func TestFrequentRotations(t *testing.T) {
	t.Parallel()
	app, at := discovery.SecretKey(api.SecretRedisApp), noon
	stored := map[string]string{app: "0"}
	var all Changes
	for _, password := range []string{"1", "2", "3", "4"} {
		writes, err := Replace(stored, map[string]string{app: password}, time.Hour, at)
		var waiting Changes
		if err := errors.Join(err, json.Unmarshal([]byte(writes[discovery.PasswordsKey]), &waiting)); err != nil {
			t.Fatal(err)
		}
		all, _, _ = waiting.Step(at, true, false)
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
	all := Changes{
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
		left, secrets, _ := all.Step(now.Add(step.after), step.accepted, step.deaf)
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
