package postgreshost

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/kinds/kind"
)

func TestReloader(t *testing.T) {
	t.Parallel()
	const signal = "/usr/bin/podman kill --signal=HUP app-shop_postgres-1"
	var (
		ran     string
		failure error
	)
	file := filepath.Join(t.TempDir(), "patroni.pem")
	r := newReloader(kind.Call{
		Log:    slog.New(slog.DiscardHandler),
		Getenv: func(string) string { return "app-shop_postgres-1" },
		Output: func(_ context.Context, name string, args ...string) (string, error) {
			ran = name + " " + strings.Join(args, " ")
			return "", failure
		},
	}, []string{file})
	for _, step := range []struct {
		name, content string
		failure       error
		want          string
	}{
		{name: "an empty file"},
		{name: "the first certificate", content: "old", want: signal},
		{name: "the same certificate", content: "old"},
		{name: "podman fails", content: "new", failure: errors.New("busy"), want: signal},
		{name: "podman works again", content: "new", want: signal},
		{name: "the copy has it", content: "new"},
	} {
		if err := os.WriteFile(file, []byte(step.content), 0o600); err != nil {
			t.Fatal(err)
		}
		ran, failure = "", step.failure
		r.check(t.Context())
		if ran != step.want {
			t.Errorf("%s: ran %q, want %q", step.name, ran, step.want)
		}
	}
}
