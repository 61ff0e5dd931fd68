package awsdriver

import (
	"context"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"

	"devctl/internal/aws"
)

// newClient returns a client with the same credentials as the AWS CLI.
func newClient(ctx context.Context, region string) (aws.Client, error) {
	found, err := config.LoadDefaultConfig(ctx, config.WithRegion(region), config.WithLogger(logging.Nop{})) // errors contain everything
	if err != nil {
		return aws.Client{}, fmt.Errorf("find AWS credentials: %w", err)
	}
	client := aws.Client{Credentials: found.Credentials, Region: region}
	if found.BaseEndpoint != nil { // AWS_ENDPOINT_URL
		client.Endpoint = func(string) string { return strings.TrimRight(*found.BaseEndpoint, "/") }
	}
	return client, nil
}
