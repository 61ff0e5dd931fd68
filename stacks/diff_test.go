package stacks

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDiff(t *testing.T) {
	t.Parallel()
	parse := func(name, text string) *Spec {
		t.Helper()
		s, err := Parse(name, []byte(text), name)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	left := parse("dev", "config: {devctl:provider: local}\n")
	right := parse("prod", "config:\n  devctl:provider: local\n  devctl:redis: {replicas: 0, maxmemory: 1GiB}\n  devctl:network: {zones: [a, b]}\n"+
		"  devctl:adminCidrs: [192.0.2.0/24]\n")
	want := []Difference{
		{"devctl:domain", "dev.devctl.test", "prod.devctl.test"},
		{"devctl:network.zones", []string{"a", "b", "c"}, []string{"a", "b"}},
		{"devctl:redis.replicas", 1, 0},
		{"devctl:redis.maxmemory", 64 * MiB, GiB},
		{"devctl:adminCidrs", nil, []string{"192.0.2.0/24"}},
	}
	if diff := cmp.Diff(want, Diff(left, right)); diff != "" {
		t.Errorf("difference (-want +got):\n%s", diff)
	}
	if same := Diff(left, left); len(same) != 0 {
		t.Errorf("a spec differs from itself: %v", same)
	}
}
