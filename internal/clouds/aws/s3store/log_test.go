package s3store_test

import (
	"slices"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/clouds/aws/s3store/s3storetest"
)

func TestLog(t *testing.T) {
	t.Parallel()
	ctx, place := t.Context(), s3storetest.New(t)
	entry := func(server string) wal.Entry {
		return wal.Entry{Kind: wal.Changes, Server: server, ID: "1", KeyID: "ab", Time: time.Unix(1800000000, 0).UTC()}
	}
	for _, add := range []struct{ server, content string }{{"wiki", "first"}, {"wiki", "a retry has another nonce"}, {"wiki-old", "other"}} {
		if err := place.AddEntry(ctx, entry(add.server), []byte(add.content)); err != nil {
			t.Fatal(err)
		}
	}
	if all, err := place.Entries(ctx, ""); err != nil || len(all) != 2 {
		t.Errorf("all servers have %v: %v", all, err)
	}
	own, err := place.Entries(ctx, "wiki")
	if err != nil || !slices.Equal(own, []wal.Entry{entry("wiki")}) {
		t.Fatalf("wiki has %v: %v", own, err)
	}
	var read []string
	err = place.ReadEntries(ctx, append(own, entry("gone")), func(_ wal.Entry, content []byte) error {
		read = append(read, string(content))
		return nil
	})
	if err == nil || !slices.Equal(read, []string{"first"}) {
		t.Errorf("read %q, and then: %v", read, err)
	}

	if err := place.AddEntry(ctx, entry("wiki"), nil); err != nil { // it exists, so its size stays
		t.Fatal(err)
	}
	place.Damage(backup.LogDir+"/"+entry("wiki-old").Name(), s3storetest.Damage{Apply: func(b []byte) []byte { return b[1:] }})
	if all, err := place.Entries(ctx, ""); err != nil || !slices.Equal(all, own) {
		t.Errorf("with a short entry, all servers have %v: %v", all, err)
	}
}
