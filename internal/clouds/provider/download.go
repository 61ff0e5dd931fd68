package provider

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/pulumi/pulumi-go-provider/infer"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/image/bundle"
)

// downloadTimeout is for a large file over a slow line.
const downloadTimeout = 30 * time.Minute

type downloadArgs struct {
	Region string `pulumi:"region"`
	Bucket string `pulumi:"bucket"`
	Key    string `pulumi:"key"`
	URL    string `pulumi:"url"`
	Hash   string `pulumi:"hash"`
	Gzip   bool   `pulumi:"gzip"`
}

type downloadState struct{ downloadArgs }

// download is the verified copy of a snippet's file in a cloud bucket.
type download struct {
	bundles  Bundles
	platform api.Platform
}

func (d download) at(args downloadArgs) bundle.Location {
	return bundle.Location{Platform: d.platform, Region: args.Region, Bucket: args.Bucket, Key: args.Key}
}

// Create fetches nothing in a preview, because a pull request could name any address that its runner reaches.
func (d download) Create(ctx context.Context, req infer.CreateRequest[downloadArgs]) (infer.CreateResponse[downloadState], error) {
	args := req.Inputs
	resp := infer.CreateResponse[downloadState]{ID: d.at(args).String(), Output: downloadState{args}}
	if req.DryRun {
		return resp, nil
	}

	remote := ignition.Remote{URL: args.URL, Hash: args.Hash, Gzip: args.Gzip}
	if err := d.bundles.PutFile(ctx, d.at(args), func(w io.Writer) error { return fetch(ctx, remote, w) }); err != nil {
		return resp, fmt.Errorf("copy %s of a snippet to the bucket: %w", args.URL, err)
	}
	return resp, nil
}

func fetch(ctx context.Context, remote ignition.Remote, to io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, remote.URL, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept-Encoding", "identity") // as Ignition does; Go would unpack the response

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the server responds with %s", response.Status)
	}
	return remote.Unpack(to, response.Body)
}

// Diff ignores the source, because the key names the content.
func (download) Diff(_ context.Context, req infer.DiffRequest[downloadArgs, downloadState]) (infer.DiffResponse, error) {
	diff := differences{}
	diff.note("region", req.Inputs.Region != req.State.Region, replaced())
	diff.note("bucket", req.Inputs.Bucket != req.State.Bucket, replaced())
	diff.note("key", req.Inputs.Key != req.State.Key, replaced())
	return infer.DiffResponse{HasChanges: len(diff) > 0, DetailedDiff: diff}, nil
}

func (d download) Read(ctx context.Context,
	req infer.ReadRequest[downloadArgs, downloadState]) (infer.ReadResponse[downloadArgs, downloadState], error) {
	found, err := d.bundles.Exists(ctx, d.at(req.State.downloadArgs))
	if err != nil || !found {
		return infer.ReadResponse[downloadArgs, downloadState]{}, err
	}
	return infer.ReadResponse[downloadArgs, downloadState](req), nil
}

func (d download) Delete(ctx context.Context, req infer.DeleteRequest[downloadState]) (infer.DeleteResponse, error) {
	return infer.DeleteResponse{}, d.bundles.DeleteFile(ctx, d.at(req.State.downloadArgs))
}

// Annotate gives each cloud its own type, as for bundles.
func (d *download) Annotate(a infer.Annotator) {
	if d.platform != "" {
		a.SetToken(tokens.ModuleName(d.platform), "Download")
	}
}
