package rediscluster

import (
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

func TestShardsStayDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	with := func(shards int) api.Deployment { return api.Deployment{Redis: api.RedisSpec{Shards: shards}} }
	for _, tt := range []struct {
		release  string
		from, to int
		refused  bool
	}{
		{api.FirstVersion, 3, 4, true},
		{api.FirstVersion, 4, 3, true},
		{api.FirstVersion, 3, 3, false},
		{api.FirstVersion, 0, 3, false},
		{version.Version, 3, 4, false},
	} {
		nodes := kind.Nodes{{Version: version.Version}, {Version: tt.release}}
		if err := Kind.Admission.Supports(with(tt.from), with(tt.to), nodes); (err != nil) != tt.refused {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
