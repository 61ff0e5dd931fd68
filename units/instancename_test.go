package units

import "testing"

func TestInstanceOf(t *testing.T) {
	t.Parallel()
	for unit, want := range map[string][2]string{
		"app-web-1.service":        {"web", "web-1"},
		"app-my-web-12-654e8d":     {"my-web", "my-web-12"},
		"app-web-1-123456":         {"web", "web-1"},
		"app-migrate_run-7":        {"migrate", "migrate"},
		"app-shop_postgres-2":      {"shop_postgres", "shop_postgres-2"},
		"devctl-agent.service":     {},
		"devctl-image-web.service": {},
	} {
		if service, instance := InstanceOf(unit); [2]string{service, instance} != want {
			t.Errorf("%s: got %q and %q, want %q", unit, service, instance, want)
		}
	}
}
