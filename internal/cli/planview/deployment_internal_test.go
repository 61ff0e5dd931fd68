package planview

import (
	"testing"

	"devctl/ignition/diff"
)

func TestDeploymentNotice(t *testing.T) {
	t.Parallel()
	const folder = "/etc/devctl/services/"
	for name, tc := range map[string]struct {
		kind diff.Kind
		want Notice
	}{
		folder + "redis-1.service/redis.conf":         {diff.File, NoticePause},
		"redis-1.service":                             {diff.Unit, NoticePause},
		"haproxy.service":                             {diff.Unit, NoticeReconnect},
		folder + "services-proxy.service/haproxy.cfg": {diff.File, NoticeNothing},
		"app-my-redis-1.service":                      {diff.Unit, NoticeNothing},
		folder + "app-cache_redis-1.service/file-1":   {diff.File, NoticeNothing},
		"devctl-image-redis.service":                  {diff.Unit, NoticeNothing},
	} {
		changed := []Config{{Parts: []Part{{Op: diff.Changed, Kind: tc.kind, Name: name, Before: "port 1\n", After: "port 2\n"}}}}
		if got, why := deploymentNotice(changed, 1); got != tc.want {
			t.Errorf("a change of %s: %v, want %v: %s", name, got, tc.want, why)
		}
	}
	live := diff.Change{Op: diff.Changed, Kind: diff.File, Name: folder + "redis-1.service/redis.conf", After: "cluster-announce-hostname 203.0.113.7\n"}
	if got, why := deploymentNotice([]Config{{Parts: []Part{{Change: live}}}}, 1); got != NoticeNothing {
		t.Errorf("a setting that Redis takes over while it runs: %v: %s", got, why)
	}
}
