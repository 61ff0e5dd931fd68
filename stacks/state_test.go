package stacks

import (
	"fmt"
	"testing"
)

func TestStateAmongBackups(t *testing.T) {
	t.Parallel()
	const text = `config:
  devctl:provider: servers
  devctl:servers: {main-1: {ssh: root@203.0.113.1}}
  devctl:backups: {bucket: shop, endpoint: "https://s3.eu.example.com"}
  devctl:state: {backend: %q}
`
	for backend, want := range map[string]bool{
		"s3://shop?endpoint=https://s3.eu.example.com":                            true,
		"s3://shop/state/prod?region=eu&endpoint=S3.Example.com:443":              true,
		"s3://shop/?s3ForcePathStyle=true&endpoint=https%3A%2F%2Fs3.example.com/": true,
		"s3://shop?endpoint=http://192.0.2.9:9000":                                true,
		"s3://shop": true,
		"s3://shop?endpoint=https://s3.example.org":          false,
		"s3://shop-state?endpoint=https://s3.eu.example.com": false,
		"s3://state/shop?endpoint=https://s3.eu.example.com": false,
		"file:///shop": false,
	} {
		spec, err := Parse("Pulumi.prod.yaml", fmt.Appendf(nil, text, backend), "prod")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(spec.StateAmongBackups()) > 0; got != want {
			t.Errorf("%s: got %t, want %t", backend, got, want)
		}
	}
}
