package verify

import (
	"strings"
	"testing"

	"devctl/api"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		code    api.Code
		healthy bool
		passes  bool
	}{
		"a proxy reloads":    {code: api.CodeUnitChanging, passes: true},
		"a proxy has failed": {code: api.CodeUnitFailing},
		"a service is down":  {code: api.CodeServiceDown, healthy: true},
		"a task has failed":  {code: api.CodeTaskFailed, healthy: true, passes: true},
		"a node is missing":  {code: api.CodeNodeMissing},
	} {
		st := api.Status{Healthy: c.healthy, Conditions: api.Conditions{c.code.Of("", "%s", name)}}
		_, err := Trial{status: st}.health(t.Context())
		if (err == nil) != c.passes || err != nil && !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
