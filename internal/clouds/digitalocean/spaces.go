package digitalocean

import (
	"context"

	sdk "github.com/aws/aws-sdk-go-v2/aws"

	"devctl/internal/clouds/aws"
)

// Spaces returns the client for the Spaces of a region, which have the protocol of S3.
func Spaces(region, id, secret string) aws.Client {
	return aws.Client{
		Region:   region,
		Endpoint: func(string) string { return SpacesURL(region) },
		Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
			return sdk.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
		}),
	}
}
