package awsdriver

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sts"

	"devctl/internal/clouds/aws"
	"devctl/stacks"
)

const signIn = "sign in with `aws login` or `aws sso login`, choose a profile with AWS_PROFILE, " +
	"or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"

// ExplainStateError replaces the error of Pulumi's SDK for missing credentials, which only names its last attempt.
func ExplainStateError(err error) error {
	if err == nil || !strings.Contains(err.Error(), "no EC2 IMDS role found") {
		return err
	}
	return errors.New("there are no credentials for the bucket with the state: " + signIn)
}

// checkCredentials checks whether the cloud accepts this machine's credentials. Its error says what to do.
func checkCredentials(ctx context.Context, spec *stacks.Spec) error {
	client, err := newClient(ctx, spec.AWS.Region)
	if err == nil {
		_, err = client.Credentials.Retrieve(ctx)
	}
	if errors.Is(err, errMFA) {
		return err
	}
	if err != nil {
		return fmt.Errorf("no AWS credentials found; %s: %w", signIn, err)
	}
	switch _, err := sts.NewFromConfig(client.Config("sts")).GetCallerIdentity(ctx, nil); { // it needs no permission
	case aws.RefusedForGood(err):
		return fmt.Errorf("AWS rejects the credentials: %w; %s", aws.Cause(err), signIn)
	case err != nil:
		return fmt.Errorf("AWS does not respond; `preview --offline` works without it: %w", aws.Cause(err))
	}
	return nil
}

// environment gives Pulumi the credentials of a profile with MFA, because it cannot ask for a code, and those of
// `aws login`. Pulumi finds all others itself, so that it can renew them.
func environment(ctx context.Context, spec *stacks.Spec) ([]string, error) {
	p, err := profileOf(ctx, spec.AWS.Region)
	switch {
	case err != nil:
		return nil, err
	case p.usesLogin():
		return p.loginVariables()
	case !p.mfa:
		return nil, nil
	}
	found, err := p.Retrieve(ctx)
	if err != nil {
		return nil, err
	}
	return []string{
		"AWS_ACCESS_KEY_ID=" + found.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + found.SecretAccessKey, "AWS_SESSION_TOKEN=" + found.SessionToken,
		"AWS_PROFILE=", "AWS_DEFAULT_PROFILE=", // a provider may prefer a profile to the keys
		"AWS_REGION=" + p.settings.Region,
	}, nil
}
