package s3store

import (
	"context"

	sdk "github.com/aws/aws-sdk-go-v2/aws"

	"devctl/api"
	"devctl/internal/clouds/aws"
)

// At connects to any service with the protocol of S3. key returns its access key.
func At(store api.ObjectStore, key func(context.Context) (id, secret string, err error)) Connect {
	return func(ctx context.Context) (aws.Client, error) {
		id, secret, err := key(ctx)
		return aws.Client{
			Region:        store.SigningRegion(),
			Endpoint:      func(string) string { return store.Endpoint },
			VirtualHosted: store.VirtualHosted,
			Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
				return sdk.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
			}),
		}, err
	}
}
