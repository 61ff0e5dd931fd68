package backup_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/test/redisdata"
)

// TestUnknownDumpIsStored has a dump from an engine that has learnt something new.
func TestUnknownDumpIsStored(t *testing.T) {
	t.Parallel()
	dump := redisdata.File("REDIS0010\x63\x01k" + strings.Repeat("new", 100000))
	opener := func(file []byte) func() (io.ReadCloser, error) {
		return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil }
	}

	for name, key := range map[string]string{"plain": "", "encrypted": "the key"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			dir := backup.Dir(t.TempDir())
			d, err := backup.NewDraft(dir, backup.Name(time.Now()))
			if err != nil {
				t.Fatal(err)
			}
			d.Key = key
			write := d.WriteEncrypted
			if key == "" { // as in the backups of older stacks
				write = func(ctx context.Context, open func() (io.ReadCloser, error)) (backup.File, error) {
					return d.Write(ctx, dir, open)
				}
			}
			if _, err := write(ctx, opener(dump[:len(dump)-1])); err == nil {
				t.Error("a dump without its last byte was stored")
			}

			file, err := write(ctx, opener(dump))
			if err != nil {
				t.Fatal(err)
			}
			d.Servers = []backup.Server{{SavedServer: api.SavedServer{Name: "cache"}, File: file}}
			if err := d.Finish(ctx); err != nil {
				t.Fatal(err)
			}

			info, err := dir.Find(ctx, d.Name)
			const want = "has the Redis server cache unchecked (the type 99 of a value is unknown)"
			if err != nil || info.Empty() || !strings.Contains(info.Unchecked(), want) {
				t.Fatalf("the backup is %+v: %v", info, err)
			}
			open, err := backup.CheckStored(ctx, dir, d.Name, backup.ServerPart.Named("cache"), func(string) (string, error) { return key, nil })
			if err != nil {
				t.Fatal(err)
			}
			stored, err := open(0)
			if err != nil {
				t.Fatal(err)
			}
			defer stored.Close()
			if got, err := io.ReadAll(stored); err != nil || !bytes.Equal(got, dump) {
				t.Errorf("%d of %d bytes come back: %v", len(got), len(dump), err)
			}
		})
	}
}
