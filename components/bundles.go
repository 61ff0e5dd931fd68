package components

import (
	"path"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/internal/base/arch"
)

// BundleArgs say which images machines download, and from where.
type BundleArgs struct {
	Platform api.Platform
	Region   string
	Bucket   pulumi.StringInput
	Images   []string // references
	// Architecture is that of the machines. Empty means amd64.
	Architecture string
}

// bundle is the archive of a service's image in a bucket. It is a resource of devctl's own provider, which builds the
// image with Docker and uploads it. Only this step needs Docker. The inputs are names that depend on the image's
// sources. Therefore previews need no archive, and a second machine that runs the program builds none.
//
// Archives are only deleted with their bucket. Until the next deployment, assignments may name an older archive, and a
// new machine must be able to download it.
type bundle struct{ pulumi.CustomResourceState }

// BundleType returns the type of a cloud's bundles.
func BundleType(platform api.Platform) string { return "devctl:" + string(platform) + ":Bundle" }

// NewBundles uploads the archive of each image to the bucket. Each is a separate resource named after its service. A
// changed image therefore affects no other archives and no machines.
func NewBundles(ctx *pulumi.Context, args BundleArgs, opts ...pulumi.ResourceOption) ([]pulumi.Resource, error) {
	var all []pulumi.Resource
	for _, ref := range args.Images {
		service, _, _ := strings.Cut(path.Base(ref), ":")
		inputs := pulumi.Map{
			"region": pulumi.String(args.Region),
			"bucket": args.Bucket,
			"key":    pulumi.String(FolderImages + "/" + api.ImageArchive(ref)),
			"image":  pulumi.String(ref),
		}
		if args.Architecture == arch.ARM64 { // images have the same names for all processors
			inputs["architecture"] = pulumi.String(args.Architecture)
		}

		var b bundle
		if err := Register(ctx, BundleType(args.Platform), service, inputs, &b, opts...); err != nil {
			return nil, err
		}
		all = append(all, &b)
	}
	return all, nil
}
