package resources

import (
	"testing"

	"devctl/internal/engine"
)

func TestOwnerByName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"main-1": "main/main-1", "disk-data-2": "data/data-2", "worker-config": "worker/", "network": "/",
		"main-etcd-from-data-2379": "main/", "worker-tcp-22-from-192.0.2.0/24": "worker/",
	} {
		if role, node := Owner(engine.Event{Name: name}); string(role)+"/"+node != want {
			t.Errorf("%s belongs to %s/%s, want %s", name, role, node, want)
		}
	}
}
