package stoporder_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/agent/stoporder"
)

func instance(dependsOn ...string) api.Assignment {
	a := api.Assignment{Instance: &api.Instance{}}
	for _, name := range dependsOn {
		a.After = append(a.After, api.Dependency{Service: name})
	}
	return a
}

func withVolume(a api.Assignment) api.Assignment {
	a.Instance.Volumes = []string{"data"}
	return a
}

func TestSteps(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		assigned map[string]api.Assignment
		want     string
	}{
		"independent services stop together": {
			assigned: map[string]api.Assignment{"app-web-1.service": instance(), "app-worker-1.service": instance("elsewhere")},
			want:     "[[app-web-1.service app-worker-1.service]]",
		},
		"managed databases are last, and proxies are left to systemd": {
			assigned: map[string]api.Assignment{
				"app-worker-1.service": instance(), "app-jobs_redis-1.service": withVolume(instance()), "services-proxy.service": {},
			},
			want: "[[app-worker-1.service] [app-jobs_redis-1.service]]",
		},
		"a chain, with two versions and a task": {
			assigned: map[string]api.Assignment{
				"app-web-1-0a1b2c.service": instance("api"), "app-web-1-ffffff.service": instance(), "app-mail_run-7.service": instance("api"),
				"app-api-1.service": instance("cache"), "app-cache-1.service": instance(),
			},
			want: "[[app-mail_run-7.service app-web-1-0a1b2c.service app-web-1-ffffff.service] [app-api-1.service] [app-cache-1.service]]",
		},
		"a database without depends_on": {
			assigned: map[string]api.Assignment{
				"app-db-1.service": withVolume(instance()), "app-search-1.service": withVolume(instance()),
				"app-wiki-1.service": withVolume(instance("search")), "app-worker-1.service": instance(),
			},
			want: "[[app-wiki-1.service app-worker-1.service] [app-db-1.service app-search-1.service]]",
		},
		"a cycle": {
			assigned: map[string]api.Assignment{
				"app-a-1.service": instance("b"), "app-b-1.service": instance("a"), "app-c-1.service": instance("a"),
				"app-shop_postgres-1.service": instance(),
			},
			want: "[[app-c-1.service] [app-a-1.service app-b-1.service] [app-shop_postgres-1.service]]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			steps := stoporder.Of(c.assigned).Steps(slices.Sorted(maps.Keys(c.assigned)))
			if got := fmt.Sprint(steps); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}
