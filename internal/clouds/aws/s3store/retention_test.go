package s3store_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/test/rehearsal/store"
)

func backupsAt(t *testing.T, bucket http.Handler) s3store.Backups {
	server := httptest.NewServer(bucket)
	t.Cleanup(server.Close)
	client := digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	return s3store.Backups{Folder: "s3://kept/prod", Connect: func(context.Context) (aws.Client, error) { return client, nil }}
}

func TestRetentionDays(t *testing.T) {
	t.Parallel()
	const on, week = "<Status>Enabled</Status>", "<Expiration><Days>7</Days></Expiration>"
	for _, c := range []struct {
		rule string
		want int
	}{
		{on + week + "<Filter/>", 7},
		{on + week + "<Prefix>pro</Prefix>", 7},
		{on + week + "<Prefix>other/</Prefix>", 90},
		{on + week + "<Filter><Prefix>prod/</Prefix></Filter>", 7},
		{on + week + "<Filter><Prefix>prod/info/</Prefix></Filter>", 7},
		{on + week + "<Filter><Prefix>prod/snapshots/</Prefix></Filter>", 90},
		{on + week + "<Filter><And><Prefix>production/</Prefix></And></Filter>", 90},
		{on + week + "<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>", 90},
		{"<Status>Disabled</Status>" + week, 90},
		{on + "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", 90},
		{on + "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>", 1},
		{on + "<Transition><Days>5</Days><StorageClass>GLACIER</StorageClass></Transition>", 5},
		{on + "<Transition><Days>5</Days><StorageClass>GLACIER_IR</StorageClass></Transition>", 90},
	} {
		kept := backupsAt(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `<LifecycleConfiguration><Rule>%s</Rule>
				<Rule>%s<Expiration><Days>90</Days></Expiration></Rule></LifecycleConfiguration>`, c.rule, on)
		}))
		if got, err := kept.RetentionDays(t.Context()); got != c.want || err != nil {
			t.Errorf("%s: got %d days and %v, want %d", c.rule, got, err, c.want)
		}
	}
}

func TestKeepsVersions(t *testing.T) {
	t.Parallel()
	const hides = "<Expiration><Days>28</Days></Expiration>"
	const deletes = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
	for _, c := range []struct {
		versioning, rule string
		want             bool
	}{
		{"", hides, false},
		{"<Status>Enabled</Status>", hides, true},
		{"<Status>Enabled</Status>", hides + deletes, false},
		{"<Status>Enabled</Status>", deletes + "<Filter><Prefix>prod/</Prefix></Filter>", false},
		{"<Status>Enabled</Status>", deletes + "<Filter><Prefix>other/</Prefix></Filter>", true},
	} {
		kept := backupsAt(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("versioning") {
				fmt.Fprintf(w, "<VersioningConfiguration>%s</VersioningConfiguration>", c.versioning)
				return
			}
			fmt.Fprintf(w, "<LifecycleConfiguration><Rule><Status>Enabled</Status>%s</Rule></LifecycleConfiguration>", c.rule)
		}))
		if got, err := kept.KeepsVersions(t.Context()); got != c.want || err != nil {
			t.Errorf("%+v: got %v and %v", c, got, err)
		}
	}
}

func TestBackupExpires(t *testing.T) {
	t.Parallel()
	buckets, now := store.New(), time.Now()
	if err := buckets.Create("kept"); err != nil {
		t.Fatal(err)
	}
	kept := backupsAt(t, buckets.Handler(func(*http.Request, string, string) error { return nil }))
	if err := kept.Finish(t.Context(), backup.Info{Name: backup.Name(now), Time: now}); err != nil {
		t.Fatal(err)
	}
	within := func(days int) bool {
		return backup.ExpiresBefore(t.Context(), kept, backup.Name(now), now.AddDate(0, 0, days))
	}
	if within(1000) {
		t.Error("it expires without a rule")
	}
	buckets.Expire("kept", 28)
	if within(27) || !within(30) {
		t.Errorf("it expires within 27 days: %v, within 30 days: %v", within(27), within(30))
	}
}
