package awsdriver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	kmstypes "github.com/aws/aws-sdk-go-v2/service/kms/types"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/buckets"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// PlanState returns the steps for the bucket and the key of a state, if the spec names them.
// access is nil if the bucket uses the credentials for AWS.
func PlanState(ctx context.Context, spec *stacks.Spec, access sdk.CredentialsProvider) (steps []driver.Step, err error) {
	if strings.HasPrefix(spec.State.Backend, "s3://") {
		step, failed := planStateBucket(ctx, spec, access)
		steps, err = append(steps, step), failed
	}
	if key, found := keyOf(spec); found {
		step, failed := key.plan(ctx, spec.AWS.Tags)
		steps, err = append(steps, step), errors.Join(err, failed)
	}
	return steps, err
}

func planStateBucket(ctx context.Context, spec *stacks.Spec, access sdk.CredentialsProvider) (driver.Step, error) {
	b, err := openBackend(ctx, spec.State.Backend, access)
	if err != nil {
		return driver.Step{}, err
	}
	if b.bucket == spec.Backups.Bucket {
		return driver.Step{}, errors.New("the state needs another bucket than the backups, because a rule deletes old files there")
	}
	if _, own := spec.Bucket(); b.bucket == own {
		return driver.Step{}, errors.New("the state needs another bucket than the stack's own, which is removed with the stack")
	}
	inS3 := b.client.Endpoint == nil
	setKey := "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key for the service in devctl:state.backend"
	if access != nil {
		setKey = "check that the key for the state has full access"
	}
	if _, err := b.client.Credentials.Retrieve(ctx); err != nil && !inS3 {
		return driver.Step{}, fmt.Errorf("there is no key for bucket %s: %s", b.bucket, setKey)
	}

	bucket := buckets.Bucket{Client: b.client, Name: b.bucket, Located: inS3}
	if inS3 {
		bucket.Tags = spec.AWS.Tags
	}
	step, err := bucket.ForState(ctx, b.folder)
	if aws.RefusedForGood(err) && !inS3 {
		err = fmt.Errorf("%w; %s", err, setKey)
	}
	if aws.Code(err) == "AccessDenied" && inS3 && !strings.Contains(spec.State.Backend, "profile=") {
		err = stateDenied(ctx, b.client.Region, err)
	}
	return step, err
}

// PlanSetup implements driver.SetupAccount.
func (a Account) PlanSetup(ctx context.Context, s driver.Setup) ([]driver.Step, error) {
	bucket, err := a.backupBucket(s.Spec).ForBackups(ctx, s.BackupDays)
	steps := []driver.Step{bucket}
	if s.CI != nil {
		step, failed := a.planRole(ctx, s)
		steps, err = append(steps, step), errors.Join(err, failed)
	}
	return steps, err
}

// Expiry implements driver.SetupAccount.
func (a Account) Expiry(spec *stacks.Spec) driver.Expiry {
	return a.backupBucket(spec).Expiry(spec.Stack)
}

func (a Account) backupBucket(spec *stacks.Spec) buckets.Bucket {
	return buckets.Bucket{Client: a.Client, Name: spec.Backups.Bucket, Located: true, Tags: spec.AWS.Tags}
}

func (k kmsKey) plan(ctx context.Context, tags map[string]string) (driver.Step, error) {
	step := driver.Step{Action: driver.Keep, What: "KMS key " + k.id, Details: "for the secrets in the state"}
	client, err := k.client(ctx)
	if err != nil {
		return step, fmt.Errorf("look at the %s: %w", step.What, err)
	}

	found, err := client.DescribeKey(ctx, &kms.DescribeKeyInput{KeyId: &k.id})
	switch {
	case err == nil && len(tags) > 0 && sdk.ToString(found.KeyMetadata.Description) == k.description():
		return planKeyTags(ctx, client, found.KeyMetadata.KeyId, tags, step)
	case err == nil:
		return step, nil
	case !errors.As(err, new(*kmstypes.NotFoundException)):
		return step, fmt.Errorf("look at the %s: %w", step.What, aws.Cause(err))
	case !strings.HasPrefix(k.id, "alias/"):
		return step, fmt.Errorf("the %s does not exist: for a new key, write awskms://alias/NAME in devctl:state.secrets", step.What)
	}

	step.Action = driver.Create
	step.Run = func(ctx context.Context) error { return k.create(context.WithoutCancel(ctx), client, tags) }
	return step, nil
}

// description shows that devctl has created the key.
func (k kmsKey) description() string { return "Secrets of devctl, " + k.id }

// create must not be interrupted, because nothing finds a key without its alias.
func (k kmsKey) create(ctx context.Context, client *kms.Client, tags map[string]string) error {
	made, err := client.CreateKey(ctx, &kms.CreateKeyInput{Description: new(k.description()), Tags: toKMS(tags)})
	if err != nil {
		return aws.Cause(err)
	}

	id := made.KeyMetadata.KeyId
	if _, err := client.CreateAlias(ctx, &kms.CreateAliasInput{AliasName: &k.id, TargetKeyId: id}); err != nil {
		return fmt.Errorf("%w; `aws kms create-alias --alias-name %s --target-key-id %s` names the new key", aws.Cause(err), k.id, *id)
	}
	return nil
}

// planKeyTags turns the step that keeps a key into one that adds missing tags. Several stacks may share the key, so it
// changes no value.
func planKeyTags(ctx context.Context, client *kms.Client, id *string, tags map[string]string,
	step driver.Step) (driver.Step, error) {
	found, err := client.ListResourceTags(ctx, &kms.ListResourceTagsInput{KeyId: id})
	if err != nil {
		return step, fmt.Errorf("read the tags of the %s: %w", step.What, aws.Cause(err))
	}

	missing := maps.Clone(tags)
	for _, tag := range found.Tags {
		delete(missing, sdk.ToString(tag.TagKey))
	}
	if len(missing) == 0 {
		return step, nil
	}

	step.Action = driver.Update
	step.Details = "with the tags " + strings.Join(slices.Sorted(maps.Keys(missing)), ", ")
	step.Run = func(ctx context.Context) error {
		_, err := client.TagResource(ctx, &kms.TagResourceInput{KeyId: id, Tags: toKMS(missing)})
		return aws.Cause(err)
	}
	return step, nil
}

func toKMS(tags map[string]string) (list []kmstypes.Tag) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		list = append(list, kmstypes.Tag{TagKey: &key, TagValue: new(tags[key])})
	}
	return list
}
