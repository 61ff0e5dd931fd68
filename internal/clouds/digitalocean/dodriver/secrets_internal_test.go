package dodriver

import (
	"strings"
	"testing"
)

func TestSecretParts(t *testing.T) {
	t.Parallel()
	for secret, want := range map[string]string{
		"fra1:devctl-prod-x:A:a/+:B:b": "A a/+ B b",
		`{"region":"fra1","bucket":"devctl-prod-x","registry":"r","accessKey":"A","secretKey":"a"}`: "A a",
		`{"worker":{"size":"s-1vcpu-2gb","userData":"config"}}`:                                     "config",
		`{"worker":{"password":"x","userData":"config"}}`:                                           `{"worker":{"password":"x","userData":"config"}}`,
		"a:password": "a:password",
	} {
		if got := strings.Join(secretParts(secret), " "); got != want {
			t.Errorf("%s has the secrets %s, want %s", secret, got, want)
		}
	}
}
