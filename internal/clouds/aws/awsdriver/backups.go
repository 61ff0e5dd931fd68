package awsdriver

import (
	"context"
	"path"
	"strings"

	"devctl/internal/backup"
	"devctl/stacks"
)

// listBackups lists the backups in a stack's bucket, the latest first.
func listBackups(ctx context.Context, spec *stacks.Spec) ([]backup.Info, error) {
	folder := spec.BackupFolder()
	if folder == "" {
		return nil, nil
	}
	client, err := newClient(ctx, spec.AWS.Region)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, path.Dir(strings.TrimPrefix(backup.InfoObject(folder, "x"), "s3://"))+"/")
	if err != nil {
		return nil, err
	}
	var all []backup.Info
	for _, o := range objects {
		name := strings.TrimSuffix(path.Base(o.Key), path.Ext(o.Key))
		if _, err := backup.Begun(name); err != nil {
			continue // ignore other objects
		}
		info, err := backup.ReadInfo(ctx, client, folder, name)
		if err != nil {
			return nil, err
		}
		all = append(all, info)
	}
	backup.Sort(all)
	return all, nil
}
