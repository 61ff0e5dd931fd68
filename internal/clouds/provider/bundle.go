package provider

import (
	"context"
	"io"

	"github.com/pulumi/pulumi-go-provider/infer"
	"github.com/pulumi/pulumi/sdk/v3/go/common/tokens"

	"devctl/api"
	"devctl/internal/image/bundle"
)

// Bundles store archives of service images in cloud buckets: a *bundle.Store, or Paper.
type Bundles interface {
	// Check fails if Upload cannot work on this machine.
	Check(ctx context.Context, at bundle.Location, image string) error
	Upload(ctx context.Context, at bundle.Location, image string, log func(string)) error
	Exists(ctx context.Context, at bundle.Location) (bool, error)
	// PutFile stores a file that machines download, unless it exists. fill writes its content.
	PutFile(ctx context.Context, at bundle.Location, fill func(io.Writer) error) error
	DeleteFile(ctx context.Context, at bundle.Location) error
}

var (
	_ Bundles = (*bundle.Store)(nil)
	_ Bundles = Paper{}
)

// bundleArgs name the content. A preview then shows what changes, and only a change causes a build.
type bundleArgs struct {
	Region string `pulumi:"region"`
	Bucket string `pulumi:"bucket"`
	Key    string `pulumi:"key"`
	Image  string `pulumi:"image"`
	// Architecture is nil for amd64. A stack cannot change it.
	Architecture *string `pulumi:"architecture,optional"`
}

type bundleState struct{ bundleArgs }

// imageBundle is a bundle in a cloud bucket. It has no Delete, because running services may still use an old image, and
// a replacement machine must be able to download it. Bundles are deleted with their bucket.
type imageBundle struct {
	bundles  Bundles
	platform api.Platform
}

func (b imageBundle) at(args bundleArgs) bundle.Location {
	at := bundle.Location{Platform: b.platform, Region: args.Region, Bucket: args.Bucket, Key: args.Key}
	if args.Architecture != nil {
		at.Architecture = *args.Architecture
	}
	return at
}

func (b imageBundle) Create(ctx context.Context, req infer.CreateRequest[bundleArgs]) (infer.CreateResponse[bundleState], error) {
	resp := infer.CreateResponse[bundleState]{ID: b.at(req.Inputs).String(), Output: bundleState{req.Inputs}}
	if req.DryRun { // an update would only fail here after it has created the network
		return resp, b.bundles.Check(ctx, b.at(req.Inputs), req.Inputs.Image)
	}
	return resp, b.bundles.Upload(ctx, b.at(req.Inputs), req.Inputs.Image, reporter(ctx))
}

// Diff replaces a changed bundle. A bundle's content belongs to its name, and machines that boot in the meantime need
// the old one.
func (b imageBundle) Diff(_ context.Context, req infer.DiffRequest[bundleArgs, bundleState]) (infer.DiffResponse, error) {
	diff := differences{}
	diff.note("region", req.Inputs.Region != req.State.Region, replaced())
	diff.note("bucket", req.Inputs.Bucket != req.State.Bucket, replaced())
	diff.note("key", req.Inputs.Key != req.State.Key, replaced())
	diff.note("image", req.Inputs.Image != req.State.Image, replaced())
	return infer.DiffResponse{HasChanges: len(diff) > 0, DetailedDiff: diff}, nil
}

func (b imageBundle) Read(ctx context.Context, req infer.ReadRequest[bundleArgs, bundleState]) (infer.ReadResponse[bundleArgs, bundleState], error) {
	found, err := b.bundles.Exists(ctx, b.at(req.State.bundleArgs))
	if err != nil || !found {
		return infer.ReadResponse[bundleArgs, bundleState]{}, err
	}
	return infer.ReadResponse[bundleArgs, bundleState](req), nil
}

// Annotate gives each cloud its own type, so the names of a stack's resources show the cloud.
func (b *imageBundle) Annotate(a infer.Annotator) {
	if b.platform != "" { // infer also calls it on a zero value
		a.SetToken(tokens.ModuleName(b.platform), "Bundle")
	}
}
