package postgres

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

func TestAllowsTakeover(t *testing.T) {
	t.Parallel()
	says := func(role, state string, timeline int) string {
		return fmt.Sprintf(`{"role": %q, "state": %q, "timeline": %d, "version": "4.0.7"}`, role, state, timeline)
	}
	runs := func(role, version string) string {
		return strings.Replace(says(role, "running", 4), "4.0.7", version, 1)
	}
	voters := func(names string) string { return fmt.Sprintf(`{"leader": "copy1", "sync_standby": %q}`, names) }
	const first, third = "members/copy1", "members/copy3"
	replica := says("replica", "running", 4)
	healthy := []string{
		"config", `{"synchronous_mode": "quorum"}`, "leader", "copy1", "sync", voters("copy2,copy3"),
		first, says("primary", "running", 4), "members/copy2", replica, third, replica,
	}
	copies := []api.PostgresCopy{{Number: 1}, {Number: 2}, {Number: 3}}
	for name, c := range map[string]struct {
		copies  int
		changes []string
		want    bool
	}{
		"three members":               {3, nil, true},
		"two members":                 {2, []string{"sync", voters("copy2"), third, ""}, true},
		"the primary is fenced":       {3, []string{first, fmt.Sprintf(fencedReport, 4)}, true},
		"one member":                  {1, []string{"sync", voters(""), "members/copy2", "", third, ""}, false},
		"the primary continues alone": {2, []string{"sync", voters(""), third, ""}, false},
		"asynchronous":                {3, []string{"config", `{"synchronous_mode": "off"}`}, false},
		"a replica is not a voter":    {3, []string{"sync", voters("copy2")}, false},
		"a voter is away":             {3, []string{third, ""}, false},
		"a voter starts":              {3, []string{third, says("replica", "starting", 4)}, false},
		"a voter has an old timeline": {3, []string{third, says("replica", "running", 3)}, false},
		"a removed member votes":      {2, []string{third, ""}, false},
		"a removed member runs":       {2, []string{"sync", voters("copy2")}, false},
		"the primary restarts":        {3, []string{first, says("primary", "restarting", 4)}, false},
		"the lock has just moved":     {3, []string{"leader", "copy2"}, false},
		"another patch of Patroni":    {3, []string{third, runs("replica", "4.0.12")}, true},
		"a voter has a newer Patroni": {3, []string{third, runs("replica", "4.1.0")}, false},
		"the primary has a newer one": {3, []string{first, runs("primary", "5.0.0")}, false},
		"a voter names no version":    {3, []string{third, runs("replica", "")}, false},
		"the lock is free":            {3, []string{"leader", ""}, false},
	} {
		now := cluster(slices.Concat(healthy, c.changes)...)
		if got := now.allowsTakeover(api.PostgresServer{Copies: copies[:c.copies]}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestSuccessor(t *testing.T) {
	t.Parallel()
	for positions, want := range map[[2]int64]string{{7, 7}: "copy2", {8, 7}: "copy2", {7, 8}: "copy3", {8, notFinal}: ""} {
		if got, found := successor([]string{"copy2", "copy3"}, positions[:]); got != want || found != (want != "") {
			t.Errorf("%v: got %q and %v, want %q", positions, got, found, want)
		}
	}
}

func TestMemberAddress(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"https://198.18.0.21:32021/patroni": "198.18.0.21", "": "", "https://a;b:1": "", "https://[::1%25a;b]:1": "",
	} {
		if got, err := (report{URL: url}).address(); got != want || (err == nil) != (want != "") {
			t.Errorf("%q: got %q and %v, want %q", url, got, err, want)
		}
	}
}
