package backup

import (
	"context"
	"fmt"
	"net/http"
)

// InfoObject returns the object with a backup's description in a folder of a bucket.
func InfoObject(folder, name string) string { return folder + "/" + InfoDir + "/" + name + infoSuffix }

// bucket opens objects by their URL.
type bucket interface {
	Open(ctx context.Context, object string) (*http.Response, error)
}

// ReadInfo reads the description of a backup in a folder of a bucket.
func ReadInfo(ctx context.Context, from bucket, folder, name string) (Info, error) {
	resp, err := from.Open(ctx, InfoObject(folder, name))
	if err != nil {
		return Info{}, fmt.Errorf("read the description of backup %s: %w", name, err)
	}
	defer func() { _ = resp.Body.Close() }()
	return readInfo(resp.Body)
}
