package awsdriver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/servicequotas"

	"devctl/api"
	"devctl/components"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
)

var _ driver.Inspector = Account{}

// Namesake implements driver.Inspector. The names of roles and buckets apply to all regions.
func (a Account) Namesake(ctx context.Context, c driver.Change) (string, error) {
	for _, r := range []struct {
		kind, name string
		tag        func(ctx context.Context, name, key string) (string, error)
	}{
		{"the IAM role ", api.ResourceName(c.Spec.Stack, string(api.RoleMain)), a.RoleTag},
		{"the bucket ", c.Spec.AWS.Bucket, a.Client.BucketTag},
	} {
		stack, stackErr := r.tag(ctx, r.name, components.TagStack)
		mark, markErr := r.tag(ctx, r.name, components.TagMade)
		if err := errors.Join(stackErr, markErr); err != nil {
			return "", err
		}
		own := driver.HasID(c.Saved, r.name) || strings.HasPrefix(mark, components.Made(c.ID, ""))
		if stack != "" && !own {
			return r.kind + r.name, nil
		}
	}
	return "", nil
}

// addressQuota is the code of "EC2-VPC Elastic IPs" in Service Quotas.
const addressQuota = "L-0263D0A3"

// Quota implements driver.Inspector.
func (a Account) Quota(ctx context.Context, c driver.Change) (driver.Quota, error) {
	wanted := len(driver.OfType(c.Planned, ec2Types["elastic-ip"]))
	if wanted <= len(driver.OfType(c.Saved, ec2Types["elastic-ip"])) {
		return driver.Quota{}, nil
	}
	addresses, err := a.Client.Addresses(ctx)
	if err != nil {
		return driver.Quota{}, err
	}
	q := driver.Quota{Name: "Elastic IPs in " + a.Client.Region, Used: len(addresses), More: wanted}
	for _, address := range addresses {
		if slices.Contains(address.Tags, aws.Tag{Key: components.TagStack, Value: c.Spec.Stack}) {
			q.More--
		}
	}
	q.Remedy = fmt.Sprintf("release addresses, or run `aws service-quotas request-service-quota-increase "+
		"--region %s --service-code ec2 --quota-code %s --desired-value %d`", a.Client.Region, addressQuota, q.Used+q.More)
	q.Limit, err = a.addressLimit(ctx)
	return q, err
}

func (a Account) addressLimit(ctx context.Context) (int, error) {
	input := &servicequotas.GetServiceQuotaInput{ServiceCode: new("ec2"), QuotaCode: new(addressQuota)}
	found, err := servicequotas.NewFromConfig(a.Client.Config("servicequotas")).GetServiceQuota(ctx, input)
	if err == nil && (found.Quota == nil || found.Quota.Value == nil) {
		err = errors.New("the answer has no value")
	}
	if err != nil {
		return 0, fmt.Errorf("call servicequotas:GetServiceQuota: %w", aws.Cause(err))
	}
	return int(*found.Quota.Value), nil
}

// BackupFolder implements driver.Inspector.
func (a Account) BackupFolder(folder string) driver.OwnedFolder {
	return s3store.Backups{Connect: func(context.Context) (aws.Client, error) { return a.Client, nil }, Folder: folder}
}
