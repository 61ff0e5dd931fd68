package bundle

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"

	"devctl/api/facts"
)

// PutFile stores a file that machines download at their first boot. It keeps an existing one, because the name says
// what it contains. If fill fails, the bucket gets nothing.
func (s *Store) PutFile(ctx context.Context, at Location, fill func(io.Writer) error) error {
	if found, err := s.Exists(ctx, at); err != nil || found {
		return err
	}

	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(s.Dir, "download-")
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil { // so a killed command leaves nothing
		return err
	}
	if err := fill(file); err != nil {
		return err
	}

	header := http.Header{"Content-Type": {"application/octet-stream"}}
	if facts.Of(at.Platform).Anonymous {
		header.Set("X-Amz-Acl", "public-read")
	}
	return s.putWith(ctx, at, header, file, nil)
}

// DeleteFile deletes what PutFile has stored.
func (s *Store) DeleteFile(ctx context.Context, at Location) error {
	client, err := s.Buckets(ctx, at.Platform, at.Region)
	if err != nil {
		return err
	}
	owner, mayDelete := client.(Owner)
	if !mayDelete {
		return fmt.Errorf("delete %s: it needs the cloud's credentials", at)
	}
	return owner.Delete(ctx, at.url())
}
