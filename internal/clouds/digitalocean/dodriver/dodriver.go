// Package dodriver is what commands do on DigitalOcean. It uses the same credentials as Pulumi's provider.
package dodriver

import (
	"context"

	sdk "github.com/aws/aws-sdk-go-v2/aws"

	"devctl/api/facts"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

var about = facts.Of(facts.DigitalOcean)

// Driver is the driver for DigitalOcean.
var Driver = driver.Driver{
	Buckets: func(_ context.Context, region string, keys driver.Keys) (bundle.Client, error) {
		return spaces(region, keys), nil
	},
	Account: func(_ context.Context, spec *stacks.Spec, token string, keys driver.Keys) (driver.Account, error) {
		return Account{newClient(token), spaces(spec.DigitalOcean.Region, keys)}, nil
	},
	Types:    types,
	Remedies: remedies,
	Protected: []string{
		"digitalocean:index/droplet:Droplet", "digitalocean:index/spacesBucket:SpacesBucket", "digitalocean:index/volume:Volume",
		"digitalocean:index/vpc:Vpc",
	},
	WithData: []string{"digitalocean:index/droplet:Droplet", "digitalocean:index/volume:Volume"},
	Token:    driver.Credential{Config: "digitalocean:token", Env: "DIGITALOCEAN_TOKEN"},
	CheckAccount: func(ctx context.Context, _, token string, saved []driver.Resource) error {
		return Account{API: newClient(token)}.CheckTeam(ctx, saved)
	},
	Remnants:    remnants,
	Usage:       usage,
	Prices:      listPrices,
	SecretParts: secretParts,
	SignedURL:   facts.SignedURL,
	Snapshots:   driver.Folder(openFolder).Snapshots,
	Backups:     driver.Folder(openFolder).Backups,
	Folder:      openFolder,
	Sweeper:     func(token string) driver.Sweeper { return Sweeper{newClient(token)} },
}

func newClient(token string) digitalocean.Client {
	return digitalocean.Client{API: digitalocean.DefaultAPI, Token: token}
}

var spacesKey = driver.Key{
	Service: "Spaces",
	ID:      driver.Credential{Config: "digitalocean:spacesAccessId", Env: "SPACES_ACCESS_KEY_ID"},
	Secret:  driver.Credential{Config: "digitalocean:spacesSecretKey", Env: "SPACES_SECRET_ACCESS_KEY"},
}

// spaces returns the client for Spaces, which has the protocol of S3.
func spaces(region string, keys driver.Keys) aws.Client {
	return aws.Client{
		Region:   region,
		Endpoint: func(string) string { return digitalocean.SpacesURL(region) },
		// Reading an imported key starts two processes.
		Credentials: sdk.NewCredentialsCache(sdk.CredentialsProviderFunc(func(ctx context.Context) (sdk.Credentials, error) {
			id, secret, err := keys(ctx, spacesKey)
			return sdk.Credentials{AccessKeyID: id, SecretAccessKey: secret}, err
		})),
	}
}

var remedies = map[string]string{
	"Can not delete default VPCs": "this VPC is the default of its region; in DigitalOcean's control panel, make another VPC of the region the default, or create one",
	"overlaps with another VPC": "if that VPC has this stack's name and is empty, delete it in DigitalOcean's control panel, " +
		"after you have made another VPC the region's default if necessary; " +
		"otherwise, choose another devctl:network.cidr",
	"reserved for DigitalOcean internal use": "choose another devctl:network.cidr, such as 10.60.0.0/20",
	"Failed to create record": "check that DigitalOcean's control panel lists devctl:digitalocean.hostedZone under Networking, Domains, " +
		"and that the token has the scopes for domain",
	// The provider does not know this state of a pool: https://github.com/digitalocean/terraform-provider-digitalocean/issues/1605
	"unexpected state 'deleting'": "DigitalOcean is still deleting the pool of workers: wait a minute",
	"Error deleting volume":       driver.DetachDisk,
	"BucketAlready":               driver.FreeBucket,
}
