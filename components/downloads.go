package components

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/ignition"
)

// DownloadArgs say which files of snippets machines find in a bucket.
type DownloadArgs struct {
	Platform api.Platform
	Region   string
	Bucket   pulumi.StringInput
	Remotes  []ignition.Remote
}

// download is the copy of such a file. It is a resource of devctl's own provider, which fetches and verifies it. Its
// inputs come from the snippet, so previews fetch nothing.
type download struct{ pulumi.CustomResourceState }

func downloadKey(remote ignition.Remote) string { return FolderArtifacts + "/" + remote.Hash }

// NewDownloads copies each content once to the bucket.
func NewDownloads(ctx *pulumi.Context, args DownloadArgs, opts ...pulumi.ResourceOption) ([]pulumi.Resource, error) {
	var all []pulumi.Resource
	copied := map[string]bool{}
	for _, remote := range args.Remotes {
		if copied[remote.Hash] {
			continue
		}
		copied[remote.Hash] = true

		inputs := pulumi.Map{
			"region": pulumi.String(args.Region),
			"bucket": args.Bucket,
			"key":    pulumi.String(downloadKey(remote)),
			"url":    pulumi.String(remote.URL),
			"hash":   pulumi.String(remote.Hash),
			"gzip":   pulumi.Bool(remote.Gzip),
		}
		name := remote.Hash[:min(len(remote.Hash), len("sha256-")+HashLength)]
		sameKey := pulumi.DeleteBeforeReplace(true) // or a forced replacement would delete its successor

		var d download
		err := Register(ctx, "devctl:"+string(args.Platform)+":Download", name, inputs, &d, pulumi.Composite(opts...), sameKey)
		if err != nil {
			return nil, err
		}
		all = append(all, &d)
	}
	return all, nil
}
