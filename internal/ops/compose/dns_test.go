package compose

import (
	"fmt"
	"testing"

	"devctl/api"
)

func TestNameServers(t *testing.T) {
	t.Parallel()
	load := func(keys string, env ...string) []api.Service {
		t.Helper()
		spec := team(files(t, map[string]string{"compose.yaml": "services:\n  web: {image: web, " + keys + "}\n"}))
		all, err := Load(spec, env, &Vault{Offline: true})
		if err != nil {
			t.Fatalf("%s: %v", keys, err)
		}
		return []api.Service{all[0].Service}
	}
	for keys, want := range map[string]string{
		`dns: 127.0.0.1`:               "[127.0.0.1]",
		`dns: [127.0.0.11, 192.0.2.1]`: "[192.0.2.1]",
		`dns: "${DNS:-}"`:              "[]",
	} {
		if got := fmt.Sprint(load(keys)[0].DNS); got != want {
			t.Errorf("%s gives %s, want %s", keys, got, want)
		}
	}

	const variables = `dns: "${DNS:?}", extra_hosts: ["nas=${NAS:?}"]`
	lacking := load(variables)
	new(Vault).AssumeUnchanged(lacking, load(variables, "DNS=192.0.2.1", "NAS=192.0.2.2"))
	if got := fmt.Sprint(lacking[0].DNS, lacking[0].Network.Hosts); got != "[192.0.2.1] map[nas:[192.0.2.2]]" {
		t.Errorf("a machine without the variables previews %s", got)
	}
}
