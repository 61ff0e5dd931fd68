package awsdriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/servicequotas"

	"devctl/components"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// The codes in Service Quotas.
const (
	addressCode   = "L-0263D0A3" // EC2-VPC Elastic IPs
	processorCode = "L-1216C47A" // Running On-Demand Standard instances
)

// Quotas implements driver.Inspector.
func (a Account) Quotas(ctx context.Context, c driver.Change) ([]driver.Quota, error) {
	addresses, addressErr := a.addressQuota(ctx, c)
	processors, processorErr := a.processorQuota(ctx, c)
	return []driver.Quota{addresses, processors}, cmp.Or(addressErr, processorErr)
}

func (a Account) addressQuota(ctx context.Context, c driver.Change) (driver.Quota, error) {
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
		if slices.Contains(address.Tags, stackTag(c)) {
			q.More--
		}
	}
	q.Remedy = "release addresses, or " + a.raise(addressCode, q.Used+q.More)
	return a.withLimit(ctx, q, addressCode)
}

// standardType matches the machine types of processorCode. Other families, such as inf and mac, have their own quotas.
var standardType = regexp.MustCompile(`^([acdhimrtz]|i[ms])\d`)

// standardMachines counts a stack's machines by their types.
func standardMachines(resources []driver.Resource) map[string]int {
	machines := map[string]int{}
	for item, count := range usageOf(resources) {
		if standardType.MatchString(string(item)) {
			machines[string(item)] = count
		}
	}
	return machines
}

func (a Account) processorQuota(ctx context.Context, c driver.Change) (driver.Quota, error) {
	wanted := standardMachines(c.Planned)
	if len(wanted) == 0 || maps.Equal(wanted, standardMachines(c.Saved)) {
		return driver.Quota{}, nil
	}
	running, err := a.Client.OnDemandInstances(ctx)
	if err != nil {
		return driver.Quota{}, err
	}
	names := slices.Collect(maps.Keys(wanted))
	for _, i := range running {
		if standardType.MatchString(i.Type) && !slices.Contains(names, i.Type) {
			names = append(names, i.Type)
		}
	}
	processors, err := a.Client.Processors(ctx, names)
	if err != nil {
		return driver.Quota{}, err
	}
	q := driver.Quota{Name: "vCPUs in " + a.Client.Region}
	for name, count := range wanted {
		q.More += count * processors[name]
	}
	for _, i := range running {
		q.Used += processors[i.Type]
		if slices.Contains(i.Tags, stackTag(c)) {
			q.More -= processors[i.Type]
		}
	}
	successor := processors[c.Spec.Nodes.Worker.MachineType] // a roll starts it before the old worker stops
	q.Remedy = a.raise(processorCode, q.Used+q.More+successor)
	return a.withLimit(ctx, q, processorCode)
}

func stackTag(c driver.Change) aws.Tag { return aws.Tag{Key: components.TagStack, Value: c.Spec.Stack} }

// raise says how to ask for a higher quota.
func (a Account) raise(code string, value int) string {
	return fmt.Sprintf("run `aws service-quotas request-service-quota-increase "+
		"--region %s --service-code ec2 --quota-code %s --desired-value %d`", a.Client.Region, code, value)
}

func (a Account) withLimit(ctx context.Context, q driver.Quota, code string) (driver.Quota, error) {
	input := &servicequotas.GetServiceQuotaInput{ServiceCode: new("ec2"), QuotaCode: &code}
	found, err := servicequotas.NewFromConfig(a.Client.Config("servicequotas")).GetServiceQuota(ctx, input)
	if err == nil && (found.Quota == nil || found.Quota.Value == nil) {
		err = errors.New("the answer has no value")
	}
	if err != nil {
		return driver.Quota{}, fmt.Errorf("call servicequotas:GetServiceQuota: %w", aws.Cause(err))
	}
	q.Limit = int(*found.Quota.Value)
	return q, nil
}
