package provision_test

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/ops/provision"
)

func TestAge(t *testing.T) {
	t.Parallel()
	const last = version.Last + " (build 0123456789ab, go1.26.0)"
	on := func(versions ...string) (all []api.Health) {
		for i, v := range versions {
			all = append(all, api.Health{Node: fmt.Sprint("main-", i+1), Version: v})
		}
		return all
	}
	outdated := func(name string, role api.Role) api.Status {
		return api.Status{Nodes: []api.NodeStatus{{Name: name, Role: role, Outdated: true}}}
	}

	for name, c := range map[string]struct {
		age     provision.Age
		refusal string
	}{
		"the last release":     {provision.Age{HasState: true, Build: last, Controllers: on(version.Last)}, ""},
		"it is silent":         {provision.Age{HasState: true, Build: last}, ""},
		"an upgrade continues": {provision.Age{HasState: true, Build: last, Controllers: on(version.Version, version.Last)}, ""},
		"an outdated worker":   {provision.Age{HasState: true, Build: last, Status: outdated("worker-1", api.RoleWorker)}, ""},
		"a user's own program": {provision.Age{HasState: true, Controllers: on(version.Last)}, ""},
		"an access file":       {provision.Age{}, ""},

		"an older release":     {provision.Age{HasState: true, Build: "0.7.0 (build 1)"}, "runs devctl 0.7.0"},
		"after a restore":      {provision.Age{HasState: true, Build: "0.7.0 (build 1)", Controllers: on(version.Version)}, "runs devctl 0.7.0"},
		"an early one, silent": {provision.Age{HasState: true}, "names no release"},
		"an old main node":     {provision.Age{HasState: true, Build: last, Controllers: on(version.Last, "0.7.0")}, "0.7.0 on main-2"},
		"an old data node":     {provision.Age{HasState: true, Build: last, Status: outdated("data-2", api.RoleData)}, "configuration on data-2"},
		"old, with a file":     {provision.Age{Controllers: on("0.4.0")}, "0.4.0 on main-1"},
	} {
		err := c.age.Check("prod")
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}
