package awsdriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"devctl/api"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

const signIn = "sign in with `aws login` or `aws sso login`, choose a profile with AWS_PROFILE, " +
	"or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"

// ExplainStateError says what to do if Pulumi lacks the credentials for a state's bucket or key. Pulumi is another
// process, so only the text shows that.
func ExplainStateError(ctx context.Context, backend string, err error) error {
	text := err.Error()
	address, invalid := url.Parse(backend)
	switch {
	case strings.Contains(text, "no EC2 IMDS role found"): // the SDK only names its last attempt
		return errors.New("there are no credentials for the bucket with the state: " + signIn)
	case invalid != nil, address.Query().Has("endpoint"), address.Query().Has("profile"): // other credentials apply
		return err
	case strings.Contains(text, "code=PermissionDenied"), strings.Contains(text, "AccessDeniedException"):
		return stateDenied(ctx, address.Query().Get("region"), err)
	}
	return err
}

// stateDenied names the caller's account before a denial of the state, because the wrong profile is the usual cause.
func stateDenied(ctx context.Context, region string, denial error) error {
	account, err := callerAccount(ctx, region)
	if err != nil {
		return fmt.Errorf("%w: %w", err, denial)
	}

	profile := "without AWS_PROFILE"
	if name := os.Getenv("AWS_PROFILE"); name != "" {
		profile = "with AWS_PROFILE=" + name
	}
	return fmt.Errorf("the credentials for AWS account %s (%s) cannot read the state; "+
		"if the stack is in another account, set AWS_PROFILE to its profile: %w", account, profile, denial)
}

// callerAccount returns the account of this machine's credentials. region may be empty.
func callerAccount(ctx context.Context, region string) (string, error) {
	client, err := newClient(ctx, cmp.Or(region, globalRegion))
	if err != nil {
		return "", err
	}
	caller, err := sts.NewFromConfig(client.Config("sts")).GetCallerIdentity(ctx, nil)
	if err != nil {
		return "", fmt.Errorf("ask AWS for the account of the credentials: %w; %s", aws.Cause(err), signIn)
	}
	return sdk.ToString(caller.Account), nil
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

// checkAccount compares the account of this machine's credentials with that in the ARNs of a state.
func checkAccount(ctx context.Context, region, _ string, saved []driver.Resource) error {
	own := accountOf(saved)
	if own == "" {
		return nil
	}

	found, err := callerAccount(ctx, region)
	if err != nil {
		return err
	}
	if found != own {
		return fmt.Errorf("it is in AWS account %s, and these credentials are for account %s; %s", own, found, signIn)
	}
	return nil
}

// accountOf returns the account that has devctl's resources, or "" if none of them names it. Buckets do not. An own
// program may have others elsewhere.
func accountOf(saved []driver.Resource) string {
	for _, r := range saved {
		var known struct {
			ARN  string
			Tags map[string]string
		}
		r.Decode(&known)
		if name, err := arn.Parse(known.ARN); err == nil && name.AccountID != "" && known.Tags[api.TagStack] != "" {
			return name.AccountID
		}
	}
	return ""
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
