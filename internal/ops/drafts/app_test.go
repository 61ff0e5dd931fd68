package drafts

import (
	"strings"
	"testing"
)

func TestPrefixOf(t *testing.T) {
	t.Parallel()
	for hosts, want := range map[string]string{
		"shop.test":               "my.example",
		"shop.test api.shop.test": "my.example api.my.example",
		"wiki.test ci.test":       "wiki.my.example ci.my.example",
		"shop.test myshop.test":   "shop.my.example myshop.my.example",
		"*.shop.test":             "*.my.example",
		"*.a.test a.localhost":    "*.a-test.my.example a-localhost.my.example",
		"www.my.example":          "www.my.example",
		"a.test a.localhost":      "a-test.my.example a-localhost.my.example",
	} {
		var got []string
		for host := range strings.FieldsSeq(hosts) {
			got = append(got, prefixOf(host, strings.Fields(hosts), "my.example")+"my.example")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %v, want %s", hosts, got, want)
		}
	}
}
