package awsdriver

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/iam"
	iamtypes "github.com/aws/aws-sdk-go-v2/service/iam/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// audience is what the workflows of `devctl ci init` ask their tokens for.
const audience = "sts.amazonaws.com"

// ciRole is the role of a repository's jobs. It has one policy for each of their stacks.
type ciRole struct {
	driver.Setup
	iam           *iam.Client
	account, name string
}

func (r ciRole) arn(resource string) *string {
	return new("arn:aws:iam::" + r.account + ":" + resource)
}

func (a Account) planRole(ctx context.Context, s driver.Setup) (driver.Step, error) {
	caller, err := sts.NewFromConfig(a.Client.Config("sts")).GetCallerIdentity(ctx, nil)
	if err != nil {
		return driver.Step{}, fmt.Errorf("find the account: %w", aws.Cause(err))
	}

	sum := sha256.Sum256([]byte(s.CI.Issuer + "/" + s.CI.Repository))
	name := fmt.Sprintf("devctl-ci-%.40s-%x", path.Base(s.CI.Repository), sum[:4])
	r := ciRole{Setup: s, iam: iam.NewFromConfig(a.global("iam")), account: sdk.ToString(caller.Account), name: name}
	step := driver.Step{
		Action: driver.Update, What: "role " + name, Run: r.apply,
		Details:   fmt.Sprintf("lets the jobs of %s change stack %s", s.CI.Repository, s.Spec.Stack),
		Warnings:  append([]string{"the role writes the policies of machines, so its jobs can gain any permission in the account"}, s.CI.Risks...),
		Variables: []string{"AWS_ROLE_ARN=" + *r.arn("role/" + name), "AWS_REGION=" + s.Spec.AWS.Region},
	}

	_, err = r.iam.GetRole(ctx, &iam.GetRoleInput{RoleName: &name})
	if errors.As(err, new(*iamtypes.NoSuchEntityException)) {
		step.Action = driver.Create
	} else if err != nil {
		return step, fmt.Errorf("look at the role %s: %w", name, aws.Cause(err))
	}
	return step, nil
}

func exists(err error) bool { return errors.As(err, new(*iamtypes.EntityAlreadyExistsException)) }

func (r ciRole) apply(ctx context.Context) error {
	for _, put := range []func(context.Context) error{r.putIssuer, r.putRole, r.putPolicy} {
		if err := put(ctx); err != nil {
			return aws.Cause(err)
		}
	}
	return nil
}

// putIssuer registers the issuer of the tokens. All roles of the account share it.
func (r ciRole) putIssuer(ctx context.Context) error {
	_, err := r.iam.CreateOpenIDConnectProvider(ctx, &iam.CreateOpenIDConnectProviderInput{
		Url: new("https://" + r.CI.Issuer), ClientIDList: []string{audience}, Tags: r.tags(),
	})
	if exists(err) {
		_, err = r.iam.AddClientIDToOpenIDConnectProvider(ctx, &iam.AddClientIDToOpenIDConnectProviderInput{
			OpenIDConnectProviderArn: r.arn("oidc-provider/" + r.CI.Issuer), ClientID: new(audience),
		})
	}
	return err
}

func (r ciRole) putRole(ctx context.Context) error {
	exact := map[string][]string{r.CI.Issuer + ":aud": {audience}}
	if r.CI.Ref != "" {
		exact[r.CI.Issuer+":ref"] = []string{r.CI.Ref}
	}
	trust := document(statement{
		Sid: "Jobs", Effect: "Allow", Action: []string{"sts:AssumeRoleWithWebIdentity"},
		Principal: &principal{*r.arn("oidc-provider/" + r.CI.Issuer)},
		Condition: condition{
			"StringEquals": exact,
			"StringLike":   {r.CI.Issuer + ":sub": r.CI.Subjects},
		},
	})

	const sessionSeconds = 6 * 60 * 60 // the longest job on a hosted runner of GitHub
	_, err := r.iam.CreateRole(ctx, &iam.CreateRoleInput{
		RoleName: &r.name, AssumeRolePolicyDocument: &trust, MaxSessionDuration: new(int32(sessionSeconds)),
		PermissionsBoundary: r.boundary(), Tags: r.tags(),
	})
	if exists(err) {
		return r.updateRole(ctx, trust)
	}
	return err
}

// updateRole removes neither tags nor a boundary, because they may be from another stack of the repository.
func (r ciRole) updateRole(ctx context.Context, trust string) error {
	if boundary := r.boundary(); boundary != nil {
		input := &iam.PutRolePermissionsBoundaryInput{RoleName: &r.name, PermissionsBoundary: boundary}
		if _, err := r.iam.PutRolePermissionsBoundary(ctx, input); err != nil {
			return err
		}
	}
	if tags := r.tags(); tags != nil {
		if _, err := r.iam.TagRole(ctx, &iam.TagRoleInput{RoleName: &r.name, Tags: tags}); err != nil {
			return err
		}
	}

	_, err := r.iam.UpdateAssumeRolePolicy(ctx, &iam.UpdateAssumeRolePolicyInput{RoleName: &r.name, PolicyDocument: &trust})
	return err
}

func (r ciRole) tags() []iamtypes.Tag { return toIAM(r.Spec.AWS.Tags) }

// boundary returns nil if the spec has none.
func (r ciRole) boundary() *string {
	if r.Spec.AWS.PermissionsBoundary == "" {
		return nil
	}
	return &r.Spec.AWS.PermissionsBoundary
}

// putPolicy uses a managed policy, because the inline policies of a role have no room for three stacks.
func (r ciRole) putPolicy(ctx context.Context) error {
	name, text := r.name+"-"+r.Spec.Stack, policy(r.Project, r.Spec, true)
	_, err := r.iam.CreatePolicy(ctx, &iam.CreatePolicyInput{PolicyName: &name, PolicyDocument: &text, Tags: r.tags()})
	if exists(err) {
		err = r.replacePolicy(ctx, r.arn("policy/"+name), text)
	}
	if err == nil {
		_, err = r.iam.AttachRolePolicy(ctx, &iam.AttachRolePolicyInput{RoleName: &r.name, PolicyArn: r.arn("policy/" + name)})
	}
	return err
}

// replacePolicy first deletes the unused versions, because a policy can only have five.
func (r ciRole) replacePolicy(ctx context.Context, arn *string, text string) error {
	found, err := r.iam.ListPolicyVersions(ctx, &iam.ListPolicyVersionsInput{PolicyArn: arn})
	if err != nil {
		return err
	}
	for _, v := range found.Versions {
		if v.IsDefaultVersion {
			continue
		}
		if _, err := r.iam.DeletePolicyVersion(ctx, &iam.DeletePolicyVersionInput{PolicyArn: arn, VersionId: v.VersionId}); err != nil {
			return err
		}
	}

	if tags := r.tags(); tags != nil {
		if _, err := r.iam.TagPolicy(ctx, &iam.TagPolicyInput{PolicyArn: arn, Tags: tags}); err != nil {
			return err
		}
	}
	_, err = r.iam.CreatePolicyVersion(ctx, &iam.CreatePolicyVersionInput{PolicyArn: arn, PolicyDocument: &text, SetAsDefault: true})
	return err
}
