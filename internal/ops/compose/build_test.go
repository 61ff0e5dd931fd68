package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestBuildKeys(t *testing.T) {
	t.Parallel()
	const file = `services: {db: {image: db}, web: {build: {context: ., dockerfile_inline: FROM a, %s}}}
secrets:
  key: {environment: KEY}
  unset: {environment: UNSET}
  printed: {external: true, x-devctl: {command: [echo, output]}}`
	for keys, want := range map[string]string{
		"secrets: [key]": "the secret is value",
		"secrets: [{source: printed, target: key}]":             "the secret is output",
		"secrets: [{source: unset, target: key}]":               "the variable UNSET is not set",
		"secrets: [other]":                                      "secret other",
		"additional_contexts: [a=absent]":                       "there is no folder absent",
		"additional_contexts: {a: 'service:db'}":                `"db"`,
		"additional_contexts: {a: 'docker-image://A B'}":        "must name an image",
		"additional_contexts: {a: 'https://example.com/a.git'}": "is a URL, must be a folder",
	} {
		spec, vault := team(files(t, map[string]string{"team.yaml": fmt.Sprintf(file, keys)})), &Vault{Key: []byte("k")}
		services, err := Load(spec, []string{"KEY=value"}, vault)
		var value string
		if err == nil {
			value, err = services[1].Source.Build.Secrets["key"].Read()
		}
		if got := fmt.Sprintf("the secret is %s: %v", value, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
		if len(vault.Values) > 0 {
			t.Errorf("%s: the nodes would get %v", keys, vault.Values)
		}
	}
}
