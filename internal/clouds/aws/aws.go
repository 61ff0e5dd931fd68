// Package aws makes the calls of S3, Auto Scaling and EC2 that nodes and commands need in addition to Pulumi.
//
// A machine takes the stack's Elastic IP or its own disk, claims to found the stack's cluster, fetches images, and
// stores snapshots and backups. components/aws defines its permissions. The CLI finds
// existing snapshots and backups. To replace main and data nodes one by one, it terminates machines of a group.
package aws

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// attemptTimeout limits one attempt of a call. It does not include the sign-in, which may wait for a person.
const attemptTimeout = 10 * time.Second

// connections are shared by all clients whose settings have no HTTP client.
var connections = awshttp.NewBuildableClient()

// Client makes calls with the permissions of the machine's role, or with Credentials.
type Client struct {
	Metadata    Metadata                // of the machine that it runs on
	Credentials aws.CredentialsProvider // nil: the role's
	Region      string
	// Endpoint returns the URL of a service (ec2, s3), without a slash at its end; nil for AWS's own.
	Endpoint func(service string) string
	// VirtualHosted puts the name of a bucket into the host, instead of the path.
	VirtualHosted bool
	// Settings are those of the user's profile, such as retries and endpoints. Nodes have none.
	Settings aws.Config
}

// Here returns the client for the region of the machine that it runs on. If there is an error, it returns the client
// unchanged.
func (c Client) Here(ctx context.Context) (Client, error) {
	machine, err := c.Metadata.Machine(ctx)
	if err != nil {
		return c, err
	}
	c.Region = machine.Region
	return c, nil
}

// Config returns the SDK's configuration for calls of a service that have small requests and answers.
func (c Client) Config(service string) aws.Config {
	config := c.transferConfig(service)
	unlimited := config.HTTPClient
	config.HTTPClient = smithyhttp.ClientDoFunc(func(req *http.Request) (*http.Response, error) {
		ctx, cancel := context.WithTimeout(req.Context(), attemptTimeout)
		defer cancel()
		resp, err := unlimited.Do(req.WithContext(ctx))
		if err != nil {
			return nil, err
		}
		answer, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil {
			return nil, err
		}
		resp.Body = io.NopCloser(bytes.NewReader(answer))
		return resp, nil
	})
	return config
}

// transferConfig is Config without a time limit.
func (c Client) transferConfig(service string) aws.Config {
	config := c.Settings.Copy()
	config.Region, config.Credentials = c.Region, aws.CredentialsProviderFunc(c.credentials)
	if config.HTTPClient == nil {
		config.HTTPClient = connections
	}
	config.HTTPClient = smithyhttp.ClientDoFunc(config.HTTPClient.Do) // the SDK would copy it, without its open connections
	if c.Endpoint != nil {
		config.BaseEndpoint = new(c.Endpoint(service))
	}
	return config
}

// credentials gets those of the role every time, because calls are rare and the metadata service renews them.
func (c Client) credentials(ctx context.Context) (found aws.Credentials, err error) {
	if c.Credentials != nil {
		found, err = c.Credentials.Retrieve(ctx)
	} else {
		var own Credentials
		own, err = c.Metadata.Credentials(ctx)
		found = aws.Credentials{AccessKeyID: own.AccessKeyID, SecretAccessKey: own.SecretAccessKey, SessionToken: own.Token}
	}
	if err != nil {
		return aws.Credentials{}, signInError{err}
	}
	return found, nil
}
