package containers

import (
	"fmt"
	"testing"

	"devctl/api"
)

func TestProcessRefusals(t *testing.T) {
	t.Parallel()
	old := &api.Service{Process: api.Process{Unconfined: []string{"apparmor"}}}
	for want, p := range map[string]api.Process{
		"[]": {Unconfined: []string{"apparmor"}, Sysctls: map[string]string{"net.core.somaxconn": "9"}, Texts: map[string]string{"A": "a\nb"}},
		`[turns off "seccomp", which protects its worker: an admin must deploy this]`: {Unconfined: []string{"seccomp"}},
		"[has an invalid sysctl]":   {Sysctls: map[string]string{"vm.swappiness": "1"}},
		"[has an invalid variable]": {Texts: map[string]string{"A": "${secret:redis-admin}"}},
		"[has an invalid group]":    {Groups: []string{"a,b"}},
	} {
		if got := fmt.Sprint(processRefusals(p, old)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
