package awsdriver

import (
	"fmt"
	"net/url"

	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// remnants implements driver.Driver.Remnants.
func remnants(spec *stacks.Spec) []driver.Remnant {
	return []driver.Remnant{{
		What:    "bucket " + spec.Backups.Bucket + " for backups",
		Cost:    "about $0.025 per GB a month",
		Removal: fmt.Sprintf("`aws s3 rm --recursive %s/`, then `aws s3 rb s3://%s`", spec.BackupFolder(), spec.Backups.Bucket),
	}, {
		What: "the role for CI and its identity provider, if you have set them up",
		Cost: "free, but the jobs can still gain any permission",
		Removal: "`aws iam list-roles | grep devctl-ci-` finds the role; " +
			"delete it, its policies and the identity provider in IAM's console",
	}}
}

// StateRemnants returns the bucket and the key of a state, if the spec names them.
func StateRemnants(spec *stacks.Spec) (all []driver.Remnant) {
	if address, err := url.Parse(spec.State.Backend); err == nil && address.Scheme == "s3" {
		bucket := "s3://" + address.Host + flag("--endpoint-url", endpointOf(address.Query()))
		all = append(all, driver.Remnant{
			What: "bucket " + address.Host + " for the state",
			Cost: "a few cents a month",
			Removal: fmt.Sprintf("if `aws s3 ls --recursive %s` shows no other stack, `aws s3 rb --force %[1]s`; "+
				"repeat that when its old versions have expired", bucket),
		})
	}

	if key, found := keyOf(spec); found {
		region := flag("--region", key.region)
		all = append(all, driver.Remnant{
			What: "KMS key " + key.id + ", which the backups need",
			Cost: fmt.Sprintf("$%g a month", listPrices(key.region).Monthly[itemKey]),
			Removal: fmt.Sprintf("`aws kms describe-key --key-id %s%s`, then `aws kms schedule-key-deletion --key-id ID%[2]s`",
				key.id, region),
		})
	}
	return all
}

// flag returns an option of the AWS CLI after a space, or "" without a value.
func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return " " + name + " " + value
}
