package awsdriver

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"path"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
)

// backend is a folder for states, in S3 or in a service with its protocol.
type backend struct {
	client         aws.Client // with the credentials that Pulumi uses
	bucket, folder string
}

// openBackend takes the URL of a Pulumi backend. key is nil if it uses the credentials for AWS.
func openBackend(ctx context.Context, address string, key sdk.CredentialsProvider) (backend, error) {
	u, err := url.Parse(address)
	if err != nil {
		return backend{}, errors.New("devctl:state.backend is not a URL") // its parameters may be secret
	}
	query := u.Query()
	client, err := newClient(ctx, query.Get("region"))
	if name := query.Get("profile"); err == nil && name != "" {
		client.Settings, err = config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(name))
		client.Credentials = client.Settings.Credentials
	}
	if key != nil {
		client.Credentials = key
	}
	client.Region = cmp.Or(client.Region, client.Settings.Region, globalRegion)
	if endpoint := endpointOf(query); endpoint != "" {
		client.Endpoint = func(string) string { return endpoint }
	}
	return backend{client, u.Host, strings.Trim(u.Path, "/")}, err
}

func endpointOf(query url.Values) string {
	switch endpoint := query.Get("endpoint"); {
	case endpoint == "" || strings.Contains(endpoint, "://"):
		return endpoint
	case query.Get("disableSSL") == "true" || query.Get("disable_https") == "true":
		return "http://" + endpoint
	default:
		return "https://" + endpoint
	}
}

// list returns the URLs of the files in a folder.
func (b backend) list(ctx context.Context, folder string) ([]string, error) {
	objects, err := b.client.List(ctx, "s3://"+path.Join(b.bucket, b.folder, folder)+"/")
	return lists.Map(objects, func(o aws.Object) string { return "s3://" + b.bucket + "/" + o.Key }), err
}

// ListStateFolder returns the URLs of the files in a folder of a Pulumi backend.
func ListStateFolder(ctx context.Context, address, folder string, key sdk.CredentialsProvider) ([]string, error) {
	b, err := openBackend(ctx, address, key)
	if err != nil {
		return nil, err
	}
	return b.list(ctx, folder)
}

// DeleteStateFile deletes a file of a Pulumi backend, which has a URL from ListStateFolder.
func DeleteStateFile(ctx context.Context, address, file string, key sdk.CredentialsProvider) error {
	b, err := openBackend(ctx, address, key)
	if err != nil {
		return err
	}
	return b.client.Delete(ctx, file)
}

// ReadStateFolder returns the small files in a folder of a Pulumi backend, by their URLs.
func ReadStateFolder(ctx context.Context, address, folder string, key sdk.CredentialsProvider) (map[string][]byte, error) {
	b, err := openBackend(ctx, address, key)
	if err != nil {
		return nil, err
	}
	names, err := b.list(ctx, folder)
	contents := map[string][]byte{}
	for _, name := range names {
		content, err := b.client.ReadSmall(ctx, name)
		if err != nil {
			return nil, err
		}
		if content != nil {
			contents[name] = content
		}
	}
	return contents, err
}
