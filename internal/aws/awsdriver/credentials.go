package awsdriver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/internal/aws"
	"devctl/stacks"
)

// credentialsTimeout limits finding the credentials, which may need a request on an AWS machine, and checking them.
const credentialsTimeout = 5 * time.Second

// checkCredentials checks whether the cloud accepts this machine's credentials. Its error says what to do.
func checkCredentials(ctx context.Context, spec *stacks.Spec) error {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	const signIn = "sign in with `aws sso login`, choose a profile with AWS_PROFILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	client, err := newClient(ctx, spec.AWS.Region)
	if err == nil {
		_, err = client.Credentials.Retrieve(ctx)
	}
	if err != nil {
		return fmt.Errorf("no AWS credentials found; %s: %w", signIn, err)
	}
	switch err := client.Caller(ctx); {
	case errors.Is(err, aws.ErrRefused):
		return fmt.Errorf("%w; %s", err, signIn)
	case err != nil:
		return fmt.Errorf("AWS does not respond; `preview --offline` works without it: %w", err)
	}
	return nil
}
