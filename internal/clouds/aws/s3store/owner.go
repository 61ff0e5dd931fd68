package s3store

import (
	"context"
	"strings"
)

// ownerObject has the name of the project whose stack writes to a folder.
const ownerObject = "/project"

// Owner returns the project that uses the folder, or "".
func (b Backups) Owner(ctx context.Context) (string, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return "", err
	}
	name, err := client.ReadSmall(ctx, b.Folder+ownerObject)
	return strings.TrimSpace(string(name)), err
}

// SetOwner notes the project. The bucket's rule deletes the note like a backup of the same age.
func (b Backups) SetOwner(ctx context.Context, project string) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	return put(ctx, client, b.Folder+ownerObject, nil, []byte(project+"\n"))
}
