package postgresservers

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

func TestCertificatesAreRenewed(t *testing.T) {
	t.Parallel()
	now, stored := time.Now(), map[string][]byte{}
	node := api.Identity{Name: "data-1", Address: "192.0.2.1"}
	l := kind.Leader{Now: func() time.Time { return now }}
	l.Log = slog.New(slog.DiscardHandler)
	l.List = func(context.Context, string) (map[string][]byte, error) { return stored, nil }
	l.Store = func(_ context.Context, key string, change func([]byte) ([]byte, error)) (err error) {
		stored[strings.TrimPrefix(key, certificateKeys)], err = change(nil)
		return err
	}
	newCA := func() { l.Authority, _ = pki.NewAuthority("test", now) }
	for _, step := range []struct {
		name    string
		change  func()
		renewed bool
	}{
		{"the first one", newCA, true},
		{"after seven months", func() { now = now.AddDate(0, 7, 0) }, false},
		{"after nine months", func() { now = now.AddDate(0, 2, 0) }, true},
		{"a new address", func() { node.Address = "192.0.2.2" }, true},
		{"a new CA", newCA, true},
	} {
		before := string(stored[node.Name])
		step.change()
		err := keepCertificates(t.Context(), l, []api.Identity{node})
		if renewed := string(stored[node.Name]) != before; err != nil || renewed != step.renewed {
			t.Errorf("%s: renewed = %t, %v", step.name, renewed, err)
		}
	}
}
