package api_test

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

func TestParseObjectURL(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"https://s3.example.com/b/prod/":                     "https://s3.example.com us-east-1 false b/prod",
		"https://s3.my-shop.example/b":                       "https://s3.my-shop.example us-east-1 false b",
		"https://s3.eu-central-003.example.com/b":            "https://s3.eu-central-003.example.com eu-central-003 false b",
		"http://nas:3900/b?region=garage&virtualHosted=true": "http://nas:3900 garage true b",
		"https://s3.gra.io.cloud.ovh.net/b":                  "https://s3.gra.io.cloud.ovh.net gra false b",
		"https://s3.sbg.cloud.ovh.net/b":                     "https://s3.sbg.cloud.ovh.net sbg false b",
		"https://s3.nas.home.example.com/b":                  "https://s3.nas.home.example.com us-east-1 false b",
		"shop-backups":                                       "it does not start with https://",
		"https://id:key@s3.example.com/b":                    "it contains a key",
		"https://s3.example.com/b?zone=a":                    "only region=",
	} {
		store, path, err := api.ParseObjectURL(text)
		got := fmt.Sprintln(store.Endpoint, store.SigningRegion(), store.VirtualHosted, path)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
