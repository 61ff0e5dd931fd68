package upcmd_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
	"devctl/test/rehearsal/store"
)

// serveBucket gives the clouds of a world a bucket that keeps objects for some days, or without a rule if days is 0.
func serveBucket(t *testing.T, w *clitest.World, days int, refusal error) {
	buckets := store.New()
	if days > 0 {
		buckets.Expire("kept", days)
	}
	server := httptest.NewServer(buckets.Handler(func(*http.Request, string, string) error { return refusal }))
	t.Cleanup(server.Close)
	client := digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	connect := func(context.Context) (aws.Client, error) { return client, nil }
	usual := w.Fake.Driver
	w.Fake.Driver = func(provider string) driver.Driver {
		d := usual(provider)
		d.Folder = func(_ context.Context, _, folder string) (driver.BucketBackups, driver.BucketSnapshots, error) {
			return s3store.Backups{Connect: connect, Folder: folder}, nil, nil
		}
		return d
	}
}

func TestUpReadsTheRuleOfTheBucket(t *testing.T) {
	t.Parallel()
	const monthly = "}\n  devctl:volumeBackups: {fullEveryDays: 30}"
	for _, c := range []struct {
		days       int
		refusal    error
		spec, want string
	}{
		{days: 0, spec: monthly},
		{days: 32, spec: monthly},
		{days: 28, spec: monthly, want: "at least 32 days, or set devctl:volumeBackups.fullEveryDays to 26 or less."},
		{days: 3, spec: "}"},
		{days: 1, spec: "}", want: "at least 3 days."},
		{days: 7, spec: ", every: 168h}", want: "at least 8 days."},
		{refusal: errors.New("no right"), spec: "}", want: "cannot check how long the bucket keeps backups"},
	} {
		w := clitest.NewWorld(t)
		serveBucket(t, w, c.days, c.refusal)
		w.Write("stacks/Pulumi.local.yaml", clitest.ExampleSpecs[stacks.ProviderAWS]+"  devctl:backups: {bucket: kept"+c.spec)
		w.Env.Fail = errors.New("the update has started")
		said := w.Run("up", "--yes").Want(t, 1, c.want, "the update has started").Err
		if c.want == "" && strings.Contains(said, "bucket kept") {
			t.Errorf("%+v: up warns:\n%s", c, said)
		}
	}
}
